"""The rows of the list under Chats, which ``web/chat_rows.html`` shows, and whom it offers."""

from collections.abc import Iterable

from msgspec.structs import replace

from lichen.appkit.notify_levels import chat_name, levels_of
from lichen.appkit.private_posts import PrivatePost, current_title
from lichen.feed.message import FeedId
from lichen.feed.pasted import feed_in
from lichen.node.interface.app import NavItem
from lichen.node.interface.hooks import ChatItem
from lichen.node.interface.page import Shown, Visit
from lichen.sdk.parts import collect

PEOPLE_NAMED_MAX = 7
"""The people of a row whose names may be shown."""


async def chat_items(visit: Visit) -> list[ChatItem]:
    """Return the chats that apps add to the conversations."""
    found = await collect(visit, lambda app: app.chats.items if app.chats else None)
    return [item for items in found for item in items]


async def chat_parts(visit: Visit) -> list[Shown]:
    """Return the sections that apps show above the list."""
    return await collect(visit, lambda app: app.chats.part if app.chats else None)


def chat_menu(visit: Visit) -> list[NavItem]:
    """Return the entries that apps add to the menu."""
    return [each for app, _peer in visit.peer.apps() if app.chats for each in app.chats.menu]


def chat_links(visit: Visit) -> list[NavItem]:
    """Return the links that apps add below the list."""
    return [each for app, _peer in visit.peer.apps() if app.chats for each in app.chats.links]


async def mark_chats_read(visit: Visit, newest_no: int) -> None:
    """Mark the chats of all apps as read up to a ``received_no``. Raises StoreError."""
    await collect(visit, lambda app: app.chats.mark_read if app.chats else None, newest_no)


def with_line(visit: Visit, item: ChatItem, post: PrivatePost | None) -> ChatItem:
    """Return a row with the words and the author of its last message."""
    if post is None:
        return item
    if post.hidden_by:
        return replace(item, line=visit.words.gettext("The steward hid this message."))
    author = visit.peer.id if post.earlier == "from" else post.feed
    is_obvious = not item.title and item.people == (author,)
    return replace(item, line=_line(visit, post), author=None if is_obvious else author)


def _line(visit: Visit, post: PrivatePost) -> str:
    words = visit.words
    if post.is_deleted:
        return words.gettext("This message was deleted.")
    if post.entry:
        label = words.gettext(post.label)
        title = current_title(visit.peer, post.entry.type, post.key) or post.words
        return f"{label}: {title}" if title else label
    if "](&" in post.said.text:
        return post.words or words.gettext("Attachment")
    return post.words or words.gettext("A message without text.")


def muted_among(visit: Visit, items: Iterable[ChatItem]) -> list[str]:
    """Return the paths of the chats in which not every message notifies. Thread-safe."""
    levels = levels_of(visit.peer)
    return [each.path for each in items if chat_name(visit.peer, each.group, each.people) in levels]


def within_reach(visit: Visit, people: list[FeedId], typed: str) -> list[FeedId]:
    """Leave out strangers while the public network is off, unless their id was typed."""
    if visit.has_public_network:
        return people
    known = visit.peer.known()
    pasted = feed_in(typed) or typed
    return [feed for feed in people if feed in known or feed == pasted]


def people_in(items: Iterable[ChatItem]) -> set[FeedId]:
    """Return the people whom these rows show."""
    named = (feed for each in items for feed in (*each.people[:PEOPLE_NAMED_MAX], each.author))
    return {*filter(None, named)}
