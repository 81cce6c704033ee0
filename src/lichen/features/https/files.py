"""Reads and writes the files in the folder of a public site: settings, keys and certificates.

``website.py``, ``certificate.py``, ``order.py`` and the feature ``hosting`` use it. In a PEM file
with a chain, the first certificate is the site's own. ``cryptography`` is slow to import, so that
is done late.
"""

from pathlib import Path
from typing import NamedTuple

import msgspec

from lichen.feed.addresses import is_ip
from lichen.node.errors import cannot_write
from lichen.store.setting_text import encode_setting, parse_setting
from lichen.system.files import make_folder, write_file


class Validity(NamedTuple):
    """The lifetime of a certificate, in Unix time."""

    begins_s: float
    expires_s: float

    @property
    def renewal_s(self) -> float:
        """Return the default time to renew, when a third of the lifetime is left."""
        return self.expires_s - (self.expires_s - self.begins_s) / 3


def read_validity(file: Path) -> Validity | None:
    """Return the lifetime of the first certificate in a PEM file; None if it cannot be read."""
    from cryptography import x509  # noqa: PLC0415 (slow)

    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
    except OSError, ValueError:
        return None
    return Validity(
        certificate.not_valid_before_utc.timestamp(), certificate.not_valid_after_utc.timestamp()
    )


def is_for_another_name(file: Path, host: str) -> bool:
    """Return whether the first certificate in a PEM file is readable, and does not cover a host.

    As in browsers, only the alternative names count, so a certificate without any covers no host.
    ``*`` stands for one label (RFC 9525). An unreadable file is reported when it is loaded.
    """
    from cryptography import x509  # noqa: PLC0415 (slow)

    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return True
    except OSError, ValueError, x509.DuplicateExtension, x509.UnsupportedGeneralNameType:
        return False
    if is_ip(host):
        return host not in map(str, names.get_values_for_type(x509.IPAddress))
    covering = {host, f"*.{host.partition('.')[2]}"}
    return covering.isdisjoint(map(str.lower, names.get_values_for_type(x509.DNSName)))


def save(file: Path, data: bytes) -> None:
    """Replace a file in one step. Only its owner can read it. Raises ApiError."""
    try:
        make_folder(file.parent)
        write_file(file, data)
    except OSError as error:
        raise cannot_write(file.parent, error) from error


def save_json(file: Path, value: msgspec.Struct) -> None:
    """Save a struct. Raises ApiError.

    Unlike msgspec's JSON, ``encode_setting`` can also hold a path that is not UTF-8.
    """
    save(file, encode_setting(msgspec.to_builtins(value)).encode())


def read_json[Value](file: Path, kind: type[Value]) -> Value | None:
    """Return a saved struct; None if it is missing or damaged."""
    try:
        return msgspec.convert(parse_setting(file.read_text("utf-8")), kind)
    except OSError, ValueError:
        return None
