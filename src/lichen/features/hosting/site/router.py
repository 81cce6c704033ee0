"""Decides by the cookie who answers a request.

one of the site's own paths     its page, which is public or needs a session
no session                      the page to sign in, the same at every path
the member's peer runs          that member's ``MemberPages``
it does not                     the page that says why
"""

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http import HTTPStatus
from urllib.parse import parse_qsl

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route, Router
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.features.devices.listener.application import model_of
from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site import account, entrance, links, progress
from lichen.features.hosting.site.attempts import Attempts
from lichen.features.hosting.site.member_pages import MemberPages, served_apps, set_cookie
from lichen.features.hosting.site.sessions import COOKIE, Session, find_session
from lichen.features.hosting.site.visit import SitePage, SiteVisit, Step
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.page import Answer, Moved, Shown
from lichen.node.logs import log
from lichen.node.tasks import wait_at_most
from lichen.web.application import path_of, respond, send_static
from lichen.web.forms import limit_body, limit_uploads
from lichen.web.listeners import mark_known
from lichen.web.rendering import Renderer
from lichen.words import N_, Words, words_for_browser

_SESSION = "lichen.session"
FIRST_TEMPLATES = ("social/home.html", "circles/home.html")
"""Those of the page that follows admission. Compiling them takes longer than showing it."""
START_S_MAX = 3.0
"""How long a request waits for a peer that is starting, before a page says so."""


