"""The items that private conversations add to Activity: mentions, replies and requests.

Activity is the owner's list of notifications, and calls ``items`` often. A *request* is a message
from somebody who is not among the owner's ``correspondents``, in a conversation in which the owner
has not written. There is one item for each such author in each conversation, with the number of
their messages. Anybody can send requests, so there may be thousands, and their items are cached.
"""

import asyncio

import orjson
from msgspec.structs import replace

from lichen.appkit.mention_news import chat_mentions
from lichen.appkit.private_posts import shown_types
from lichen.appkit.readers import correspondents
from lichen.apps.private.pages.paths import path_of
from lichen.apps.private.queries import basis_of, read_to
from lichen.apps.private.rules import others_of
from lichen.apps.private.view import ConversationsView
from lichen.sdk import ActivityItem, Peer, as_marks, cached
from lichen.words import N_

_REQUESTS = """
SELECT max(last_no), people, (SELECT count(*) FROM private_said s
    WHERE s.conversation = c.conversation AND s.feed = c.feed
    AND s.type IN (SELECT value FROM json_each(?1)) AND NOT EXISTS
    (SELECT 1 FROM private_revisions WHERE original = s.received_no AND is_deletion = 1))
FROM private_conversations c WHERE conversation > x'' AND type IN (SELECT value FROM json_each(?1))
AND +feed NOT IN (SELECT value FROM json_each(?2))
AND NOT EXISTS (SELECT 1 FROM private_readers r
    WHERE r.feed IN (SELECT value FROM json_each(?3)) AND readers = conversation)
GROUP BY conversation, feed
"""
"""A row for each unknown author in each conversation in which the owner has not written.

It has the author's last ``received_no`` (a position in this peer's log), the conversation's people
as JSON, and how many of the author's messages are not deleted.

The parameters are JSON lists of the types to show, the known feeds, and the owner's feeds.
``private_readers`` tells to which sets of people a feed has written. ``conversation > x''`` is
always true; it and the ``+`` only steer SQLite's choice of an index.
"""
_WROTE = N_("{name} wrote to you privately", name="{name}")
"""The placeholder is kept, for Activity to fill in the author's name."""


async def items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return the requests, then the mentions of the owner and replies in conversations."""
    await peer.private.folded(ConversationsView.name)
    mentions = [mention for mention in await chat_mentions(peer) if mention.group is None]
    read_to_by_people = {
        people: read_to(peer, people) for people in {mention.people for mention in mentions}
    }
    marked = (
        replace(mention, is_read=mention.received_no <= read_to_by_people[mention.people])
        for mention in mentions
    )
    requests = await asyncio.to_thread(
        lambda: cached(peer, _request_items, basis_of(peer), correspondents(peer))
    )
    return [*requests, *marked]


def _request_items(peer: Peer) -> list[ActivityItem]:
    """Return the items of requests. ``cached`` calls this again when the conversations change."""
    own_ids = peer.private.own_ids
    known = correspondents(peer).union(own_ids)
    parameters = shown_types(peer), as_marks(known), as_marks(own_ids)
    raw_rows = peer.private.views.read(_REQUESTS, parameters)
    rows = {int(str(no)): (str(people), int(str(count))) for no, people, count in raw_rows if count}
    # One new message must not have the messages of all other requests read again.
    cache = peer.shared(_item_cache)
    # The copy is read because another thread may change the cache. An item is reused if its row is
    # the same.
    by_number = {no: item for no, (row, item) in cache.copy().items() if rows.get(no) == row}
    for stored in peer.log.at_numbers([*rows.keys() - by_number.keys()]):
        people, count = rows[stored.received_no]
        path = path_of(others_of(orjson.loads(people), *own_ids))
        by_number[stored.received_no] = ActivityItem(
            id=f"request {stored.key}",
            message=stored.key,
            author=stored.author,
            sentence=_WROTE,
            text="",
            path=path,
            at_ms=stored.received_ms,
            is_private=True,
            is_request=True,
            kind="private",
            count=count,
        )
    cache.clear()
    cache |= {number: (rows[number], item) for number, item in by_number.items()}
    return [*by_number.values()]


def _item_cache(_peer: Peer) -> dict[int, tuple[tuple[str, int], ActivityItem]]:
    """Return the cache of ``_request_items``: each row and its item, by ``received_no``.

    ``peer.shared`` calls this once for each peer, and keeps the result.
    """
    return {}
