"""What a phone shows: one notification for Activity, and one for each chat with unread messages.

They only count, unless the phone's user has asked for names and text. An alert has a notification
of its own, which leads to Home, because phones cannot open the settings.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Hashable

import msgspec
from msgspec.structs import replace

from lichen.appkit.chat_list import chat_items
from lichen.appkit.chat_marks import is_read_in_chat
from lichen.appkit.member_names import circle_of_message, member_name
from lichen.appkit.private_posts import PrivatePost, with_caption
from lichen.apps.activity import queries, sentences
from lichen.apps.activity.news import Fresh
from lichen.apps.activity.rules import KINDS, MENTION, excerpt_of
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ChatItem, MsgId, Opened, Peer, Subscription, clean_line
from lichen.sdk.web import Visit, digest_of, segment_of
from lichen.words import Words

CHATS_MAX = 5
"""The most chats that notify at once."""
LINE_CHARACTERS_MAX = 200
"""The length of the title and of the body. Both fit into a push in any script."""


class Notification(Hidden, frozen=True):
    """What ``worker_push.js`` shows. It replaces an earlier one with the same ``tag``."""

    title: str
    body: str
    path: str
    tag: str
    post: MsgId | None = None
    """The newest post, if it tells only of ordinary messages in a chat. Those can wait."""

    def encode(self) -> bytes:
        """Return the JSON for the worker."""
        shown = {"title": self.title, "body": self.body, "path": self.path, "tag": self.tag}
        return msgspec.json.encode(shown)


async def notifications_of(peer: Peer, to: Subscription, fresh: Fresh) -> list[Notification]:
    """Return the notifications for a device."""
    words = peer.push.words(to)
    alerts = fresh.alerts
    found = [make_notification(words.translate(each.sentence), "", "/", each.id) for each in alerts]
    if sum(map(len, fresh.events.values())) > len(alerts):
        found += await asyncio.to_thread(_of_activity, peer, words, to, fresh)
    wanted = [each for each in fresh.posts if to.wants_chat or each.stored.key in fresh.mentions]
    if wanted:
        visit = Visit(peer, words, time.time())
        chats = {each.group: each for each in await chat_items(visit) if each.group and each.unread}
        unread = [each for each in wanted if not is_read_in_chat(peer, each)]
        posts = [each for each in unread if each.group is None]
        posts += [each for each in unread if each.group in chats]
        found += await asyncio.to_thread(
            _of_chats, peer, words, to, replace(fresh, posts=posts), chats
        )
    return found


def _of_activity(peer: Peer, words: Words, to: Subscription, fresh: Fresh) -> list[Notification]:
    counts = {kind: len(each) for kind, each in fresh.events.items()}
    items = queries.items_of(peer, queries.newest(fresh.events, KINDS, 1), fresh.events)
    if not items:  # the audit has removed it
        return []
    last = items[0]
    is_one = sum(counts.values()) == 1
    title = sentences.summary(words, counts)
    body = ""
    if to.shows_text:
        circle = circle_of_message(peer, last.key) if last.is_private else None
        name = member_name(peer, last.author, words, circle, is_private=last.is_private)
        line = sentences.sentence(words, last).format(name=name, detail=last.detail)
        title, body = (line, last.shown_text(words)) if is_one else (title, line)
    path = last.path if is_one else "/activity"
    return [make_notification(title, body, path, path)]


def _of_chats(
    peer: Peer, words: Words, to: Subscription, fresh: Fresh, chats: dict[str, ChatItem]
) -> list[Notification]:
    unread: dict[Hashable, list[Opened]] = {}
    for post in sorted(fresh.posts, key=lambda each: each.stored.key not in fresh.mentions):
        unread.setdefault(post.group or tuple(sorted(post.recps)), []).append(post)
    found = []
    for place, (last, *earlier) in [*unread.items()][:CHATS_MAX]:
        chat = chats.get(last.group or "")
        title = sentences.summary(words, {}, chat.unread if chat else 1 + len(earlier))
        kinds = Counter(filter(None, (fresh.mentions.get(e.stored.key) for e in unread[place])))
        if kinds:
            title = sentences.summary(words, kinds)
        body = ""
        if to.shows_text:
            circle = peer.circles.get(chat.circle) if chat and chat.circle else None
            name = member_name(peer, last.stored.author, words, circle=circle)
            body = excerpt_of(last.content) or title
            if "card" in last.content and (shown := PrivatePost.read(peer, last)):
                body = with_caption(peer, shown, circle, words).words or title
            title = f"{name} · {chat.title}" if chat and chat.title else name
        path = chat.link if chat and not kinds else f"/thread/{segment_of(last.stored.key)}"
        # With a tag of its own, a mention is not replaced by the messages after it.
        made = make_notification(title, body, path, (place, MENTION) if kinds else place)
        found.append(made if kinds else replace(made, post=last.stored.key))
    return found


def make_notification(title: str, body: str, path: str, subject: object) -> Notification:
    """Return a notification that fits into a push, with the tag of its subject."""
    title, body = (clean_line(each, LINE_CHARACTERS_MAX) for each in (title, body))
    return Notification(title, body, path, digest_of(subject))
