"""`sessionSecretFile`: a session's id is not enough to continue it."""

import hmac
import struct

from command_line import zebu_result
from ensemble import Ensemble, EnsembleTest, synced
from raw import connect_request, frame, open_port

OLD, NEW = "0123456789abcdef" * 4, "fedcba9876543210" * 4


def password_of(secret, session):
    return hmac.digest(secret.encode(), struct.pack(">q", session), "sha256")[:16]


def fingerprint(secret):
    return hmac.digest(secret.encode(), b"fingerprint", "sha256")[:4].hex()


def connect(server, session=0, password=bytes(16)):
    """The id and the password that the server answers with; None if it refuses."""
    with open_port(server.client_port) as connection, connection.makefile("rb") as answer:
        connection.sendall(frame(connect_request(60_000, session, password)))
        session, password = struct.unpack(">12xq4x16s", answer.read(40))
    assert session or password == bytes(16), "a refusal contains a password"
    return (session, password) if session else None


class SessionSecret(EnsembleTest):
    def servers(self, size):
        self.ensemble = Ensemble(self._testMethodName, size)
        self.addCleanup(self.ensemble.close)
        return list(self.ensemble.servers.values())

    def configure(self, server, *lines):
        file = server.folder / "secret"
        file.write_text("\n".join(lines))
        settings = {
            "sessionSecretFile": file if lines else None,
            "maxSessionTimeout": 60_000,
            "4lw.commands.whitelist": "*",
            "recording.dir": server.folder / "recording",
        }
        self.ensemble.configure(server, settings)
        return file

    def test_rolling_restarts_introduce_replace_and_remove_it(self):
        servers = self.servers(3)
        for server in servers:
            self.configure(server)
        client = self.ensemble.start().client(timeout=60)
        client.create("/lock", ephemeral=True)
        wanderer = connect(servers[0])

        for old, new in [("none", OLD), (OLD, NEW), (NEW, "none")]:
            session, outdated = client.client_id
            for lines in [(old, new), (new, old), () if new == "none" else (new,)]:
                for server in servers:
                    server.stop()
                    self.configure(server, *lines)
                    self.ensemble.start()
                    self.assertEqual(synced(client).client_id[0], session)
                    for other in servers:
                        wanderer = connect(other, *wanderer)
                        self.assertIsNotNone(wanderer, (lines, server.id, other.id))

            for server in servers:
                self.assertIsNone(connect(server, session, outdated))
            self.assertEqual(client.exists("/lock").ephemeralOwner, session)

    def test_different_secrets_are_reported_but_never_shown(self):
        servers = self.servers(3)
        for server, lines in zip(servers, [[OLD], [NEW], []], strict=True):
            self.configure(server, *lines)
        self.ensemble.start()

        session, password = connect(servers[0])
        self.assertEqual(password, password_of(OLD, session))
        for wrong in [b"", bytes(16), password[:15], password + b"\0"]:
            self.assertIsNone(connect(servers[0], session, wrong))
        for server, shown in [(servers[1], fingerprint(NEW)), (servers[2], "none")]:
            self.assertIsNone(connect(server, session, password))
            server.wait_for_log(f"fingerprints here: {shown}")
        self.assertEqual(connect(servers[0], session, password), (session, password))

        conf = servers[0].four_letters("conf")
        self.assertIn(f"sessionSecretFingerprints={fingerprint(OLD)}\n", conf)
        self.assertNotIn(OLD, conf)
        for server in servers:
            server.stop()
            (server.folder / "secret").unlink()
            code, output = zebu_result("replay", server.folder / "recording")
            self.assertEqual(code, 0, output)
            written = b"".join(file.read_bytes() for file in server.folder.rglob("*") if file.is_file())
            for private in [OLD.encode(), NEW.encode(), password, password.hex().encode()]:
                self.assertEqual(written.count(private), 0)

    def test_files_are_read_as_editors_save_them(self):
        (server,) = self.servers(1)
        for encoding in ["utf-8-sig", "utf-16", "latin-1"]:
            self.configure(server, OLD).write_bytes(f"# März\r\n\r\n  {OLD}\t\r\n".encode(encoding))
            self.ensemble.start()
            session, password = connect(server)
            self.assertEqual(password, password_of(OLD, session))
            server.stop()

    def test_an_unusable_file_stops_the_start(self):
        (server,) = self.servers(1)
        for text, why in [
            ("# later", "contains no secret"),
            (f"{NEW}\n{OLD[:31]}", "its line 2"),
            (f'"{OLD}"', "its line 1"),
            (f"{OLD} # old", "its line 1"),
            (OLD * 300, "check the path"),
        ]:
            self.configure(server, text)
            code, output = zebu_result("serve", server.config)
            self.assertNotEqual(code, 0)
            self.assertIn(why, output)
            self.assertNotIn(OLD[:16], output)

    def test_init_makes_one_secret_for_an_ensemble(self):
        folder = self.servers(1)[0].folder
        secret = folder / "1" / "session-secret"

        def init(server_id, *options):
            return zebu_result("init", folder / str(server_id), "--servers", "a,b,c", "--id", server_id, *options)

        self.assertIn("only server 1", init(2, "--new-session-secret")[1])
        self.assertIn("can't be read", init(2, "--session-secret-file", secret)[1])
        self.assertFalse((folder / "2").exists())

        code, output = init(1, "--new-session-secret")
        self.assertEqual(code, 0, output)
        self.assertNotIn(secret.read_text().strip(), output)
        self.assertEqual(secret.stat().st_mode & 0o777, 0o600)
        self.assertEqual(init(2, "--session-secret-file", secret)[0], 0)
        for name in "12":
            self.assertIn(f"\nsessionSecretFile={secret}\n", (folder / name / "zoo.cfg").read_text())
        self.assertIn("no session secret", init(3)[1])
