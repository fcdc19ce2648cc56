"""`zebu init --secure` and `zebu cert`, with real servers and clients."""

import datetime
import json
import os
import pathlib
import socket
import ssl
import subprocess
import tempfile
import unittest

from certificates import Authority, as_pkcs12
from command_line import zebu_result
from cryptography import x509
from cryptography.x509.oid import NameOID
from ensemble import PATIENCE, free_ports, wait_for
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError

SECRETS = {"ca.key", "ensemble.join", "jaas.conf", "operator.login", "server.pem", "session-secret"}


class SecureServers(unittest.TestCase):
    verify_flags = ssl.VERIFY_DEFAULT

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("ZEBU_TEST_DIR"))))
        self.ports = free_ports(12)
        self.members = ",".join(f"127.0.0.1:{self.ports[n]}:{self.ports[n + 3]}" for n in range(3))

    def zebu(self, *arguments):
        code, output = zebu_result(*arguments)
        self.assertEqual(code, 0, output)
        return output

    def refusal(self, *arguments):
        """The message of a command that must fail, and change no file."""

        def files():
            return {path: path.read_bytes() for path in self.folder.rglob("*") if path.is_file()}

        before = files()
        code, output = zebu_result(*arguments)
        self.assertEqual((code, files()), (1, before), output)
        return output

    def dir(self, server_id):
        return self.folder / f"zk{server_id}"

    def client_port(self, server_id):
        return self.ports[5 + server_id]

    def init(self, server_id, *options):
        """The arguments that set up this server. Server 1 founds the ensemble."""
        ports = ["--client-port", self.client_port(server_id), "--admin-port", self.ports[8 + server_id]]
        source = (
            ["--secure", "--servers", self.members] if server_id == 1 else ["--join", self.dir(1) / "ensemble.join"]
        )
        return ["init", self.dir(server_id), "--id", server_id, *source, *ports, *options]

    def log(self, server_id):
        return self.folder / f"zk{server_id}.log"

    def serve(self, *server_ids):
        for server_id in server_ids:
            log = self.enterContext(self.log(server_id).open("wb"))
            server = subprocess.Popen([os.environ["ZEBU"], "serve", self.dir(server_id)], stderr=log)
            self.addCleanup(server.wait, PATIENCE)
            self.addCleanup(server.terminate)

    def wait_until_serving(self, *server_ids):
        for server_id in server_ids:
            wait_for(f"server {server_id} serves", lambda n=server_id: zebu_result("status", self.dir(n))[0] == 0)

    def connect(self, server_id, ca, certificate):
        files = {"ca": str(ca), "certfile": str(certificate), "keyfile": str(certificate)}
        client = KazooClient(f"127.0.0.1:{self.client_port(server_id)}", use_ssl=True, **files)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(timeout=PATIENCE)
        return client

    def shown_certificate(self, server_id, ca, certificate):
        """What the server shows to a client."""
        context = ssl.create_default_context(cafile=ca)
        context.verify_flags = self.verify_flags
        context.load_cert_chain(certificate)
        with (
            socket.create_connection(("127.0.0.1", self.client_port(server_id)), PATIENCE) as plain,
            context.wrap_socket(plain, server_hostname="127.0.0.1") as secure,
        ):
            return x509.load_der_x509_certificate(secure.getpeercert(binary_form=True))


