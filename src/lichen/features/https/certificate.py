"""The certificate of a site: the owner's files, or one that is ordered and renewed here.

An attempt is noted on disk before it is made. So neither restarts nor a full disk use up what an
authority allows: Let's Encrypt takes five failed checks an hour, and five equal orders a week.

The authority is asked twice a day when to renew, so that a certificate that it is about to revoke
is replaced in time. A new certificate waits for the next of these checks. Thus an authority that
always asks for renewal gets two orders a day at most.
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

PAUSE_S_MIN = 300.0  # after a failure, doubled each time: four attempts in the first hour
PAUSE_S_MAX = DAY_S / 4
LIMIT_S_DEFAULT = 3600.0  # after a rate limit that names no time
WAIT_S_MAX = 7 * DAY_S  # the longest of Let's Encrypt's limits
ASK_S = DAY_S / 2  # between requests for the time of renewal
ASK_S_MAX = DAY_S  # if the authority asks for a longer pause
ASK_AGAIN_S = 3600.0  # if it could not be reached
LIFETIME_LEFT_MIN = 1 / 4  # the authority cannot postpone a renewal beyond this share


class _Attempt(msgspec.Struct, frozen=True):
    """The last attempt, unless it succeeded. The texts are those of its ApiError."""

    at_s: float = 0
    pause_s: float = 0
    asked_s: float = 0
    """The pause that the authority has asked for."""
    slug: str = ""
    words: str = ""
    details: bytes = b""

    @property
    def error(self) -> ApiError | None:
        return parse_error(self.slug, self.words, self.details) if self.slug else None


class _Advice(msgspec.Struct, frozen=True):
    """The last request for the time of renewal."""

    at_s: float = 0
    pause_s: float = 0
    validity: Validity | None = None
    """That of the certificate which it was about."""
    renewal_s: float = 0


class SiteCertificate:
    """The certificate for one host name."""

    def __init__(self, http: HttpClient, folder: Path, address: SiteAddress, host: str) -> None:
        self.validity: Validity | None = None
        self.name_error: ApiError | None = None
        """Set while the owner's certificate is for another name. It is served all the same."""
        self._challenge: ssl.SSLContext | None = None
        """What to show the authority while it checks the name."""
        self._http = http
        self._folder = folder
        self._address = address
        self._host = host
        self._url = f"https://{host}"
        """For messages, since ``doctor --redact`` hides a URL but not a bare name."""
        name = hashlib.sha256(ascii((host, address.authority)).encode()).hexdigest()[:16]
        self._file = Path(address.certificate or folder / f"{name}.pem")
        self._attempt_file = folder / f"{name}.json"
        self._advice_file = folder / f"{name}.renewal.json"
        self._advice = read_json(self._advice_file, _Advice) or _Advice()
        self._loaded: Certificate | None = None
        self._unsaved = b""

    def context_for(self, protocols: Sequence[str]) -> ssl.SSLContext | None:
        """Return the TLS context for a greeting that offers these protocols, if there is one."""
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
        if self._advice.validity != validity:
            return validity.renewal_s
        left_s = (validity.expires_s - validity.begins_s) * LIFETIME_LEFT_MIN
        return min(self._advice.renewal_s, validity.expires_s - left_s)

    async def ask_authority(self) -> None:
        """Ask when to renew, unless that was done recently. A failure is not reported."""
        validity = self.validity
        if validity is None or not self.is_valid or not self._address.uses_authority:
            return
        if abs(time.time() - self._advice.at_s) < self._advice.pause_s:
            return
        # Without an answer, an earlier one still hastens the renewal, but no longer postpones it.
        renewal_s = min(self._renewal_s(validity), validity.renewal_s)
        pause_s = ASK_AGAIN_S
        with suppress(ApiError):
            await require_acme()
            from lichen.features.https.renewal_info import RenewalQuery  # noqa: PLC0415 (extra)

            query = RenewalQuery(self._http, self._address.authority, self._file)
            if (suggested_s := await query.run()) is not None:
                renewal_s = suggested_s
            pause_s = min(max(query.wait_s, ASK_S), ASK_S_MAX)
        self._advice = _Advice(time.time(), pause_s, validity, renewal_s)
        with suppress(ApiError):
            save_json(self._advice_file, self._advice)

    async def load(self) -> None:
        """Read the files. Raises ApiError if they are the owner's, and unusable or expired."""
        if self._address.uses_authority:
            with suppress(ApiError):
                await self._load()
            return
        await self._load()
        if not self.is_valid:
            words = N_("The certificate {path} has expired.", path=self._file)
            raise ApiError("usage", words, N_("Renew it. Lichen notices the new file by itself."))
        self.name_error = await asyncio.to_thread(self._check_name)

    def _check_name(self) -> ApiError | None:
        if not is_for_another_name(self._file, self._host):
            return None
        words = N_("The certificate is not for {host}, so browsers warn.", host=self._url)
        return ApiError("usage", words, self._how_to_replace())

    def _how_to_replace(self) -> str:
        return N_(
            "Put a certificate for {host} at {path}, or change the address.",
            host=self._url,
            path=self._file,
        )

    async def _load(self) -> None:
        validity = await asyncio.to_thread(read_validity, self._file)
        if validity is None:
            words = N_("{path} is missing or is no PEM certificate.", path=self._file)
            raise ApiError("usage", words, self._how_to_replace())
        if validity != self.validity:
            self._loaded = Certificate(str(self._file), self._address.key or None)
            self.validity = validity

    async def renew(self, *, is_asked: bool) -> None:
        """Order a certificate. During a pause, raise the last ApiError instead.

        If the owner has asked, only a pause for a rate limit counts.
        """
        if not self._unsaved:
            last = read_json(self._attempt_file, _Attempt) or _Attempt()
            passed_s = abs(time.time() - last.at_s)  # the clock may have been wrong
            if last.error and last.slug == "limit" and passed_s < last.asked_s:
                raise _limited(last.error, last.asked_s - passed_s)
            if not is_asked and passed_s < max(last.pause_s, last.asked_s):
                raise last.error or not_renewed()
            pause_s = min(max(2 * last.pause_s, PAUSE_S_MIN), PAUSE_S_MAX)
            self._unsaved = await self._order(_Attempt(time.time(), pause_s))
        save(self._file, self._unsaved)
        self._unsaved = b""
        await self._load()
        if self.is_due:
            raise not_renewed()
        with suppress(OSError):
            self._attempt_file.unlink()

    async def _order(self, attempt: _Attempt) -> bytes:
        await require_acme()
        from lichen.features.https.order import Order  # noqa: PLC0415 (needs the extra)
        from lichen.features.https.renewal_info import read_certificate_id  # noqa: PLC0415

        save_json(self._attempt_file, attempt)
        order = Order(self._http, self._folder, self._address, self._host, self._present)
        try:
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
                raise _limited(error, asked_s) from error
            raise
        finally:
            self._challenge = None

    def _present(self, challenge: ssl.SSLContext) -> None:
        self._challenge = challenge


async def require_acme() -> None:
    """Import the library, which is slow, in a thread. Raises ApiError if it is missing."""
    try:
        await asyncio.to_thread(importlib.import_module, "acme.client")
    except ImportError as error:
        words = N_("Getting a certificate needs more packages.")
        raise ApiError("not-installed", words, extra_hint("hosting")) from error


def not_renewed() -> ApiError:
    """Return the error for an attempt that was interrupted, or whose certificate seems old."""
    words = N_("There is no new certificate yet.")
    return ApiError("failed", words, N_("If this lasts, check the date of this computer."))


def _limited(error: ApiError, left_s: float) -> ApiError:
    hint = N_("It allows the next attempt in {minutes} min.", minutes=math.ceil(left_s / 60))
    return ApiError("limit", error.message, hint)
