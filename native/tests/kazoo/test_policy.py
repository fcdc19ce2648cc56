"""One access policy for the client port, the AdminServer and the lab."""

import contextlib
import http.client
import os
import pathlib
import re
import subprocess

from certificates import Authority
from command_line import zebu
from ensemble import PATIENCE, Ensemble, EnsembleTest, free_ports, wait_for
from kazoo.security import make_acl, make_digest_acl, make_digest_acl_credential
from secured import context, equip

SECRET = b"private-value"
OWNER, SUPER = "digest:app:right", "digest:super:sésame"
PRIVATE = [make_digest_acl("app", "right", all=True)]
EVERY_ACL = {"admin.checkEveryAcl": "true"}
ONLY_ROOT = {"admin.checkEveryAcl": "false"}
OVERWRITE = {"admin.restore.enabled": "true"}
SASL = {
    "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "java.security.auth.login.config": lambda server: server.folder / "users.conf",
    "sessionRequireClientSASLAuth": "true",
}


class Policy(EnsembleTest):
    def setUp(self):
        self.ensemble = Ensemble("policy", size=1)
        self.addCleanup(self.ensemble.close)
        self.server = self.ensemble[1]
        module = "org.apache.zookeeper.server.auth.DigestLoginModule required"
        (self.server.folder / "users.conf").write_text(f'Server {{ {module} user_app="right"; }};')

    def serve(self, settings):
        if self.server.process:
            self.server.stop()
        common = {
            "admin.enableServer": "true",
            "admin.serverPort": self.server.admin_port,
            "admin.rateLimiterIntervalInMS": 0,
            "4lw.commands.whitelist": None,
            "DigestAuthenticationProvider.superDigest": make_digest_acl_credential("super", "sésame"),
        }
        self.ensemble.configure(self.server, common | settings)
        self.server.start()

        def serves():
            with contextlib.suppress(OSError):
                return b'"error" : null' in self.ask("ruok").read()

        wait_for("the AdminServer answers", serves)

    def request(self, port, path, headers, body=None, tls=None):
        if tls:
            connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=PATIENCE, context=tls)
        else:
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("POST" if body else "GET", path, body, headers | {"Connection": "close"})
        response = connection.getresponse()
        self.addCleanup(response.close)
        return response

    def ask(self, command, login="ip", headers=None, **options):
        headers = {"Authorization": login.replace(":", " ", 1).encode()} | (headers or {})
        return self.request(self.server.admin_port, f"/commands/{command}", headers, **options)

    def allows(self, *arguments, **options):
        with self.ask(*arguments, **options) as response:
            self.assertIn(response.status, (200, 401, 403, 409))
            return response.status == 200

    def cli(self, login, *words):
        return zebu("cli", "-s", self.server.address, "--auth", login, *words).returncode == 0

    def protect(self):
        self.assertTrue(self.cli(OWNER, "create", "/private", SECRET.decode(), "auth::cdrwa"))

    def test_each_cell_of_the_documented_table_holds(self):
        page = (pathlib.Path(__file__).parents[3] / "docs/security.md").read_text()
        rows = re.findall(r"^\| ([^|]+) ((?:\| (?:yes|no) )+)\|$", page, re.MULTILINE)
        table = {name: cells.replace("|", "").split() for name, cells in rows}
        self.serve({})
        empty = self.ask("snapshot").read()
        self.protect()
        full = self.ask("snapshot", SUPER).read()

        def restore(settings, login, before):
            self.serve(OVERWRITE)
            self.assertTrue(self.allows("restore?overwrite=true", SUPER, body=before))
            self.serve(settings)
            return self.allows("restore?overwrite=true", login, body=full)

        def column(settings, login):
            self.serve(settings)
            return {
                "Client port: read an open znode": self.cli(login, "get", "/"),
                "Client port: read the protected znode": self.cli(login, "get", "/private"),
                "Four-letter word `srvr`": "Mode" in self.server.four_letters("srvr"),
                "Four-letter word `hlth`": "voters" in self.server.four_letters("hlth"),
                "Four-letter word `dump`": "whitelist" not in self.server.four_letters("dump"),
                "AdminServer: statistics and settings": [self.allows(c, login) for c in ("stat", "conf", "srst")],
                "`dump`, `watches`, `watches_by_path`": [self.allows(c, login) for c in ("dump", "wchc", "wchp")],
                "`snapshot`": self.allows("snapshot", login),
                "`events`, which `zebu lab -s` reads": self.allows("events", login),
                "`shed_connections`": self.allows("shed", login, body='{"percentage": 0}'),
                "`restore` over data": self.allows("restore?overwrite=true", login, body=full),
                "`restore` into an empty tree": restore(settings, login, empty),
                "`restore` over data, with `admin.restore.enabled=true`": restore(settings | OVERWRITE, login, full),
            }

        anybody = "digest:nobody:wrong"
        columns = [({}, anybody), (ONLY_ROOT, anybody), (SASL, anybody), (EVERY_ACL, OWNER), (EVERY_ACL, SUPER)]
        for index, (settings, login) in enumerate(columns):
            found = {name: set(x) if isinstance(x, list) else {x} for name, x in column(settings, login).items()}
            self.assertEqual(found, {name: {cells[index] == "yes"} for name, cells in table.items()}, index)

    def test_required_logins_apply_and_can_be_given(self):
        digest = {"enforce.auth.enabled": "true", "enforce.auth.schemes": "digest"}
        for settings, right in ((SASL, "sasl:app:right"), (digest, OWNER)):
            self.serve(settings)
            for wrong in ("ip", "x509", "super:x", "sasl:app:wrong", "sasl:app:", "sasl:nobody:right"):
                response = self.ask("snapshot", wrong)
                self.assertEqual(response.status, 401, wrong)
                self.assertIn(b"superDigest", response.read())

            folder = self.server.folder
            backup = ("backup", folder / "backup", "--overwrite", "-s", f"127.0.0.1:{self.server.admin_port}")
            self.assertIn("requires a login", zebu(*backup).stderr)
            self.assertIn("refuses the given login", zebu(*backup, "--auth", "sasl:app:wrong").stderr)
            for login, encoding in ((right, "utf-8-sig"), (SUPER, "utf-16")):
                (folder / "login").write_text(f"{login}\r\n", encoding=encoding)
                self.assertEqual(zebu(*backup, "--auth-file", folder / "login").returncode, 0, login)

    def test_required_certificates_apply(self):
        authority = Authority(self.server.folder)
        equip(self.server, authority)
        tls = {"secureClientPort": free_ports(1)[0], "admin.portUnification": "true", "admin.needClientAuth": "true"}
        for prefix in ("ssl", "ssl.quorum"):
            tls[f"{prefix}.keyStore.location"] = self.server.folder / "key.pem"
            tls[f"{prefix}.trustStore.location"] = self.server.folder / "trust.pem"
        only_tls = {"clientPort": None, "clientPortAddress": None}
        for settings in (only_tls, {"enforce.auth.enabled": "true", "enforce.auth.schemes": "x509"}):
            self.serve(tls | {"secureClientPortAddress": "127.0.0.1"} | settings)
            for login in ("ip", "x509"):
                self.assertIn(b"admin.needClientAuth", self.ask("snapshot", login).read())
                self.assertTrue(self.allows("snapshot", login, tls=context(authority, authority)))

    def test_reading_gives_no_hashes_and_no_restore(self):
        self.serve(EVERY_ACL | OVERWRITE)
        client, readable = self.ensemble.client(), [make_acl("world", "anyone", read=True)]
        client.create("/read-only", acl=readable)
        self.assertEqual(self.ask("restore?overwrite=true", body=self.ask("snapshot").read()).status, 403)
        client.create("/hash", acl=readable + PRIVATE)
        self.assertEqual([self.allows("snapshot"), self.allows("events")], [False, True])
        client.set_acls("/", [make_acl("world", "anyone", read=True, write=True)])
        self.assertFalse(self.allows("events"))

    def test_a_stream_shows_no_protected_znode_of_the_past_or_the_future(self):
        self.serve(EVERY_ACL)
        client = self.ensemble.client()
        client.create("/past", SECRET, PRIVATE)
        client.delete("/past")

        stream, seen = self.ask("events"), b""
        client.create("/open", b"public-value")
        while b"public-value" not in seen:
            seen += stream.read1() or self.fail("the stream has ended")

        with client.transaction() as brief:
            brief.create("/future", SECRET, PRIVATE)
            brief.delete("/future")
        self.assertNotIn(SECRET, seen + stream.read())

    def test_no_answer_names_a_protected_znode_that_is_gone(self):
        self.serve(EVERY_ACL)
        owner = self.ensemble.client(auth_data=[("digest", "app:right")])
        self.assertTrue(self.allows("activity"))
        owner.create("/open")
        for path in ("/private", "/private/token", "/open/child"):
            owner.create(path, acl=PRIVATE)
        for path in ("/private/token", "/private", "/open/child"):
            owner.delete(path)
        owner.exists("/private/token", watch=print)
        owner.create("/private")
        owner.delete("/private")

        def answers(login):
            changes = [f"znode_changes?path={path}" for path in ("/private", "/private/token", "/open")]
            return [self.ask(command, login).read().decode() for command in (*changes, "activity", "wchc", "wchp")]

        def count(login, text):
            return sum(text in answer for answer in answers(login))

        self.assertEqual([count("ip", '"child" : "'), count("ip", "token")], [0, 0])
        self.assertEqual([count(OWNER, '"child" : "'), count(SUPER, "token")], [2, 4])
        self.assertEqual([answer.count('"zxid"') for answer in answers("ip")[:3]], [2, 0, 1])
        self.assertNotIn(str(owner.client_id[0]), answers("ip")[3])

        owner.stop()
        self.assertTrue(self.allows("snapshot?streaming=false", SUPER))
        self.serve(EVERY_ACL)
        self.assertEqual([count("ip", "token"), count(SUPER, "token")], [0, 1])

    def test_a_checked_stream_continues_after_an_election(self):
        admin = {"admin.enableServer": "true", "admin.serverPort": lambda server: server.admin_port}
        self.ensemble = Ensemble("policy", **admin, **EVERY_ACL)
        self.addCleanup(self.ensemble.close)
        self.server = self.ensemble.start().followers()[0]
        stream, seen = self.ask("events"), b""
        self.ensemble.leader().kill()
        self.ensemble.all_serve()

        client = self.ensemble.client(self.server)
        client.create("/open", b"public-value")
        while b"public-value" not in seen:
            seen += stream.read1() or self.fail("the stream has ended")

        client.create("/private", SECRET, PRIVATE)
        self.assertNotIn(SECRET, stream.read())

    def test_both_ports_use_the_same_digest_algorithm(self):
        self.serve(EVERY_ACL | {"DigestAuthenticationProvider.digestAlg": "SHA3-256"})
        self.protect()
        self.assertTrue(self.allows("snapshot", OWNER))

    def test_foreign_sites_are_refused(self):
        self.serve({"admin.allowedHosts": "one.example, https://Proxy.example:8443/"})
        for host in ("localhost:9", "[::1]:9", "one.example", "proxy.example.:443"):
            self.assertTrue(self.allows("ruok", headers={"Host": host, "Origin": f"http://{host}"}), host)
        self.assertTrue(self.allows("ruok", headers={"Origin": "https://proxy.example"}))

        self.serve({})
        foreign = [{"Host": host} for host in ("one.example", "localhost.example", "127.0.0.1.example", "a b")]
        foreign += [{"Origin": origin} for origin in ("http://one.example", "null", "http://127.0.0.1:9")]
        for headers in foreign:
            response = self.ask("ruok", headers=headers)
            self.assertEqual(response.status, 403, headers)
            self.assertIn(b"admin.allowedHosts", response.read())

        self.serve({"admin.allowedHosts": "*"})
        self.assertTrue(self.allows("ruok", headers=foreign[0]))

    def test_downloads_and_restores_are_audited(self):
        log = self.server.folder / "audit"
        self.serve(EVERY_ACL | OVERWRITE | {"audit.enable": "true", "audit.file": log})
        self.protect()
        backup = self.ask("snapshot", SUPER).read()
        for name, query, body in (("snapshot", "", None), ("events", "", None), ("restore", "?overwrite=true", backup)):
            for login, users, result in (("ip", "127.0.0.1", "failure"), (OWNER, "127.0.0.1,app", "success")):
                self.ask(name + query, login, body=body)
                self.assertIn(f"user={users}\tip=127.0.0.1\toperation={name}\tresult={result}\n", log.read_text())

    def test_the_lab_shows_protected_data_only_with_its_key(self):
        self.serve(EVERY_ACL)
        self.protect()
        folder = self.server.folder
        (folder / "login").write_text(OWNER)
        (folder / "index.html").write_text("")
        command = [os.environ["ZEBU"], "lab", "--http", "127.0.0.1:0", "-s", f"127.0.0.1:{self.server.admin_port}"]
        for login in (["--auth", OWNER], ["--auth-file", folder / "login"]):
            lab = subprocess.Popen([*command, "--lab", folder, *login], stdout=subprocess.PIPE, text=True)
            self.addCleanup(lab.communicate)
            self.addCleanup(lab.kill)
            port, key = re.search(r":(\d+)/\?key=(\w+)#", lab.stdout.readline()).groups()

            def events(key=key, port=port):
                return self.request(int(port), "/live/events", {"zebu-lab": key})

            wait_for("the lab has the znode", lambda events=events: SECRET in events().read())
            self.assertEqual([events(wrong).status for wrong in ("1", "", key[:-1])], [403] * 3)
