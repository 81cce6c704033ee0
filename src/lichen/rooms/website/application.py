"""The routes of the website, and the checks that every request passes."""

from collections.abc import Awaitable, Callable
from functools import partial
from time import monotonic

from starlette.applications import Starlette
from starlette.requests import ClientDisconnect, Request
from starlette.responses import FileResponse, JSONResponse, PlainTextResponse, Response
from starlette.routing import Route
from starlette.types import Receive, Scope, Send

from lichen.feed import short_links
from lichen.feed.links import LinkShape
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.limits import TokenBucket
from lichen.rooms.server import Server
from lichen.rooms.website import admin, login, public
from lichen.rooms.website.visit import ASSETS, OUT_OF_ORDER, Visit, no_page, status_of
from lichen.web.links import repair_request
from lichen.words import N_

Page = Callable[[Visit], Awaitable[Response]]
_HEADERS = {
    "content-security-policy": "default-src 'none'; style-src 'self'; img-src 'self' data:; "
    "form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    "x-content-type-options": "nosniff",
    "referrer-policy": "same-origin",
    "cache-control": "no-store",
}
_LINKS = (
    LinkShape(short_links.PATH),
    LinkShape("/join", 64, parameter="invite"),
    LinkShape("/join", 64, parameter="token"),
    LinkShape("/login", 64, parameter="token"),
)
_FOR_APPS = (public.claim, public.create_invite, public.open_link)
"""The pages that accept a POST from any origin, and so never use the browser's session."""


class Website:
    """The ASGI application of one server."""

    def __init__(self, server: Server, metrics_token: str | None) -> None:
        self._server = server
        self._clients: dict[str, TokenBucket] = {}
        metrics = partial(public.metrics, metrics_token)
        self._cheap = (public.claim, public.health, metrics, _static)
        pages: list[tuple[str, str, Page]] = [
            ("GET", "/", public.home),
            ("GET", "/join", public.join),
            ("GET", "/join/", public.join),
            ("GET", short_links.PATH, public.friend),
            ("POST", short_links.PATH, public.open_link),
            ("POST", public.CLAIM_PATH, public.claim),
            ("POST", "/create-invite", public.create_invite),
            ("GET", "/notice/{name}", public.notice),
            ("GET", "/login", login.begin),
            ("POST", "/login", login.finish),
            ("POST", "/logout", login.sign_out),
            ("GET", "/admin", admin.show),
            ("GET", "/admin/{part}", admin.show),
            ("POST", "/admin/{part}", admin.change),
            ("GET", "/admin/bans/delete", admin.confirm_deletion),
            ("POST", "/admin/bans/delete", admin.delete),
            ("GET", "/health", public.health),
            ("GET", "/-/health", public.health),
            ("GET", "/metrics", metrics),
            ("GET", "/static/{digest}/{file:path}", _static),
            ("GET", "/alias/{name}", public.alias),
            ("GET", "/{name:path}", public.alias),
        ]
        self._starlette = Starlette(
            routes=[
                Route(path, partial(self._serve, page), methods=[method])
                for method, path, page in pages
            ]
        )

    async def asgi(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Answer a request."""
        repair_request(scope, _LINKS)
        await self._starlette(scope, receive, send)

    async def _serve(self, page: Page, request: Request) -> Response:
        try:
            response = await self._answer(page, Visit(self._server, request))
        except ApiError:  # even the error page needs the database
            response = PlainTextResponse(OUT_OF_ORDER, 503)
        except ClientDisconnect:
            response = Response(status_code=400)
        for name, value in _HEADERS.items():
            response.headers.setdefault(name, value)
        return response

    async def _answer(self, page: Page, visit: Visit) -> Response:
        try:
            if page not in self._cheap:
                _check_not_embedded(visit)
                self._check_pace(visit.request)
            if visit.request.method == "POST":
                if page not in _FOR_APPS:
                    _check_origin(visit)
                visit.body = await _read_body(visit.request)
                visit.identify()  # the session may have ended while the body was read
            return await page(visit)
        except ApiError as error:
            status = status_of(error)
            message = visit.describe(error)
            if visit.wants_json or page in self._cheap:
                return JSONResponse({"status": "error", "error": message}, status)
            return await visit.show("fault.html", status, problem=message)

    def _check_pace(self, request: Request) -> None:
        host = request.client.host if request.client else ""
        now = monotonic()
        if host not in self._clients:
            if len(self._clients) >= limits.CLIENTS_MAX:
                del self._clients[next(iter(self._clients))]
            self._clients[host] = TokenBucket(limits.PAGES_PER_S, limits.PAGES_BURST, now)
        if not self._clients[host].take(now):
            raise ApiError("limit", N_("Too many requests. Try again in a minute."))


def _check_not_embedded(visit: Visit) -> None:
    """Let the site at a lent name only link to pages: its other requests carry cookies too."""
    headers = visit.request.headers
    if headers.get("sec-fetch-site") == "same-site" and headers.get("sec-fetch-dest") != "document":
        raise no_page()


def _check_origin(visit: Visit) -> None:
    if visit.request.headers.get("origin") != visit.site.url:
        raise ApiError("refused", N_("Forms work only on pages of {url}.", url=visit.site.url))


async def _read_body(request: Request) -> bytes:
    body = bytearray()
    async for piece in request.stream():
        body += piece
        if len(body) > limits.BODY_BYTES_MAX:
            raise ApiError("usage", N_("The request is too large."))
    return bytes(body)


async def _static(visit: Visit) -> Response:
    file = ASSETS.find(**visit.request.path_params)
    if file is None:
        raise no_page()
    return FileResponse(file, headers={"cache-control": "max-age=31536000, immutable"})
