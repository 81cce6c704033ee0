"""Lichen's own certificate, and what the owner is told about any. Imported on first use.

It is self-signed, is no authority, and names neither the owner nor the computer. A browser warns
about it whatever name it has, and this way it stays the same when the computer's address changes.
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
"""Apple's systems refuse more than 825 days."""
SKEW = timedelta(days=2)
"""A phone's clock may be behind."""


class CertificateFacts(msgspec.Struct, frozen=True):
    """A certificate's SHA-256 fingerprint as browsers show it, and its expiry in Unix time."""

    fingerprint: str
    expires_s: float


def read_facts(file: Path) -> CertificateFacts | None:
    """Return the facts of the first certificate in a PEM file, or None if it cannot be read."""
    try:
        found = x509.load_pem_x509_certificate(file.read_bytes())
    except OSError, ValueError:
        return None
    fingerprint = found.fingerprint(hashes.SHA256()).hex(" ").upper()
    return CertificateFacts(fingerprint, found.not_valid_after_utc.timestamp())


def make_certificate(now_s: float) -> bytes:
    """Return a new certificate and its key, in PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    since = moment_at(now_s, UTC) - SKEW
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "Lichen")])
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(since)
        .not_valid_after(since + LIFETIME)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName("lichen.invalid")]), False)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), True)
        .add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]), False)
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    return certificate.public_bytes(pem) + key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
