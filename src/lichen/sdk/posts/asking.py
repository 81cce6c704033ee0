"""The message or the number that a page or a method is asked for."""

from collections.abc import Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Visit
from lichen.node.paths import feed_of, message_of
from lichen.node.peer import Peer
from lichen.sdk.posts.entries import Entry, read_entry
from lichen.store.views.revisions import RevisionsView
from lichen.words import N_

Options = Mapping[str, JsonValue]


async def find_entry(peer: Peer, key: JsonValue) -> Entry:
    """Return a message as it is now. Raises ApiError."""
    await peer.folded(RevisionsView.name)
    stored = peer.log.get(message_id(key))
    if stored is None:
        raise ApiError("not-found", N_("The message {id} is not available here.", id=str(key)))
    return read_entry(stored)


def message_id(given: JsonValue) -> MsgId:
    """Return the id of a message. Raises ApiError."""
    if not is_msg_id(given):
        raise ApiError("usage", N_("{id} is not a message id.", id=repr(given)))
    return given


def feed_at(visit: Visit) -> FeedId:
    """Return the feed that a page's path names. Raises ApiError."""
    try:
        return feed_of(visit.path["feed"])
    except ValueError as error:
        raise ApiError(
            "not-found", visit.words.gettext("This address is incomplete or mistyped.")
        ) from error


def message_at(visit: Visit) -> MsgId:
    """Return the message that a page's path names. Raises ApiError."""
    try:
        return message_of(visit.path["message"])
    except ValueError as error:
        raise ApiError(
            "not-found", visit.words.gettext("This address is incomplete or mistyped.")
        ) from error


def number_in(visit: Visit, name: str) -> int | None:
    """Return a whole number of the query; None where there is none, or something else."""
    text = visit.query.get(name, "")
    return int(text) if text.isascii() and text.isdigit() and len(text) < 19 else None
