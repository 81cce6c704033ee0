"""The certificate of a site: the owner's files, or one that is ordered and renewed here.

``website.Site`` calls ``load``, ``ask_authority`` and, if one is due, ``renew`` at each of its
periodic checks. ``entrances.py`` calls ``context_for`` for each connection. The ACME exchanges with
the certificate authority are in ``order.py`` and ``renewal_info.py``. Those are imported late,
since they need the optional ``acme`` library.

An attempt to order is noted on disk before it is made. So neither restarts nor a full disk use up
what an authority allows: Let's Encrypt takes five failed checks an hour, and five equal orders a
week.

By default a certificate is renewed with a third of its lifetime left. The authority is also asked
twice a day when to renew, so that a certificate that it is about to revoke is replaced in time. A
new certificate waits for the next of these queries. Thus an authority that always asks for renewal
gets two orders a day at most.

An ApiError's ``slug`` is its kind, and "limit" is that of an authority's rate limit. A periodic
check keeps its error for the owner to see, and the next one follows after 30 seconds.
"""

import asyncio
import hashlib
import importlib
import math
import ssl
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from lichen.features.https.address import ACME_PROTOCOL
from lichen.features.https.api import SiteAddress
from lichen.features.https.files import (
    Validity,
    is_for_another_name,
    read_json,
    read_validity,
    save,
    save_json,
)
from lichen.node.errors import ApiError, parse_error
from lichen.node.net.http import HttpClient
from lichen.node.runtime.installation import extra_hint
from lichen.web.listeners import Certificate
from lichen.words import N_
from lichen.words.words import DAY_S

PAUSE_S_MIN = 300.0  # after a failed order, doubled each time: four attempts in the first hour
PAUSE_S_MAX = DAY_S / 4
LIMIT_S_DEFAULT = 3600.0  # the pause after a rate limit that names no time
WAIT_S_MAX = 7 * DAY_S  # the most that an authority can ask for: Let's Encrypt's longest limit
QUERY_PAUSE_S = DAY_S / 2  # between queries for the time of renewal
QUERY_PAUSE_S_MAX = DAY_S  # if the authority asks for a longer pause
QUERY_RETRY_S = 3600.0  # if the authority could not be reached
LIFETIME_LEFT_MIN = 1 / 4  # renew with at least this share left, whatever the authority suggests


class _Attempt(msgspec.Struct, frozen=True):
    """The last attempt to order. Its file is deleted after a success."""

    at_s: float = 0
    pause_s: float = 0
    """Lichen's own pause before the next attempt, counted from ``at_s``."""
    asked_s: float = 0
    """The pause that the authority has asked for, counted from ``at_s``."""
    slug: str = ""
    """With ``words`` and ``details``, the attempt's ApiError. Empty if none was recorded."""
    words: str = ""
    details: bytes = b""

    @property
    def error(self) -> ApiError | None:
        return parse_error(self.slug, self.words, self.details) if self.slug else None


class _Advice(msgspec.Struct, frozen=True):
    """The result of the last query for the time of renewal."""

    at_s: float = 0
    pause_s: float = 0
    """How long after ``at_s`` the next query is due."""
    validity: Validity | None = None
    """The lifetime of the certificate that the query was about, which identifies it."""
    renewal_s: float = 0
    """When to renew that certificate, in Unix time."""


