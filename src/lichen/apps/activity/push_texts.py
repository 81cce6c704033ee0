"""What a phone shows: one notification for Activity, and one for each chat with unread messages.

``push`` calls ``notifications_of`` for each subscribed device, with what ``news`` has found to be
new (``Fresh``). The notifications give only counts, unless the phone's user has asked for names and
text. An *alert*, which reports a fault of the peer itself, has a notification of its own. That
leads to Home, because phones cannot open the settings.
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
from lichen.apps.activity.rules import KINDS, MENTION, UPDATE, excerpt_of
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
    """The page that a tap opens."""
    tag: str
    post: MsgId | None = None
    """The newest post, if the notification tells only of ordinary messages in a chat.

    ``push`` may hold such a notification back, and drops it once this post is read.
    """

    def encode(self) -> bytes:
        """Return the JSON for the worker."""
        fields = {"title": self.title, "body": self.body, "path": self.path, "tag": self.tag}
        return msgspec.json.encode(fields)


async def notifications_of(
    peer: Peer, subscription: Subscription, fresh: Fresh
) -> list[Notification]:
    """Return the notifications for a device."""
    words = peer.push.words(subscription)
    alerts = fresh.alerts
    notifications = [
        make_notification(words.translate(alert.sentence), "", "/", alert.id) for alert in alerts
    ]
    # Alerts are updates too, and must not be counted or quoted a second time.
    other_updates = [
        event for event in fresh.events[UPDATE] if not (event.update and event.update.item.is_alert)
    ]
    other_events = {**fresh.events, UPDATE: other_updates}
    if any(other_events.values()):
        notifications += await asyncio.to_thread(
            _activity_notifications, peer, words, subscription, replace(fresh, events=other_events)
        )
    # Mentions and replies notify even if the device's user has turned chat messages off.
    wanted_posts = [
        post for post in fresh.posts if subscription.wants_chat or post.stored.key in fresh.mentions
    ]
    if wanted_posts:
        # The list of chats is written for pages, so it needs a visit. It has the groups' unread
        # counts.
        visit = Visit(peer, words, time.time())
        chats = {chat.group: chat for chat in await chat_items(visit) if chat.group and chat.unread}
        unread = [post for post in wanted_posts if not is_read_in_chat(peer, post)]
        posts = [post for post in unread if post.group is None]
        posts += [post for post in unread if post.group in chats]
        notifications += await asyncio.to_thread(
            _chat_notifications, peer, words, subscription, replace(fresh, posts=posts), chats
        )
    return notifications


def _activity_notifications(
    peer: Peer, words: Words, subscription: Subscription, fresh: Fresh
) -> list[Notification]:
    """Return the one notification for the new events, or none if the newest has been removed."""
    counts = {kind: len(events) for kind, events in fresh.events.items()}
    items = queries.items_of(peer, queries.newest(fresh.events, KINDS, 1), fresh.events)
    if not items:  # its signature has turned out to be wrong, so it was removed from the log
        return []
    newest = items[0]
    is_one = sum(counts.values()) == 1
    title = sentences.summary(words, counts)
    body = ""
    if subscription.shows_text:
        circle = circle_of_message(peer, newest.key) if newest.is_private else None
        name = member_name(peer, newest.author, words, circle, is_private=newest.is_private)
        line = sentences.sentence(words, newest).format(name=name, detail=newest.detail)
        if is_one:
            title = line
            body = newest.shown_text(words)
        else:
            body = line
    path = newest.path if is_one else "/activity"
    return [make_notification(title, body, path, path)]


def _chat_notifications(
    peer: Peer, words: Words, subscription: Subscription, fresh: Fresh, chats: dict[str, ChatItem]
) -> list[Notification]:
    """Return a notification for each of up to ``CHATS_MAX`` chats with a post in ``fresh``.

    ``chats`` has the unread groups by id. A conversation outside a group is not among them, and is
    identified by its readers.
    """
    posts_by_chat: dict[Hashable, list[Opened]] = {}
    # Mentions and replies come first, so their chats are preferred, and they are the post shown.
    # Otherwise the newest post stays first.
    for post in sorted(fresh.posts, key=lambda post: post.stored.key not in fresh.mentions):
        posts_by_chat.setdefault(post.group or tuple(sorted(post.recps)), []).append(post)
    notifications = []
    for chat_key, posts in [*posts_by_chat.items()][:CHATS_MAX]:
        lead = posts[0]
        chat = chats.get(lead.group or "")
        title = sentences.summary(words, {}, private=chat.unread if chat else len(posts))
        mention_counts = Counter(
            filter(None, (fresh.mentions.get(post.stored.key) for post in posts))
        )
        if mention_counts:
            title = sentences.summary(words, mention_counts)
        body = ""
        if subscription.shows_text:
            circle = peer.circles.get(chat.circle) if chat and chat.circle else None
            name = member_name(peer, lead.stored.author, words, circle=circle)
            body = excerpt_of(lead.content) or title
            # A post with a card announces something, such as a bill. The card's caption is in the
            # reader's language.
            if "card" in lead.content and (card_post := PrivatePost.read(peer, lead)):
                body = with_caption(peer, card_post, circle, words).words or title
            title = f"{name} · {chat.title}" if chat and chat.title else name
        thread_path = f"/thread/{segment_of(lead.stored.key)}"
        if mention_counts:
            # With a tag of its own, a mention is not replaced by the messages after it.
            notifications.append(make_notification(title, body, thread_path, (chat_key, MENTION)))
        else:
            path = chat.link if chat else thread_path
            notification = make_notification(title, body, path, chat_key)
            notifications.append(replace(notification, post=lead.stored.key))
    return notifications


def make_notification(title: str, body: str, path: str, subject: object) -> Notification:
    """Return a notification that fits into a push.

    Its tag is a hash of ``subject``, so it replaces an earlier notification with an equal subject.
    """
    title, body = (clean_line(line, LINE_CHARACTERS_MAX) for line in (title, body))
    return Notification(title, body, path, digest_of(subject))
