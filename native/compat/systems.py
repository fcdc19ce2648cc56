"""Starts an ensemble of Zebu servers or of Apache ZooKeeper servers with the same zoo.cfg.

Apache's class path is in the environment variable APACHE_CLASS_PATH, Zebu's program in ZEBU.
"""

import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/kazoo"))

from certificates import Authority  # noqa: E402
from ensemble import Ensemble, Server, wait_for  # noqa: E402

# A server ignores the keys that it doesn't know.
SETTINGS = {
    "4lw.commands.whitelist": "*",
    "admin.enableServer": "false",
    "extendedTypesEnabled": "true",
    # The digest id of super:test.
    "DigestAuthenticationProvider.superDigest": "super:D/InIHSb7yEEbrWz8b9l71RjZJU=",
}
# The servers of these scripts have no metrics, so that port is free.
TLS = {
    "secureClientPort": lambda server: server.metrics_port,
    "secureClientPortAddress": lambda server: server.host,
    "serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "ssl.keyStore.location": lambda server: server.folder.parent / "server.pem",
    "ssl.trustStore.location": lambda server: server.folder.parent / "ca.pem",
}
SASL = {"authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"}
JAAS = """
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="ann" password="secret"; };
"""
ROLES = ("leader", "follower", "observer")


class ApacheServer(Server):
    """Apache's server, started as by its own script but with a small heap."""

    def command(self):
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        jaas = self.folder.parent / "jaas.conf"
        login = [f"-Djava.security.auth.login.config={jaas}"] if jaas.exists() else []
        return ["java", "-Xmx128m", *login, "-cp", os.environ["APACHE_CLASS_PATH"], main, str(self.config)]


class Apache(Ensemble):
    server_class = ApacheServer


SYSTEMS = {"apache": Apache, "zebu": Ensemble}


def with_tls(ensemble: Ensemble, settings: dict, authority: Authority | None = None) -> None:
    """Gives the servers a port for TLS. The ensemble's folder gets ca.pem and client.pem for the clients."""
    authority = authority or Authority(ensemble.folder)
    (ensemble.folder / "ca.pem").write_bytes(authority.path.read_bytes())
    for name in ("server", "client"):
        (ensemble.folder / f"{name}.pem").write_bytes(authority.store(name))
    for server in ensemble.servers.values():
        ensemble.configure(server, TLS | settings)


def tls_address(server: Server) -> str:
    return f"{server.host}:{server.metrics_port}"


def c_certificates(folder: pathlib.Path) -> str:
    """The files of `with_tls` as the C client takes them, with an unused password."""
    return f"{folder}/ca.pem,{folder}/client.pem,{folder}/client.pem,none"


def start(system, is_secure=False):
    """Starts two voters and an observer, and waits until all of them serve. Secure ones offer TLS and SASL."""
    ensemble = SYSTEMS[system](system, size=3, observers=1, **SETTINGS)
    if is_secure:
        (ensemble.folder / "jaas.conf").write_text(JAAS)
        with_tls(ensemble, SETTINGS | SASL | {"java.security.auth.login.config": ensemble.folder / "jaas.conf"})
    try:
        return ensemble.start()
    except BaseException:
        print(ensemble.tails(), file=sys.stderr)
        ensemble.close()
        raise


def server_with(ensemble, role):
    """The only server with this role."""

    def found():
        return next((server for server in ensemble.servers.values() if server.mode() == role), None)

    return wait_for(f"no {role}", found)
