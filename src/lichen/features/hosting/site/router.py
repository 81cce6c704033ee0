"""Decides who answers a request to a host's site, mainly by its cookie.

A host runs a peer for each of its members, who use it in a browser. One ``HostSite`` answers at all
of the host's addresses: the public one, former ones, and the local one on its Wi-Fi. The first line
that applies decides:

    a call of another Lichen        ``Computers``, at every address
    a page at another address       the way to the public one, if ``forwarding`` says so
    one of the site's own paths     its ``SitePage``, which is public or needs a session
    no session                      the page to sign in, the same at every path
    the member's peer runs          that member's ``MemberPages``: the ordinary web app
    it does not                     the page that says why

The site's own pages, such as those for joining and signing in, need no running peer. No page is
rendered with the host's own peer, which has the host's private data.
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

from lichen.appkit.moving_away import Browser, asked_by
from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import Member
from lichen.features.hosting.site import (
    account,
    entrance,
    forwarding,
    links,
    pairing,
    progress,
    proof,
    request_link,
    wifi_arrival,
)
from lichen.features.hosting.site.attempts import Attempts
from lichen.features.hosting.site.computers import Computers, is_from_computer
from lichen.features.hosting.site.member_pages import (
    MemberPages,
    name_owner_in_forms,
    served_apps,
    set_cookie,
)
from lichen.features.hosting.site.sessions import COOKIE, Session
from lichen.features.hosting.site.tickets import Tickets
from lichen.features.hosting.site.visit import SitePage, SiteVisit, Step
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.page import Answer, Moved, Shown
from lichen.node.logs import log
from lichen.node.tasks import wait_at_most
from lichen.web.application import OF_ANOTHER, path_of
from lichen.web.forms import limit_body, limit_uploads
from lichen.web.listeners import mark_known
from lichen.web.rendering import Renderer
from lichen.web.responses import respond, send_static
from lichen.words import N_

_VISIT = "lichen.visit"
"""The key under which ``serve`` puts the ``SiteVisit`` into the request's scope."""
PAGES = (
    *entrance.PAGES,
    *progress.PAGES,
    *account.PAGES,
    *forwarding.PAGES,
    *pairing.PAGES,
    *request_link.PAGES,
    proof.PAGE,
    wifi_arrival.PAGE,
)
FIRST_TEMPLATES = ("social/home.html", "circles/home.html")
"""The templates of the page that follows admission.

Compiling them takes longer than showing it, so that is done while the first newcomer waits.
"""
START_S_MAX = 3.0
"""How long a request waits for a peer that is starting, before a page says so."""


