"""The web app as a hosted member gets it, on their own peer.

A host runs a peer for each of its members, in one process and without a sandbox. ``router.py``
finds the member by their cookie, and passes the request to their ``MemberPages``. Members get only
what is listed here, since other pages manage the computer, which is the host's.

*Watches* are the live queries of open pages, and *places* are the entries of the menu. An
*everyday* page is one that an ordinary peer also opens to its owner's paired phones. A member's
browser counts as such a device.

Several people can share a browser. ``COOKIE`` has the session of the present user, and each of them
has a further cookie, named ``COOKIE-MEMBER``.
"""

import asyncio
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from pathlib import Path

from msgspec.structs import replace
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import BaseRoute

from lichen.features.devices.listener.application import COOKIE_AGE_S
from lichen.features.hosting import limits, paths
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member, member_apps
from lichen.features.hosting.site.member_notices import REFUSAL_WATCH, member_notices
from lichen.features.hosting.site.offline_page import show_offline
from lichen.features.hosting.site.pairing_notices import unseen
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.hosting.standby.successors import replacement_of
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import App
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown, Watch, everyday
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.devices import Device
from lichen.node.runtime.service import Service
from lichen.program.web_app import WEB_APP
from lichen.store.errors import StoreError
from lichen.web.application import PAGE_OWNER, PageServer, Site
from lichen.web.frame import FrameBuilder
from lichen.web.live import Live
from lichen.web.navigation import Places
from lichen.web.offline import NO_APP, OFFLINE_PAGE
from lichen.web.rendering import Renderer
from lichen.web.routing import PageRoute

OWN_PAGES = frozenset(
    {"/guide", "/settings", "/settings/menu", "/settings/look", paths.PUT_AWAY}
    | {"/settings/me", "/settings/appearance", "/settings/language", "/settings/this-device"}
    | {"/face/{feed}.svg", "/blob/{blob}", "/files", "/network/connect", "/network/requests"}
    | {"/circles/{circle}/poster", "/circles/{circle}/poster/print"}
    | {"/checklist"}
    | {"/circles/{circle}/poster/code.svg", "/circles/{circle}/requests", "/circles/{circle}/sites"}
)
"""The pages of the web app itself and of the features that members get."""
OWN_WATCHES = frozenset(
    {"web.state", "web.folding", "web.publishing", "web.route", "web.sync", "web.files"}
    | {"web.copies", "web.waiting", "web.admission", "web.requests", "web.asking", "web.catch_up"}
    | {"web.notices"}
)
"""The same for watches. Of the apps, members get what paired devices get."""
FURTHER_PAGES = frozenset({"/people/{feed}/move"})
"""Pages that members get although they are not everyday ones.

Paired devices leave these to their computer, which members do not have. This one accepts a friend's
new identity.
"""
_find_forms = re.compile(rb'<form\b[^>]*\bmethod="post"[^>]*>')


def served_apps(host: Service) -> list[App]:
    """Return the web app and then the members' apps, with only the pages that members get."""
    web_app = replace(
        WEB_APP,
        pages=[page for page in WEB_APP.pages if page.path in OWN_PAGES],
        watches=[watch for watch in WEB_APP.watches if watch.name in OWN_WATCHES],
        places=[place for place in WEB_APP.places if place.path in OWN_PAGES],
    )
    return [
        replace(
            app,
            pages=[page for page in app.pages if page.is_everyday or page.path in FURTHER_PAGES],
        )
        for app in (web_app, *member_apps(host))
    ]


def set_cookie(response: Response, secret: str, name: str = COOKIE) -> None:
    """Set a cookie, or delete it if ``secret`` is empty.

    It is ``Lax``, so that a link from a messenger or another site arrives signed in.
    """
    age_s = COOKIE_AGE_S if secret else 0
    response.set_cookie(name, secret, max_age=age_s, secure=True, httponly=True, samesite="lax")


def name_owner_in_forms(page: Response, member: Member) -> None:
    """Add the member's id to each form of a rendered page, as a hidden field.

    A form that is left open is then refused if somebody else has signed in on the browser
    meanwhile. Scripts send a header for this, but forms also work without them.
    """
    field = f'<input type="hidden" name="{PAGE_OWNER}" value="{segment_of(member.record.feed)}">'
    page.body = _find_forms.sub(rb"\g<0>" + field.encode(), page.body)
    page.headers["content-length"] = str(len(page.body))