class HostSite:
    """The site of a host. ``Website`` puts the guard around ``serve``."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._renderer = Renderer(served_apps(host.service))
        self._pages: dict[Member, MemberPages] = {}
        self._attempts = Attempts()
        self._is_prepared = False
        own = (entrance.Joining().page, *entrance.PAGES, *progress.PAGES, *account.PAGES)
        routes = [
            Route(page.path, partial(self._answer, page), methods=["GET", "POST"]) for page in own
        ]
        routes.append(Route("/static/{digest}/{file:path}", self._static))
        self._router = Router(routes, redirect_slashes=False, default=self._pass_on)

    async def serve(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        session = find_session(self._host.roster, Request(scope).cookies.get(COOKIE, ""))
        await links.repair(scope, self._host.admission, self._attempts, has_session=bool(session))
        member = session.member if session else None
        # Anybody who has seen the poster can ask, so that does not make a connection known.
        if member and member.record.state != "asking" and not mark_known(scope, member.folder.name):
            await PlainTextResponse("later\n", HTTPStatus.TOO_MANY_REQUESTS)(scope, receive, send)
            return
        scope[_SESSION] = session
        with suppress(ClientDisconnect):
            await self._router(scope, receive, send)

    async def _pass_on(self, scope: Scope, receive: Receive, send: Send) -> None:
        request = Request(scope, receive)
        visit = self._visit(request)
        if visit.session is None:
            await (await self._signed_out(visit, request))(scope, receive, send)
            return
        await wait_at_most(START_S_MAX, _has_started(visit.member))
        with self._as_member(visit.session) as pages:
            limit_uploads(scope, limits.UPLOAD_BYTES_MAX)
            answer: ASGIApp = pages.starlette if pages else await self._absent(visit, request)
            await answer(scope, receive, send)

    async def _signed_out(self, visit: SiteVisit, request: Request) -> Response:
        back = path_of(request) if request.method == "GET" else "/"
        return await self._show(visit.show("sign_in", 401, back=back), None, request)

    async def _absent(self, visit: SiteVisit, request: Request) -> Response:
        """Say why no peer answers. Scripts keep their text after 503, and leave after 401."""
        answer = await progress.show_wait(visit)
        if isinstance(answer, Shown):
            is_brief = visit.member.should_run and visit.member.record.state == "active"
            answer = replace(answer, status=503 if is_brief else 401)
        return await self._show(answer, None, request)

    async def _static(self, request: Request) -> Response:
        """Send a static file. Members have only built-in apps, so none reveals anything."""
        file = self._renderer.assets.find(**request.path_params)
        return await send_static(file, request) if file else Response(status_code=404)

    @contextmanager
    def _as_member(self, session: Session | None) -> Iterator[MemberPages | None]:
        """Yield a member's pages if their peer runs, and apply their time zone and their turn."""
        service = session.member.service if session else None
        if session is None or service is None or session.member.record.state != "active":
            yield None
            return
        member = session.member
        if member not in self._pages:
            self._pages[member] = MemberPages(self._host, member, service, self._renderer)
            member.on_stop.callback(lambda: self._pages.pop(member).close())
        with service.context.zone.applied(), service.in_turn():
            yield self._pages[member]

    # The site's own pages

    def _visit(self, request: Request) -> SiteVisit:
        name = model_of(request) or _words_for(request).gettext("Phone")
        visit = SiteVisit(self._host, request.scope[_SESSION], name)
        visit.token, visit.query = request.path_params.get("token", ""), request.query_params
        return visit

    async def _answer(self, page: SitePage, request: Request) -> Response:
        visit = self._visit(request)
        if (before := visit.session) is None and not page.is_public:
            return await self._signed_out(visit, request)
        if page.show is progress.send_version and not self._is_prepared:
            self._is_prepared = True  # a newcomer waits anyway
            await asyncio.to_thread(self._renderer.prepare, FIRST_TEMPLATES, _words_for(request))
        try:
            with store_errors():
                answer = await self._limited(page, visit, request)
        except ApiError as error:
            visit.fault = self._for_visitors(error)
            answer = visit.show("fault")
        response = await self._show(answer, None if page.is_public else visit.session, request)
        if visit.session is not before:
            set_cookie(response, visit.session.secret if visit.session else "")
            if before is not None:
                response.headers["clear-site-data"] = '"storage"'
        return response

    async def _limited(self, page: SitePage, visit: SiteVisit, request: Request) -> Answer:
        """Run a page. On public ones, forms and wrong links count against the address."""
        address = request.client.host if request.client else ""
        if page.is_public and not self._attempts.allows(address, time.monotonic()):
            words = N_("There were too many attempts from your network.")
            visit.fault = ApiError("limit", words, N_("Try again in a few minutes."))
            return visit.show("fault", HTTPStatus.TOO_MANY_REQUESTS)
        if request.method == "POST" and page.submit is not None:
            if page.is_public:
                self._attempts.count(address)
            return await self._submit(page.submit, visit, request) or await page.show(visit)
        answer = await page.show(visit)
        if isinstance(answer, Shown) and answer.status == HTTPStatus.NOT_FOUND:
            self._attempts.count(address)
        return answer

    async def _submit(self, submit: Step, visit: SiteVisit, request: Request) -> Answer | None:
        """Handle a form. If it is refused, note why, and return None."""
        try:
            body = await limit_body(request, limits.FORM_BYTES_MAX).body()
            visit.form = dict(parse_qsl(body.decode("utf-8", "replace"), keep_blank_values=True))
            if visit.session and not find_session(self._host.roster, visit.session.secret):
                return Moved("/")  # it ended while the form was being sent
            with store_errors():
                return await submit(visit)
        except HTTPException:
            visit.fault = ApiError("usage", N_("The form contains too much data."))
        except ApiError as error:
            visit.fault = self._for_visitors(error)
        return None

    def _for_visitors(self, error: ApiError) -> ApiError:
        """Replace an error about the host's files, which only the host can remedy."""
        if str(self._host.service.home.directory) not in error.words:
            return error
        log.warning("hosting-failed", reason=str(error.message))
        words = N_("The disk of the host's computer is full or damaged.")
        return ApiError("failed", words, N_("Please tell the host, and try again later."))

    async def _show(self, answer: Answer, session: Session | None, request: Request) -> Response:
        if not isinstance(answer, Shown):
            return respond(answer, request)
        with self._as_member(session) as pages:
            if pages is not None:
                return await pages.show(answer, request)
        render = partial(self._renderer.render_bare, answer.template, answer.data)
        html = await asyncio.to_thread(render, _words_for(request))
        return Response(html.encode("utf-8", "replace"), answer.status, media_type="text/html")


async def _has_started(member: Member) -> None:
    while member.service is None and member.should_run and member.fault is None:
        await member.next_change().wait()


def _words_for(request: Request) -> Words:
    return words_for_browser(request.headers.get("accept-language", "")).for_pages()
