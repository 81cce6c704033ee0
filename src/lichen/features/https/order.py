"""Orders one certificate by ACME (RFC 8555). This needs the extra ``hosting``.

The authority checks the name by TLS-ALPN-01 (RFC 8737): it connects to port 443, and expects a
certificate that holds the digest of its token. The ``acme`` library lacks that kind of challenge.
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
_ACME_IDENTIFIER = x509.ObjectIdentifier("1.3.6.1.5.5.7.1.31")
_DIGEST_PREFIX = b"\x04\x20"  # in DER, a string of 32 bytes
_LATER = N_("Check your network connection, or try again later.")

Present = Callable[[ssl.SSLContext], None]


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

    def _post(self, *args: Any, **options: Any) -> requests.Response:
        url, body = args
        if isinstance(body, messages.NewOrder) and self.replaces:
            replacing = _ReplacingOrder(identifiers=body.identifiers, replaces=self.replaces)
            try:
                return super()._post(url, replacing, **options)
            except (errors.ConflictError, messages.Error) as error:
                # An interrupted order may have replaced it, or its account may be lost.
                if isinstance(error, messages.Error) and error.code == "rateLimited":
                    raise
        return super()._post(url, body, **options)


class Order:
    """One attempt. ``present`` is given the TLS context with which to answer the challenge."""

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
        """Return how long the authority has asked us to wait."""
        return self._adapter.wait_s

    async def run(self, replaces: str = "") -> bytes:
        """Return a new chain and its key, in PEM. Raises ApiError: ``limit`` for a rate limit.

        ``replaces`` is the id of the present certificate, which may exempt the order from limits.
        """
        with closing(self._adapter):
            return await asyncio.to_thread(self._run, replaces)

    def _run(self, replaces: str) -> bytes:
        try:
            return self._order(replaces)
        except FAULTS as error:
            raise self._explain(error) from None
        except ApiError as error:
            if error.slug == "usage":
                raise no_authority(self._address.authority) from error
            if error.slug != "unreachable":
                raise
            words = N_("The certificate authority cannot be reached. {why}", why=error.message)
            raise ApiError(error.slug, words, _LATER) from error

    def _order(self, replaces: str) -> bytes:
        account = _account_key(self._folder / "account.pem")
        key = _new_key()
        acme = self._sign_in(account)
        if "renewalInfo" in acme.directory.to_partial_json():
            acme.replaces = replaces
        order = acme.new_order(crypto_util.make_csr(_encode_key(key), [self._host]))
        for authorization in order.authorizations:
            if authorization.body.status == messages.STATUS_PENDING:
                self._answer(acme, authorization.body, account)
        chain = x509.load_pem_x509_certificates(
            acme.poll_and_finalize(order).fullchain_pem.encode()
        )
        if chain[0].public_key() != key.public_key():
            raise ValueError("the certificate is for another key")
        return _encode_pair(chain, key)

    def _sign_in(self, account: JWK) -> _Client:
        network = Network(account, self._adapter)
        directory = client.ClientV2.get_directory(self._address.authority, network)
        acme = _Client(directory, network)
        registration = messages.NewRegistration.from_data(
            email=self._address.email or None, terms_of_service_agreed=self._address.agrees_to_terms
        )
        try:
            acme.new_account(registration)
        except errors.ConflictError as known:
            network.account = messages.RegistrationResource(uri=known.location, body=registration)
        return acme

    def _answer(self, acme: client.ClientV2, asked: messages.Authorization, account: JWK) -> None:
        for body in asked.challenges:
            if isinstance(body.chall, _AlpnChallenge):
                response, digest = body.chall.response_and_validation(account)
                self._present(
                    _challenge_context(self._folder / "challenge.pem", self._host, digest)
                )
                acme.answer_challenge(body, response)
                return
        raise ApiError("refused", N_("This certificate authority does not offer TLS-ALPN-01."))

    def _explain(self, error: Exception) -> ApiError:
        if isinstance(error, errors.ValidationError):
            failed = next(
                each.error for each in error.failed_authzrs[0].body.challenges if each.error
            )
            return _refusal(failed) if failed.code == "caa" else self._not_here(failed)
        if isinstance(error, errors.IssuanceError):
            return _refusal(error.error)
        if isinstance(error, messages.Error) and error.code not in {"serverInternal", "badNonce"}:
            return _refusal(error)
        words = N_(
            "The certificate authority at {url} gave no usable answer.", url=self._address.authority
        )
        return ApiError("unreachable", words, _LATER)

    def _not_here(self, error: messages.Error) -> ApiError:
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


def _refusal(error: messages.Error) -> ApiError:
    words = N_("The certificate authority refused: {reason}.", reason=_detail(error))
    slug = "limit" if error.code == "rateLimited" else "refused"
    return ApiError(slug, words, N_("Correct that, or choose another name or authority."))


def _detail(error: messages.Error) -> str:
    return clean_line(str(error.detail or error.typ), DETAIL_CHARACTERS_MAX).rstrip(".")


def _new_key() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def _encode_key(key: ec.EllipticCurvePrivateKey) -> bytes:
    form = serialization.PrivateFormat.PKCS8
    return key.private_bytes(serialization.Encoding.PEM, form, serialization.NoEncryption())


def _encode_pair(chain: list[x509.Certificate], key: ec.EllipticCurvePrivateKey) -> bytes:
    certificates = (each.public_bytes(serialization.Encoding.PEM) for each in chain)
    return b"".join([*certificates, _encode_key(key)])


def _account_key(file: Path) -> JWK:
    """Return the saved key, or make one: a lost account costs nothing. Raises ApiError."""
    with suppress(OSError, ValueError):
        return JWKEC(key=serialization.load_pem_private_key(file.read_bytes(), None))
    key = _new_key()
    save(file, _encode_key(key))
    return JWKEC(key=key)


def _challenge_context(scratch: Path, host: str, digest: bytes) -> ssl.SSLContext:
    """Return the context that answers a challenge. ``ssl`` reads keys only from files."""
    key = _new_key()
    now = datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Lichen")])
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), False)
        .add_extension(x509.UnrecognizedExtension(_ACME_IDENTIFIER, _DIGEST_PREFIX + digest), True)
        .sign(key, hashes.SHA256())
    )
    save(scratch, _encode_pair([certificate], key))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(scratch)
    context.set_alpn_protocols([ACME_PROTOCOL])
    remove_file(scratch)
    return context
