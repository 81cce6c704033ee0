"""What local programs may ask and do about private messages: the ``private.`` methods."""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.private import actions, queries
from lichen.apps.private.queries import Message, Summary
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.app import Call, Method, answer, source
from lichen.node.errors import ApiError
from lichen.node.fitting import parse_warning
from lichen.node.mentions import check_choices, describe_names, parse_choices
from lichen.node.net.runs import encode_for_program
from lichen.words import N_

LIMIT_MAX = 200
"""Conversations or messages that are given at once."""


async def conversations(call: Call) -> JsonValue:
    """Return conversations, unread ones first: ``{limit}``.

    Each is ``{people, unread, last}``: with whom it is, how many messages are new, and the last
    message as ``private.messages`` gives it, null if it cannot be opened any more.
    """
    limit = _limit(call)
    await actions.folded(call.peer)
    found = await asyncio.to_thread(queries.summaries, call.peer)
    listed = await asyncio.to_thread(queries.with_last, call.peer, found[:limit])
    return [_summary(each) for each in listed]


async def messages(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the last messages of a conversation in order: ``{people, limit}``.

    Each is ``{key, author, timestamp, received, text, root}``: ``timestamp`` as its author says
    it, ``root`` the message that began its thread, or null.
    """
    people, limit = _people(call.options().get("people")), _limit(call)
    await actions.folded(call.peer)
    found = await asyncio.to_thread(queries.read_conversation, call.peer, people, limit=limit)
    for each in found.messages:
        yield _message(each)


async def write(call: Call) -> JsonValue:
    """Write to people: ``{people, text, root, contentWarning, mentions, asWritten, dryRun}``.

    Answers ``{message, people}``; ``people``: who can read it beside oneself. ``root``: a message
    of the conversation that is answered. With ``dryRun`` nothing is published, and the answer is
    ``{content, people}``.

    ``@Name`` mentions somebody as in ``social.post``. ``mentions`` says who is meant: ``{Name:
    id}``, or null for nobody; with ``asWritten: true`` the text stays as it is. A dry run of a text
    with names answers ``named``, as ``people`` there, and ``unknown`` as well.
    """
    options = call.options()
    text, root = options.get("text"), options.get("root")
    if root is not None and not is_msg_id(root):
        raise ApiError(
            "usage",
            N_("{id} is not a message id.", id=repr(root)),
            N_("Expected format: %…=.sha256"),
        )
    choices = parse_choices(options.get("mentions"))
    prepared = await actions.prepare(
        call.peer,
        _people(options.get("people")),
        text if isinstance(text, str) else "",
        None if root is None else MsgId(root),
        choices=choices,
        is_as_written=bool(options.get("asWritten")),
        warning=parse_warning(options.get("contentWarning")),
    )
    check_choices(choices, prepared.said)
    readers: JsonValue = [each for each in prepared.recps if each != call.peer.id]
    if options.get("dryRun"):
        content: JsonValue = {**prepared.content, "recps": list(prepared.recps)}
        return {"content": content, "people": readers, **describe_names(prepared.said)}
    stored = await actions.send(call.peer, prepared)
    message = parse_json(encode_for_program(call.peer.log, stored))
    return {"message": message, "people": readers}


async def mark_read(call: Call) -> JsonValue:
    """Mark all conversations as read, or the one with ``{people}``; answers null."""
    await actions.folded(call.peer)
    people = call.options().get("people")
    if people is None:
        newest_no = call.peer.log.last_no
        await asyncio.to_thread(queries.mark_all_read, call.peer, newest_no)
    else:
        read = queries.read_conversation
        found = await asyncio.to_thread(read, call.peer, _people(people), limit=1)
        queries.mark_read(call.peer, found)
    return None


def _people(given: JsonValue) -> list[FeedId]:
    people = given if isinstance(given, list) else []
    if not people or not all(is_feed_id(each) for each in people):
        raise ApiError("usage", N_("people is a list of the ids of feeds, at least one."))
    return [FeedId(str(each)) for each in people]


def _limit(call: Call) -> int:
    limit = call.options().get("limit", queries.LISTED_MAX)
    if not isinstance(limit, int) or not 1 <= limit <= LIMIT_MAX:
        raise ApiError("usage", N_("limit is a whole number up to {most}.", most=LIMIT_MAX))
    return limit


def _summary(found: Summary) -> JsonValue:
    last = None if found.last is None else _message(found.last)
    return {"people": list(found.others), "unread": found.unread, "last": last}


def _message(message: Message) -> JsonValue:
    return {
        "key": message.key,
        "author": message.feed,
        "timestamp": message.claimed_ms,
        "received": message.stored.received_ms,
        "text": message.said.text,
        "root": message.said.root,
    }


METHODS: dict[str, Method] = {
    "private.conversations": answer(conversations),
    "private.messages": source(messages),
    "private.write": answer(write),
    "private.markRead": answer(mark_read),
}
