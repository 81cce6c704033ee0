"""Orders one certificate by ACME (RFC 8555). This needs the optional extra ``hosting``.

``certificate.py`` decides when to order, and saves the result. An order signs in to the certificate
authority, proves that this computer answers at the name, and fetches the certificate for a new key.
The ``acme`` library blocks, so all this runs in a thread.

The authority checks the name by TLS-ALPN-01 (RFC 8737): it connects to port 443, and expects a
self-signed certificate that holds the digest of its token. The library lacks that kind of
challenge, so it is registered here.

The first argument of an ApiError, its ``slug``, is its kind. ``certificate.py`` pauses after any
failure, but only after "limit" does it also keep the owner from trying again at once.
"""

import asyncio
import hashlib
import ssl
from collections.abc import Callable
from contextlib import closing, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import requests
from acme import challenges, client, crypto_util, errors, messages
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from josepy.json_util import field
from josepy.jwk import JWK, JWKEC

from lichen.features.https.acme_network import FAULTS, Network, PeerAdapter
from lichen.features.https.address import ACME_PROTOCOL, no_authority
from lichen.features.https.api import SiteAddress
from lichen.features.https.files import save
from lichen.node.errors import ApiError
from lichen.node.net.http import HttpClient
from lichen.system.files import remove_file
from lichen.text.lines import clean_line
from lichen.words import N_

DETAIL_CHARACTERS_MAX = 400
"""How much of an authority's explanation is shown."""
_ACME_IDENTIFIER = x509.ObjectIdentifier("1.3.6.1.5.5.7.1.31")  # the extension with the digest
_DIGEST_PREFIX = b"\x04\x20"  # in DER, a string of 32 bytes
_LATER = N_("Check your network connection, or try again later.")

Present = Callable[[ssl.SSLContext], None]
"""Takes the TLS context that the site must show the authority. It is called in the thread."""


class _AlpnResponse(challenges.KeyAuthorizationChallengeResponse):
    typ = "tls-alpn-01"


@challenges.Challenge.register
class _AlpnChallenge(challenges.KeyAuthorizationChallenge):
    typ = _AlpnResponse.typ
    response_cls = _AlpnResponse

    def validation(self, account_key: JWK, **_more: Any) -> bytes:
        return hashlib.sha256(self.key_authorization(account_key).encode()).digest()


class _ReplacingOrder(messages.NewOrder):
    replaces: str = field("replaces")


class _Client(client.ClientV2):
    """Adds ``replaces`` (RFC 9773) to an order, for which the library has no argument."""

    replaces = ""
    """The id of the certificate that the order replaces; empty for none."""

    def _post(self, *args: Any, **options: Any) -> requests.Response:
        url, body = args
        if isinstance(body, messages.NewOrder) and self.replaces:
            replacing = _ReplacingOrder(identifiers=body.identifiers, replaces=self.replaces)
            try:
                return super()._post(url, replacing, **options)
            except (errors.ConflictError, messages.Error) as error:
                # Order again without ``replaces``: an interrupted order may have replaced that
                # certificate already, or the account that ordered it may be lost. Leaving it out
                # does not help against a rate limit.
                if isinstance(error, messages.Error) and error.code == "rateLimited":
                    raise
        return super()._post(url, body, **options)