class SiteCertificate:
    """The certificate for one host name.

    With ``address.uses_authority`` it is ordered, and kept with its key in one file in ``folder``.
    Otherwise the owner has given the files, and renews them.
    """

    def __init__(self, http: HttpClient, folder: Path, address: SiteAddress, host: str) -> None:
        self.validity: Validity | None = None
        """The lifetime of the loaded certificate, which may be over. None until one is loaded."""
        self.name_error: ApiError | None = None
        """Set while the owner's certificate is for another name. It is served all the same."""
        self._challenge: ssl.SSLContext | None = None
        """The TLS context to show the authority while it checks the name."""
        self._http = http
        self._folder = folder
        self._address = address
        self._host = host
        self._url = f"https://{host}"
        """For messages, since ``doctor --redact`` hides a URL but not a bare name."""
        # Each name and authority has its own files, so a change of address keeps the old ones.
        name = hashlib.sha256(ascii((host, address.authority)).encode()).hexdigest()[:16]
        self._file = Path(address.certificate or folder / f"{name}.pem")
        self._attempt_file = folder / f"{name}.json"
        self._advice_file = folder / f"{name}.renewal.json"
        self._advice = read_json(self._advice_file, _Advice) or _Advice()
        self._loaded: Certificate | None = None
        self._unsaved_pem = b""
        """An issued certificate and key, kept until saved: a full disk must not waste them."""

    def context_for(self, protocols: Sequence[str]) -> ssl.SSLContext | None:
        """Return the TLS context for a greeting that offers these ALPN protocols.

        None means that there is no certificate, or, for an authority's check, no running order.
        """
        if ACME_PROTOCOL in protocols:
            return self._challenge
        return self._loaded.context() if self._loaded else None

    @property
    def is_valid(self) -> bool:
        """Return whether there is a certificate that has not expired."""
        return self.validity is not None and time.time() < self.validity.expires_s

    @property
    def is_due(self) -> bool:
        """Return whether a new certificate should be ordered."""
        is_fresh = self.validity is not None and time.time() < self._renewal_s(self.validity)
        return self._address.uses_authority and not is_fresh

    def _renewal_s(self, validity: Validity) -> float:
        """Return when to renew: as the authority advises for this certificate, else by default."""
        if self._advice.validity != validity:
            return validity.renewal_s
        left_s = (validity.expires_s - validity.begins_s) * LIFETIME_LEFT_MIN
        return min(self._advice.renewal_s, validity.expires_s - left_s)

    async def ask_authority(self) -> None:
        """Ask when to renew, unless that was done recently. A failure is not reported.

        A missing or expired certificate is due anyway, so nothing is asked about it.
        """
        validity = self.validity
        if validity is None or not self.is_valid or not self._address.uses_authority:
            return
        # ``abs``: a clock that was set back must not postpone the query for long.
        if abs(time.time() - self._advice.at_s) < self._advice.pause_s:
            return
        # Without an answer, an earlier one still hastens the renewal, but no longer postpones it.
        renewal_s = min(self._renewal_s(validity), validity.renewal_s)
        pause_s = QUERY_RETRY_S
        with suppress(ApiError):
            await require_acme()
            from lichen.features.https.renewal_info import RenewalQuery  # noqa: PLC0415 (extra)

            query = RenewalQuery(self._http, self._address.authority, self._file)
            if (suggested_s := await query.run()) is not None:
                renewal_s = suggested_s
            pause_s = min(max(query.wait_s, QUERY_PAUSE_S), QUERY_PAUSE_S_MAX)
        self._advice = _Advice(time.time(), pause_s, validity, renewal_s)
        with suppress(ApiError):  # unsaved advice still holds until the peer stops
            save_json(self._advice_file, self._advice)

    async def load(self) -> None:
        """Read the certificate's files. Raises ApiError if the owner's are unusable or expired.

        A missing ordered certificate is no error: ``is_due`` then has one ordered.
        """
        if self._address.uses_authority:
            with suppress(ApiError):
                await self._load()
            return
        await self._load()
        if not self.is_valid:
            message = N_("The certificate {path} has expired.", path=self._file)
            raise ApiError("usage", message, N_("Renew it. Lichen notices the new file by itself."))
        self.name_error = await asyncio.to_thread(self._check_name)

    def _check_name(self) -> ApiError | None:
        if not is_for_another_name(self._file, self._host):
            return None
        message = N_("The certificate is not for {host}, so browsers warn.", host=self._url)
        return ApiError("usage", message, self._how_to_replace())

    def _how_to_replace(self) -> str:
        return N_(
            "Put a certificate for {host} at {path}, or change the address.",
            host=self._url,
            path=self._file,
        )

    async def _load(self) -> None:
        validity = await asyncio.to_thread(read_validity, self._file)
        if validity is None:
            message = N_("{path} is missing or is no PEM certificate.", path=self._file)
            raise ApiError("usage", message, self._how_to_replace())
        # ``Certificate`` itself reloads files that have changed without a new lifetime.
        if validity != self.validity:
            self._loaded = Certificate(str(self._file), self._address.key or None)
            self.validity = validity

    async def renew(self, *, is_asked: bool) -> None:
        """Order a certificate and save it. During a pause, raise the last ApiError instead.

        ``is_asked``: the owner has just set the address, so only a pause for a rate limit counts.
        """
        if not self._unsaved_pem:
            last = read_json(self._attempt_file, _Attempt) or _Attempt()
            passed_s = abs(time.time() - last.at_s)  # the clock may have been wrong
            if last.error and last.slug == "limit" and passed_s < last.asked_s:
                raise _rate_limit_error(last.error, last.asked_s - passed_s)
            # An attempt without an error was interrupted, or gave a certificate that was due at
            # once.
            if not is_asked and passed_s < max(last.pause_s, last.asked_s):
                raise last.error or not_renewed()
            pause_s = min(max(2 * last.pause_s, PAUSE_S_MIN), PAUSE_S_MAX)
            self._unsaved_pem = await self._order(_Attempt(time.time(), pause_s))
        save(self._file, self._unsaved_pem)
        self._unsaved_pem = b""
        await self._load()
        # A new certificate that is due at once suggests a wrong clock. The attempt's file stays, so
        # that the next order waits.
        if self.is_due:
            raise not_renewed()
        with suppress(OSError):
            self._attempt_file.unlink()

    async def _order(self, attempt: _Attempt) -> bytes:
        """Record an attempt, and return the ordered chain and key in PEM. Raises ApiError."""
        await require_acme()  # first, since a missing library is no attempt
        from lichen.features.https.order import Order  # noqa: PLC0415 (needs the extra)
        from lichen.features.https.renewal_info import read_certificate_id  # noqa: PLC0415

        save_json(self._attempt_file, attempt)
        order = Order(self._http, self._folder, self._address, self._host, self._set_challenge)
        try:
            # Naming the certificate that is replaced may exempt the order from rate limits.
            return await order.run(read_certificate_id(self._file))
        except ApiError as error:
            is_limit = error.slug == "limit"
            asked_s = min(order.wait_s, WAIT_S_MAX) or (LIMIT_S_DEFAULT if is_limit else 0)
            failed = replace(
                attempt,
                at_s=time.time(),
                asked_s=asked_s,
                slug=error.slug,
                words=str(error.words),
                details=error.details,
            )
            save_json(self._attempt_file, failed)
            if is_limit:
                raise _rate_limit_error(error, asked_s) from error
            raise
        finally:
            self._challenge = None

    def _set_challenge(self, challenge: ssl.SSLContext) -> None:
        self._challenge = challenge


async def require_acme() -> None:
    """Import the library, which is slow, in a thread. Raises ApiError if it is missing."""
    try:
        await asyncio.to_thread(importlib.import_module, "acme.client")
    except ImportError as error:
        message = N_("Getting a certificate needs more packages.")
        raise ApiError("not-installed", message, extra_hint("hosting")) from error


def not_renewed() -> ApiError:
    """Return the error for an attempt that was interrupted, or whose certificate seems old."""
    message = N_("There is no new certificate yet.")
    return ApiError("failed", message, N_("If this lasts, check the date of this computer."))


def _rate_limit_error(error: ApiError, left_s: float) -> ApiError:
    """Return the error of a rate limit, with the time that is left as its hint."""
    hint = N_("It allows the next attempt in {minutes} min.", minutes=math.ceil(left_s / 60))
    return ApiError("limit", error.message, hint)
