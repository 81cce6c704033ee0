"""The ASGI application that serves the pages of all apps and the web app's own.

Apps do not handle HTTP. A *page* is a function from a *visit* (one request) to an *answer*:
``Shown`` (a template with data), ``Moved`` (a redirect; after a form it means success), ``Sent``
(bytes) or ``Download``. This module checks who asks, builds the visit, and turns the answer into a
response, by ``responses.py`` if it needs no template. The *frame* around a page has the menu and
notices, which are private.

``PageServer`` is what three servers have in common. ``Application`` serves the owner's browser on
loopback. The other two serve *devices*: paired phones, and the browsers of members whose peers run
on a host's computer. Several people may use such a browser in turn.

On loopback, a request that passes the guard (``guard.py``) needs a session. Without one it gets the
signed-out page, which retains a form's input so that it can be sent again after signing in. Atom
feeds, git, the HTTP API and *twins* take a token instead. A twin is a page's data as JSON.

An open page stays current through *watches*, which are queries that ``live.py`` runs again after
changes. An *item* is a form that a browser's outbox repeats until it has a result (``items.py``). A
*kept* page is one that a device fetches to show when it is offline (``kept_pages.py``).
"""

import asyncio
import hmac
import secrets
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Awaitable, Sequence
from functools import partial
from http import HTTPStatus
from pathlib import Path

import msgspec
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response, StreamingResponse
from starlette.routing import BaseRoute, Route
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.api.tokens import READ, READ_PRIVATE, find_token
from lichen.feed.links import LinkShape
from lichen.node.attachments.files import file_bytes_max
from lichen.node.attachments.refusals import form_too_large
from lichen.node.errors import ApiError, from_store_error
from lichen.node.interface.app import App
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Sent, Shown
from lichen.node.interface.paths import segment_of
from lichen.node.items import Item, sent_item
from lichen.node.runtime.catch_up import waiting_briefly
from lichen.node.runtime.installation import is_replaced, replaced_error
from lichen.store.errors import StoreError
from lichen.store.pending_writes import track_writes
from lichen.system.loopback import HOST
from lichen.web import items, kept_pages, limits
from lichen.web.access import Access, opens_feed
from lichen.web.catch_up import needs_circles, waiting_page
from lichen.web.data.api import api_routes
from lichen.web.data.git import answer_fetch
from lichen.web.data.twins import (
    NOWHERE,
    STATUSES,
    answer_twin,
    ask_for_token,
    bearer_of,
    error_response,
    has_twin,
    twin_path,
)
from lichen.web.forms import (
    FORM_NOTE,
    NOTE_CHARACTERS_MAX,
    Form,
    FormDeduplicator,
    drop_tracebacks,
    limit_body,
    open_form,
    read_fields,
    upload_limit,
)
from lichen.web.frame import FrameBuilder
from lichen.web.guard import Guard, origin_of
from lichen.web.links import repair_request
from lichen.web.live import Live, Subscription
from lichen.web.phone_time import phone_time_s
from lichen.web.questions import FormQuestions
from lichen.web.rendering import Renderer
from lichen.web.responses import (
    respond,
    send_static,
)
from lichen.web.routing import Handler, PageRoute, SegmentRouter
from lichen.words import N_
from lichen.words.words import DAY_S

COOKIE_AGE_S = limits.SESSION_DAYS * DAY_S
PAGE_OWNER = "page-owner"
"""The header, parameter or field in which a script or a form says whose page it is on."""
OF_ANOTHER = (
    N_("Nothing was sent, since somebody else is now signed in on this browser."),
    N_("Open the page again."),
)
"""The message and the hint for a form from a page of the browser's previous user."""

_LINKS = (LinkShape("/enter", 43, is_base64=True),)
"""The links that are repaired if they arrive damaged: the login link, with its 43 characters."""

_TURNS_TO_CLOSE = 4
"""The turns of the event loop in which asyncio reads the end of a connection, and reports it."""