class HostSite:
    """The site of a host.

    ``https.Website`` accepts the connections, and checks each request's host name and origin before
    it calls ``serve``.
    """

    def __init__(self, host: Host) -> None:
        self._host = host
        self._renderer = Renderer(served_apps(host.service))
        self._pages: dict[Member, MemberPages] = {}
        """The pages of the running peers, made at a member's first request and dropped when it
        stops.
        """
        self._attempts = Attempts()
        """The rate limit for public pages, so that nobody can guess links or make many keys."""
        self._computers = Computers(host, self._attempts)
        self._tickets = Tickets(host)
        self._has_compiled_templates = False
        own_pages = (entrance.Joining().page, *PAGES)
        routes = [
            Route(page.path, partial(self._answer_own_page, page), methods=["GET", "POST"])
            for page in own_pages
        ]
        routes.append(Route("/static/{digest}/{file:path}", self._static))
        self._router = Router(routes, redirect_slashes=False, default=self._pass_to_member)

    async def serve(self, origin: str, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request that has arrived at ``origin``, one of the host's addresses."""
        visit = SiteVisit(self._host, self._tickets, origin, Request(scope, receive))
        member = visit.session.member if visit.session else None
        await links.repair(scope, self._host, self._attempts, has_session=bool(member))
        await self._host.note_visit(origin, visit.request.headers)
        if is_from_computer(visit.request):
            with suppress(ClientDisconnect):
                if response := await self._computers.answer(origin, visit.request):
                    await response(scope, receive, send)
            return
        # No stranger can displace a known connection, and ``mark_known`` fails if the member has
        # too many requests running. Anybody who has seen a poster can ask to join, so only
        # admitted members count.
        if member and member.record.state != "asking" and not mark_known(scope, member.folder.name):
            await PlainTextResponse("later\n", HTTPStatus.TOO_MANY_REQUESTS)(scope, receive, send)
            return
        # The member has found the main address, so the host need not remind them or wait for them.
        if member and member.record.former_host and origin == self._host.addresses.origin:
            with suppress(ApiError):
                member.change(former_host="")
        if member:
            # Full garbage collections, which pause everybody, wait until no member uses the site.
            self._host.collector.note_request(scope["path"])
            # If the host was away for long, signing stops before this request can publish.
            await self._host.hold.check(is_visited=True)
        scope[_VISIT] = visit
        # The page of ``wifi_arrival`` is opened when the public address is out of reach, so it must
        # not lead back there.
        forwarding_answer = (
            None if scope["path"] == wifi_arrival.PATH else forwarding.forward(visit)
        )
        app = await self._show(forwarding_answer, visit) if forwarding_answer else self._router
        with suppress(ClientDisconnect):
            await app(scope, receive, send)

    async def _pass_to_member(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request for a path that is not one of the site's own, with the member's peer."""
        visit: SiteVisit = scope[_VISIT]
        if visit.session is None:
            await (await self._signed_out(visit))(scope, receive, send)
            return
        await wait_at_most(START_S_MAX, _wait_until_started(visit.member))
        # "I am moving away" deletes messages, so its page needs to know how far to trust this
        # browser.
        browser = Browser(
            locked_until_s=visit.session.words_from_s,
            is_newly_paired=visit.session.is_newly_paired,
            is_local=bool(visit.local_host),
        )
        with self._as_member(visit.session) as pages, asked_by(browser):
            limit_uploads(scope, limits.UPLOAD_BYTES_MAX)
            answer: ASGIApp = pages.starlette if pages else await self._explain_absent_peer(visit)
            await answer(scope, receive, send)

    async def _signed_out(self, visit: SiteVisit) -> Response:
        """Show the page to sign in, which leads back to the requested page afterwards."""
        back = path_of(visit.request) if visit.request.method == "GET" else "/"
        cookie = visit.request.cookies.get(COOKIE, "")
        # A cookie begins with its member's id, even if its session has ended.
        former_member = self._host.roster.members.get(cookie.partition(".")[0])
        # A restore, for example, leaves a member without any session.
        has_no_browser = former_member is not None and not former_member.sessions.all()
        page = visit.show("sign_in", 401, back=back, has_no_browser=has_no_browser)
        return await self._show(page, visit)

    async def _explain_absent_peer(self, visit: SiteVisit) -> Response:
        """Show why the member's peer does not answer.

        The status is for scripts: they keep their unsent text after 503, and leave the page after
        401.
        """
        answer = await progress.show_wait(visit)
        if isinstance(answer, Shown):
            will_return = visit.member.should_run and visit.member.record.state == "active"
            answer = replace(answer, status=503 if will_return else 401)
        return await self._show(answer, visit)

    async def _static(self, request: Request) -> Response:
        """Send a static file, also without a session.

        Members have only built-in apps, so no file reveals what the host has installed.
        """
        file = self._renderer.assets.find(**request.path_params)
        return await send_static(file, request) if file else Response(status_code=404)

    @contextmanager
    def _as_member(self, session: Session | None) -> Iterator[MemberPages | None]:
        """Yield a member's pages, or None unless their peer runs and they are active.

        Within the block, their time zone applies, and their work takes turns with that of other
        members.
        """
        service = session.member.service if session else None
        if session is None or service is None or session.member.record.state != "active":
            yield None
            return
        member = session.member
        if member not in self._pages:
            self._pages[member] = MemberPages(self._host, member, service, self._renderer)
            member.on_stop.callback(lambda: self._pages.pop(member).close())
        # A member who has chosen no zone gets that of most members, if the computer is set to UTC.
        if service.context.zone.chosen() is None:
            service.context.zone.usual = self._host.roster.usual_zone()
        with service.context.zone.applied(), service.in_turn():
            yield self._pages[member]

    # The site's own pages

    async def _answer_own_page(self, page: SitePage, request: Request) -> Response:
        """Answer a request for one of the site's own pages, or show its error."""
        visit: SiteVisit = request.scope[_VISIT]
        if visit.session is None and not page.is_public:
            return await self._signed_out(visit)
        # This request comes from the script of a waiting page, so nobody notices the delay.
        if page.show is progress.send_version and not self._has_compiled_templates:
            self._has_compiled_templates = True
            await asyncio.to_thread(self._renderer.prepare, FIRST_TEMPLATES, visit.words)
        try:
            with store_errors():
                answer = await self._run_rate_limited(page, visit, request)
        except ApiError as error:
            visit.fault = self._for_visitors(error)
            answer = visit.show("fault")
        return await self._show(answer, visit, None if page.is_public else visit.session)

    async def _run_rate_limited(self, page: SitePage, visit: SiteVisit, request: Request) -> Answer:
        """Run a page or its form. After a refused form, show the page with the error.

        Forms of public pages, and wrong links (404), count against the visitor's IP address. After
        too many, the public pages refuse that address for a while.
        """
        address = request.client.host if request.client else ""
        if page.is_public and not self._attempts.allows(address, time.monotonic()):
            message = N_("There were too many attempts from your network.")
            visit.fault = ApiError("limit", message, N_("Try again in a few minutes."))
            return visit.show("fault", HTTPStatus.TOO_MANY_REQUESTS)
        if request.method == "POST" and page.submit is not None:
            if page.is_public:
                self._attempts.count(address)
            return await self._submit(page, page.submit, visit) or await page.show(visit)
        answer = await page.show(visit)
        if isinstance(answer, Shown) and answer.status == HTTPStatus.NOT_FOUND:
            self._attempts.count(address)
        return answer

    async def _submit(self, page: SitePage, submit: Step, visit: SiteVisit) -> Answer | None:
        """Handle a form. If it is refused, put the reason into ``visit.fault``, and return None."""
        try:
            body = await limit_body(visit.request, limits.FORM_BYTES_MAX).body()
            visit.form = dict(parse_qsl(body.decode("utf-8", "replace"), keep_blank_values=True))
            if visit.session and not visit.find(visit.session.secret):
                return Moved("/")  # the session ended while the form was being sent
            # The browser's previous user left this form open. A public page checks that itself if
            # it acts for the signed-in member.
            if visit.is_of_another and not page.is_public:
                visit.fault = ApiError("refused", *OF_ANOTHER)
                return visit.show("fault")
            with store_errors():
                return await submit(visit)
        except HTTPException:
            visit.fault = ApiError("usage", N_("The form contains too much data."))
        except ApiError as error:
            visit.fault = self._for_visitors(error)
        return None

    def _for_visitors(self, error: ApiError) -> ApiError:
        """Replace an error that names the host's data folder, since only the host can remedy it."""
        if str(self._host.service.home.directory) not in error.words:
            return error
        log.warning("hosting-failed", reason=str(error.message))
        message = N_("The disk of the host's computer is full or damaged.")
        return ApiError("failed", message, N_("Please tell the host, and try again later."))

    async def _show(
        self, answer: Answer, visit: SiteVisit, session: Session | None = None
    ) -> Response:
        """Return the response for an answer, with the cookies and headers that the page has set.

        With a ``session`` whose peer runs, the page has that member's menu. Otherwise it is bare.
        """
        response = await self._render(answer, visit, session)
        response.headers.update(visit.headers)
        for name, secret in visit.cookies.items():
            set_cookie(response, secret, name)
        return response

    async def _render(self, answer: Answer, visit: SiteVisit, session: Session | None) -> Response:
        if not isinstance(answer, Shown):
            return respond(answer, visit.request)
        with self._as_member(session) as pages:
            if pages is not None:
                return await pages.show(answer, visit.request)
        render = partial(self._renderer.render_bare, answer.template, answer.variables)
        html = await asyncio.to_thread(render, visit.words)
        response = Response(html.encode("utf-8", "replace"), answer.status, media_type="text/html")
        if visit.session is not None:
            name_owner_in_forms(response, visit.member)
        return response


async def _wait_until_started(member: Member) -> None:
    """Return once a member's peer runs, has failed, or is not meant to run."""
    while member.service is None and member.should_run and member.fault is None:
        await member.next_change().wait()
