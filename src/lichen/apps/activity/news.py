"""What is worth a notification: all that came since the last one, as one piece of news."""

import asyncio

import msgspec

from lichen.apps.activity import reading, telling
from lichen.apps.activity.inbox import inbox_of
from lichen.apps.activity.rules import KINDS
from lichen.node.peer import Peer
from lichen.people.names import names_of
from lichen.words import Words

AGE_S_MAX = 3 * 86_400
"""What was written longer ago is only listed: a first sync brings years of it."""
ITEMS_MAX = 20
"""Items that one piece of news holds; the others are counted."""
PAUSE_S_MIN = 30.0
"""Time between two notifications, however much arrives."""
SHORT_ID_CHARACTERS = 8


class News(msgspec.Struct, frozen=True):
    """One notification. ``title`` and ``body`` hold texts of strangers, ``summary`` does not."""

    count: int
    summary: str
    title: str
    body: str = ""
    path: str = "/activity"
    items: tuple[reading.Item, ...] = ()


async def news_after(peer: Peer, words: Words, after: int, now: float) -> tuple[News | None, int]:
    """Return the news after a ``received_no``, and the number to ask with next time.

    News waits until the log is indexed and the signatures of its items are checked.
    """
    if after >= peer.log.last_no:
        return None, peer.log.last_no
    inbox = await inbox_of(peer)
    if not inbox.is_whole:
        return None, after
    oldest_ms = (now - AGE_S_MAX) * 1000
    fresh = {
        kind: [
            each for each in reading.unread(peer, inbox, kind, after) if each.shown_ms > oldest_ms
        ]
        for kind in KINDS
    }
    events = reading.newest(fresh, KINDS, ITEMS_MAX)
    items = tuple(await asyncio.to_thread(reading.items_of, peer, events, fresh))
    if not items:
        return None, max(after, inbox.newest_no)
    if not all(each.is_checked for each in items):
        return None, after
    counts = {kind: len(each) for kind, each in fresh.items()}
    count, summary, last = sum(counts.values()), telling.summary(words, counts), items[0]
    names = await asyncio.to_thread(names_of, peer, peer.id, [last.author])
    name = names.get(last.author, f"{last.author[:SHORT_ID_CHARACTERS]}…")
    said = telling.sentence(words, last.kind, last.detail).format(name=name, detail=last.detail)
    if count == 1:
        return News(count, summary, said, last.text, last.path, items), inbox.newest_no
    return News(count, summary, summary, said, items=items), inbox.newest_no
