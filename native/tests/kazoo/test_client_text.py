"""Text from clients adds no lines and no terminal codes to what operators read, and its length is limited."""

import json
import os
import pty
import struct
import subprocess

from backups import ADMIN, BackupTest, admin_port
from ensemble import PATIENCE, Ensemble
from kazoo.security import make_acl
from raw import RawClient, string
from test_operator import ask_http

CODES = "\x1b\x9b\u2028\u202e\r"
TEXT = f"marker{CODES}\nforged"
LONG = "x" * 50_000
EXISTS, AUTH = 3, 100


class ClientText(BackupTest):
    def setUp(self):
        settings = {"4lw.commands.whitelist": "*", "audit.enable": "true", **ADMIN}
        self.ensemble = Ensemble(self._testMethodName, size=1, **settings)
        self.addCleanup(self.ensemble.close)
        self.server = self.ensemble.start()[1]
        self.client = self.ensemble.client()

    def assert_harmless(self, output, longest=10_000):
        self.assertIn("marker", output)
        self.assertEqual([code for code in [*CODES, "\nforged"] if code in output], [])
        self.assertLess(max(map(len, output.splitlines())), longest)

    def test_it_is_harmless_in_dumps_and_the_audit_log(self):
        before, _ = self.backup(self.server, "before")
        acl = [make_acl("world", "anyone", all=True), make_acl("digest", f"{TEXT}{LONG}:hash", all=True)]
        self.client.add_auth("digest", f"{TEXT}{LONG}:password")
        self.client.create("/a", TEXT.encode(), acl=acl)
        self.client.create(f"/marker\u2028{LONG}", ephemeral=True)
        after, _ = self.backup(self.server)
        log = next(self.server.folder.rglob("version-2/log.*"))

        self.assert_harmless(self.zebu("log", "dump", log))
        self.assert_harmless(self.zebu("snapshot", "dump", after))
        self.assert_harmless(self.zebu("cli", "-s", self.server.address, "getAcl", "/a"))
        self.assert_harmless(self.server.four_letters("dump"))
        self.assert_harmless(self.server.log.read_text())
        diff = [os.environ["ZEBU"], "snapshot", "diff", before, after]
        self.assert_harmless(subprocess.run(diff, capture_output=True, timeout=PATIENCE, check=False).stdout.decode())

        complete = self.zebu("snapshot", "dump", "--json", after)
        self.assert_harmless(complete, longest=2 * len(LONG))
        self.assertIn(TEXT, [json.loads(line).get("data") for line in complete.splitlines()])

    def test_it_is_harmless_in_watches_and_the_log(self):
        raw = RawClient(self.server.client_port, timeout_ms=30_000)
        self.addCleanup(raw.close)
        raw.request(1, EXISTS, string(f"/{TEXT}{LONG}") + b"\1")
        self.assert_harmless(self.server.four_letters("wchc"))
        self.assert_harmless(self.server.four_letters("wchp"))
        self.assert_harmless(ask_http(admin_port(self.server), "/commands/watches")[2].decode(), longest=2 * len(LONG))

        raw.send(-4, AUTH, struct.pack(">i", 0) + string(TEXT + LONG) + string("a"))
        self.server.wait_for_log("authentication with scheme")
        self.assert_harmless(self.server.log.read_text())

    def test_data_is_escaped_only_in_a_terminal(self):
        self.client.create("/a", b"\x1b[31m")
        get = ["cli", "-s", self.server.address, "get", "/a"]
        self.assertEqual(self.zebu(*get), "\x1b[31m\n")

        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        subprocess.run([os.environ["ZEBU"], *get], stdout=terminal, timeout=PATIENCE, check=True)
        self.assertEqual(os.read(screen, 100).strip(), rb"\u001b[31m")
