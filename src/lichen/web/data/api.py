"""Routes for scripts and monitors: the methods of the local API, and the health checks.

A session counts for nothing here. A method needs a token in the header ``Authorization``.
"""

import json
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from contextlib import aclosing
from functools import partial
from http import HTTPStatus

from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import Route

from lichen.feed.canonical import JsonValue, encode_compact, parse_json
from lichen.node.app import Binary, Item, Method, OwnCall
from lichen.node.errors import ApiError, store_faults
from lichen.node.operating.health import health_of
from lichen.node.operating.tokens import ADMIN, PUBLISH, READ, find_token
from lichen.node.page import OwnVisit
from lichen.web.data.fetching import read_body
from lichen.web.data.twins import ask_for_token, bearer_of, fault_response
from lichen.words import N_

PUBLIC_METHODS = frozenset({"whoami", "get", "createLogStream", "createUserStream"})
"""These give messages as they were signed, unless an option asks for decryption."""
DECRYPTING_OPTIONS = ("private", "unbox")
NOT_STORED = {"cache-control": "no-store"}

VisitOf = Callable[[Request], OwnVisit]


def api_routes(visit_of: VisitOf) -> list[Route]:
    """Return the routes."""
    return [
        Route("/-/health", partial(_answer_health, visit_of, needs_views=False)),
        Route("/-/ready", partial(_answer_health, visit_of, needs_views=True)),
        Route("/api/v1/{method}", partial(_answer_call, visit_of), methods=["POST"]),
    ]


async def _answer_health(visit_of: VisitOf, request: Request, *, needs_views: bool) -> Response:
    status = health_of(visit_of(request).service.store, needs_views=needs_views)
    code = HTTPStatus.OK if status == "ok" else HTTPStatus.SERVICE_UNAVAILABLE
    return JSONResponse({"status": status}, code)


def scope_for(name: str, args: Sequence[JsonValue]) -> str:
    """Return the scope that a call needs. Decrypted messages hold keys of groups: only admin."""
    options = [each for each in args if isinstance(each, dict)]
    if name == "publish":
        kind = options[0].get("type") if len(args) == len(options) == 1 else None
        return f"{PUBLISH}:{kind}" if isinstance(kind, str) else PUBLISH
    decrypts = any(
        each.get(key, False) is not False for each in options for key in DECRYPTING_OPTIONS
    )
    return READ if name in PUBLIC_METHODS and not decrypts else ADMIN


async def _answer_call(visit_of: VisitOf, request: Request) -> Response:
    visit, name, secret = visit_of(request), request.path_params["method"], bearer_of(request) or ""
    token = find_token(visit.service.store.local, secret, visit.now)
    if token is None:
        return ask_for_token(visit)
    try:
        args = _parse_arguments(await read_body(request))
        method = _method(visit, name)
        token.require(scope_for(name, args))
        items = method.run(OwnCall(visit.service, args))
        if method.kind == "source":
            lines = _lines(items, visit, secret)
            return StreamingResponse(lines, headers=NOT_STORED, media_type="application/x-ndjson")
        with store_faults():
            body = b"".join([_line(item) async for item in items])
    except ApiError as fault:
        return fault_response(fault, visit)
    return Response(body, headers=NOT_STORED, media_type="application/json")


def _method(visit: OwnVisit, name: str) -> Method:
    method = visit.service.methods.get(name)
    if method is None or method.kind in {"sink", "duplex"}:
        raise ApiError("not-found", N_("There is no {kind} method {name}.", kind="HTTP", name=name))
    return method


def _parse_arguments(body: bytes) -> list[JsonValue]:
    """Read a list of arguments, one argument, or none; PowerShell writes a BOM or UTF-16."""
    try:
        text = body.decode(json.detect_encoding(body)).strip()
        value = parse_json(text.encode()) if text else []
    except ValueError as error:
        words = N_("The request is not JSON in UTF-8: {reason}", reason=str(error))
        raise ApiError("usage", words) from error
    return value if isinstance(value, list) else [value]


async def _lines(
    items: AsyncGenerator[Item, None], visit: OwnVisit, secret: str
) -> AsyncIterator[bytes]:
    """Yield a line for each item while the token is valid. A fault is the last line."""
    try:
        with store_faults():
            async with aclosing(items):
                async for item in items:
                    if find_token(visit.service.store.local, secret, time.time()) is None:
                        yield bytes(ask_for_token(visit).body)
                        return
                    yield _line(item)
    except ApiError as fault:
        yield bytes(fault_response(fault, visit).body)


def _line(item: Item) -> bytes:
    if isinstance(item, Binary):
        return item
    text = item if isinstance(item, bytes) else encode_compact(item).encode("utf-8", "replace")
    return text + b"\n"
