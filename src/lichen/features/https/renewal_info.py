"""Asks an authority when to renew a certificate (ARI, RFC 9773). This needs the extra ``hosting``.

``ClientV2.renewal_time`` of the ``acme`` library is not used. It hides the window and draws a new
moment each time, so that repeated checks would favour the window's beginning.
"""

import asyncio
import hashlib
from contextlib import closing
from pathlib import Path

from acme import client, messages
from cryptography import x509
from josepy.b64 import b64encode

from lichen.features.https.acme_network import FAULTS, Network, PeerAdapter
from lichen.node.net.http import HttpClient


class RenewalQuery:
    """One request about the certificate in a file."""

    def __init__(self, http: HttpClient, authority: str, file: Path) -> None:
        self._adapter = PeerAdapter(http)
        self._authority = authority
        self._file = file

    @property
    def wait_s(self) -> float:
        """Return how long the authority has asked us to wait."""
        return self._adapter.wait_s

    async def run(self) -> float | None:
        """Return the suggested Unix time; None without ARI or without a usable answer.

        Raises ApiError if the authority cannot be reached.
        """
        with closing(self._adapter):
            return await asyncio.to_thread(self._run)

    def _run(self) -> float | None:
        if not (certificate := read_certificate_id(self._file)):
            return None
        network = Network(None, self._adapter)
        try:
            base = client.ClientV2.get_directory(self._authority, network)["renewalInfo"]
            answer = network.get(f"{base.rstrip('/')}/{certificate}").json()
            window = messages.RenewalInfo.from_json(answer).suggested_window
            return choose_moment(certificate, window.start.timestamp(), window.end.timestamp())
        except (*FAULTS, OverflowError, RecursionError):
            return None


def choose_moment(certificate_id: str, start_s: float, end_s: float) -> float | None:
    """Return a moment in a window, or None if that is empty.

    Its place depends on the certificate's serial number, so it is random but stays the same.
    """
    if end_s <= start_s:
        return None
    fraction = int.from_bytes(hashlib.sha256(certificate_id.encode()).digest()) / 2**256
    return start_s + fraction * (end_s - start_s)


def read_certificate_id(file: Path) -> str:
    """Return the name that ARI has for the first certificate in a PEM file, or ""."""
    try:
        found = x509.load_pem_x509_certificate(file.read_bytes())
        issuer = found.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
    except OSError, ValueError, x509.ExtensionNotFound, x509.DuplicateExtension:
        return ""
    if issuer.key_identifier is None:
        return ""
    serial = found.serial_number.to_bytes(found.serial_number.bit_length() // 8 + 1, signed=True)
    return b".".join([b64encode(issuer.key_identifier), b64encode(serial)]).decode()
