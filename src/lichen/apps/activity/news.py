"""Notifications: everything that arrived since the last one, combined into one.

Requests cause none, not even after their author has become known. A post notifies as far as the
level of its chat allows, and never both as a post and as an item of Activity.
"""

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice

import msgspec

from lichen.appkit.chat_hiding import hidden_in
from lichen.appkit.chat_marks import is_read_in_chat
from lichen.appkit.mention_news import ChatMention
from lichen.appkit.mentions import mention_kind
from lichen.appkit.notify_levels import ALL, MENTIONS, OFF, chat_name, level_of, levels_of
from lichen.apps.activity import queries, sentences
from lichen.apps.activity.api import Item
from lichen.apps.activity.events import Event
from lichen.apps.activity.inbox import Cursor, Inbox, inbox_of
from lichen.apps.activity.rules import GATHERING, KINDS, UPDATE
from lichen.apps.activity.updates import newest_number
from lichen.feed.intervals import first_gap
from lichen.feed.posts import is_of_repository
from lichen.sdk import (
    ActivityItem,
    LogPage,
    MsgId,
    Opened,
    Peer,
    decode_row,
    is_request,
    names_of,
    network_of,
)
from lichen.words import Words

AGE_S_MAX = 3 * 86_400
"""Older messages are listed but cause no notification: a first sync brings years of them."""
ITEMS_MAX = 20
"""The most items in one notification; the rest are only counted."""
PRIVATE_MAX = 100
"""The most private messages that one notification counts."""
SHORT_ID_CHARACTERS = 8


class News(msgspec.Struct, frozen=True):
    """One notification. ``title`` and ``body`` contain untrusted text; ``summary`` does not."""

    count: int
    summary: str
    title: str
    body: str = ""
    path: str = "/activity"
    items: tuple[Item, ...] = ()


class Fresh(msgspec.Struct, frozen=True):
    """What is new, newest first: events by kind, items for the public ones, and private posts."""

    events: Mapping[str, Sequence[Event]]
    items: tuple[Item, ...]
    posts: Sequence[Opened]
    mentions: Mapping[MsgId, str] = {}
    """The posts that are meant for the owner, each as ``mention`` or ``reply``."""

    @property
    def alerts(self) -> list[ActivityItem]:
        """The faults of the peer itself among the events."""
        updates = (each.update for each in self.events[UPDATE])
        return [each.item for each in updates if each and each.item.is_alert]


def cursor_now(peer: Peer) -> Cursor:
    """Return the cursor after all messages, and after the updates that were seen so far."""
    return Cursor(peer.log.last_no, newest_number(peer))


async def news_after(
    peer: Peer, words: Words, after: Cursor, now: float
) -> tuple[News | None, Cursor]:
    """Return the notification for what came after a cursor, and the next cursor."""
    fresh, after = await fresh_after(peer, after, now)
    return None if fresh is None else await news_of(peer, words, fresh), after


async def fresh_after(peer: Peer, after: Cursor, now: float) -> tuple[Fresh | None, Cursor]:
    """Return what came after a cursor, if anything, and the next cursor.

    It is delayed until the circles have arrived, the log is indexed, and the signatures of its
    items are verified.
    """
    end = cursor_now(peer)  # a restored folder can end before a browser's cursor
    after = Cursor(min(after.received_no, end.received_no), min(after.update_no, end.update_no))
    if peer.circles.is_catching_up():
        return None, after
    inbox = await inbox_of(peer)
    await peer.private.folded("private")
    opened = peer.private.views.folded("private")
    if not inbox.is_whole or first_gap(opened, inbox.newest_no, after.received_no + 1):
        return None, after
    oldest_ms = (now - AGE_S_MAX) * 1000
    fresh = {
        kind: [
            each
            for each in queries.unread(peer, inbox, kind, after)
            if each.shown_ms > oldest_ms or kind == GATHERING  # it may not have happened yet
            if kind == UPDATE or each.received_no > inbox.known_no.get(each.feed, 0)
            if not _is_left_to_chat(peer, each, after)
        ]
        for kind in KINDS
    }
    public = fresh | {UPDATE: [each for each in fresh[UPDATE] if not _is_private(each)]}
    events = queries.newest(public, KINDS, ITEMS_MAX)[:ITEMS_MAX]
    items = tuple(await asyncio.to_thread(queries.items_of, peer, events, fresh))
    found = _wanted(peer, inbox, _private_posts(peer, inbox, after.received_no, oldest_ms))
    private = await asyncio.to_thread(lambda: [*islice(found, PRIVATE_MAX)])
    end = Cursor(max(after.received_no, inbox.newest_no), inbox.newest_update_no)
    if not (items or private or fresh[UPDATE]):
        return None, end
    if not all(each.is_checked for each in items):
        return None, after
    mentions = {post.stored.key: kind for post, kind in private if kind}
    return Fresh(fresh, items, [post for post, _kind in private], mentions), end


