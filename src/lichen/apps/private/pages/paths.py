"""The paths of conversations, which list their people."""

from collections.abc import Iterable

from lichen.apps.private.queries import read_conversation, read_message
from lichen.apps.private.rules import others_of
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Opened, Peer
from lichen.sdk.web import Visit, feed_of, segment_of

SEPARATOR = "."
"""Separates the people in the path of a conversation."""


def path_of(people: Iterable[FeedId]) -> str:
    """Return the path of the conversation with these people."""
    return f"/private/{SEPARATOR.join(map(segment_of, sorted(people)))}"


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the link to a message in its conversation, or None if it belongs to none."""
    key, others = opened.stored.key, others_of(opened.recps, peer.id)
    if read_message(peer, key) is None:
        return None
    is_recent = any(each.key == key for each in read_conversation(peer, others).messages)
    page = "" if is_recent else f"?before={opened.stored.received_no + 1}"
    return f"{path_of(others)}{page}#m-{segment_of(key)}"


def people_in(segment: str) -> frozenset[FeedId]:
    """Return the people in the path segment of a conversation. Raises ValueError."""
    return frozenset(map(feed_of, segment.split(SEPARATOR)))


def people_at(visit: Visit) -> tuple[FeedId, ...]:
    """Return the other people of the conversation in the path. Raises ApiError."""
    try:
        return others_of(people_in(visit.path["people"]), visit.peer.id)
    except ValueError as error:
        raise ApiError(
            "not-found", visit.words.gettext("This address is incomplete or mistyped.")
        ) from error
