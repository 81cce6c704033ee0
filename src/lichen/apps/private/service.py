"""The methods for private conversations; ``api.py`` describes them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.appkit.checks import fits
from lichen.appkit.private_posts import Prepared, compose
from lichen.appkit.private_requests import LIMIT_MAX, PublishedPrivately, WritePrivately
from lichen.appkit.successors import unreached_new_keys
from lichen.apps.private import api, queries
from lichen.apps.private.queries import folded, place_in
from lichen.apps.private.rules import OTHERS_MAX
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import (
    ApiError,
    DecryptedPost,
    Peer,
    check_limit,
    check_message_id,
    check_size,
    is_request_among,
    method_table,
    with_details,
)
from lichen.text.lines import clean_line
from lichen.words import N_

SUBJECT_CHARACTERS_MAX = 150
"""The most that a reply repeats of a subject; a chat shows all of that."""


async def _conversations(
    peer: Peer, request: api.ListConversations
) -> list[api.ConversationSummary]:
    limit = check_limit(request.limit, LIMIT_MAX)
    await queries.folded(peer)
    found = await asyncio.to_thread(queries.summaries, peer, with_requests=True)
    return [
        api.ConversationSummary(
            [*each.others],
            each.unread,
            _message(each.last, each.is_request) if each.last else None,
            each.is_request,
        )
        for each in await asyncio.to_thread(queries.with_last, peer, found[:limit])
    ]


async def _messages(peer: Peer, request: api.ReadConversation) -> AsyncIterator[DecryptedPost]:
    people = _check_people(request.people)
    limit = check_limit(request.limit, LIMIT_MAX)
    await queries.folded(peer)
    found = await asyncio.to_thread(queries.read_conversation, peer, people, limit=limit)

    def read() -> list[DecryptedPost]:
        posts = [_message(m, is_request_among(peer, m.feed, people)) for m in found.messages]
        return with_details(peer, posts)

    for each in await asyncio.to_thread(read):
        yield each


async def _write(peer: Peer, request: WritePrivately) -> PublishedPrivately:
    _check_people(request.people)
    prepared = await prepare(peer, request)
    replaced = await asyncio.to_thread(unreached_new_keys, peer, prepared.people)
    return replace(await prepared.answer(peer, request), replaced=replaced or None)


async def prepare(peer: Peer, request: WritePrivately) -> Prepared:
    """Build the next message of a conversation, and check its size. Raises ApiError."""
    others = sorted({*request.people})
    answers = None if request.root is None else check_message_id(request.root)
    if len({*others} - {peer.id}) > OTHERS_MAX:
        raise ApiError(
            "usage",
            N_("A private message can be for at most {most} other people.", most=OTHERS_MAX),
            N_("For more people, create a group."),
        )
    await folded(peer)
    place = await asyncio.to_thread(place_in, peer, others, answers)
    prepared = await compose(peer, request, others, place)
    recps: list[JsonValue] = [*prepared.recps(peer.id)]
    listed = prepared.content | await asyncio.to_thread(_for_oasis, peer, request, recps)
    if prepared.people and fits(peer, {**listed, "recps": recps}):
        return replace(prepared, content=listed)
    check_size(peer, {**prepared.content, "recps": recps})
    return prepared


def _for_oasis(peer: Peer, request: WritePrivately, recps: list[JsonValue]) -> dict[str, JsonValue]:
    """Return the members by which Oasis lists a message, and finds the thread of a reply."""
    members: dict[str, JsonValue] = {"private": True, "to": recps}
    if key := request.quote or request.root:
        answered = queries.read_message(peer, check_message_id(key), frozenset(request.people))
        if answered and answered.said.subject and not answered.said.warning:
            subject = clean_line(answered.said.subject, SUBJECT_CHARACTERS_MAX)
            if ".sha256" not in subject:  # a file that an own message names is shared
                members["subject"] = subject if subject[:3].upper() == "RE:" else f"RE: {subject}"
    return members


async def _mark_read(peer: Peer, request: api.MarkRead) -> None:
    await queries.folded(peer)
    if request.people is None:
        await asyncio.to_thread(queries.mark_all_read, peer, peer.log.last_no, with_requests=True)
    else:
        people = _check_people(request.people)
        found = await asyncio.to_thread(queries.read_conversation, peer, people, limit=1)
        queries.mark_read(peer, found)


def _message(post: queries.Message, is_request: bool) -> DecryptedPost:
    return replace(post.as_result(post.claimed_ms), is_request=is_request)


def _check_people(people: list[FeedId]) -> list[FeedId]:
    if not people or not all(map(is_feed_id, people)):
        raise ApiError("usage", N_("people is a list of the ids of feeds, at least one."))
    return people


METHODS = method_table(_conversations, _messages, _write, _mark_read)