async def news_of(peer: Peer, words: Words, fresh: Fresh) -> News:
    """Return a notification in which private messages and private updates are only counted."""
    items = fresh.items
    private = len(fresh.posts) - len(fresh.mentions)
    counts = Counter({kind: len(each) for kind, each in fresh.events.items()})
    counts.update(fresh.mentions.values())
    count = counts.total() + private
    summary = sentences.summary(words, counts, private)
    if alerts := fresh.alerts:
        line = words.translate(alerts[0].sentence)
        return News(count, line, line, summary if count > 1 else "", alerts[0].path, items)
    if not items:
        path = "/activity" if counts[UPDATE] else "/private"
        return News(count, summary, summary, path=path)
    last = items[0]
    names = await asyncio.to_thread(names_of, peer, peer.id, [last.author], is_public=True)
    name = names.get(last.author, f"{last.author[:SHORT_ID_CHARACTERS]}…")
    line = sentences.sentence(words, last).format(name=name, detail=last.detail)
    if count == 1:
        return News(count, summary, line, last.shown_text(words), last.path, items)
    return News(count, summary, summary, line, items=items)


def is_still_news(peer: Peer, key: MsgId) -> bool:
    """Return whether a post is still unread and shown, in a chat where all notify. Blocks."""
    post = peer.private.get(key)
    if post is None or post.is_deleted or is_read_in_chat(peer, post):
        return False
    if key in hidden_in(peer, post.group) or post.stored.author in network_of(peer, peer.id).hidden:
        return False
    return level_of(peer, post.group, post.recps) == ALL


def _is_left_to_chat(peer: Peer, event: Event, after: Cursor) -> bool:
    """Return whether a mention notifies only with its post: all but those that edits add later."""
    item = event.update.item if event.update else None
    if not isinstance(item, ChatMention):
        return False
    post = peer.log.get(item.message)
    if post is None or post.received_no == item.received_no or post.received_no > after.received_no:
        return True
    return level_of(peer, item.group, item.people) == OFF


def _is_private(event: Event) -> bool:
    return event.update is not None and event.update.item.is_private


def _wanted(peer: Peer, inbox: Inbox, posts: Iterator[Opened]) -> Iterator[tuple[Opened, str]]:
    """Yield the posts that notify, each with its ``mention_kind``."""
    levels = levels_of(peer)
    updates = (each.update.item for each in inbox.events[UPDATE] if each.update)
    told = {(each.author, str(each.message)) for each in updates}
    for post in posts:
        if (post.stored.author, str(post.content.get("card"))) in told:
            continue
        if post.group and post.stored.key in hidden_in(peer, post.group):
            continue
        level = levels.get(chat_name(peer, post.group, post.recps), ALL)
        kind = mention_kind(peer, post)
        if level == ALL or (level == MENTIONS and kind):
            yield post, kind


def _private_posts(peer: Peer, inbox: Inbox, after_no: int, oldest_ms: float) -> Iterator[Opened]:
    """Yield others' recent private posts, newest first, except hidden ones and requests."""
    left_out = network_of(peer, peer.id).hidden | {peer.id}
    before_no = inbox.newest_no + 1
    while numbers := peer.private.numbers(LogPage(PRIVATE_MAX, after_no, before_no)):
        before_no = min(numbers)
        opened = (
            peer.private.get(stored.key)
            for stored in peer.log.at_numbers(numbers)
            if stored.author not in left_out
            and stored.received_no > inbox.known_no.get(stored.author, 0)
            and decode_row(stored).timestamp > oldest_ms
        )
        for each in filter(None, opened):
            if each.group and is_of_repository(each.content):
                continue
            if each.content.get("type") == "post" and not (
                each.is_deleted or is_request(peer, each)
            ):
                yield each
