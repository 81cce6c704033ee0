"""Turns functions that take a typed request into methods of the local API."""

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from typing import Any, get_args, get_type_hints

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, Encoded, Method, answer, source
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.sdk.requests import BaseRequest, StreamRequest, result_type

Handler = Callable[[Peer, Any], Awaitable[object] | AsyncIterator[object]]


def method_table(*handlers: Handler) -> dict[str, Method]:
    """Return the ``methods`` of an app, one for each ``async def name(peer, request)``.

    The annotation of the second parameter is the class of the request. For a ``Request`` the
    function returns the result, and for a ``StreamRequest`` it yields the results. A result
    of a stream that is JSON text already can be yielded as ``Encoded``.
    """
    requests = [_request_of(handler) for handler in handlers]
    return {
        request.METHOD: msgspec.structs.replace(_method(handler, request), request=request)
        for handler, request in zip(handlers, requests, strict=True)
    }


def _request_of(handler: Handler) -> type[BaseRequest[Any]]:
    """Return the request that a handler takes. Raises TypeError if it returns another result."""
    hints = get_type_hints(handler)
    request = hints.get(handler.__code__.co_varnames[1])
    if not (isinstance(request, type) and issubclass(request, BaseRequest)):
        raise TypeError(f"annotate the second parameter of {handler.__name__} with its request")
    if "return" in hints:
        is_stream = issubclass(request, StreamRequest)
        returned = get_args(hints["return"])[0] if is_stream else hints["return"]
        result = result_type(request) or type(None)
        if returned not in (result, Encoded, Encoded | result):
            raise TypeError(f"{handler.__name__} does not return the result of {request.__name__}")
    return request


def _method(handler: Callable[..., Any], request: type[BaseRequest[Any]]) -> Method:
    async def one(call: Call) -> JsonValue:
        return to_json(await handler(call.peer, request.parse(call.args)))

    async def many(call: Call) -> AsyncGenerator[JsonValue | Encoded, None]:
        async with aclosing(handler(call.peer, request.parse(call.args))) as results:
            async for result in results:
                yield result if isinstance(result, Encoded) else to_json(result)

    if issubclass(request, StreamRequest):
        return source(many, reads=request.READS)
    return answer(one, reads=request.READS, lock=request.LOCK)
