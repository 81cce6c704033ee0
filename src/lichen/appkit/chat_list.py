"""The rows of the list under Chats, which ``web/chat_rows.html`` shows."""

from collections.abc import Iterable

from msgspec.structs import replace

from lichen.appkit.private_posts import PrivatePost
from lichen.feed.message import FeedId
from lichen.node.interface.hooks import ChatItem, ChatSource
from lichen.node.interface.page import Visit

PEOPLE_NAMED_MAX = 7
"""The people of a row whose names may be shown."""


def chat_sources(visit: Visit) -> list[tuple[ChatSource, Visit]]:
    """Return each app's ``chats``, with the visit that its functions get."""
    return [(app.chats, replace(visit, peer=peer)) for app, peer in visit.peer.apps() if app.chats]


async def chat_items(visit: Visit) -> list[ChatItem]:
    """Return the chats that apps add to the conversations."""
    return [item for source, own in chat_sources(visit) for item in await source.items(own)]


def with_line(visit: Visit, item: ChatItem, post: PrivatePost | None) -> ChatItem:
    """Return a row with the words and the author of its last message."""
    if post is None:
        return item
    author = visit.peer.id if post.earlier == "from" else post.feed
    is_obvious = not item.title and item.people == (author,)
    return replace(item, line=_line(visit, post), author=None if is_obvious else author)


def _line(visit: Visit, post: PrivatePost) -> str:
    words = visit.words
    if post.is_deleted:
        return words.gettext("This message was deleted.")
    if post.entry:
        kinds = {kind.type: kind for app, _peer in visit.peer.apps() for kind in app.kinds}
        label = words.translate(kinds[post.entry.type or ""].label)
        return f"{label}: {post.words}" if post.words else label
    if "](&" in post.said.text:
        return post.words or words.gettext("Attachment")
    return post.words or words.gettext("A message without text.")


def people_in(items: Iterable[ChatItem]) -> set[FeedId]:
    """Return the people whom these rows show."""
    named = (feed for each in items for feed in (*each.people[:PEOPLE_NAMED_MAX], each.author))
    return {*filter(None, named)}
