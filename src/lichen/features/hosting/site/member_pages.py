"""The web app as a member gets it: the pages and watches listed here, on their own peer."""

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
OWN_WATCHES = frozenset(
    {"web.state", "web.folding", "web.publishing", "web.route", "web.sync", "web.files"}
    | {"web.copies", "web.waiting", "web.admission", "web.requests", "web.asking", "web.catch_up"}
    | {"web.notices"}
)
"""What members get of the web app and the features. Of their apps, they get what devices get."""
FURTHER_PAGES = frozenset({"/people/{feed}/move"})
"""Devices leave these to the computer, which members do not have."""
_find_forms = re.compile(rb'<form\b[^>]*\bmethod="post"[^>]*>')


def served_apps(host: Service) -> list[App]:
    """Return the apps with only those pages, watches and places that members have."""
    own = replace(
        WEB_APP,
        pages=[each for each in WEB_APP.pages if each.path in OWN_PAGES],
        watches=[each for each in WEB_APP.watches if each.name in OWN_WATCHES],
        places=[each for each in WEB_APP.places if each.path in OWN_PAGES],
    )
    return [
        replace(app, pages=[p for p in app.pages if p.is_everyday or p.path in FURTHER_PAGES])
        for app in (own, *member_apps(host))
    ]


def set_cookie(response: Response, secret: str, name: str = COOKIE) -> None:
    """Set a cookie, or delete it. It is ``Lax``, so that a shared link arrives signed in."""
    age_s = COOKIE_AGE_S if secret else 0
    response.set_cookie(name, secret, max_age=age_s, secure=True, httponly=True, samesite="lax")


def name_owner_in_forms(page: Response, member: Member) -> None:
    """Add a field to each form of a page, so that it is never sent as the browser's next user.

    Scripts send a header for this, but forms also work without them.
    """
    field = f'<input type="hidden" name="{PAGE_OWNER}" value="{segment_of(member.record.feed)}">'
    page.body = _find_forms.sub(rb"\g<0>" + field.encode(), page.body)
    page.headers["content-length"] = str(len(page.body))


class MemberPages(PageServer):
    """The pages of one run of a member's peer."""

    def __init__(self, host: Host, member: Member, service: Service, renderer: Renderer) -> None:
        self._host = host
        self._member = member
        self._service = service
        own, *others = served_apps(host.service)
        watches = [*own.watches, *everyday(Watch(REFUSAL_WATCH, self._watch_refusal))]
        apps = [replace(own, watches=watches), *others]
        live = Live(service, apps)
        frames = FrameBuilder(service, Places(apps, live))
        super().__init__(Site(apps, frames, renderer.for_peer(service.peer_for), live))

    def close(self) -> None:
        """End the event streams."""
        self._live.close()

    async def show(self, answer: Answer, request: Request) -> Response:
        """Show one of the site's own pages with the member's menu, language and appearance."""
        return await self._show(answer, self._visit(request), request)

    async def _watch_refusal(self, visit: OwnVisit) -> JsonValue:
        """Return why the member cannot write, or null once they can."""
        refusal = self._member.notice()
        return {"text": visit.words.translate(refusal.message)} if refusal else None

    def _routes(self, pages: Sequence[tuple[Page, App]]) -> list[BaseRoute]:
        offline = replace(OFFLINE_PAGE, function=partial(show_offline, self._host, self._member))
        own = ((offline, NO_APP), (self._kept_list, NO_APP))
        return [PageRoute(page, app, self._endpoint) for page, app in (*pages, *own)]

    async def _show(
        self, answer: Answer, visit: OwnVisit, request: Request | None = None
    ) -> Response:
        if isinstance(answer, Shown):
            others = self._others_on(request)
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
        """Return what the account's page says about the notices that lead to it. Blocks."""
        replacement = replacement_of(self._service, self._member.record.feed)
        session = self._member.sessions.id_of(self._session_of(request))
        return {
            "replacement": replacement,
            "successor": self._find_successor(others) if replacement else "",
            "main_origin": self._host.addresses.origin,
            "added_browsers": unseen(self._member, session),
        }

    def _find_successor(self, others: Sequence[Member]) -> str:
        """Return the id of the one among some members who has this one's place, or ""."""
        feed = self._member.record.feed
        with suppress(StoreError):
            circles = self._service.peer_for("").circles
            keys = {circles.community(circle).member(feed).key for circle in circles.of(feed)}
            return next((each.folder.name for each in others if each.record.feed in keys), "")
        return ""

    def _others_on(self, request: Request | None) -> list[Member]:
        """Return the other people who have a cookie in the browser."""
        names = request.cookies if request else ()
        found = (self._host.roster.members.get(name.removeprefix(f"{COOKIE}-")) for name in names)
        return [e for e in found if e and e is not self._member and not e.is_withdrawn]

    def _spool_folder(self) -> Path | None:
        """Prefer the member's folder while it has room: the temporary one may be in memory."""
        with suppress(StoreError):
            if self._service.store.blobs.has_room(limits.UPLOAD_BYTES_MAX):
                return self._member.folder
        return None

    def _device(self, request: Request) -> Device | None:
        return self._member.sessions.find(self._session_of(request), time.time())

    def _is_signed_in(self, request: Request) -> bool:
        return self._member.service is self._service and self._device(request) is not None

    def _session_of(self, request: Request) -> str:
        return request.cookies.get(COOKIE, "")

    def _renew_cookie(self, request: Request, response: Response) -> None:
        if self._is_signed_in(request):  # somebody else may have signed in meanwhile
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
        """Answer a request during which the session has ended, or the peer has stopped."""
        is_stopped = self._device(request) is not None
        return PlainTextResponse(
            "closed\n", HTTPStatus.SERVICE_UNAVAILABLE if is_stopped else status
        )
