"""Settings and files for TLS and SASL between servers."""

import pathlib
import socket
import ssl

from certificates import Authority
from ensemble import PATIENCE, Server, wait_for

TLS = {
    "sslQuorum": "true",
    "sslQuorumReloadCertFiles": "true",
    "ssl.quorum.keyStore.location": lambda server: server.folder / "key.pem",
    "ssl.quorum.trustStore.location": lambda server: server.folder / "trust.pem",
}
SASL = {
    "quorum.auth.enableSasl": "true",
    "quorum.auth.learnerRequireSasl": "true",
    "quorum.auth.serverRequireSasl": "true",
    "java.security.auth.login.config": lambda server: server.folder / "jaas.conf",
}
BOTH = TLS | SASL
OPTIONAL = BOTH | {"portUnification": "true", "quorum.auth.serverRequireSasl": "false"}
# The rolling restarts that turn both on: accept them, use them, require them.
STEPS = [OPTIONAL | {"sslQuorum": "false", "quorum.auth.learnerRequireSasl": "false"}, OPTIONAL, BOTH]


def replace(file: pathlib.Path, content: bytes) -> None:
    """Writes a file so that nobody sees a part of it."""
    new = file.with_suffix(".new")
    new.write_bytes(content)
    new.replace(file)


def equip(server: Server, authority: Authority, password: str = "secret") -> None:
    """Writes the files that the settings name."""
    replace(server.folder / "key.pem", authority.store(f"server {server.id}"))
    replace(server.folder / "trust.pem", authority.path.read_bytes())
    module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
    (server.folder / "jaas.conf").write_text(
        f'QuorumServer {{ {module} user_peer="{password}"; }};\n'
        f'QuorumLearner {{ {module} username="peer" password="{password}"; }};\n'
    )


def context(trusted: Authority, issuer: Authority | None) -> ssl.SSLContext:
    """The TLS settings of a client, with a certificate from `issuer`."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.load_verify_locations(trusted.path)
    if issuer:
        replace(issuer.folder / "client.pem", issuer.store("client"))
        made.load_cert_chain(issuer.folder / "client.pem")
    return made


def connect(port: int, tls: ssl.SSLContext | None) -> socket.socket:
    plain = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
    return tls.wrap_socket(plain, server_hostname="localhost") if tls else plain


def shown_name(port: int, authority: Authority) -> str:
    """The common name in the certificate of a port."""
    with connect(port, context(authority, authority)) as connection:
        return connection.getpeercert()["subject"][0][0][1]


def logged(server: Server, text: str) -> None:
    wait_for(f"server {server.id} logs {text!r}", lambda: text in server.log.read_text(errors="replace"))
