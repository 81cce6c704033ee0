"""Routes for scripts and monitors: the methods of the local API, and the health checks.

``web/application.py`` adds them to the listener on loopback. Sessions are ignored here. The health
checks are open to anybody who reaches that listener, and give only one word.

``POST /api/v1/METHOD`` takes the arguments as a JSON body, and a token in the ``Authorization``
header. The token's *scopes* say what it allows, and ``scope_for`` says which one a call needs:

    read           the ``PUBLIC_METHODS``
    publish        ``publish`` with any content; ``publish:TYPE`` allows one message type
    call:METHOD    one of the methods in ``CALLS``
    read-private   ``read``, and private results of those ``CALLS`` that the token allows
    admin          everything; any method that is not named above needs it

A method yields *items*. A method of the kind "source" is a stream, which may go on for ever. Each
item is sent as a line of JSON, or as raw bytes if it is a piece of a blob.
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

PUBLIC_METHODS = frozenset(
    {"whoami", "get", "createLogStream", "createUserStream", "lichen.createLogStream"}
)
"""The methods that the scope ``read`` allows.

They return messages as they were signed, unless one of ``DECRYPTING_OPTIONS`` is given.
"""
DECRYPTING_OPTIONS = ("private", "unbox")
SILENCE_S = 1.0
"""A stream without items sends its headers after this time, and checks its token as often."""
ITEMS_PER_TURN = 64
"""Items sent before yielding to other tasks: a few milliseconds."""

VisitOf = Callable[[Request], OwnVisit]
"""Returns the visit of a request, which has the peer's ``Service`` and the language of errors."""


def api_routes(visit_of: VisitOf) -> list[Route]:
    """Return the routes of the two health checks, and that of all methods."""
    return [
        Route("/-/health", partial(_answer_health, visit_of, needs_views=False)),
        Route("/-/ready", partial(_answer_health, visit_of, needs_views=True)),
        Route("/api/v1/{method}", partial(_answer_call, visit_of), methods=["GET", "POST"]),
    ]


async def _answer_health(visit_of: VisitOf, request: Request, *, needs_views: bool) -> Response:
    """Answer 200, or 503 if the peer is failing or its publishing is paused.

    With ``needs_views``, it is also 503 while the *views*, the indexes of the log, are far behind.
    """
    status = (await get_health(visit_of(request).service, GetHealth(needs_views))).status
    code = HTTPStatus.OK if status == "ok" else HTTPStatus.SERVICE_UNAVAILABLE
    return JSONResponse({"status": status}, code)


def scope_for(name: str, args: Sequence[JsonValue]) -> str:
    """Return the scope that a call needs. Decrypting needs admin: it reveals group keys."""
    options = [arg for arg in args if isinstance(arg, dict)]
    if name == "publish":
        # With several arguments, the type that is checked here need not be the one that is
        # published. So such a call needs the scope for all types.
        is_only_content = len(args) == len(options) == 1
        message_type = options[0].get("type") if is_only_content else None
        return f"{PUBLISH}:{message_type}" if isinstance(message_type, str) else PUBLISH
    decrypts = any(
        option_set.get(key) not in (None, False)
        for option_set in options
        for key in DECRYPTING_OPTIONS
    )
    # To a method that publishes, ``private`` is a request to encrypt, not to decrypt. Asking for
    # admin would not help such a caller.
    if decrypts and name not in CALLS_THAT_PUBLISH:
        return ADMIN
    if name in CALLS:
        return f"{CALL}:{name}"
    return READ if name in PUBLIC_METHODS else ADMIN


class _ScopedCall(OwnCall):
    """A call that the scope ``call:METHOD`` allows.

    The method gets the restricted peer that a page gets for the same token, so it sees private data
    only if the token has ``read-private``.
    """

    __slots__ = ("_token",)

    def __init__(self, service: Service, args: Sequence[JsonValue], token: Token) -> None:
        self._token = token
        super().__init__(service, args)

    @property
    def reads_private(self) -> bool:
        return self._token.allows(READ_PRIVATE)

    def peer_for(self, app: str) -> Peer:
        # ``OwnCall`` also asks for the peer of no app, whose name is "".
        declared = next((known for known in self.service.apps if known.name == app), App(app, ""))
        peer_class = ScriptPeer if self.reads_private else PublicScriptPeer
        return peer_class(self.service, declared)


