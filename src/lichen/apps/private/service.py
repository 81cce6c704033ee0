"""The methods for private conversations; ``api.py`` describes them."""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.private import actions, api, queries
from lichen.feed.canonical import parse_json
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.net.runs import encode_for_program
from lichen.sdk import ApiError, Peer, method_table
from lichen.sdk.mentions import check_choices, describe_names, parse_choices
from lichen.sdk.size_limits import parse_warning
from lichen.words import N_


async def _conversations(
    peer: Peer, request: api.ListConversations
) -> list[api.ConversationSummary]:
    limit = _check_limit(request.limit)
    await actions.folded(peer)
    found = await asyncio.to_thread(queries.summaries, peer)
    return [
        api.ConversationSummary(
            [*each.others], each.unread, _message(each.last) if each.last else None
        )
        for each in await asyncio.to_thread(queries.with_last, peer, found[:limit])
    ]


async def _messages(peer: Peer, request: api.ReadConversation) -> AsyncIterator[api.PrivateMessage]:
    people, limit = _check_people(request.people), _check_limit(request.limit)
    await actions.folded(peer)
    found = await asyncio.to_thread(queries.read_conversation, peer, people, limit=limit)
    for each in found.messages:
        yield _message(each)


async def _write(peer: Peer, request: api.WritePrivately) -> api.PrivateMessageSent:
    if request.root is not None and not is_msg_id(request.root):
        raise ApiError(
            "usage",
            N_("{id} is not a message id.", id=repr(request.root)),
            N_("Expected format: %…=.sha256"),
        )
    choices = parse_choices(request.mentions)
    prepared = await actions.prepare(
        peer,
        _check_people(request.people),
        request.text,
        request.root,
        choices=choices,
        is_as_written=request.as_written,
        warning=parse_warning(request.content_warning),
    )
    check_choices(choices, prepared.said)
    others = [each for each in prepared.recps if each != peer.id]
    if request.dry_run:
        return api.PrivateMessageSent(
            content={**prepared.content, "recps": [*prepared.recps]},
            people=others,
            **describe_names(prepared.said),
        )
    message = parse_json(encode_for_program(peer.log, await actions.send(peer, prepared)))
    return api.PrivateMessageSent(message=message, people=others)


async def _mark_read(peer: Peer, request: api.MarkRead) -> None:
    await actions.folded(peer)
    if request.people is None:
        await asyncio.to_thread(queries.mark_all_read, peer, peer.log.last_no)
    else:
        people = _check_people(request.people)
        found = await asyncio.to_thread(queries.read_conversation, peer, people, limit=1)
        queries.mark_read(peer, found)


def _check_people(people: list[FeedId]) -> list[FeedId]:
    if not people or not all(map(is_feed_id, people)):
        raise ApiError("usage", N_("people is a list of the ids of feeds, at least one."))
    return people


def _check_limit(limit: int) -> int:
    if not 1 <= limit <= api.LIMIT_MAX:
        raise ApiError("usage", N_("limit is a whole number up to {most}.", most=api.LIMIT_MAX))
    return limit


def _message(post: queries.Message) -> api.PrivateMessage:
    times = post.claimed_ms, post.stored.received_ms
    return api.PrivateMessage(post.key, post.feed, *times, post.said.text, post.said.root)


METHODS = method_table(_conversations, _messages, _write, _mark_read)
