"""The web app as paired devices get it: the everyday pages, and the page for pairing.

A *paired device* is a browser elsewhere, such as the owner's phone. ``server.py`` serves this
application on the listener for devices, and under their public name. A device may open the pages
that are marked *everyday*. The others, such as those that show a secret, work only on the computer,
since a phone is lost more easily.

A device is known by a secret in a cookie; there are no login links, sessions or tokens here.
Whoever is not paired gets the same page at every path, in the language of their browser, and only
their form for pairing is read. Pairing takes these steps:

1. The device posts the code that the computer shows to ``/pair``. It gets a *claim*: a number to
   show, and a cookie whose secret opens nothing yet.
2. It waits at ``/pair?waited``, while the owner compares the number on the computer.
3. The owner confirms, and ``server.py`` saves the secret's digest in ``Devices``. The same cookie
   is then valid.
"""

import re
import secrets
import time
from collections.abc import Callable, Sequence
from http import HTTPStatus
from typing import Literal
from urllib.parse import parse_qsl

from msgspec.structs import replace
from starlette.datastructures import Headers, MutableHeaders
from starlette.requests import Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response
from starlette.routing import BaseRoute, Route
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.features.devices.listener.address import Address
from lichen.features.devices.listener.pairing import Pairing, is_same
from lichen.feed.links import LinkShape
from lichen.node.interface.app import App
from lichen.node.interface.page import OwnVisit, Page, Shown
from lichen.node.runtime.devices import Device, Devices
from lichen.text.lines import clean_line
from lichen.web import limits
from lichen.web.application import PageServer, Site
from lichen.web.caching import restrict_caching
from lichen.web.forms import limit_body
from lichen.web.guard import Guard, find_objection
from lichen.web.links import repair_request
from lichen.web.listeners import mark_known
from lichen.web.offline import NO_APP, OFFLINE_PAGE
from lichen.web.routing import Handler, PageRoute
from lichen.words import choose_language, words_for
from lichen.words.words import DAY_S

COOKIE_PREFIX = "__Host-"
"""Browsers accept such a cookie only over HTTPS, and only for the host that sets it."""
COOKIE_AGE_S = 400 * DAY_S
"""The longest lifetime that browsers allow a cookie. Every page renews it."""
COOKIES_MAX = 20
"""How many cookies of a request are looked up, each of which costs reading a file.

A browser may send several: old ones, and those of other peers on this host, as cookies ignore
ports.
"""

_LINKS = (LinkShape("/pair", 22, parameter="code", is_base64=True),)
"""The link in the QR code, with its 22 characters of code, to be repaired if it arrives damaged."""
_find_model = re.compile("iPhone|iPad|Android|Windows|Mac|Linux(?!.*Android)").search
"""Finds the system in a user agent. Android's also says "Linux", and says that first."""


def model_of(request: Request) -> str:
    """Return the kind of device that sent a request, or "" if it is unknown."""
    model = _find_model(request.headers.get("user-agent", ""))
    return model[0] if model else ""


class DeviceGuard(Guard):
    """Checks ``Host`` and ``Origin`` against the listener's own names, and limits caching.

    It reads no forwarded header.
    """

    __slots__ = ("_address",)

    def __init__(self, app: ASGIApp, address: Address) -> None:
        super().__init__(app, address.port)
        self._address = address

    def _object_to(self, scope: Scope) -> str:
        hosts = self._address.hosts(scope["server"][0])
        return find_objection(scope["method"], Headers(scope=scope), hosts, "https")

    def _add_headers(self, sent: MutableHeaders) -> None:
        restrict_caching(sent)
        super()._add_headers(sent)


