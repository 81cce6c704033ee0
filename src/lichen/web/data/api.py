"""Routes for scripts and monitors: the methods of the local API, and the health checks.

Sessions are ignored here. A method needs a token in the ``Authorization`` header.
"""

import asyncio
import json
import time
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import aclosing, suppress
from functools import partial
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route
from starlette.types import Receive, Scope, Send

from lichen.api.call import OwnCall
from lichen.api.health import get_health
from lichen.api.requests.health import GetHealth
from lichen.api.tokens import (
    ADMIN,
    CALL,
    CALLS,
    CALLS_THAT_PUBLISH,
    PUBLISH,
    READ,
    READ_PRIVATE,
    Token,
    find_token,
    watch_token,
)
from lichen.feed.canonical import JsonValue, encode_compact, parse_json
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.app import App, Binary, Item, Method
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.peer import Peer
from lichen.node.runtime.service import Service
from lichen.web.data.git import read_body
from lichen.web.data.readonly import PublicScriptPeer, ScriptPeer
from lichen.web.data.twins import ask_for_token, bearer_of, error_response, json_response
from lichen.words import N_

PUBLIC_METHODS = frozenset({"whoami", "get", "createLogStream", "createUserStream"})
"""These return messages as they were signed, unless an option asks for decryption."""
DECRYPTING_OPTIONS = ("private", "unbox")
SILENCE_S = 1.0
"""A silent stream sends its headers after this time. Its token is checked as often."""
ITEMS_PER_TURN = 64
"""Items sent before yielding to other tasks: a few milliseconds."""

VisitOf = Callable[[Request], OwnVisit]


def api_routes(visit_of: VisitOf) -> list[Route]:
    """Return the routes."""
    return [
        Route("/-/health", partial(_answer_health, visit_of, needs_views=False)),
        Route("/-/ready", partial(_answer_health, visit_of, needs_views=True)),
        Route("/api/v1/{method}", partial(_answer_call, visit_of), methods=["GET", "POST"]),
    ]


async def _answer_health(visit_of: VisitOf, request: Request, *, needs_views: bool) -> Response:
    status = (await get_health(visit_of(request).service, GetHealth(needs_views))).status
    code = HTTPStatus.OK if status == "ok" else HTTPStatus.SERVICE_UNAVAILABLE
    return JSONResponse({"status": status}, code)


def scope_for(name: str, args: Sequence[JsonValue]) -> str:
    """Return the scope that a call needs. Decrypting needs admin: it reveals group keys."""
    options = [each for each in args if isinstance(each, dict)]
    if name == "publish":
        kind = options[0].get("type") if len(args) == len(options) == 1 else None
        return f"{PUBLISH}:{kind}" if isinstance(kind, str) else PUBLISH
    decrypts = any(
        each.get(key) not in (None, False) for each in options for key in DECRYPTING_OPTIONS
    )
    # For a method that publishes, ``private`` asks for encryption, which admin would not give.
    if decrypts and name not in CALLS_THAT_PUBLISH:
        return ADMIN
    if name in CALLS:
        return f"{CALL}:{name}"
    return READ if name in PUBLIC_METHODS else ADMIN


class _ScopedCall(OwnCall):
    """A call that a token for one method allows. Its app sees what a page would for that token."""

    __slots__ = ("_token",)

    def __init__(self, service: Service, args: Sequence[JsonValue], token: Token) -> None:
        self._token = token
        super().__init__(service, args)

    @property
    def reads_private(self) -> bool:
        return self._token.allows(READ_PRIVATE)

    def peer_for(self, app: str) -> Peer:
        found = next((each for each in self.service.apps if each.name == app), App(app, ""))
        return (ScriptPeer if self.reads_private else PublicScriptPeer)(self.service, found)


def _allowed_call(service: Service, token: Token, name: str, args: list[JsonValue]) -> OwnCall:
    """Return the call that a token may make. Raises ApiError."""
    token.require(scope_for(name, args))
    if name in CALLS and not token.allows(ADMIN):
        return _ScopedCall(service, args, token)
    return OwnCall(service, args)


