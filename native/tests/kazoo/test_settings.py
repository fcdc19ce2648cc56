"""Settings of an Apache installation: `zebu migrate check`, java.env, relative paths, and ports by role."""

import base64
import hashlib
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest
import urllib.request

from certificates import Authority
from command_line import zebu_result
from cryptography.x509.oid import NameOID
from ensemble import PATIENCE, Ensemble, EnsembleTest, Server, free_ports, wait_for

# The digest id of super:test.
SUPER = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="


class Folder(unittest.TestCase):
    """A configuration directory, and a server that is started from its parent."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(dir=os.environ.get("ZEBU_TEST_DIR"))
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name).resolve()
        self.conf = self.folder / "conf"
        self.conf.mkdir()
        self.server = Server(1, self.folder)
        self.configure()

    def configure(self, *lines):
        common = [f"dataDir={self.folder}/data", f"clientPort={self.server.client_port}", "clientPortAddress=127.0.0.1"]
        (self.conf / "zoo.cfg").write_text("\n".join([*common, "admin.enableServer=false", "preAllocSize=64", *lines]))

    def serve(self, *words, cwd=None, **variables):
        with self.server.log.open("wb") as log:
            command = [os.path.abspath(os.environ["ZEBU"]), "serve", *words]
            process = subprocess.Popen(command, stderr=log, cwd=cwd or self.folder, env={**os.environ, **variables})
        self.addCleanup(process.wait, PATIENCE)
        self.addCleanup(process.terminate)
        return process

    def serves(self, process):
        wait_for("the server serves or ends", lambda: self.server.mode() or process.poll() is not None)
        self.assertIsNone(process.poll(), self.server.log.read_text())

    def test_java_settings_take_effect_and_no_command_runs(self):
        (self.conf / "zookeeper-env.sh").write_text(f"touch ran\nA=$(touch ran)\nSUPER={SUPER}\n")
        flag = "-Dzookeeper.DigestAuthenticationProvider.superDigest=$SUPER"
        (self.conf / "java.env").write_text(f'export JVMFLAGS="$JVMFLAGS -Xmx1g {flag}"\n')
        words = ["zoo.cfg", "-Dzookeeper.4lw.commands.whitelist=ruok"]
        self.serves(self.serve(*words, cwd=self.conf, JVMFLAGS="-Dzookeeper.extendedTypesEnabled=true"))
        cli = ["cli", "-s", self.server.address]
        self.assertEqual(zebu_result(*cli, "create", "-t", "9000000", "/ttl", "x", "world:anyone:c")[0], 0)
        self.assertEqual(zebu_result(*cli, "get", "/ttl")[0], 1)
        self.assertEqual(zebu_result(*cli, "--auth", "digest:super:test", "get", "/ttl")[0], 0)
        self.assertEqual(self.server.four_letters("ruok"), "imok")
        self.assertFalse((self.conf / "ran").exists())
        log = self.server.log.read_text()
        self.assertIn("settings from java.env: -Dzookeeper.DigestAuthenticationProvider.superDigest=***", log)
        self.assertNotIn(SUPER, log)

    def test_properties_are_expanded_in_a_jaas_file_of_kafka(self):
        module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
        server = "Server { " + module + ' user_a="${pw}\\62${zookeeper.more}" user_b="${user.name}"; };'
        (self.conf / "jaas").write_text(server + 'Unused { x required a="${unknown}"; };')
        (self.conf / "java.env").write_text("JVMFLAGS=-Djava.security.auth.login.config==$ZOOBINDIR/../conf/jaas")
        self.configure("more=hidden3", "ssl.keyStore.location=")
        code, output = zebu_result("migrate", "check", self.conf)
        self.assertEqual((code, "-Dpw=VALUE" in output), (1, True), output)

        self.serves(self.serve(self.conf, "-Dpw=hidden1"))
        password = self.folder / "password"
        login = ["cli", "-s", self.server.address, "--sasl-user", "a", "--sasl-password-file", password, "ls", "/"]
        for text, works in [("hidden12hidden3", True), ("${pw}", False)]:
            password.write_text(text)
            self.assertEqual(zebu_result(*login)[0] == 0, works)
        self.assertNotIn("hidden", self.server.log.read_text())

    def test_free_ports_sha3_and_the_largest_buffer_are_supported(self):
        admin = ["admin.enableServer=true", "admin.serverAddress=127.0.0.1", "admin.serverPort=0"]
        self.configure("clientPort=0", "DigestAuthenticationProvider.digestAlg=SHA3-256", *admin)
        self.serve(self.conf, "-Djute.maxbuffer=0x7fffffff")
        wait_for("the AdminServer listens", lambda: "/commands" in self.server.log.read_text())
        url = re.search(r"http://\S+/commands", self.server.log.read_text())[0]
        address = re.search(r"listening for clients on (\S+)", self.server.log.read_text())[1]

        cli, digest = ["cli", "-s", address], base64.b64encode(hashlib.sha3_256(b"ann:pw").digest()).decode()
        self.assertEqual(zebu_result(*cli, "setAcl", "/", f"digest:ann:{digest}:cdrwa")[0], 0)
        codes = [zebu_result(*cli, "--auth", f"digest:ann:{word}", "ls", "/")[0] for word in ("pw", "no")]
        self.assertEqual(codes, [0, 1])
        with urllib.request.urlopen(f"{url}/configuration", timeout=PATIENCE) as answer:
            self.assertEqual(f"127.0.0.1:{json.load(answer)['client_port']}", address)
        snapshot = urllib.request.Request(f"{url}/snapshot", headers={"Authorization": "digest ann:pw"})
        with urllib.request.urlopen(snapshot, timeout=PATIENCE) as answer:
            self.assertIn(digest.encode(), answer.read())

    def test_check_and_serve_agree(self):
        (self.conf / "java.env").write_text('JVMFLAGS="-Xmx1g\n-Dzookeeper.snapCount=9\n-Dzookeeper.oraclePath=x"\n')
        properties = ["-Dzookeeper.preAllocSize=1", "-Djute.maxbuffer=x"]
        code, output = zebu_result("migrate", "check", self.conf, "--json", *properties)
        found = [(one["line"], one["verdict"], one["key"]) for one in json.loads(output)["settings"][5:]]
        in_script = [(1, "irrelevant", None), (2, "supported", "snapCount"), (3, "ignored", None)]
        self.assertEqual((code, found), (1, [*in_script, (None, "overridden", None), (None, "refused", None)]))
        code, output = zebu_result("serve", self.conf, "-Djute.maxbuffer=x")
        self.assertEqual(code, 2)
        self.assertIn("command line: -Djute.maxbuffer=x is refused", output)
        self.assertEqual(zebu_result("migrate", "check", self.conf)[0], 0)
        (self.conf / "java.env").write_text('JVMFLAGS="')
        self.assertEqual(zebu_result("migrate", "check", self.conf)[0], 2)
        self.assertEqual(zebu_result("migrate", "check", self.conf, "--ignore-java-env")[0], 0)
        self.assertFalse((self.folder / "data").exists())

    def test_relative_paths_start_at_the_working_directory(self):
        self.configure("dataDir=data", "dynamicConfigFile=conf/members")
        (self.conf / "members").write_text("server.1=127.0.0.1:1:2\r\n", encoding="utf-16")
        process = self.serve("conf")
        self.serves(process)
        process.terminate()
        process.wait(PATIENCE)
        self.assertIn(f"snapshots in {self.folder}/data (new)", self.server.log.read_text())
        self.assertEqual(self.serve("zoo.cfg", cwd=self.conf).wait(PATIENCE), 2)
        self.assertIn(f"there is data in {self.folder}/data", self.server.log.read_text())

    def test_without_autocreate_the_data_directory_must_exist(self):
        self.configure("datadir.autocreate=false")
        self.assertEqual(zebu_result("migrate", "check", self.conf)[0], 1)
        self.assertEqual(self.serve("conf").wait(PATIENCE), 3)
        self.assertFalse((self.folder / "data").exists())
        (self.folder / "data/version-2").mkdir(parents=True)
        self.serves(self.serve("conf"))

    def member(self, clients, *lines):
        """Configures an ensemble of one. Returns its line without the client ports."""
        line = f"server.1=127.0.0.1:{self.server.quorum_port}:{self.server.election_port}"
        self.configure("standaloneEnabled=false", "initLimit=10", "syncLimit=10", line + clients, *lines)
        (self.folder / "data").mkdir()
        (self.folder / "data/myid").write_text("1")
        return line

    def test_a_server_waits_for_its_election_port(self):
        self.member("")
        with socket.create_server(("127.0.0.1", self.server.election_port)):
            process = self.serve("conf", JVMFLAGS="-Dzookeeper.electionPortBindRetry=0")
            wait_for("it retries without a limit", lambda: "Retrying every second (" in self.server.log.read_text())
        self.serves(process)

    def test_the_tls_port_of_a_server_line_opens_and_moves(self):
        authority = Authority(self.folder)
        store, _ = authority.issue("server", (NameOID.COMMON_NAME, "localhost"))
        first, second = free_ports(2)
        tls = [f"ssl.keyStore.location={store}", "ssl.clientAuth=none", f"secureClientPort={first}"]
        line = self.member(f";;127.0.0.1:{first}", *tls, "reconfigEnabled=true", "skipACL=yes")

        def cli(port, *words):
            code, output = zebu_result("cli", "-s", f"127.0.0.1:{port}", "--ca", authority.path, *words)
            self.assertEqual(code, 0, output)

        self.serves(self.serve("conf"))
        cli(first, "reconfig", "-add", f"{line};;127.0.0.1:{second}")
        wait_for("the new port is open", lambda: f"127.0.0.1:{second} after" in self.server.log.read_text())
        cli(second, "create", "/moved")
        self.assertEqual(zebu_result("migrate", "check", self.conf)[0], 0)


class Roles(EnsembleTest):
    def test_with_leader_serves_off_clients_use_a_follower(self):
        self.ensemble = Ensemble(self._testMethodName, leaderServes="no")
        self.addCleanup(self.ensemble.close)
        leader = self.ensemble.start().leader()
        follower = self.ensemble.followers()[0]
        client = self.ensemble.client(leader, follower)
        client.create("/written")
        self.assertIn("Mode: follower", client.command(b"srvr"))

    def test_voters_forward_the_observer_master_port(self):
        ports = dict(zip(range(1, 4), free_ports(3), strict=True))
        self.ensemble = Ensemble(self._testMethodName, observers=1, observerMasterPort=lambda server: ports[server.id])
        self.addCleanup(self.ensemble.close)
        # The observer takes the other voter's port for the quorum port, so it always connects through the follower.
        observer = self.ensemble[3]
        text = observer.config.read_text()
        for voter, other in ((1, 2), (2, 1)):
            text = text.replace(f":{self.ensemble[voter].quorum_port}:", f":{ports[other]}:")
        observer.config.write_text(text)
        self.ensemble.start().client(observer).create("/written")
        self.assertNotEqual(self.ensemble.log_lines("observerMasterPort: forwarding"), [])
