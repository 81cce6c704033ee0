"""Notifications: everything that arrived since the last one, combined into one."""

import asyncio

import msgspec

from lichen.apps.activity import queries, sentences
from lichen.apps.activity.api import Item
from lichen.apps.activity.inbox import Cursor, Event, inbox_of
from lichen.apps.activity.rules import GATHERING, KINDS, UPDATE
from lichen.apps.activity.updates import newest_number
from lichen.sdk import LogPage, Opened, Peer, decode_row, names_of, network_of
from lichen.store.views.intervals import first_gap
from lichen.store.views.private import PrivateView
from lichen.words import Words

AGE_S_MAX = 3 * 86_400
"""Older messages are listed but cause no notification: a first sync brings years of them."""
ITEMS_MAX = 20
"""The most items in one notification; the rest are only counted."""
PAUSE_S_MIN = 30.0
"""The shortest time between two notifications."""
PRIVATE_MAX = 100
"""The number of newest private messages examined for one notification."""
SHORT_ID_CHARACTERS = 8


class News(msgspec.Struct, frozen=True):
    """One notification. ``title`` and ``body`` contain untrusted text; ``summary`` does not."""

    count: int
    summary: str
    title: str
    body: str = ""
    path: str = "/activity"
    items: tuple[Item, ...] = ()


def cursor_now(peer: Peer) -> Cursor:
    """Return the cursor after all messages, and after the updates that were seen so far."""
    return Cursor(peer.log.last_no, newest_number(peer))


async def news_after(
    peer: Peer, words: Words, after: Cursor, now: float
) -> tuple[News | None, Cursor]:
    """Return the notification for what came after a cursor, and the next cursor.

    It is delayed until the log is indexed and the signatures of its items are verified. Private
    messages and private updates are only counted.
    """
    end = cursor_now(peer)  # a restored folder can end before a browser's cursor
    after = Cursor(min(after.received_no, end.received_no), min(after.update_no, end.update_no))
    inbox = await inbox_of(peer)
    await peer.private.folded(PrivateView.name)
    opened = peer.private.views.folded(PrivateView.name)
    if not inbox.is_whole or first_gap(opened, inbox.newest_no, after.received_no + 1):
        return None, after
    oldest_ms = (now - AGE_S_MAX) * 1000
    fresh = {
        kind: [
            each
            for each in queries.unread(peer, inbox, kind, after)
            if each.shown_ms > oldest_ms or kind == GATHERING  # it may not have happened yet
        ]
        for kind in KINDS
    }
    public = fresh | {UPDATE: [each for each in fresh[UPDATE] if not _is_private(each)]}
    events = queries.newest(public, KINDS, ITEMS_MAX)[:ITEMS_MAX]
    items = tuple(await asyncio.to_thread(queries.items_of, peer, events, fresh))
    part = LogPage(PRIVATE_MAX, after.received_no, inbox.newest_no + 1)
    private = await asyncio.to_thread(_private_posts, peer, part, oldest_ms)
    end = Cursor(max(after.received_no, inbox.newest_no), inbox.newest_update_no)
    if not (items or private or fresh[UPDATE]):
        return None, end
    if not all(each.is_checked for each in items):
        return None, after
    counts = {kind: len(each) for kind, each in fresh.items()}
    count = sum(counts.values()) + len(private)
    summary = sentences.summary(words, counts, len(private))
    if not items:
        path = "/activity" if fresh[UPDATE] else "/groups" if private[0].group else "/private"
        return News(count, summary, summary, path=path), end
    last = items[0]
    names = await asyncio.to_thread(names_of, peer, peer.id, [last.author], is_public=True)
    name = names.get(last.author, f"{last.author[:SHORT_ID_CHARACTERS]}…")
    line = sentences.sentence(words, last).format(name=name, detail=last.detail)
    if count == 1:
        return News(count, summary, line, last.text, last.path, items), end
    return News(count, summary, summary, line, items=items), end


def _is_private(event: Event) -> bool:
    return event.update is not None and event.update.item.is_private


def _private_posts(peer: Peer, part: LogPage, oldest_ms: float) -> list[Opened]:
    """Return others' recent private posts in a part of the log, except hidden and deleted ones."""
    left_out = network_of(peer, peer.id).hidden | {peer.id}
    opened = (
        peer.private.get(stored.key)
        for stored in peer.log.at_numbers(peer.private.numbers(part))
        if stored.author not in left_out and decode_row(stored).timestamp > oldest_ms
    )
    return [
        each
        for each in opened
        if each and each.content.get("type") == "post" and not each.is_deleted
    ]