class Order:
    """One attempt to get a certificate for ``host``. ``folder`` keeps the account's key."""

    def __init__(
        self, http: HttpClient, folder: Path, address: SiteAddress, host: str, present: Present
    ) -> None:
        self._adapter = PeerAdapter(http)
        self._folder = folder
        self._address = address
        self._host = host
        self._present = present

    @property
    def wait_s(self) -> float:
        """Return the ``Retry-After`` of the authority's last answer, in seconds; 0 without one.

        After a failure, it can lengthen the pause before the next order.
        """
        return self._adapter.wait_s

    async def run(self, replaces: str = "") -> bytes:
        """Return a new chain and its key, in PEM. Raises ApiError: ``limit`` for a rate limit.

        ``replaces`` is the id of the present certificate, which may exempt the order from limits.
        """
        # A thread cannot be cancelled. Closing the adapter makes its next or running request fail.
        with closing(self._adapter):
            return await asyncio.to_thread(self._run, replaces)

    def _run(self, replaces: str) -> bytes:
        """Order, and turn the errors of the library and the HTTP client into fitting ApiErrors."""
        try:
            return self._order(replaces)
        except FAULTS as error:  # the library's errors, and those from a malformed answer
            raise self._explain(error) from None
        except ApiError as error:
            if error.slug == "usage":  # the HTTP client has refused a URL
                raise no_authority(self._address.authority) from error
            if error.slug != "unreachable":
                raise
            message = N_("The certificate authority cannot be reached. {why}", why=error.message)
            raise ApiError(error.slug, message, _LATER) from error

    def _order(self, replaces: str) -> bytes:
        account = _account_key(self._folder / "account.pem")  # it signs the requests
        key = _new_key()  # that of the certificate
        acme = self._sign_in(account)
        # Only an authority that supports RFC 9773 knows ``replaces``.
        if "renewalInfo" in acme.directory.to_partial_json():
            acme.replaces = replaces
        order = acme.new_order(crypto_util.make_csr(_encode_key(key), [self._host]))
        for authorization in order.authorizations:
            # An authorization that is still valid from an earlier order needs no challenge.
            if authorization.body.status == messages.STATUS_PENDING:
                self._answer_challenge(acme, authorization.body, account)
        chain = x509.load_pem_x509_certificates(
            acme.poll_and_finalize(order).fullchain_pem.encode()
        )
        # A certificate for another key could not be used, and must not replace the saved one.
        # ``_run`` reports this as an unusable answer.
        if chain[0].public_key() != key.public_key():
            raise ValueError("the certificate is for another key")
        return _encode_pair(chain, key)

    def _sign_in(self, account: JWK) -> _Client:
        """Return a client for the account with this key, which is created if it is new."""
        network = Network(account, self._adapter)
        directory = client.ClientV2.get_directory(self._address.authority, network)
        acme = _Client(directory, network)
        registration = messages.NewRegistration.from_data(
            email=self._address.email or None, terms_of_service_agreed=self._address.agrees_to_terms
        )
        try:
            acme.new_account(registration)
        except errors.ConflictError as existing:  # the library's way to report a known key
            network.account = messages.RegistrationResource(
                uri=existing.location, body=registration
            )
        return acme

    def _answer_challenge(
        self, acme: client.ClientV2, authorization: messages.Authorization, account: JWK
    ) -> None:
        for body in authorization.challenges:
            if isinstance(body.chall, _AlpnChallenge):
                response, digest = body.chall.response_and_validation(account)
                # First, since the authority may connect as soon as the challenge is answered.
                self._present(
                    _challenge_context(self._folder / "challenge.pem", self._host, digest)
                )
                acme.answer_challenge(body, response)
                return
        raise ApiError("refused", N_("This certificate authority does not offer TLS-ALPN-01."))

    def _explain(self, error: Exception) -> ApiError:
        """Return the ApiError for an error of the library."""
        if isinstance(error, errors.ValidationError):
            failed = next(
                challenge.error
                for challenge in error.failed_authzrs[0].body.challenges
                if challenge.error
            )
            # "caa": a DNS record forbids this authority, so checking ports would not help.
            if failed.code == "caa":
                return _refusal_error(failed)
            return self._failed_check_error(failed)
        if isinstance(error, errors.IssuanceError):
            return _refusal_error(error.error)
        # These two codes are passing faults of the authority, and no refusal of this order.
        if isinstance(error, messages.Error) and error.code not in {"serverInternal", "badNonce"}:
            return _refusal_error(error)
        message = N_(
            "The certificate authority at {url} gave no usable answer.", url=self._address.authority
        )
        return ApiError("unreachable", message, _LATER)

    def _failed_check_error(self, error: messages.Error) -> ApiError:
        """Return the error for a check that did not reach this computer.

        With ``address.name``, a room (a relay server) lends the name, and owns its DNS and port.
        """
        return ApiError(
            "unreachable",
            N_(
                "The certificate authority did not find this computer at {host}: {reason}.",
                host=self._host,
                reason=_detail(error),
            ),
            N_("Ask the room's operator to check its DNS entry and its port 443.")
            if self._address.name
            else N_("Check the domain's DNS entries, and port 443 in your router and firewall."),
        )


def _refusal_error(error: messages.Error) -> ApiError:
    message = N_("The certificate authority refused: {reason}.", reason=_detail(error))
    slug = "limit" if error.code == "rateLimited" else "refused"
    return ApiError(slug, message, N_("Correct that, or choose another name or authority."))


def _detail(error: messages.Error) -> str:
    return clean_line(str(error.detail or error.typ), DETAIL_CHARACTERS_MAX).rstrip(".")


def _new_key() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def _encode_key(key: ec.EllipticCurvePrivateKey) -> bytes:
    form = serialization.PrivateFormat.PKCS8
    return key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption())


def _encode_pair(chain: list[x509.Certificate], key: ec.EllipticCurvePrivateKey) -> bytes:
    """Return a chain and its key as one PEM text, so that one write replaces both together."""
    certificates = (certificate.public_bytes(serialization.Encoding.PEM) for certificate in chain)
    return b"".join([*certificates, _encode_key(key)])


def _account_key(file: Path) -> JWK:
    """Return the account's saved key, or make one: a lost account costs nothing.

    Raises ApiError if a new key cannot be saved.
    """
    with suppress(OSError, ValueError):
        return JWKEC(key=serialization.load_pem_private_key(file.read_bytes(), None))
    key = _new_key()
    save(file, _encode_key(key))
    return JWKEC(key=key)


def _challenge_context(scratch: Path, host: str, digest: bytes) -> ssl.SSLContext:
    """Return the TLS context that answers a challenge.

    ``ssl`` reads keys only from files, so the certificate is briefly saved at ``scratch``.
    """
    key = _new_key()
    now = datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Lichen")])
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), critical=False)
        .add_extension(
            x509.UnrecognizedExtension(_ACME_IDENTIFIER, _DIGEST_PREFIX + digest), critical=True
        )
        .sign(key, hashes.SHA256())
    )
    save(scratch, _encode_pair([certificate], key))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(scratch)
    context.set_alpn_protocols([ACME_PROTOCOL])
    remove_file(scratch)
    return context