async def _answer_call(visit_of: VisitOf, request: Request) -> Response:
    visit = visit_of(request)
    name = request.path_params["method"]
    secret = bearer_of(request) or ""
    token = find_token(visit.service.store.local, secret, visit.now)
    if token is None:
        return ask_for_token(visit)
    if request.method != "POST":
        refusal = ApiError("usage", N_("Call methods with POST."))
        response = json_response(refusal, visit, HTTPStatus.METHOD_NOT_ALLOWED)
        response.headers["allow"] = "POST"
        return response
    try:
        args = _parse_arguments(await read_body(request))
        method = _method(visit, name)
        call = _allowed_call(visit.service, token, name, args)
        call.query = [(key, _parse_value(text)) for key, text in request.query_params.multi_items()]
        items = method.run(call)
    except ApiError as error:
        return error_response(error, visit)
    is_valid = watch_token(visit.service.store.local, token)
    return _MethodResponse(items, visit, is_valid, is_stream=method.kind == "source")


def _method(visit: OwnVisit, name: str) -> Method:
    method = visit.service.methods.get(name)
    if method is None or method.kind in {"sink", "duplex"}:
        raise ApiError("not-found", N_("There is no {kind} method {name}.", kind="HTTP", name=name))
    return method


def _parse_arguments(body: bytes) -> list[JsonValue]:
    """Parse a list of arguments, one argument, or none. PowerShell sends a BOM or UTF-16."""
    try:
        text = body.decode(json.detect_encoding(body)).strip()
        value = parse_json(text.encode()) if text else []
    except ValueError as error:
        words = N_("The request is not JSON in UTF-8: {reason}", reason=str(error))
        raise ApiError("usage", words) from error
    return value if isinstance(value, list) else [value]


def _parse_value(text: str) -> JsonValue:
    """Parse a value of a query as JSON if it is that. A name alone, as in ``?private``, is true."""
    try:
        return parse_json(text.encode()) if text else True
    except ValueError:
        return text


class _MethodResponse(Response):
    """Runs a method until it ends, the client disconnects, or a stream's token is invalid."""

    def __init__(
        self,
        items: AsyncGenerator[Item],
        visit: OwnVisit,
        is_valid: Callable[[float], bool],
        *,
        is_stream: bool,
    ) -> None:
        super().__init__()
        self._items = items
        self._visit = visit
        self._is_valid = is_valid
        self._is_stream = is_stream
        self._has_started = False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        work = asyncio.create_task(self._send_items(send))
        left = asyncio.ensure_future(receive())
        refusal: Response | None = ask_for_token(self._visit)
        try:
            while not (work.done() or left.done() or self._is_revoked()):
                done, _ = await asyncio.wait(
                    (work, left), timeout=SILENCE_S, return_when=asyncio.FIRST_COMPLETED
                )
                if self._is_stream and not done:
                    await self._begin(send)
        finally:
            left.cancel()
            work.cancel()
        with suppress(asyncio.CancelledError):
            refusal = await work
        if refusal is not None and not self._has_started:
            await refusal(scope, receive, send)
        else:
            await self._begin(send)
            await send({"type": "http.response.body", "body": refusal.body if refusal else b""})

    def _is_revoked(self) -> bool:
        return self._is_stream and not self._is_valid(time.time())

    async def _send_items(self, send: Send) -> Response | None:
        """Send a line for each item. Return the error response if the method fails."""
        count = 0
        piece = {"type": "http.response.body", "more_body": True}
        try:
            with store_errors():
                async with aclosing(self._items):
                    async for item in self._items:
                        if self._is_revoked():
                            return ask_for_token(self._visit)
                        await self._begin(send, item)
                        await send({**piece, "body": _line(item)})
                        if (count := count + 1) % ITEMS_PER_TURN == 0:
                            await asyncio.sleep(0)
        except ApiError as error:
            return error_response(error, self._visit)
        return None

    async def _begin(self, send: Send, first: Item = None) -> None:
        if not self._has_started:
            self._has_started = True
            text = b"application/x-ndjson" if self._is_stream else b"application/json"
            kind = b"application/octet-stream" if isinstance(first, Binary) else text
            headers = [(b"content-type", kind), (b"cache-control", b"no-store")]
            await send({"type": "http.response.start", "status": 200, "headers": headers})


def _line(item: Item) -> bytes:
    if isinstance(item, Binary):
        return item
    text = item if isinstance(item, bytes) else encode_compact(item).encode("utf-8", "replace")
    return text + b"\n"