class Site(msgspec.Struct, frozen=True):
    """The parts with which one peer's pages are served. Its servers share them."""

    apps: Sequence[App]
    frames: FrameBuilder
    renderer: Renderer
    live: Live


class PageServer(ABC):
    """Serves pages, static files and live updates. A subclass decides who is signed in."""

    def __init__(self, site: Site) -> None:
        self._frames = site.frames
        self._renderer = site.renderer
        self._live = site.live
        self._forms = FormDeduplicator()
        self._accepted_notes: deque[str] = deque(maxlen=limits.ONCE_MAX)
        """The ids (``FORM_NOTE``) of the latest accepted forms, about which ``_poll`` is asked."""
        self._form_questions = FormQuestions()
        self._kept_list = Page(
            kept_pages.LIST_PATH, partial(kept_pages.send_list, secrets.token_hex(8))
        )
        """The page that lists the pages to keep. Only the servers of devices route it."""
        self.starlette = Starlette(
            routes=[
                Route("/static/{digest}/{file:path}", self._static),
                Route("/live", self._listen),
                Route("/live", self._subscribe, methods=["POST"]),
                Route("/-/poll", self._poll, methods=["HEAD", "POST"]),
                *self._routes([(page, app) for app in site.apps for page in app.pages]),
            ],
            exception_handlers={
                HTTPException: self._show_http_error,
                ClientDisconnect: _handle_disconnect,
                Exception: self._show_internal_error,
            },
        )
        self.starlette.router = SegmentRouter(self.starlette.routes)

    @abstractmethod
    def _routes(self, pages: Sequence[tuple[Page, App]]) -> list[BaseRoute]:
        """Return the routes of the apps' pages, and those for signing in and out."""

    @abstractmethod
    def _is_signed_in(self, request: Request) -> bool: ...

    @abstractmethod
    def _session_of(self, request: Request) -> str:
        """Return the secret of a client that is signed in."""

    @abstractmethod
    def _renew_cookie(self, request: Request, response: Response) -> None:
        """Restart the lifetime of the cookie."""

    @abstractmethod
    async def _closed(self, request: Request, status: int = HTTPStatus.UNAUTHORIZED) -> Response:
        """Answer a client that is not signed in, without reading its form."""

    async def _signed_out(self, request: Request) -> Response:
        """Answer a client that asks for a page and is not signed in."""
        return await self._closed(request)

    def _visit(self, request: Request) -> OwnVisit:
        return self._frames.visit(request)

    def _is_of_another(self, request: Request, owner: str | None = None) -> bool:
        """Return whether a request is from a page that the browser's previous user left open.

        Such a page would otherwise send its forms with the new user's cookie, and so in their name.
        ``owner`` is the form's field, if it has one. A request that names nobody passes.
        """
        owner = owner or request.headers.get(PAGE_OWNER) or request.query_params.get(PAGE_OWNER)
        return owner is not None and owner != segment_of(self._visit(request).peer.id)

    def _record_device_time(self, request: Request) -> None:
        """Record the time that a signed-in device tells, as a check on this computer's clock.

        The owner's browser on loopback has the same clock, so it does not count.
        """
        device_time_s = phone_time_s(request)
        if device_time_s is not None and (visit := self._visit(request)).device:
            device_id = visit.service.devices.id_of(self._session_of(request))
            visit.service.shell.phone_clocks.record(device_id, device_time_s)

    # Pages

    def _endpoint(self, page: Page, app: App) -> Handler:
        """Return the handler of a page for clients with a session."""

        async def endpoint(request: Request) -> Response:
            if not self._is_signed_in(request):
                return await self._signed_out(request)
            if self._is_of_another(request):
                return _closed_to_script()
            self._record_device_time(request)
            if page.method != "POST":
                return await self._run_page(page, app, request, form=({}, {}))
            async with open_form(request, self._spool_folder()) as form:
                if not self._is_signed_in(request):  # the session ended during a slow upload
                    return await self._closed(request)
                return await self._run_page(page, app, request, form)

        return endpoint

    def _spool_folder(self) -> Path | None:
        """Return where a large form waits, or None for the system's temporary folder."""
        return None

    async def _run_page(self, page: Page, app: App, request: Request, form: Form) -> Response:
        """Run a page for a signed-in client, and return its response.

        An ApiError or StoreError becomes an error page.
        """
        fields, uploads = form
        is_form = page.method == "POST"
        if self._is_of_another(request, fields.pop(PAGE_OWNER, None)):
            visit = self._visit(request)
            refusal = _error_page(ApiError("refused", *OF_ANOTHER), visit)
            return await self._show(refusal, visit, request)
        note_id = fields.pop(FORM_NOTE, "")[:NOTE_CHARACTERS_MAX]
        visit = msgspec.structs.replace(self._visit(request), form=fields, uploads=uploads)
        if visit.device:
            # A phone gives up on a peer that stalls. If the page ran afterwards, it would mark a
            # chat as read that nobody has seen.
            if not is_form and await _has_left(request):
                return Response(status_code=HTTPStatus.REQUEST_TIMEOUT)
            device_id = visit.service.devices.id_of(self._session_of(request))
            is_kept = not is_form and kept_pages.VERSION in request.headers
            visit = msgspec.structs.replace(visit, device_id=device_id, is_kept=is_kept)
        if is_form and items.ITEM in request.headers:
            return await self._answer_item(page, app, visit, request)
        changes_before = visit.service.store.local.changes
        try:
            answer: Answer
            # While many messages of the owner's circles (people who decide together) have yet to be
            # stored or indexed, their pages would be wrong, and a progress bar is shown instead.
            if waiting := await waiting_page(page, visit):
                answer = waiting
            elif is_form:
                answer = await self._answer_form(page, app, visit, request, note_id)
            elif visit.service.gate.is_handing_over:  # the peer is about to get another identity
                answer = Shown("web/recovery/restarting.html", {"path": path_of(request)}, 503)
            else:
                # A page that needs a catch-up to end fails soon, since a browser can try again.
                with waiting_briefly():
                    answer = await page.function(kept_pages.visit_for(visit, app))
        except (ApiError, StoreError) as error:
            answer = _error_page(_as_api_error(error, visit), visit)
            drop_tracebacks([error])
        # The page may have saved something locally, such as a read mark or a setting, which other
        # windows may show. They show no drafts, and saving a draft is answered with ``Sent``. The
        # parameter ``part`` comes from the script of a chat, whose read mark affects fewer watches.
        if visit.service.store.local.changes != changes_before and not isinstance(answer, Sent):
            self._live.refresh(is_chat="part" in visit.query)
        response = await self._show(answer, visit, request)
        if visit.is_kept and isinstance(answer, Shown | Moved):
            return kept_pages.unless_held(response, request.headers[kept_pages.VERSION])
        if isinstance(answer, Shown):
            self._renew_cookie(request, response)
            if answer.is_private or app.is_private(page):
                # Otherwise the browser's next user could go back to it.
                response.headers["cache-control"] = "no-store"
        return response

    async def _answer_form(
        self, page: Page, app: App, visit: OwnVisit, request: Request, note_id: str
    ) -> Answer:
        """Answer a form, once even if it is sent twice, and after any questions to its sender.

        If it is accepted, ``note_id`` is remembered. A browser that misses the answer can then ask
        about it.
        """
        handle = partial(_handle_form, page, app)
        guarded = partial(self._form_questions.answer, visit, path_of(request), handle, app.name)
        answer = await self._forms.answer(request.url.path, visit.form, visit.uploads, guarded)
        if note_id and isinstance(answer, Moved):
            self._accepted_notes.append(note_id)
        return answer

    async def _answer_item(
        self, page: Page, app: App, visit: OwnVisit, request: Request
    ) -> Response:
        """Answer a form from the browser's outbox."""

        async def attempt(item: Item) -> Answer:
            # An outbox cannot show the progress page. It gets an error instead, and tries later.
            if needs_circles(page, visit):
                with waiting_briefly():
                    await visit.service.context.catch_up.require()
            handle = partial(_handle_form, page, app, item=item)
            return await self._form_questions.answer(visit, path_of(request), handle, app.name)

        changes_before = visit.service.store.local.changes
        outcome = await items.carry_out(request, visit, attempt)
        if visit.service.store.local.changes != changes_before:
            self._live.refresh(is_chat="part" in visit.query)
        if outcome.shown is None:
            response = Response(status_code=HTTPStatus.NO_CONTENT)
        else:
            response = await self._show(outcome.shown, visit, request)
        items.report(outcome, visit, response)
        return response

    async def _show(
        self, answer: Answer, visit: OwnVisit, request: Request | None = None
    ) -> Response:
        """Return the response for an answer. A template is rendered within its frame.

        Without ``request``, the frame has no menu and no notices, as for a client that is not
        signed in.
        """
        if not isinstance(answer, Shown):
            return respond(answer, request)
        path = path_of(request) if request is not None else ""
        is_form = request is not None and request.method == "POST"
        if is_form:
            # The errors that the page shows would keep the form's files in memory.
            drop_tracebacks(answer.variables.values())
        faces = answer.variables.get("faces")
        frame = await self._frames.frame(visit, path, faces, is_part=answer.is_part)
        errors = [value for value in answer.variables.values() if isinstance(value, ApiError)]
        notices = frame.notices.besides([error.message for error in errors])
        frame = msgspec.structs.replace(frame, notices=notices)
        data = {**answer.variables, "answers_form": is_form}
        # A form may have encrypted something for the old key of a person who has moved to a new
        # identity. The warning, which lists those keys from ``sealed_for``, is given once, so it
        # waits for a whole page that somebody looks at.
        is_seen = not (answer.is_part or visit.is_kept)
        if is_seen and (old_keys := self._form_questions.take_warning(visit, path)):
            data["sealed_for"] = old_keys
        html = await asyncio.to_thread(self._renderer.render, answer.template, data, frame)
        # A banner may name people, also on a page that is otherwise public.
        headers = {"cache-control": "no-store"} if frame.notices.banner else None
        return Response(html.encode("utf-8", "replace"), answer.status, headers, "text/html")

    async def _show_http_error(self, request: Request, error: Exception) -> Response:
        """Show an error page for an HTTP status."""
        assert isinstance(error, HTTPException), "it is registered for these"
        if not self._is_signed_in(request):  # do not reveal which pages exist
            return await self._closed(request)
        visit = self._visit(request)
        unreadable = (N_("This form could not be read."), N_("Go back and send it again."))
        message, hint = {
            404: (N_("This page does not exist."), N_("Go back to Home.")),
            405: (N_("This page does not accept forms."), N_("Go back to Home.")),
            413: _too_large(request, visit),
            507: (
                N_("There is not enough disk space for this file."),
                N_("Free up disk space, then go back and send it again."),
            ),
        }.get(error.status_code, unreadable)
        data = {"message": visit.words.translate(message), "hint": visit.words.translate(hint)}
        # The form was not read, so the page cannot show its text. The user has to go back to it.
        is_unread = error.status_code not in {HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED}
        shown = Shown("web/fault.html", {**data, "is_unread": is_unread}, error.status_code)
        response = await self._show(shown, visit, request)
        # An outbox repeats an item until it has a result. Only a full disk is a temporary error.
        if items.ITEM in request.headers and not self._is_of_another(request):
            is_full = error.status_code == HTTPStatus.INSUFFICIENT_STORAGE
            items.report(items.Outcome("later" if is_full else "refused", message), visit, response)
        return response

    async def _show_internal_error(self, request: Request, error: Exception) -> Response:
        """Show an error page for a bug. The details are in the process's log."""
        if not self._is_signed_in(request):
            return await self._closed(request, HTTPStatus.INTERNAL_SERVER_ERROR)
        visit = self._visit(request)
        if is_replaced():  # after an update on disk, the templates may not fit this code
            return PlainTextResponse("\n".join(replaced_error().translate(visit.words)), 503)
        data = {
            "message": visit.words.gettext("This is a bug in Lichen."),
            "hint": visit.words.gettext("Go back and try again; the terminal shows details."),
        }
        return await self._show(Shown("web/fault.html", data, 500), visit)

    # Static files and live updates

    async def _static(self, request: Request) -> Response:
        file = self._renderer.assets.find(**request.path_params)
        # An app's files are named APP/FILE. They would reveal which apps are installed, so they
        # need a session.
        is_open = "/" not in request.path_params["file"] or self._is_signed_in(request)
        if file is None or not is_open:
            raise HTTPException(404)
        return await send_static(file, request)

    async def _listen(self, request: Request) -> Response:
        """Open the stream of server-sent events for a page.

        The page chooses an id as ``stream``, with which it then sends its watches to
        ``_subscribe``.
        """
        if not self._is_signed_in(request) or self._is_of_another(request):
            return _closed_to_script()
        if request.method == "HEAD":
            return Response(media_type="text/event-stream")
        if self._live.is_full:
            return Response("later\n", HTTPStatus.SERVICE_UNAVAILABLE, media_type="text/plain")
        response = StreamingResponse(
            self._live.events(lambda: self._is_signed_in(request), self._stream_key(request)),
            media_type="text/event-stream",
            # The second header keeps nginx from holding events back.
            headers={"cache-control": "no-store", "x-accel-buffering": "no"},
        )
        self._renew_cookie(request, response)
        return response

    async def _subscribe(self, request: Request) -> Response:
        """Replace the watches of a stream that this session has opened with the same ``stream``."""
        if not self._is_signed_in(request) or self._is_of_another(request):
            return _closed_to_script()
        self._record_device_time(request)
        subscription = await _read_subscription(request)
        questions = self._live.questions(subscription.watches, self._visit(request))
        is_open = self._live.subscribe(self._stream_key(request), questions)
        return Response(status_code=HTTPStatus.NO_CONTENT if is_open else HTTPStatus.NOT_FOUND)

    async def _poll(self, request: Request) -> Response:
        """Send the results of watches that a page lacks, as one response.

        This is for a page whose stream does not get through. HEAD only asks whether the peer is
        there. Its response also has the epoch for the outbox, and repeats the header ``FORM_NOTE``
        if that form was accepted.
        """
        if not self._is_signed_in(request) or self._is_of_another(request):
            return _closed_to_script()
        self._record_device_time(request)
        # An open page notices from ``static-folder`` that Lichen has been updated.
        headers = {"cache-control": "no-store", "static-folder": self._renderer.assets.path("")}
        if request.method == "HEAD":
            headers[items.EPOCH] = self._visit(request).service.store.local.epoch()
            if (note_id := request.headers.get(FORM_NOTE, "")) in self._accepted_notes:
                headers[FORM_NOTE] = note_id
            return Response(media_type="application/json", headers=headers)
        subscription = await _read_subscription(request)
        is_signed_in = partial(self._is_signed_in, request)
        questions = self._live.questions(subscription.watches, self._visit(request))
        polling = self._live.poll(questions, is_signed_in, subscription)
        updates = await _while_connected(request, polling)
        if not is_signed_in():  # the session ended during the wait
            return await self._closed(request)
        response = Response(
            msgspec.json.encode(updates), media_type="application/json", headers=headers
        )
        self._renew_cookie(request, response)
        return response

    def _stream_key(self, request: Request) -> tuple[str, str]:
        """Return what identifies a stream. It includes the session, so no other can change it."""
        return self._session_of(request), request.query_params.get("stream", "")


