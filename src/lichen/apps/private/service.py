"""The API methods for private conversations, and the preparing of a new message.

``method_table`` finds each handler's method by the type of its request, and ``api.py`` describes
the requests. The chat page uses ``prepare`` too.

A conversation is the set of people who can read its messages. A message is a *request* if its
author is unknown to the owner, and the owner has not written in that conversation. The web app
lists requests apart; the methods include them, with a flag. ``queries.folded`` waits until the
stored messages are indexed.
"""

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
"""The most characters of a subject that a reply repeats. A chat shows that many in full."""


async def _conversations(
    peer: Peer, request: api.ListConversations
) -> list[api.ConversationSummary]:
    limit = check_limit(request.limit, LIMIT_MAX)
    await queries.folded(peer)
    summaries = await asyncio.to_thread(queries.summaries, peer, with_requests=True)
    return [
        api.ConversationSummary(
            [*summary.others],
            summary.unread,
            _post_result(summary.last, summary.is_request) if summary.last else None,
            summary.is_request,
        )
        for summary in await asyncio.to_thread(queries.with_last, peer, summaries[:limit])
    ]


async def _messages(peer: Peer, request: api.ReadConversation) -> AsyncIterator[DecryptedPost]:
    people = _check_people(request.people)
    limit = check_limit(request.limit, LIMIT_MAX)
    await queries.folded(peer)
    conversation = await asyncio.to_thread(queries.read_conversation, peer, people, limit=limit)

    def read() -> list[DecryptedPost]:
        posts = [
            _post_result(message, is_request_among(peer, message.feed, people))
            for message in conversation.messages
        ]
        return with_details(peer, posts)

    for post in await asyncio.to_thread(read):
        yield post


async def _write(peer: Peer, request: WritePrivately) -> PublishedPrivately:
    _check_people(request.people)
    prepared = await prepare(peer, request)
    # The result warns of recipients whose key a circle has replaced. That is only a steward's word,
    # so nothing is refused.
    replaced = await asyncio.to_thread(unreached_new_keys, peer, prepared.people)
    return replace(await prepared.answer(peer, request), replaced=replaced or None)


async def prepare(peer: Peer, request: WritePrivately) -> Prepared:
    """Build the next message of a conversation, and check its size. Raises ApiError.

    Nothing is published. ``request.root`` is the message to reply to; without it, the latest thread
    is continued.
    """
    others = sorted({*request.people})
    answered_id = None if request.root is None else check_message_id(request.root)
    if len({*others} - {peer.id}) > OTHERS_MAX:
        raise ApiError(
            "usage",
            N_("A private message can be for at most {most} other people.", most=OTHERS_MAX),
            N_("For more people, create a group."),
        )
    await folded(peer)
    root_and_branch = await asyncio.to_thread(place_in, peer, others, answered_id)
    prepared = await compose(peer, request, others, root_and_branch)
    recps: list[JsonValue] = [*prepared.recps(peer.id)]
    with_oasis_fields = prepared.content | await asyncio.to_thread(
        _fields_for_oasis, peer, request, recps
    )
    # The fields for Oasis are optional. Notes to oneself do without them, and so does a message
    # that they would make too long.
    if prepared.people and fits(peer, {**with_oasis_fields, "recps": recps}):
        return replace(prepared, content=with_oasis_fields)
    check_size(peer, {**prepared.content, "recps": recps})
    return prepared


def _fields_for_oasis(
    peer: Peer, request: WritePrivately, recps: list[JsonValue]
) -> dict[str, JsonValue]:
    """Return the fields that Oasis, another Scuttlebutt program, needs in a private post.

    It lists a message by ``private`` and ``to``, and finds the thread of a reply by its
    ``subject``.
    """
    fields: dict[str, JsonValue] = {"private": True, "to": recps}
    if key := request.quote or request.root:
        answered = queries.read_message(peer, check_message_id(key), frozenset(request.people))
        # A chat hides a post's subject behind its content warning, which the reply would lack.
        if answered and answered.said.subject and not answered.said.warning:
            subject = clean_line(answered.said.subject, SUBJECT_CHARACTERS_MAX)
            # A file counts as shared once an own message names it, so somebody else's subject is
            # not repeated if it may have the id of one.
            if ".sha256" not in subject:
                fields["subject"] = subject if subject[:3].upper() == "RE:" else f"RE: {subject}"
    return fields


async def _mark_read(peer: Peer, request: api.MarkRead) -> None:
    await queries.folded(peer)
    if request.people is None:
        await asyncio.to_thread(queries.mark_all_read, peer, peer.log.last_no, with_requests=True)
    else:
        people = _check_people(request.people)
        # One message is enough: ``newest_no`` is that of the whole conversation.
        conversation = await asyncio.to_thread(queries.read_conversation, peer, people, limit=1)
        queries.mark_read(peer, conversation)


def _post_result(post: queries.Message, is_request: bool) -> DecryptedPost:
    return replace(post.as_result(post.claimed_ms), is_request=is_request)


def _check_people(people: list[FeedId]) -> list[FeedId]:
    if not people or not all(map(is_feed_id, people)):
        raise ApiError("usage", N_("people is a list of the ids of feeds, at least one."))
    return people


METHODS = method_table(_conversations, _messages, _write, _mark_read)