class MemberPages(PageServer):
    """The pages of one run of a member's peer. The router makes new ones after a restart.

    ``PageServer`` does the serving. This class overrides its hooks, such as ``_is_signed_in`` and
    ``_visit``, so that they use the member's sessions.
    """

    def __init__(self, host: Host, member: Member, service: Service, renderer: Renderer) -> None:
        self._host = host
        self._member = member
        self._service = service
        web_app, *other_apps = served_apps(host.service)
        watches = [*web_app.watches, *everyday(Watch(REFUSAL_WATCH, self._watch_refusal))]
        apps = [replace(web_app, watches=watches), *other_apps]
        live = Live(service, apps)
        frames = FrameBuilder(service, Places(apps, live))
        super().__init__(Site(apps, frames, renderer.for_peer(service.peer_for), live))

    def close(self) -> None:
        """End the event streams of open pages. The router calls this when the peer stops."""
        self._live.close()

    async def show(self, answer: Answer, request: Request) -> Response:
        """Show one of the site's own pages with the member's menu, language and appearance."""
        return await self._show(answer, self._visit(request), request)

    async def _watch_refusal(self, visit: OwnVisit) -> JsonValue:
        """Return why the member cannot publish, or None once they can."""
        refusal = self._member.notice()
        return {"text": visit.words.translate(refusal.message)} if refusal else None

    def _routes(self, pages: Sequence[tuple[Page, App]]) -> list[BaseRoute]:
        """Return the routes of the apps' pages, and of the two for use without a connection.

        These are the offline page, here with the host's other addresses, and the list of pages that
        a phone keeps.
        """
        offline = replace(OFFLINE_PAGE, function=partial(show_offline, self._host, self._member))
        extra_pages = ((offline, NO_APP), (self._kept_list, NO_APP))
        return [PageRoute(page, app, self._endpoint) for page, app in (*pages, *extra_pages)]

    async def _show(
        self, answer: Answer, visit: OwnVisit, request: Request | None = None
    ) -> Response:
        """Render an answer, and add what only the site knows about the browser.

        ``shared_by`` is the member's name if other people use the browser too, and otherwise empty.
        """
        if isinstance(answer, Shown):
            others = self._others_in_browser(request)
            about_browser: dict[str, object] = {
                "shared_by": self._member.record.name if others else ""
            }
            if request is not None and request.url.path == "/account":
                about_browser |= await asyncio.to_thread(self._explain_notices, request, others)
            answer = replace(answer, data={**about_browser, **answer.data})
        response = await super()._show(answer, visit, request)
        if isinstance(answer, Shown):
            name_owner_in_forms(response, self._member)
        return response

    def _explain_notices(self, request: Request, others: Sequence[Member]) -> dict[str, object]:
        """Return what the account's page says about the notices that lead to it. Blocks.

        These say that a circle has admitted another key in the member's place, or that a browser
        was added.
        """
        replacement = replacement_of(self._service, self._member.record.feed)
        session_id = self._member.sessions.id_of(self._session_of(request))
        return {
            "replacement": replacement,
            "successor": self._find_successor(others) if replacement else "",
            "main_origin": self._host.addresses.origin,
            "added_browsers": unseen(self._member, session_id),
        }

    def _find_successor(self, others: Sequence[Member]) -> str:
        """Return the id of the member among ``others`` whose key has replaced this one's, or "".

        The page can then offer to switch to that identity in the same browser.
        """
        feed = self._member.record.feed
        with suppress(StoreError):
            circles = self._service.peer_for("").circles
            keys = {circles.community(circle).member(feed).key for circle in circles.of(feed)}
            return next((other.folder.name for other in others if other.record.feed in keys), "")
        return ""

    def _others_in_browser(self, request: Request | None) -> list[Member]:
        """Return the other members who have a cookie in the browser. Its value is not checked."""
        if not request:
            return []
        members = self._host.roster.members
        named = (members.get(name.removeprefix(f"{COOKIE}-")) for name in request.cookies)
        return [
            other
            for other in named
            if other and other is not self._member and not other.is_withdrawn
        ]

    def _spool_folder(self) -> Path | None:
        """Return where a large upload waits; None for the system's temporary folder.

        The member's folder is preferred while its disk has room, since the temporary one may be in
        memory.
        """
        with suppress(StoreError):
            if self._service.store.blobs.has_room(limits.UPLOAD_BYTES_MAX):
                return self._member.folder
        return None

    def _device(self, request: Request) -> Device | None:
        return self._member.sessions.find(self._session_of(request), time.time())

    def _is_signed_in(self, request: Request) -> bool:
        # A request can outlast the peer for which these pages were made.
        return self._member.service is self._service and self._device(request) is not None

    def _session_of(self, request: Request) -> str:
        return request.cookies.get(COOKIE, "")

    def _renew_cookie(self, request: Request, response: Response) -> None:
        # A slow response must not bring back a cookie whose session has ended meanwhile.
        if self._is_signed_in(request):
            set_cookie(response, self._session_of(request))

    def _visit(self, request: Request) -> OwnVisit:
        origin = f"https://{request.headers['host']}"
        device = self._device(request)
        return replace(
            super()._visit(request),
            origin=origin,
            feed_url=lambda path: origin + path,
            device=device.name if device else "?",
            device_id=device.id if device else "",
            site_notices=partial(member_notices, self._host, self._member),
        )

    async def _closed(self, request: Request, status: int = HTTPStatus.UNAUTHORIZED) -> Response:
        """Answer a request during which the session has ended, or the peer has stopped.

        Scripts keep their unsent text after 503, and leave the page after 401.
        """
        is_stopped = self._device(request) is not None
        return PlainTextResponse(
            "closed\n", HTTPStatus.SERVICE_UNAVAILABLE if is_stopped else status
        )
