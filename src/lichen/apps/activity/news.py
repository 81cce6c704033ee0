"""Notifications: everything that arrived since the last one, combined into one.

``fresh_after`` finds what is new after a ``Cursor``, which is a position in the log (a
``received_no``) and the number of an update. An open browser tab, the owner's notification program
and Web Push each keep their own cursor. ``news_of`` words the result for the first two, and
``push_texts`` for phones.

Two things notify: the *events* of Activity, which include *updates* (the items of other apps), and
private posts. A post notifies as far as the *level* of its chat allows (all, mentions or off), and
never both as a post and as an item of Activity. *Requests*, which unknown people send unasked,
cause no notification. They stay quiet after their author has become known, as far as
``Inbox.known_no`` records when that was.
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
"""How much of an author's id is shown in place of a missing name."""


class News(msgspec.Struct, frozen=True):
    """One notification. ``title`` and ``body`` contain untrusted text; ``summary`` does not."""

    count: int
    """How many events and private posts it stands for."""
    summary: str
    """The counts in words, such as "2 replies", or the sentence of an alert."""
    title: str
    body: str = ""
    path: str = "/activity"
    """The page that a click on the notification opens."""
    items: tuple[Item, ...] = ()
    """The newest public items."""


class Fresh(msgspec.Struct, frozen=True):
    """What is new and should notify, newest first."""

    events: Mapping[str, Sequence[Event]]
    """The events by kind, including private updates."""
    items: tuple[Item, ...]
    """The newest public events with their texts, at most ``ITEMS_MAX``."""
    posts: Sequence[Opened]
    """The decrypted private posts."""
    mentions: Mapping[MsgId, str] = {}
    """The posts that are meant for the owner, each as ``mention`` or ``reply``."""

    @property
    def alerts(self) -> list[ActivityItem]:
        """The updates that report a fault of the peer itself, such as a failing backup."""
        updates = (event.update for event in self.events[UPDATE])
        return [update.item for update in updates if update and update.item.is_alert]


def cursor_now(peer: Peer) -> Cursor:
    """Return the cursor after all messages, and after the updates that were seen so far."""
    return Cursor(peer.log.last_no, newest_number(peer))


async def news_after(
    peer: Peer, words: Words, after: Cursor, now_s: float
) -> tuple[News | None, Cursor]:
    """Return the notification for what came after a cursor, or None, and the next cursor."""
    fresh, after = await fresh_after(peer, after, now_s)
    if fresh is None:
        return None, after
    return await news_of(peer, words, fresh), after


async def fresh_after(peer: Peer, after: Cursor, now_s: float) -> tuple[Fresh | None, Cursor]:
    """Return what came after a cursor, or None, and the next cursor.

    The cursor stays where it is until the circles have arrived, the log is indexed, and the
    signatures of the items are verified. So the news is delayed, and not lost.
    """
    end = cursor_now(peer)  # a restored folder can end before a browser's cursor
    after = Cursor(min(after.received_no, end.received_no), min(after.update_no, end.update_no))
    if peer.circles.is_catching_up():
        return None, after
    inbox = await inbox_of(peer)
    await peer.private.folded("private")
    decrypted_parts = peer.private.views.folded("private")
    if not inbox.is_whole or first_gap(decrypted_parts, inbox.newest_no, after.received_no + 1):
        return None, after

    oldest_ms = (now_s - AGE_S_MAX) * 1000
    events = {kind: _notifying_events(peer, inbox, kind, after, oldest_ms) for kind in KINDS}
    public = events | {UPDATE: [event for event in events[UPDATE] if not _is_private(event)]}
    newest_public = queries.newest(public, KINDS, ITEMS_MAX)[:ITEMS_MAX]
    items = tuple(await asyncio.to_thread(queries.items_of, peer, newest_public, events))
    # These are generators, so the posts are read in the thread, and no further than needed.
    recent_posts = _private_posts(peer, inbox, after.received_no, oldest_ms)
    notifying_posts = _notifying_posts(peer, inbox, recent_posts)
    private = await asyncio.to_thread(lambda: [*islice(notifying_posts, PRIVATE_MAX)])

    # A cursor can begin at the end of the log, ahead of the inbox. It must not move back.
    end = Cursor(max(after.received_no, inbox.newest_no), inbox.newest_update_no)
    if not (items or private or events[UPDATE]):
        return None, end
    if not all(item.is_checked for item in items):
        return None, after
    mentions = {post.stored.key: kind for post, kind in private if kind}
    return Fresh(events, items, [post for post, _kind in private], mentions), end


