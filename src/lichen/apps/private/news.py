"""The app's items in Activity: mentions, replies, and a request for each unknown author."""

import asyncio

import orjson
from msgspec.structs import replace

from lichen.appkit.mention_news import chat_mentions
from lichen.appkit.private_posts import shown_types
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
_WROTE = N_("{name} wrote to you privately", name="{name}")


async def items(peer: Peer, _now_ms: float) -> list[ActivityItem]:
    """Return the conversations that unknown people have started, and the mentions in others."""
    await peer.private.folded(ConversationsView.name)
    mentions = [each for each in await chat_mentions(peer) if each.group is None]
    marks = {people: read_to(peer, people) for people in {each.people for each in mentions}}
    marked = (replace(each, is_read=each.received_no <= marks[each.people]) for each in mentions)
    return [*await asyncio.to_thread(cached, peer, _items, basis_of(peer)), *marked]


def _items(peer: Peer) -> list[ActivityItem]:
    own = peer.private.own_ids
    values = shown_types(peer), as_marks(peer.known().union(own)), as_marks(own)
    found = peer.private.views.read(_REQUESTS, values)
    rows = {int(str(no)): (str(people), int(str(count))) for no, people, count in found if count}
    # One new message must not have the messages of all other requests read again.
    made = peer.shared(_made)
    kept = {no: item for no, (row, item) in made.copy().items() if rows.get(no) == row}
    for stored in peer.log.at_numbers([*rows.keys() - kept.keys()]):
        people, count = rows[stored.received_no]
        path = path_of(others_of(orjson.loads(people), *own))
        kept[stored.received_no] = ActivityItem(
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
    made.clear()
    made |= {number: (rows[number], item) for number, item in kept.items()}
    return [*kept.values()]


def _made(_peer: Peer) -> dict[int, tuple[tuple[str, int], ActivityItem]]:
    return {}