class Application(PageServer):
    """The routes on loopback. ``asgi`` is the entry point, wrapped in the guard."""

    def __init__(self, site: Site, access: Access, port: int, secret_name: str = "") -> None:
        """With a ``secret_name``, browsers are signed in only under that host name.

        That is for Android, where any app could listen on another port of 127.0.0.1 and get the
        cookie; see ``system/loopback.py``. Under other names, tokens work and browsers get the
        signed-out page. That includes a tab with the name of an earlier run.
        """
        self._access = access
        self._secret_name = secret_name
        self._plain_origin = origin_of(HOST, port)
        super().__init__(site)
        # The guard is outermost, because Starlette handles errors outside of its middleware. Error
        # pages would otherwise lack the guard's headers.
        self.asgi: ASGIApp = Guard(self._serve, port, accepts_subdomains=bool(secret_name))

    async def _serve(self, scope: Scope, receive: Receive, send: Send) -> None:
        repair_request(scope, _LINKS)
        await self.starlette(scope, receive, send)

    def _visit(self, request: Request) -> OwnVisit:
        # Pages use the origin in addresses for other programs, such as a feed reader, which must
        # not learn the secret name.
        return self._frames.visit(request, origin=self._plain_origin if self._secret_name else "")

    def _routes(self, pages: Sequence[tuple[Page, App]]) -> list[BaseRoute]:
        page_routes = [PageRoute(page, app, self._open) for page, app in pages]
        twin_routes = [
            PageRoute(page, app, self._twin, twin_path(page.path))
            for page, app in pages
            if has_twin(page)
        ]
        return [
            Route("/enter/{token}", self._enter),
            Route("/leave", self._leave, methods=["POST"]),
            *api_routes(self._visit),
            # Twins come first, or a page's last path parameter would match their suffix.
            *sorted(page_routes + twin_routes, key=lambda route: not route.path.endswith(".json")),
            # This twin answers all other ".json" paths, so that a client without a token cannot
            # discover pages.
            Route(twin_path(NOWHERE.path), self._twin(NOWHERE, App("", ""))),
        ]

    # Signing in and out

    async def _enter(self, request: Request) -> Response:
        """Exchange a one-time link for a session cookie."""
        visit = self._visit(request)
        if request.method == "HEAD":
            return Response(media_type="text/html")  # a prefetch must not use up the link
        if not self._may_have_session(request):
            return await self._closed(request)
        token = request.path_params["token"]
        path = self._access.path_of(token)
        if path and request.headers.get("sec-fetch-site") == "cross-site":
            # The browser has withheld any cookie that it has, so it would get a second session. The
            # page opens the same link again from this site, and the cookie is then sent.
            return await self._show(Shown("web/enter.html", {"path": path_of(request)}), visit)
        cookie = self._access.use_link(token, request.cookies.get(self._access.cookie))
        if cookie is None and self._is_signed_in(request):
            return await self._show(Shown("web/enter.html"), visit)  # a reload of this page
        if cookie is None:
            return await self._show(Shown("web/closed.html", {"is_stale": True}, 403), visit)
        # Not a redirect: the browser would treat it as coming from the page that held the link, and
        # withhold the SameSite cookie.
        response = await self._show(Shown("web/enter.html", {"path": path}), visit)
        self._set_cookie(response, cookie)
        return response

    def _set_cookie(self, response: Response, cookie: str) -> None:
        response.set_cookie(
            self._access.cookie, cookie, max_age=COOKIE_AGE_S, httponly=True, samesite="strict"
        )

    def _renew_cookie(self, request: Request, response: Response) -> None:
        self._set_cookie(response, request.cookies[self._access.cookie])

    async def _leave(self, request: Request) -> Response:
        """End a session: this browser's, or with ``others`` all but this one's."""
        if not self._is_signed_in(request):
            return await self._signed_out(request)
        fields = await read_fields(request)
        cookie = request.cookies.get(self._access.cookie)
        if fields.get("others"):
            try:
                # Success is reported only once it is saved, or a restart would bring the sessions
                # back.
                with track_writes() as writes:
                    self._access.end_others(cookie)
                await writes.done(with_drafts=False)
            except StoreError as error:
                visit = self._visit(request)
                return await self._show(_error_page(error, visit), visit, request)
            return RedirectResponse("/settings/devices#browsers", HTTPStatus.SEE_OTHER)
        self._access.end_session(cookie)
        response = RedirectResponse("/", HTTPStatus.SEE_OTHER)
        response.delete_cookie(self._access.cookie)
        return response

    def _may_have_session(self, request: Request) -> bool:
        """Return whether a request has come under a name whose cookies stay secret."""
        name = request.headers.get("host", "").partition(":")[0]
        return not self._secret_name or hmac.compare_digest(
            name.encode(), self._secret_name.encode()
        )

    def _is_signed_in(self, request: Request) -> bool:
        cookie = request.cookies.get(self._access.cookie)
        return self._may_have_session(request) and self._access.is_session(cookie)

    def _session_of(self, request: Request) -> str:
        return request.cookies[self._access.cookie]

    async def _closed(self, request: Request, status: int = HTTPStatus.UNAUTHORIZED) -> Response:
        shown = Shown("web/closed.html", {"is_stale": False}, status)
        return await self._show(shown, self._visit(request))

    async def _signed_out(self, request: Request) -> Response:
        """Show the signed-out page, retaining a form's input.

        The forms under ``/recovery`` are not read or retained, since they may hold a secret key.
        """
        is_form = request.method == "POST"
        is_secret = is_form and request.url.path.startswith("/recovery")
        typed = await read_fields(request) if is_form and not is_secret else {}
        back_to = "/recovery" if is_secret else path_of(request)
        data = {"is_stale": False, "typed": typed, "back_to": back_to}
        return await self._show(
            Shown("web/closed.html", data, HTTPStatus.UNAUTHORIZED), self._visit(request)
        )

    # Tokens

    def _open(self, page: Page, app: App) -> Handler:
        """Return the handler of a page on loopback, where git and feed readers need no session."""
        with_session = self._endpoint(page, app)

        async def endpoint(request: Request) -> Response:
            if page.is_fetch:
                return await self._fetch(page, app, request)
            if page.is_feed and page.method == "GET" and "token" in request.query_params:
                return await self._feed(page, app, request)
            return await with_session(request)

        return endpoint

    async def _fetch(self, page: Page, app: App, request: Request) -> Response:
        """Answer a request from git. ``answer_fetch`` checks its token."""
        visit = self._visit(request)
        answer = await answer_fetch(page, app, visit, request)
        assert not isinstance(answer, Shown), "the frame shows private data"
        return answer if isinstance(answer, Response) else await self._show(answer, visit)

    async def _feed(self, page: Page, app: App, request: Request) -> Response:
        """Answer a feed reader. It never gets a page, since the frame shows private data."""
        visit = self._visit(request)
        if not opens_feed(visit.service.store.local, request.scope["path"], visit.query["token"]):
            refusal = visit.words.gettext("The token is missing, wrong or revoked.")
            return PlainTextResponse(f"{refusal}\n", HTTPStatus.UNAUTHORIZED)
        try:
            answer = await page.function(visit.for_app(app.name))
            if isinstance(answer, Sent):
                return respond(answer, request)
            api_error = ApiError("not-found", N_("This page does not exist."))
        except (ApiError, StoreError) as error:
            api_error = _as_api_error(error, visit)
        text = visit.words.translate(api_error.message)
        return PlainTextResponse(f"{text}\n", STATUSES.get(api_error.slug, 500))

    def _twin(self, page: Page, app: App) -> Handler:
        """Return the handler of a page's JSON form, which takes a token or a session."""

        async def endpoint(request: Request) -> Response:
            visit = self._visit(request)
            secret = bearer_of(request, visit.query.get("token"))
            token = find_token(visit.service.store.local, secret or "", visit.now)
            # A wrong token is refused even if the client has a session.
            if token is None and (secret is not None or not self._is_signed_in(request)):
                return ask_for_token(visit)
            try:
                if token is not None:
                    token.require(READ)
                reads_private = token is None or token.allows(READ_PRIVATE)
                return await answer_twin(page, app, visit, reads_private=reads_private)
            except (ApiError, StoreError) as error:
                return error_response(_as_api_error(error, visit), visit)

        return endpoint


