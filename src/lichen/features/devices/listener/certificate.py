"""Makes Lichen's own TLS certificate, and reads the fingerprint and expiry of any certificate.

``server.py`` uses Lichen's certificate for the listener of paired devices, such as the owner's
phone, unless the owner gives another. A host's site on a Wi-Fi uses one too. Both import this
module on first use, so that other peers need not load the X.509 library.

The certificate is self-signed, is no authority, and names neither the owner nor the computer. A
browser warns about it whatever name it has, so the owner compares its fingerprint instead. Without
a real name, it stays the same when the computer's address changes.
"""

from datetime import UTC, timedelta
from pathlib import Path

import msgspec
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from lichen.words import moment_at

LIFETIME = timedelta(days=820)
"""How long a certificate is valid. Apple's systems refuse more than 825 days."""
SKEW = timedelta(days=2)
"""How long before its making a certificate is valid, since a phone's clock may be behind."""


class CertificateFacts(msgspec.Struct, frozen=True):
    """A certificate's SHA-256 fingerprint as browsers show it, and its expiry in Unix time."""

    fingerprint: str
    expires_s: float


def read_facts(file: Path) -> CertificateFacts | None:
    """Return the facts of the first certificate in a PEM file, or None if it cannot be read."""
    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
    except OSError, ValueError:
        return None
    fingerprint = certificate.fingerprint(hashes.SHA256()).hex(" ").upper()
    return CertificateFacts(fingerprint, certificate.not_valid_after_utc.timestamp())


def make_certificate(now_s: float) -> bytes:
    """Return a new certificate, followed by its unencrypted key, as the bytes of one PEM file."""
    key = ec.generate_private_key(ec.SECP256R1())
    valid_from = moment_at(now_s, UTC) - SKEW
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "Lichen")])
    certificate = (
        # Issuer and subject are the same.
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(valid_from)
        .not_valid_after(valid_from + LIFETIME)
        # The domain "invalid" is reserved, so this is the name of no real site.
        .add_extension(
            x509.SubjectAlternativeName([x509.DNSName("lichen.invalid")]), critical=False
        )
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), critical=False)
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    return certificate.public_bytes(pem) + key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
