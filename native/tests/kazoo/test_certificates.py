"""Trials of the own certificate, PEM files as people make them, and files with several revocation lists."""

import json
import textwrap
import time

from certificates import Authority, name
from command_line import zebu
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.x509.oid import ExtendedKeyUsageOID as Usage
from cryptography.x509.oid import NameOID
from ensemble import wait_for
from secured import TLS, context, logged, replace, shown_name
from test_secure_peers import Secured, response

CLIENT_PORT = {key.replace("ssl.quorum", "ssl"): value for key, value in TLS.items() if "Store" in key} | {
    "client.portUnification": "true",
    "client.certReload": "true",
}


def only(usage):
    return {"critical": [x509.ExtendedKeyUsage([usage])]}


class Certificates(Secured):
    def check(self, server, error=None, **files):
        """Runs `zebu migrate check` with these files, and returns its warnings about them."""
        for file, content in files.items():
            replace(server.folder / f"{file}.pem", content)
        done = zebu("migrate", "check", "--json", server.config)
        report = json.loads(done.stdout)
        self.assertEqual(done.returncode, 1 if error else 0, report["errors"])
        self.assertIn(error or "", "".join(report["errors"]))
        return "".join(warning for warning in report["warnings"] if ".pem" in warning)

    def unusable_between_servers(self):
        policy = x509.CertificatePolicies([x509.PolicyInformation(x509.ObjectIdentifier("1.2.3"), None)])
        for options, why in [
            ({"digest": hashes.SHA512}, "ECDSA with SHA-512"),
            ({"is_authority": True}, "CA:TRUE"),
            (only(Usage.SERVER_AUTH), "key usage clientAuth"),
            (only(Usage.ANY_EXTENDED_KEY_USAGE), "anyExtendedKeyUsage"),
            ({"critical": [policy]}, "critical extension"),
            ({"days": -1}, "expired at"),
            ({"hosts": ["other.invalid"]}, "issued for [other.invalid]"),
        ]:
            yield self.authority.store("unusable", **options), why
        yield self.foreign.store("unusable"), "not signed by an authority"

    def days_left(self, server, what):
        return round((int(server.monitored()[f"zk_client_zebu_{what}_expiry_timestamp_seconds"]) - time.time()) / 86400)

    def test_an_unusable_certificate_is_named_and_replaces_no_working_one(self):
        one, _ = self.prepare(TLS)
        self.ensemble.start()
        for store, why in self.unusable_between_servers():
            self.check(one, why, key=store)
            logged(one, why)
            self.assertEqual(shown_name(one.quorum_port, self.authority), "server 1")

    def test_only_the_roles_in_use_are_tried(self):
        one, _ = self.prepare(TLS | {"ssl.quorum.clientAuth": "none"})
        self.assertEqual(self.check(one, key=self.authority.store("x", **only(Usage.SERVER_AUTH))), "")
        self.assertIn("trust store", self.check(one, key=self.foreign.own_store()))

        [one] = self.prepare(CLIENT_PORT, size=1)
        for store in (self.foreign.store("x", **only(Usage.SERVER_AUTH)), self.foreign.own_store()):
            self.assertEqual(self.check(one, key=store), "")
        self.check(one, "key usage serverAuth", key=self.foreign.store("x", **only(Usage.CLIENT_AUTH)))
        self.assertIn("SHA-512", self.check(one, key=self.authority.store("x", digest=hashes.SHA512)))
        self.ensemble.start()
        logged(one, "SHA-512")
        self.assertEqual(shown_name(one.client_port, self.authority), "x")

    def test_a_renewal_that_drops_a_host_is_reported(self):
        [one] = self.prepare(CLIENT_PORT, size=1)
        self.ensemble.start()
        replace(one.folder / "key.pem", self.authority.store("x", hosts=["other.example"]))
        logged(one, "no longer names 127.0.0.1")

    def test_cipher_suites_for_another_type_of_key_are_reported(self):
        one, _ = self.prepare(TLS | {"ssl.quorum.ciphersuites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"})
        self.check(one, "enable a cipher suite")

    def test_a_client_warns_about_its_certificate(self):
        [one] = self.prepare(CLIENT_PORT | {"ssl.clientAuth": "none"}, size=1)
        self.ensemble.start()
        file = self.folder / "own.pem"
        file.write_bytes(self.authority.store("x", **only(Usage.SERVER_AUTH)))
        done = zebu("cli", "-s", one.address, "--ca", self.authority.path, "--cert", file, "ls", "/")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("key usage clientAuth", done.stderr)

    def test_pem_is_read_as_people_make_it(self):
        crl = {"ssl.quorum.crl.location": lambda server: server.folder / "crl.pem"}
        one, _ = self.prepare(TLS | crl | {"ssl.quorum.keyStore.password": "secret"})
        ca, other = self.authority.path.read_bytes(), self.foreign.path.read_bytes()
        files = {
            "key": ca + self.authority.store("x", password="secret"),
            "trust": other + ca,
            "crl": self.foreign.revocation_list() + self.authority.revocation_list(),
        }
        for change in [
            lambda pem: pem.replace(b"\n-----BEGIN", b"-----BEGIN").strip(),
            lambda pem: pem.replace(b"-----BEGIN", b"\xef\xbb\xbf-----BEGIN"),
            lambda pem: pem.replace(b"\n", b" \r\n\t  "),
            lambda pem: pem.replace(b"\n", b" "),
            lambda pem: pem.replace(b"\n", b"\\n"),
            lambda pem: pem.decode().encode("utf-16"),
        ]:
            self.assertEqual(self.check(one, **{file: change(pem) for file, pem in files.items()}), "")

        self.check(one, "not signed by", trust=other + textwrap.indent(ca.decode(), "# ").encode())
        self.check(one, f"line {len(ca.splitlines()) + 1} has no matching END", trust=ca + other[:200] + ca)
        self.check(one, "line 1 is empty or not valid Base64", trust=ca.replace(b"MII", b"M?I"))
        self.check(one, "openssl x509", trust=ca.replace(b"CERTIFICATE", b"TRUSTED CERTIFICATE"))

    def test_every_list_of_every_authority_in_a_chain_applies(self):
        one, _ = self.prepare(TLS | {"ssl.quorum.crl.location": lambda server: server.folder / "crl.pem"})
        root, middle, namesake = self.authority, Authority(self.folder, "Middle"), Authority(self.folder, "Middle")
        signed = root.sign(name((NameOID.COMMON_NAME, "Middle")), middle.key, is_authority=True)
        link, store = signed.public_bytes(serialization.Encoding.PEM), middle.store("x")
        of_root, of_middle = root.revocation_list(days=2), middle.revocation_list(days=2)
        for lists, error in [
            ([of_root, of_middle, middle.revocation_list(days=-1), namesake.revocation_list(store, days=3)], None),
            ([of_root, of_middle, middle.revocation_list(store)], "revoked"),
            ([of_root, of_middle, root.revocation_list(link)], "revoked"),
            ([of_root, namesake.revocation_list()], "no revocation list"),
            ([of_middle], "no revocation list"),
            ([of_root, middle.revocation_list(days=-1)], "list expired"),
        ]:
            self.check(one, error, key=store + link, crl=b"".join(lists))
            der = [x509.load_pem_x509_crl(pem).public_bytes(serialization.Encoding.DER) for pem in reversed(lists)]
            self.check(one, error, crl=b"".join(der))

    def test_files_are_reloaded_independently_and_their_expiry_is_reported(self):
        crl = self.folder / "crl.pem"
        crl.write_bytes(self.authority.revocation_list())
        [one] = self.prepare(CLIENT_PORT | {"ssl.crl.location": crl}, size=1)
        self.ensemble.start()
        tls = context(self.authority, self.authority)
        self.assertEqual(response(one.client_port, tls, b"ruok"), b"imok")

        replace(one.folder / "key.pem", b"half a file")
        newer = self.authority.revocation_list((self.folder / "client.pem").read_bytes(), days=5)
        replace(crl, crl.read_bytes() + newer + self.foreign.revocation_list(days=7))
        wait_for("the newer list", lambda: self.days_left(one, "revocation_list") == 5)
        self.assertEqual(response(one.client_port, tls, b"ruok"), b"")

        replace(one.folder / "trust.pem", self.foreign.path.read_bytes())
        logged(one, "reloaded only the trust store")
        self.assertEqual(response(one.client_port, context(self.authority, self.foreign), b"ruok"), b"imok")

        replace(crl, b"")
        replace(one.folder / "key.pem", self.authority.store("renewed", days=9))
        wait_for("the renewed certificate", lambda: self.days_left(one, "certificate") == 9)
        self.assertEqual(self.days_left(one, "revocation_list"), 5)