def _notifying_events(
    peer: Peer, inbox: Inbox, kind: str, after: Cursor, oldest_ms: float
) -> list[Event]:
    """Return the unread events of one kind after a cursor that should notify."""
    return [
        event
        for event in queries.unread(peer, inbox, kind, after)
        # An old change still matters, since the gathering may not have happened yet.
        if event.shown_ms > oldest_ms or kind == GATHERING
        # What somebody sent before they became known stays quiet. Updates are not tested for that.
        if kind == UPDATE or event.received_no > inbox.known_no.get(event.feed, 0)
        if not _is_left_to_chat(peer, event, after)
    ]


async def news_of(peer: Peer, words: Words, fresh: Fresh) -> News:
    """Return a notification in which private messages and private updates are only counted."""
    items = fresh.items
    plain_post_count = len(fresh.posts) - len(fresh.mentions)
    counts = Counter({kind: len(events) for kind, events in fresh.events.items()})
    # A mention or reply in a chat is counted as such, and not as a private message.
    counts.update(fresh.mentions.values())
    count = counts.total() + plain_post_count
    summary = sentences.summary(words, counts, plain_post_count)
    if alerts := fresh.alerts:
        line = words.translate(alerts[0].sentence)
        return News(
            count=count,
            summary=line,
            title=line,
            body=summary if count > 1 else "",
            path=alerts[0].path,
            items=items,
        )
    # All of it is private.
    if not items:
        path = "/activity" if counts[UPDATE] else "/private"
        return News(count, summary, title=summary, path=path)
    newest = items[0]
    # Only public names: the notification leaves Lichen, and must not reveal a private one.
    names = await asyncio.to_thread(names_of, peer, peer.id, [newest.author], is_public=True)
    name = names.get(newest.author, f"{newest.author[:SHORT_ID_CHARACTERS]}…")
    line = sentences.sentence(words, newest).format(name=name, detail=newest.detail)
    if count == 1:
        body = newest.shown_text(words)
        return News(count, summary, title=line, body=body, path=newest.path, items=items)
    return News(count, summary, title=summary, body=line, items=items)


def is_still_news(peer: Peer, key: MsgId) -> bool:
    """Return whether a private post is still unread and shown, in a chat of the level ``ALL``.

    Web Push asks this before each attempt to notify of ordinary chat messages. Call it in a thread.
    """
    post = peer.private.get(key)
    if post is None or post.is_deleted or is_read_in_chat(peer, post):
        return False
    if key in hidden_in(peer, post.group) or post.stored.author in network_of(peer, peer.id).hidden:
        return False
    return level_of(peer, post.group, post.recps) == ALL


def _is_left_to_chat(peer: Peer, event: Event, after: Cursor) -> bool:
    """Return whether an event is a mention or reply in a chat that must not notify as an update.

    Its post notifies instead. The exception is a mention that an edit adds after the cursor has
    passed the post: that notifies as an update, unless the chat's level is ``OFF``.
    """
    item = event.update.item if event.update else None
    if not isinstance(item, ChatMention):
        return False
    post = peer.log.get(item.message)
    is_added_later = (
        post is not None
        and post.received_no != item.received_no
        and post.received_no <= after.received_no
    )
    if not is_added_later:
        return True
    return level_of(peer, item.group, item.people) == OFF


def _is_private(event: Event) -> bool:
    return event.update is not None and event.update.item.is_private


def _notifying_posts(
    peer: Peer, inbox: Inbox, posts: Iterator[Opened]
) -> Iterator[tuple[Opened, str]]:
    """Yield the posts that notify, each with "mention" or "reply" if it is meant for the owner.

    For any other post, that second part is empty.
    """
    levels = levels_of(peer)
    update_items = (event.update.item for event in inbox.events[UPDATE] if event.update)
    listed_as_updates = {(item.author, str(item.message)) for item in update_items}
    for post in posts:
        # A post's ``card`` names a message that it announces in the chat, such as a gathering. If
        # an update of the same author is about that message, the post would notify a second time.
        if (post.stored.author, str(post.content.get("card"))) in listed_as_updates:
            continue
        # The circle's steward has hidden the post.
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
        for post in filter(None, opened):
            # A comment on a repository's issue has the type "post" too, but is not part of the
            # chat.
            if post.group and is_of_repository(post.content):
                continue
            if post.content.get("type") != "post" or post.is_deleted:
                continue
            if not is_request(peer, post):
                yield post