class OwnAuthority(SecureServers):
    # The default since Python 3.13.
    verify_flags = ssl.VERIFY_X509_STRICT

    def setUp(self):
        super().setUp()
        self.output = "".join(self.zebu(*self.init(server_id)) for server_id in (1, 2, 3))
        self.ca = self.folder / "ca.pem"

    def issue(self, name, *options):
        self.zebu("cert", "issue", name, "-s", self.dir(2), "--output", self.folder, *options)
        return self.folder / f"{name}.pem"

    def test_only_the_owner_can_read_secrets_and_none_is_printed(self):
        modes = {path.name: path.stat().st_mode & 0o077 for path in self.dir(1).iterdir() if path.is_file()}
        self.assertEqual(modes.keys() - SECRETS, {"ca.pem", "zoo.cfg"})
        self.assertEqual({modes[name] for name in SECRETS} | {self.issue("app").stat().st_mode & 0o077}, {0})

        public = self.output + (self.dir(1) / "zoo.cfg").read_text()
        for name in ("operator.login", "session-secret"):
            self.assertNotIn((self.dir(1) / name).read_text().strip()[-20:], public)

    def test_clients_have_the_identity_of_their_certificate(self):
        self.serve(1, 2, 3)
        self.wait_until_serving(1, 2, 3)
        billing, shop = self.issue("billing"), self.issue("shop")
        self.zebu("cli", "-s", self.dir(3), "create", "/billing", "", "x509:CN=billing:cdrwa")

        self.connect(1, self.ca, billing).create("/billing/rate")
        self.assertRaises(NoAuthError, self.connect(2, self.ca, shop).get_children, "/billing")
        anonymous = ["cli", "-s", f"127.0.0.1:{self.client_port(1)}", "--timeout", 1000]
        for options in ([], ["--ca", self.ca]):
            self.assertEqual(zebu_result(*anonymous, *options, "ls", "/")[0], 1)
        self.assertEqual(zebu_result("backup", self.folder / "copy", "-s", f"127.0.0.1:{self.ports[9]}")[0], 1)

    def test_a_certificate_without_the_password_of_the_servers_cannot_join(self):
        jaas = self.dir(3) / "jaas.conf"
        jaas.write_text(jaas.read_text().replace('password="', 'password="guessed'))
        self.serve(1, 2, 3)
        self.wait_until_serving(1, 2)
        wait_for("server 3 is refused", lambda: "refused the user" in self.log(3).read_text())
        self.assertEqual(zebu_result("status", self.dir(3))[0], 1)

    def test_running_servers_take_renewed_certificates(self):
        self.serve(1, 2)
        self.wait_until_serving(1, 2)
        app = self.issue("app")
        client = self.connect(1, self.ca, app)
        client.create("/alive", ephemeral=True)

        for server_id in (1, 2):
            self.zebu("cert", "renew", "-s", self.dir(server_id), "--host-name", "zk.example.com")
            self.zebu("cert", "renew", "-s", self.dir(server_id), "--days", 10)
        soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=12)
        wait_for("the new one is in use", lambda: self.shown_certificate(1, self.ca, app).not_valid_after_utc < soon)

        own, authority = json.loads(self.zebu("cert", "show", "-s", self.dir(1), "--json"))["certificates"]
        self.assertEqual(sorted(own["hosts"]), ["127.0.0.1", "localhost", "zk.example.com"])
        self.assertEqual(authority["use"], "trusted")
        self.serve(3)
        self.wait_until_serving(3)
        self.assertTrue(self.connect(3, self.ca, app).exists("/alive"))

    def test_mistakes_change_nothing(self):
        app, renew = self.issue("app"), ["cert", "renew", "-s", self.dir(2)]
        issue = ["cert", "issue", "-s", self.dir(2), "--output"]
        self.assertIn("--overwrite", self.refusal(*issue, self.folder, "app"))
        self.assertIn("key store of the server", self.refusal(*issue, self.dir(2), "server", "--overwrite"))
        self.assertIn(f"{app}: the certificate", self.refusal(*renew, "--cert", app))
        self.assertIn("Give -s the zoo.cfg", self.refusal("cert", "show", "-s", self.folder))
        self.assertNotEqual(app.read_text(), self.issue("app", "--overwrite").read_text())

    def test_a_lost_certificate_is_renewed(self):
        (self.dir(2) / "server.pem").unlink()
        self.assertIn("can't read", self.refusal("cert", "show", "-s", self.dir(2)))
        self.zebu("cert", "renew", "-s", self.dir(2))
        self.zebu("cert", "show", "-s", self.dir(2))


class CompanyAuthority(SecureServers):
    def setUp(self):
        super().setUp()
        self.company = Authority(self.folder)

    def issue(self, name, authority=None, **options):
        return (authority or self.company).issue(name, (NameOID.COMMON_NAME, name), **options)

    def test_certificates_work_as_people_have_them(self):
        both, key = self.issue("first", password="secret")
        alone, password = self.folder / "first.crt", self.folder / "password"
        certificate = both.read_bytes().removeprefix(key.read_bytes())
        alone.write_bytes(b"\xef\xbb\xbf" + certificate.replace(b"\n", b"\r\n"))
        password.write_bytes(b"secret\r\n")
        store = self.folder / "second.p12"
        store.write_bytes(as_pkcs12(self.company.store("second"), "secret"))

        with_password = ["--key-password-file", password]
        self.zebu(*self.init(1, "--ca", self.company.path, "--cert", alone, "--key", key, *with_password))
        self.zebu(*self.init(2, "--cert", store, *with_password))
        self.zebu(*self.init(3, "--cert", self.issue("third")[0]))
        self.assertFalse((self.dir(1) / "ca.key").exists())
        # As after a new disk, which leaves the certificate.
        self.zebu(*self.init(3, "--replace"))
        self.serve(1, 2, 3)
        self.wait_until_serving(1, 2, 3)

        app = self.issue("app")[0]
        self.connect(2, self.company.path, app).create("/a")
        self.zebu("cert", "renew", "-s", self.dir(3), "--cert", self.issue("renewed")[0])

        def is_renewed():
            return self.shown_certificate(3, self.company.path, app).subject.rfc4514_string() == "CN=renewed"

        wait_for("the new certificate is in use", is_renewed)

    def test_certificates_that_would_fail_are_refused(self):
        good, _ = self.issue("good")
        for wrong in (Authority(self.folder, "Wrong").path, self.issue("leaf")[0]):
            self.assertIn("not signed by an authority", self.refusal(*self.init(1, "--ca", wrong, "--cert", good)))
        self.zebu(*self.init(1, "--ca", self.company.path, "--cert", good))
        self.assertIn("add --cert", self.refusal(*self.init(2)))
        self.assertIn("give it with --cert", self.refusal("cert", "renew", "-s", self.dir(1)))

        for options, reason in [
            (["--cert", self.issue("expired", days=-1)[0]], "expired.pem: the certificate expired"),
            (["--cert", self.issue("elsewhere", hosts=["192.0.2.1"])[0]], "192.0.2.1"),
            (["--cert", self.issue("foreign", Authority(self.folder, "Other"))[0]], "not signed by an authority"),
            (["--cert", good, "--key", self.issue("other")[1]], "key"),
            (["--cert", self.company.path], "no private key"),
            (["--cert", self.issue("locked", password="secret")[0]], "--key-password-file"),
        ]:
            with self.subTest(reason):
                self.assertIn(reason, self.refusal(*self.init(2, *options)))
                self.assertIn(reason, self.refusal("cert", "renew", "-s", self.dir(1), *options))