def _closed_to_script() -> Response:
    """Return the response for a script whose page is not signed in."""
    return PlainTextResponse("closed\n", HTTPStatus.UNAUTHORIZED)


async def _read_subscription(request: Request) -> Subscription:
    """Parse a request's body, which may be empty. Raises HTTPException."""
    body = await limit_body(request, limits.WATCHES_BYTES_MAX).body()
    try:
        return msgspec.json.decode(body or b"{}", type=Subscription)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise HTTPException(HTTPStatus.BAD_REQUEST) from error


async def _while_connected[Result](request: Request, work: Awaitable[Result]) -> Result:
    """Await something for a request whose body is read. Raises ClientDisconnect if it ends.

    The work is then cancelled, so that an abandoned poll does not go on counting as a stream.
    """
    working = asyncio.ensure_future(work)
    leaving = asyncio.ensure_future(request.receive())
    try:
        await asyncio.wait([working, leaving], return_when=asyncio.FIRST_COMPLETED)
        if not working.done():
            raise ClientDisconnect
        return working.result()
    finally:
        working.cancel()
        leaving.cancel()


def _too_large(request: Request, visit: OwnVisit) -> tuple[str, str]:
    """Return the message and the hint for a form that is too large: for its files, or its text."""
    length = request.headers.get("content-length", "")
    if length.isdecimal() and int(length) > upload_limit(request):
        # The advice names the limit for private files, since such a file fits everywhere.
        bytes_max = file_bytes_max(visit.service.blobs, is_private=True)
        error = form_too_large(int(length), upload_limit(request), bytes_max)
        return error.message, error.hint
    hint = N_("Go back: your browser still has what you typed. Make it shorter.")
    return N_("The form contains too much data."), hint


