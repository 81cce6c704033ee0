"""Turns functions that take a typed request into methods of the local API.

A *request* is a struct that declares one method: its name, its arguments and the type of its result
(see ``requests.py``). A *handler* is the function that carries it out. The ``Method`` made here
parses a call's JSON arguments into the request, runs the handler, and turns its result into JSON. A
handler whose annotations do not fit raises TypeError when the table is made, not when it is called.
"""

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Iterable
from contextlib import aclosing
from typing import Any, get_args, get_type_hints

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Call, Encoded, Method, answer, source
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import BaseRequest, StreamRequest, result_type
from lichen.node.values import to_json

Handler = Callable[[Peer, Any], Awaitable[object] | AsyncIterator[object]]


def method_table(*handlers: Handler) -> dict[str, Method]:
    """Return the ``methods`` of an app, one for each ``async def name(peer, request)``.

    The annotation of the second parameter is the class of the request. For a ``Request`` the
    function returns the result, and for a ``StreamRequest`` it yields the results. A result
    of a stream that is JSON text already can be yielded as ``Encoded``.
    """
    return typed_methods(handlers, lambda call: call.peer)


def typed_methods(
    handlers: Iterable[Callable[..., Any]], receiver_of: Callable[[Any], object]
) -> dict[str, Method]:
    """Return methods by name, whose handlers get ``receiver_of(call)`` and the request.

    An app's handlers get its ``Peer``. Those of the peer's own features get another object, such as
    the ``Service``.
    """
    methods = {}
    for handler in handlers:
        request = _request_of(handler)
        method = _method_of(handler, request, receiver_of)
        methods[request.METHOD] = msgspec.structs.replace(method, request=request)
    return methods


def _request_of(handler: Callable[..., Any]) -> type[BaseRequest[Any]]:
    """Return the request class with which a handler's second parameter is annotated.

    Raises TypeError if there is none, or the handler is annotated to return another type than the
    request declares. A handler without a return annotation is not checked for that.
    """
    hints = get_type_hints(handler)
    request = hints.get(handler.__code__.co_varnames[1])
    if not (isinstance(request, type) and issubclass(request, BaseRequest)):
        raise TypeError(f"annotate the second parameter of {handler.__name__} with its request")
    if "return" in hints:
        is_stream = issubclass(request, StreamRequest)
        # The handler of a stream returns ``AsyncIterator[Result]``.
        returned = get_args(hints["return"])[0] if is_stream else hints["return"]
        declared = result_type(request) or type(None)
        if returned not in (declared, Encoded, Encoded | declared):  # ``Encoded`` is ready JSON
            raise TypeError(f"{handler.__name__} does not return the result of {request.__name__}")
    return request


def _method_of(
    handler: Callable[..., Any],
    request: type[BaseRequest[Any]],
    receiver_of: Callable[[Any], object],
) -> Method:
    async def run_once(call: Call) -> JsonValue:
        return to_json(await handler(receiver_of(call), request.parse(call.args)))

    async def run_stream(call: Call) -> AsyncGenerator[JsonValue | Encoded]:
        # ``aclosing`` runs the handler's cleanup at once if the caller ends the stream early.
        async with aclosing(handler(receiver_of(call), request.parse(call.args))) as results:
            async for result in results:
                yield result if isinstance(result, Encoded) else to_json(result)

    if issubclass(request, StreamRequest):
        return source(run_stream, reads=request.READS)
    return answer(run_once, reads=request.READS, lock=request.LOCK)
