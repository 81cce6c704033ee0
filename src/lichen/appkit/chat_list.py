"""The list under Chats: the rows and links that apps add to it, and the text of a row.

An app declares its part as ``App.chats``. A row is a ``ChatItem``, which ``web/chat_rows.html``
renders. If an app's hook fails, ``collect`` logs that and leaves the app out, but it passes on a
StoreError.
"""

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
"""The most people whom a row names. ``web/chat_rows.html`` has the same number."""


async def chat_items(visit: Visit) -> list[ChatItem]:
    """Return the chats that apps add to the conversations."""
    items_by_app = await collect(visit, lambda app: app.chats.items if app.chats else None)
    return [item for items in items_by_app for item in items]


async def chat_parts(visit: Visit) -> list[Shown]:
    """Return the sections that apps show above the list."""
    return await collect(visit, lambda app: app.chats.part if app.chats else None)


def chat_menu(visit: Visit) -> list[NavItem]:
    """Return the entries that apps add to the menu."""
    return [entry for app, _peer in visit.peer.apps() if app.chats for entry in app.chats.menu]


def chat_links(visit: Visit) -> list[NavItem]:
    """Return the links that apps add below the list."""
    return [link for app, _peer in visit.peer.apps() if app.chats for link in app.chats.links]


async def mark_chats_read(visit: Visit, newest_no: int) -> None:
    """Mark the chats of all apps as read up to a position in the log. Raises StoreError."""
    await collect(visit, lambda app: app.chats.mark_read if app.chats else None, newest_no)


def with_line(visit: Visit, item: ChatItem, post: PrivatePost | None) -> ChatItem:
    """Return a row with the first words and the author of ``post``, its last message if any."""
    if post is None:
        return item
    if post.hidden_by:
        return replace(item, line=visit.words.gettext("The steward hid this message."))
    # The owner wrote this with an identity from which they have moved.
    author = visit.peer.id if post.earlier == "from" else post.feed
    # A conversation with one person is named after them, so the line does not repeat the name.
    is_obvious = not item.title and item.people == (author,)
    return replace(item, line=_summary_of(visit, post), author=None if is_obvious else author)


def _summary_of(visit: Visit, post: PrivatePost) -> str:
    words = visit.words
    if post.is_deleted:
        return words.gettext("This message was deleted.")
    if post.entry:  # another app's message, such as a question, whose title may have been corrected
        label = words.gettext(post.label)
        title = current_title(visit.peer, post.entry.type, post.key) or post.words
        return f"{label}: {title}" if title else label
    if "](&" in post.said.text:  # a Markdown link to a file
        return post.words or words.gettext("Attachment")
    return post.words or words.gettext("A message without text.")


def muted_among(visit: Visit, items: Iterable[ChatItem]) -> list[str]:
    """Return the paths of the chats in which not every message notifies. Thread-safe."""
    levels = levels_of(visit.peer)
    return [item.path for item in items if chat_name(visit.peer, item.group, item.people) in levels]


def within_reach(visit: Visit, people: list[FeedId], typed: str) -> list[FeedId]:
    """Return the people to offer for a chat, of those who match the search ``typed``.

    While the setting "Public network" is off, strangers are left out unless their id was typed.
    """
    if visit.has_public_network:
        return people
    known = visit.peer.known()
    pasted = feed_in(typed) or typed
    return [feed for feed in people if feed in known or feed == pasted]


def people_in(items: Iterable[ChatItem]) -> set[FeedId]:
    """Return the people whom some rows name, and whose faces the page therefore needs."""
    named = (feed for item in items for feed in (*item.people[:PEOPLE_NAMED_MAX], item.author))
    return {*filter(None, named)}