class DeviceApplication(PageServer):
    """The routes for devices. ``pairing`` returns the attempt in progress, or None."""

    def __init__(
        self,
        site: Site,
        devices: Devices,
        pairing: Callable[[], Pairing | None],
        same_site: Literal["strict", "lax"] = "strict",
    ) -> None:
        """``site`` has the apps and the renderer, which the listener on loopback uses too.

        ``same_site`` is the cookie's attribute. With ``lax``, a link from another site or app
        arrives signed in.
        """
        self._same_site = same_site
        self._devices = devices
        self._pairing = pairing
        super().__init__(site)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request, or refuse it with 429 if its device has too many running."""
        repair_request(scope, _LINKS)
        signed_in = self._signed_in_device(Request(scope))
        # Marking also keeps strangers from displacing the device's connection.
        if signed_in is None or mark_known(scope, signed_in[1].id):
            await self.starlette(scope, receive, send)
        else:
            await PlainTextResponse("later\n", HTTPStatus.TOO_MANY_REQUESTS)(scope, receive, send)

    def _routes(self, pages: Sequence[tuple[Page, App]]) -> list[BaseRoute]:
        return [
            Route("/pair", self._pair, methods=["GET", "POST"]),
            Route("/leave", self._leave, methods=["POST"]),
            # What a device stores for when it is offline: a page that says so, and a list of pages
            # to keep.
            Route(OFFLINE_PAGE.path, self._endpoint(OFFLINE_PAGE, NO_APP)),
            Route(self._kept_list.path, self._endpoint(self._kept_list, NO_APP)),
            *(PageRoute(page, app, self._open) for page, app in pages),
        ]

    def _open(self, page: Page, app: App) -> Handler:
        return self._endpoint(page, app) if page.is_everyday else self._refuse

    async def _refuse(self, request: Request) -> Response:
        """Tell a paired device that a page works only on the computer."""
        if not self._is_signed_in(request):
            return await self._closed(request)
        shown = Shown("web/devices/closed.html", status=HTTPStatus.FORBIDDEN)
        return await self._show(shown, self._visit(request), request)

    # Who asks

    def _cookies(self, request: Request) -> list[tuple[str, str]]:
        """Return the names and secrets of the newest cookies that could be a device's."""
        cookies = request.cookies.items()
        candidates = [(name, secret) for name, secret in cookies if name.startswith(COOKIE_PREFIX)]
        return candidates[-COOKIES_MAX:]  # browsers send the oldest first

    def _signed_in_device(self, request: Request) -> tuple[str, Device] | None:
        """Return the name of a request's valid cookie, and its device; None if it has none."""
        for name, secret in self._cookies(request):
            if (device := self._devices.find(secret, time.time())) is not None:
                return name, device
        return None

    def _is_signed_in(self, request: Request) -> bool:
        return self._signed_in_device(request) is not None

    def _session_of(self, request: Request) -> str:
        signed_in = self._signed_in_device(request)
        return request.cookies[signed_in[0]] if signed_in else ""

    def _visit(self, request: Request) -> OwnVisit:
        origin = f"https://{request.headers['host']}"
        signed_in = self._signed_in_device(request)
        # A device gets the addresses of Atom feeds without their token, which would outlast its
        # revocation.
        visit = replace(super()._visit(request), origin=origin, feed_url=lambda path: origin + path)
        if signed_in is not None:
            return replace(visit, device=signed_in[1].name)
        # The owner's choice of language would say something about them. An empty ``device`` would
        # mean the computer itself, so a stranger's gets a placeholder.
        language = choose_language(request.headers.get("accept-language", ""))
        return replace(visit, words=words_for(language).for_pages(), device="?")

    def _renew_cookie(self, request: Request, response: Response) -> None:
        if (signed_in := self._signed_in_device(request)) is not None:
            self._set_cookie(response, signed_in[0], request.cookies[signed_in[0]], COOKIE_AGE_S)

    async def _leave(self, request: Request) -> Response:
        """Revoke the device that asks."""
        if (signed_in := self._signed_in_device(request)) is None:
            return await self._closed(request)
        self._devices.revoke(signed_in[1])
        response = RedirectResponse("/", HTTPStatus.SEE_OTHER)
        self._set_cookie(response, signed_in[0], "", age_s=0)
        response.headers["clear-site-data"] = '"cache"'  # it holds decrypted pictures
        return response

    # Pairing

    async def _closed(self, request: Request, status: int = HTTPStatus.UNAUTHORIZED) -> Response:
        return await self._ask_for_code(request, status)

    async def _ask_for_code(
        self, request: Request, status: int, *, code: str = "", name: str = "", problem: str = ""
    ) -> Response:
        """Show the form for pairing, filled in with ``code`` and ``name``.

        ``problem`` is "code" after a wrong code, "refused" after a wait without confirmation, or
        empty.
        """
        data = {
            "code": code,
            "device_name": name or model_of(request),
            "problem": problem,
        }
        return await self._show(Shown("web/devices/pair.html", data, status), self._visit(request))

    async def _pair(self, request: Request) -> Response:
        """Ask for the code, then show the number until the owner has decided."""
        if request.method == "POST":
            return await self._use_code(request)
        if self._is_signed_in(request):
            # Not a redirect, which would withhold the cookie if another app opened this page.
            return await self._show(Shown("web/enter.html"), self._visit(request))
        pairing = self._pairing()
        claim = pairing.claim if pairing else None
        if claim and any(is_same(secret, claim.secret) for _, secret in self._cookies(request)):
            # The page's script reloads it when the status is a success other than 202.
            shown = Shown("web/devices/wait.html", {"number": claim.number}, HTTPStatus.ACCEPTED)
            return await self._show(shown, self._visit(request))
        # A device that has waited, and is neither paired nor still waiting, was not confirmed.
        problem = "refused" if "waited" in request.query_params else ""
        # A code is checked only when its form is sent, so a link preview does not use it up.
        code = request.query_params.get("code", "")[: limits.DEVICE_NAME_CHARACTERS_MAX]
        return await self._ask_for_code(request, HTTPStatus.OK, code=code, problem=problem)

    async def _use_code(self, request: Request) -> Response:
        """Answer the form for pairing. The right code gets the cookie of a claim."""
        body = await limit_body(request, limits.PAIRING_BYTES_MAX).body()
        form = dict(parse_qsl(body.decode("latin-1")))
        name = clean_line(form.get("name", ""), limits.DEVICE_NAME_CHARACTERS_MAX)
        name = name or self._visit(request).words.gettext("Phone")
        pairing = self._pairing()
        code = form.get("code", "")
        # Random for each rendered form, so that one that is sent twice is not taken for a second
        # device.
        form_token = form.get("once", "")
        claim = pairing.use(code, name, form_token, time.time()) if pairing else None
        if claim is None:
            return await self._ask_for_code(request, 403, name=name, problem="code")
        response = RedirectResponse("/pair?waited", HTTPStatus.SEE_OTHER)
        # A random name says nothing about the peer, and differs from that of others on this host.
        # The cookie gets its full lifetime from the first page after the confirmation.
        self._set_cookie(response, COOKIE_PREFIX + secrets.token_hex(8), claim.secret, DAY_S)
        return response

    def _set_cookie(self, response: Response, name: str, value: str, age_s: int) -> None:
        response.set_cookie(
            name, value, max_age=age_s, secure=True, httponly=True, samesite=self._same_site
        )
