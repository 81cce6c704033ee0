"""Asks a certificate authority when to renew (ACME Renewal Information, or ARI; RFC 9773).

The authority suggests a window of time, which is early if it is about to revoke the certificate.
``certificate.py`` asks twice a day, and has a default if there is no answer. This needs the
optional extra ``hosting``, whose ``acme`` library blocks, and so runs in a thread.

The library's ``ClientV2.renewal_time`` is not used. It hides the window and draws a new moment each
time, so that repeated checks would favour the window's beginning.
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
        """Return the ``Retry-After`` of the authority's last answer, in seconds; 0 without one.

        It says when to ask again, not when to renew.
        """
        return self._adapter.wait_s

    async def run(self) -> float | None:
        """Return the suggested Unix time; None without ARI or without a usable answer.

        Raises ApiError if the authority cannot be reached.
        """
        # A thread cannot be cancelled. Closing the adapter makes its next or running request fail.
        with closing(self._adapter):
            return await asyncio.to_thread(self._run)

    def _run(self) -> float | None:
        if not (certificate_id := read_certificate_id(self._file)):
            return None
        network = Network(None, self._adapter)  # the query needs no account
        try:
            base = client.ClientV2.get_directory(self._authority, network)["renewalInfo"]
            answer = network.get(f"{base.rstrip('/')}/{certificate_id}").json()
            window = messages.RenewalInfo.from_json(answer).suggested_window
            return choose_moment(certificate_id, window.start.timestamp(), window.end.timestamp())
        except (*FAULTS, OverflowError, RecursionError):  # no "renewalInfo", or a malformed answer
            return None


def choose_moment(certificate_id: str, start_s: float, end_s: float) -> float | None:
    """Return a moment in a window, or None if the window is empty.

    A hash of the certificate's id chooses it. So the renewals of different certificates are spread
    over the window, while each query about one certificate gives the same moment.
    """
    if end_s <= start_s:
        return None
    fraction = int.from_bytes(hashlib.sha256(certificate_id.encode()).digest()) / 2**256
    return start_s + fraction * (end_s - start_s)


def read_certificate_id(file: Path) -> str:
    """Return the ARI id of the first certificate in a PEM file; "" if it is unreadable or has none.

    The id is the issuer's key identifier and the serial number, in base64url, joined by a dot.
    """
    try:
        certificate = x509.load_pem_x509_certificate(file.read_bytes())
        issuer = certificate.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
    except OSError, ValueError, x509.ExtensionNotFound, x509.DuplicateExtension:
        return ""
    if issuer.key_identifier is None:
        return ""
    # The bytes as in DER, which puts a zero byte before a number whose highest bit is set.
    serial = certificate.serial_number.to_bytes(
        certificate.serial_number.bit_length() // 8 + 1, signed=True
    )
    return b".".join([b64encode(issuer.key_identifier), b64encode(serial)]).decode()
