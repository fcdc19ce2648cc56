"""TLS and SASL between Zebu servers and Apache ZooKeeper servers."""

import os
import subprocess
import sys
import time
from unittest import mock

from mixed import Mixed, MixedTest, become

# isort: split
from certificates import Authority, as_pkcs12
from ensemble import PATIENCE, wait_for
from load import Load
from secured import BOTH, STEPS, equip, logged, replace, shown_name

# In FIPS mode, which is the default of 3.9, Apache's server doesn't check host names.
# Java's first handshake takes long, so the timeouts are long too.
COMMON = {"fips-mode": "false", "tickTime": 2000, "ssl.quorum.handshakeDetectionTimeoutMillis": 30000}
QUICK_START = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
JAVA_STORES = {
    "ssl.quorum.keyStore.location": lambda server: server.folder / "key.p12",
    "ssl.quorum.keyStore.password": "password",
    "ssl.quorum.trustStore.location": lambda server: server.folder.parent / "trust.jks",
    "ssl.quorum.trustStore.password": "password",
}


def start(server):
    """Java takes the JAAS file only from an option."""
    options = f"{QUICK_START} -Djava.security.auth.login.config={server.folder}/jaas.conf"
    with mock.patch.dict(os.environ, JDK_JAVA_OPTIONS=options):
        server.start()


class Security(MixedTest):
    def prepare(self, kinds, settings):
        self.ensemble = Mixed(self._testMethodName, kinds, **COMMON, **settings)
        self.addCleanup(self.ensemble.close)
        self.authority = Authority(self.ensemble.folder)
        for server in self.ensemble.servers.values():
            equip(server, self.authority)
        return list(self.ensemble.servers.values())

    def start_all(self):
        for server in self.ensemble.servers.values():
            start(server)
        self.all_serve()

    def all_serve(self):
        servers = self.ensemble.servers.values()
        wait_for("all servers serve", lambda: all(server.mode() for server in servers), 4 * PATIENCE)

    def issue(self, name):
        for server in self.ensemble.servers.values():
            replace(server.folder / "key.p12", as_pkcs12(self.authority.store(name), "password"))

    def renew(self, name):
        self.issue(name)
        ports = [server.election_port for server in self.ensemble.servers.values()]
        wait_for(f"all servers show {name}", lambda: all(shown_name(port, self.authority) == name for port in ports))

    def leader_last(self):
        leader = self.ensemble.leader()
        return sorted(self.ensemble.servers.values(), key=lambda server: server is leader)

    def nothing_is_lost(self, load, what):
        load.wait_for_more(200)
        load.stop()
        load.check(self, self.ensemble)
        self.assertLessEqual(set(load.errors), {"ConnectionLoss"})
        print(f"\n{what}: {load.count()} writes, {load.failed} lost their connection", file=sys.stderr)

    def test_migration_to_zebu_and_back_while_certificates_are_renewed(self):
        self.prepare(["apache"] * 3, BOTH | JAVA_STORES)
        command = ["keytool", "-importcert", "-noprompt", "-storetype", "JKS", "-storepass", "password"]
        command += ["-file", self.authority.path, "-keystore", self.ensemble.folder / "trust.jks"]
        subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE)
        self.issue("first")
        self.start_all()
        load = Load(self.ensemble)
        session = load.client.client_id
        for kind in ("zebu", "apache"):
            for server in self.leader_last():
                load.wait_for_more(200)
                server.stop()
                become(server, kind)
                start(server)
                self.all_serve()
                self.renew(f"after {kind} {server.id}")
        self.nothing_is_lost(load, "migration with TLS and SASL")
        self.assertEqual(load.client.client_id, session)
        self.same_trees()

    def test_a_running_ensemble_turns_both_on_and_off(self):
        self.prepare(["zebu", "apache", "zebu"], {})
        self.start_all()
        load = Load(self.ensemble)
        for settings in [*STEPS, STEPS[1], STEPS[0], {}]:
            for server in self.leader_last():
                load.wait_for_more(100)
                if server is self.ensemble.leader():
                    # As the manual says: Apache's server has just started, and still writes its log.
                    time.sleep(3)
                server.stop()
                self.ensemble.configure(server, COMMON | settings)
                start(server)
                self.all_serve()
        self.nothing_is_lost(load, "TLS and SASL on and off")

    def test_tls_1_3_works_with_either_leader(self):
        # The default cipher suites of Apache 3.8 are all for TLS 1.2.
        version = {"ssl.quorum.protocol": "TLSv1.3", "ssl.quorum.ciphersuites": "TLS_AES_128_GCM_SHA256"}
        for kinds in (["zebu", "apache", "apache"], ["apache", "zebu", "zebu"]):
            follower, *others = self.prepare(kinds, BOTH | version)
            for server in others:
                start(server)
            wait_for("one of the others leads", others[0].mode, 4 * PATIENCE)
            start(follower)
            self.all_serve()
            self.ensemble.client().create("/large", bytes(900_000))
            self.same_trees()
            self.ensemble.close()

    def test_a_wrong_password_is_refused_in_both_directions(self):
        zebu, apache = self.prepare(["zebu", "apache"], BOTH)
        equip(apache, self.authority, "wrong")
        start(zebu)
        start(apache)
        logged(zebu, 'the password of "peer" is wrong')
        logged(zebu, 'the other server refused the user "peer"')
        self.assertEqual((zebu.mode(), apache.mode()), ("", ""))
