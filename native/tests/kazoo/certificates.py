"""Certificates for tests: an authority of one's own, and what it signs."""

import datetime
import ipaddress

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import pkcs12
from cryptography.x509.oid import NameOID


def name(*parts):
    return x509.Name([x509.NameAttribute(oid, value) for oid, value in parts])


def alternative_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


class Authority:
    """Signs certificates and writes them into a folder."""

    def __init__(self, folder, common_name="Test Authority", is_authority=True):
        self.folder = folder
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = name((NameOID.COMMON_NAME, common_name))
        self.certificate = self.sign(self.name, self.key, is_authority=is_authority)
        self.path = folder / f"{common_name.replace(' ', '-')}.pem"
        self.path.write_bytes(self.certificate.public_bytes(serialization.Encoding.PEM))

    def sign(self, subject, key, is_authority=False, days=1, hosts=None, critical=(), digest=hashes.SHA256):
        now = datetime.datetime.now(datetime.timezone.utc)
        address = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
        names = [alternative_name(host) for host in hosts] if hosts else [x509.DNSName("localhost"), address]
        builder = (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(self.name)
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - datetime.timedelta(days=2))
            .not_valid_after(now + datetime.timedelta(days=days))
            .add_extension(x509.BasicConstraints(ca=is_authority, path_length=None), critical=True)
            .add_extension(x509.SubjectAlternativeName(names), critical=False)
        )
        for extension in critical:
            builder = builder.add_extension(extension, critical=True)
        return builder.sign(self.key, digest())

    def issue(self, file_name, *subject, password=None, **options):
        """A key with its certificate in one file, and the key alone in another; returns both paths."""
        key = ec.generate_private_key(ec.SECP256R1())
        certificate = self.sign(name(*subject), key, **options)
        encryption = serialization.NoEncryption()
        if password is not None:
            encryption = serialization.BestAvailableEncryption(password.encode())
        key_text = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption)
        both, alone = self.folder / f"{file_name}.pem", self.folder / f"{file_name}.key"
        both.write_bytes(key_text + certificate.public_bytes(serialization.Encoding.PEM))
        alone.write_bytes(key_text)
        return both, alone

    def own_store(self) -> bytes:
        """The authority's key and its self-signed certificate, as `openssl req -x509` makes one."""
        form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        return self.key.private_bytes(*form) + self.path.read_bytes()

    def revocation_list(self, *revoked: bytes, days: int = 1) -> bytes:
        """A list that revokes these PEM certificates."""
        now = datetime.datetime.now(datetime.timezone.utc)
        since = now - datetime.timedelta(days=2)
        builder = x509.CertificateRevocationListBuilder().issuer_name(self.name).last_update(since)
        builder = builder.next_update(now + datetime.timedelta(days=days)).add_extension(x509.CRLNumber(1), False)
        for pem in revoked:
            entry = x509.RevokedCertificateBuilder(x509.load_pem_x509_certificate(pem).serial_number, since)
            builder = builder.add_revoked_certificate(entry.build())
        return builder.sign(self.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)

    def store(self, common_name: str, **options: object) -> bytes:
        """A PEM key store with a new certificate. The options are those of `sign`."""
        return self.issue("issued", (NameOID.COMMON_NAME, common_name), **options)[0].read_bytes()


def as_pkcs12(pem: bytes, password: str) -> bytes:
    """Converts a PEM key store."""
    key, certificate = serialization.load_pem_private_key(pem, None), x509.load_pem_x509_certificate(pem)
    encryption = serialization.PrivateFormat.PKCS12.encryption_builder().kdf_rounds(2048).build(password.encode())
    return pkcs12.serialize_key_and_certificates(b"server", key, certificate, None, encryption)