def _allowed_call(service: Service, token: Token, name: str, args: list[JsonValue]) -> OwnCall:
    """Return a call with the access of a token. Raises ApiError if its scopes do not allow it."""
    token.require(scope_for(name, args))
    if name in CALLS and not token.allows(ADMIN):
        return _ScopedCall(service, args, token)
    return OwnCall(service, args)


async def _answer_call(visit_of: VisitOf, request: Request) -> Response:
    """Check the token, the HTTP method and the arguments, and return the response that runs it."""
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
        method = _find_method(visit, name)
        call = _allowed_call(visit.service, token, name, args)
        # The query gives no arguments. It is passed on so that ``api/wishes.py`` can refuse a call
        # that would ignore a request such as ``?private``, and so publish in public.
        call.query = [(key, _parse_value(text)) for key, text in request.query_params.multi_items()]
        items = method.run(call)
    except ApiError as error:
        return error_response(error, visit)
    is_valid = watch_token(visit.service.store.local, token)
    return _MethodResponse(items, visit, is_valid, is_stream=method.kind == "source")


def _find_method(visit: OwnVisit, name: str) -> Method:
    """Return the method of a name. Raises ApiError if it is unknown, or reads a stream of items."""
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
        message = N_("The request is not JSON in UTF-8: {reason}", reason=str(error))
        raise ApiError("usage", message) from error
    return value if isinstance(value, list) else [value]


def _parse_value(text: str) -> JsonValue:
    """Parse a query value as JSON, or else keep the text. A bare name (``?private``) is true."""
    try:
        return parse_json(text.encode()) if text else True
    except ValueError:
        return text


class _MethodResponse(Response):
    """Runs a method until it ends, the client disconnects, or a stream's token is invalid.

    The headers are held back until the first item, so that a method that fails at once gets its
    error's status. After them the status is 200, and an error is sent as the last line. Only a
    stream checks its token again, since it may outlast a revocation or the expiry.
    """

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
        """Returns whether the token is valid at a Unix time."""
        self._is_stream = is_stream
        self._has_sent_headers = False

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        work = asyncio.create_task(self._send_items(send))
        # The body has been read, so the next event is the client's disconnection.
        disconnection = asyncio.ensure_future(receive())
        # This stays the answer if the work is cancelled: its token has ended, or nobody listens.
        refusal: Response | None = ask_for_token(self._visit)
        try:
            while not (work.done() or disconnection.done() or self._is_revoked()):
                done, _ = await asyncio.wait(
                    (work, disconnection), timeout=SILENCE_S, return_when=asyncio.FIRST_COMPLETED
                )
                # A live stream may have no item for long, and its client waits for the headers.
                if self._is_stream and not done:
                    await self._send_headers_once(send)
        finally:
            disconnection.cancel()
            work.cancel()
        with suppress(asyncio.CancelledError):
            refusal = await work
        if refusal is not None and not self._has_sent_headers:
            await refusal(scope, receive, send)
        else:
            await self._send_headers_once(send)
            await send({"type": "http.response.body", "body": refusal.body if refusal else b""})

    def _is_revoked(self) -> bool:
        return self._is_stream and not self._is_valid(time.time())

    async def _send_items(self, send: Send) -> Response | None:
        """Send each item. Return the error response if the method fails or the token ends."""
        count = 0
        body_event = {"type": "http.response.body", "more_body": True}
        try:
            with store_errors():
                async with aclosing(self._items):
                    async for item in self._items:
                        if self._is_revoked():
                            return ask_for_token(self._visit)
                        await self._send_headers_once(send, item)
                        await send({**body_event, "body": _encode_item(item)})
                        if (count := count + 1) % ITEMS_PER_TURN == 0:
                            await asyncio.sleep(0)
        except ApiError as error:
            return error_response(error, self._visit)
        return None

    async def _send_headers_once(self, send: Send, first_item: Item = None) -> None:
        """Send the headers unless that is done. The first item decides the media type."""
        if not self._has_sent_headers:
            self._has_sent_headers = True
            json_type = b"application/x-ndjson" if self._is_stream else b"application/json"
            media_type = (
                b"application/octet-stream" if isinstance(first_item, Binary) else json_type
            )
            headers = [(b"content-type", media_type), (b"cache-control", b"no-store")]
            await send({"type": "http.response.start", "status": 200, "headers": headers})


def _encode_item(item: Item) -> bytes:
    """Return a piece of a blob unchanged, and any other item as a line of JSON."""
    if isinstance(item, Binary):
        return item
    # Other bytes are JSON already, such as a stored message.
    text = item if isinstance(item, bytes) else encode_compact(item).encode("utf-8", "replace")
    return text + b"\n"
