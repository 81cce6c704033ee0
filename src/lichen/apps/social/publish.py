"""What the methods of this app have in common: they wait for the views, and they publish.

A content is looked at before it is signed, and a dry run refuses what publishing would.
"""

from collections.abc import Awaitable, Callable, Mapping

import msgspec

from lichen.apps.social import content as social
from lichen.apps.social.view import ChannelsView, ThreadsView, VotesView
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable
from lichen.node.app import Call, Method, answer
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.people.view import NamesView
from lichen.store.log import Stored
from lichen.words import N_, N_many, Phrase

VIEWS = (ThreadsView.name, ChannelsView.name, NamesView.name, VotesView.name)

Options = Mapping[str, JsonValue]
"""What an action is asked with: those of its method."""


class Published(msgspec.Struct, frozen=True):
    """What came of an action: a message, or a content that was so already, or a dry run's."""

    content: dict[str, JsonValue]
    stored: Stored | None = None
    is_already: bool = False
    more: dict[str, JsonValue] = {}
    """What a dry run says besides."""


Action = Callable[[Peer, Options], Awaitable[Published]]


def acting(action: Action, *, lock: str = "") -> Method:
    """Make a method of an action: it answers as ``apps/social/service.py`` says."""

    async def handler(call: Call) -> JsonValue:
        first = call.args[0] if call.args else None
        made = await action(call.peer, first if isinstance(first, dict) else {"id": first})
        if made.stored is not None:
            return {"message": parse_json(encode_for_program(call.peer.log, made.stored))}
        if made.is_already:
            return {"already": True, "content": made.content}
        return {"content": made.content, **made.more}

    return answer(handler, lock=lock)


async def folded(peer: Peer, *others: str) -> None:
    """Wait until the views of this app, and ``others``, hold what the log got last."""
    await peer.folded("index", *VIEWS, *others)


async def publish(
    peer: Peer, content: dict[str, JsonValue], options: Options, *, is_already: bool = False
) -> Published:
    """Publish a content, unless it is so already or ``dryRun`` is asked for."""
    _check_content(content, options)
    if is_already:
        return Published(content, is_already=True)
    _check_size(peer, content)
    peer.key_guard.check([content])
    if options.get("dryRun"):
        return Published(content)
    (stored,) = await peer.publish([content])
    return Published(content, stored)


def _check_content(content: Mapping[str, JsonValue], options: Options) -> None:
    """Refuse what must not be signed, in the words of publishing; ``recps`` is an option, too."""
    recps = options.get("recps")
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