async def _handle_form(page: Page, app: App, visit: OwnVisit, item: Item | None = None) -> Answer:
    """Run a form's page and, unless the form is shown again, wait until its changes are saved.

    So a failed write is reported instead of success. The write of a draft is waited for only if the
    page answers with ``Sent``, as it does when just a draft was sent. The browser then learns of a
    failure, and stores the draft itself.
    """
    with track_writes() as writes, sent_item(item), waiting_briefly():
        answer = await page.function(visit.for_app(app.name))
    if not isinstance(answer, Shown):
        await writes.done(with_drafts=isinstance(answer, Sent))
    return answer


def _as_api_error(error: ApiError | StoreError, visit: OwnVisit) -> ApiError:
    """Convert an error to ApiError. A store error is also recorded in the store's health."""
    if isinstance(error, ApiError):
        return error
    visit.service.store.health.note_error(error)
    return from_store_error(error)


async def _has_left(request: Request) -> bool:
    """Return whether the connection had ended by the time that its request was read."""
    for _ in range(_TURNS_TO_CLOSE):
        await asyncio.sleep(0)
    return await request.is_disconnected()


def _error_page(error: ApiError | StoreError, visit: OwnVisit) -> Shown:
    """Return the page for an error. It shows the form's text, so that this is not lost."""
    error = from_store_error(error) if isinstance(error, StoreError) else error
    message, hint = error.translate(visit.words)
    data = {"message": message, "hint": hint, "typed": dict(visit.form)}
    return Shown("web/fault.html", data, STATUSES.get(error.slug, 500))


async def _handle_disconnect(_request: Request, _error: Exception) -> Response:
    """End a request whose client disconnected while sending a form."""
    return Response(status_code=HTTPStatus.BAD_REQUEST)


def path_of(request: Request) -> str:
    """Return the raw path and query. If decoded, a ``?`` in a name would end the path."""
    path: str = request.scope["raw_path"].decode("latin-1")
    query = request.url.query
    return f"{path}?{query}" if query else path
