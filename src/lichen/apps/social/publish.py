"""Helpers that the methods of this app share, above all publishing a content.

A content is checked before it is signed, so a dry run refuses whatever publishing would.
"""

from collections.abc import Callable, Mapping
from typing import Any

import msgspec

from lichen.apps.social import content as social
from lichen.apps.social.api import Published, PublishRequest, lossless_json
from lichen.apps.social.view import ChannelsView, ThreadsView, VotesView
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable
from lichen.node.app import Method
from lichen.node.net.runs import encode_for_program
from lichen.people.view import NamesView
from lichen.sdk import ApiError, Call, Peer, Stored, StreamRequest, answer, source
from lichen.sdk.requests import BaseRequest
from lichen.words import N_, N_many, Phrase

VIEWS = (ThreadsView.name, ChannelsView.name, NamesView.name, VotesView.name)


def message_json(peer: Peer, stored: Stored) -> dict[str, JsonValue]:
    """Return a stored message as local programs receive it."""
    message = parse_json(encode_for_program(peer.log, stored))
    assert isinstance(message, dict), "a message is an object"
    return message


def lossless_method(
    request: type[BaseRequest[Any]], handler: Callable[[Peer, Any], Any]
) -> dict[str, Method]:
    """Return a method table for a handler whose results contain other people's messages.

    Unlike ``method_table``, it passes streamed items on unchanged and accepts lone surrogates.
    """

    def run(call: Call) -> Any:
        return handler(call.peer, request.parse(call.args))

    async def one(call: Call) -> JsonValue:
        return lossless_json(await run(call))

    reads, is_stream = request.READS, issubclass(request, StreamRequest)
    method = source(run, reads=reads) if is_stream else answer(one, reads=reads)
    return {request.METHOD: msgspec.structs.replace(method, request=request)}


def check_id(given: str | None, is_valid: Callable[[str], bool], kind: str) -> str:
    """Return an id if it is valid. Raises ApiError, naming the expected ``kind``."""
    if given is None or not is_valid(given):
        raise ApiError("usage", N_("{id} is not the id of a {kind}.", id=repr(given), kind=kind))
    return given


async def folded(peer: Peer, *others: str) -> None:
    """Wait until this app's views, and ``others``, have caught up with the log."""
    await peer.folded("index", *VIEWS, *others)


async def publish(
    peer: Peer, content: dict[str, JsonValue], request: PublishRequest, *, is_already: bool = False
) -> Published:
    """Publish a content, unless it is already in effect or the request is a dry run."""
    _check_content(content, request.recps)
    if is_already:
        return Published(already=True, content=content)
    _check_size(peer, content)
    peer.key_guard.check([content])
    if request.dry_run:
        return Published(content=content)
    (stored,) = await peer.publish([content])
    return Published(message_json(peer, stored))


def _check_content(content: Mapping[str, JsonValue], recps: JsonValue) -> None:
    """Refuse an unpublishable content, or ``recps``, with the same errors as ``publish``."""
    try:
        check_publishable({**content, "recps": recps})
    except ContentError as error:
        reason = Phrase(error.template, error.values)
        raise ApiError(
            "invalid",
            N_("Content {number} cannot be published: {reason}.", number="1", reason=reason),
        ) from error


def _check_size(peer: Peer, content: dict[str, JsonValue]) -> None:
    sequence = peer.log.received(peer.id) + 1
    used, limit = social.post_size(content, sequence)
    if used > limit:
        raise ApiError(
            "invalid",
            N_many(
                "This is about {n} character too long.",
                "This is about {n} characters too long.",
                used - limit,
            ),
            N_("Shorten it, or write it in two messages."),
        )
