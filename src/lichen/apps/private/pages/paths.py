"""The paths of conversations, which list their people, and links to them."""

from collections.abc import Iterable

import orjson
from msgspec.structs import replace

from lichen.appkit.private_posts import own_page_of, shown_types
from lichen.apps.private.queries import read_conversation, read_message
from lichen.apps.private.rules import others_of
from lichen.feed.message import FeedId
from lichen.sdk import Opened, Peer, Tie
from lichen.sdk.web import Visit, feed_at, segment_of
from lichen.words import N_

SEPARATOR = "."
"""Separates the people in the path of a conversation."""
_WITH = """
SELECT people FROM private_conversations WHERE last_no > 0 AND instr(people, ?)
AND type IN (SELECT value FROM json_each(?)) ORDER BY last_no DESC
"""


def path_of(people: Iterable[FeedId]) -> str:
    """Return the path of the conversation with these people."""
    return f"/private/{SEPARATOR.join(map(segment_of, sorted(people)))}"


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the page that a message's ``Kind`` names, else its link in a conversation, or None."""
    key = opened.stored.key
    others = others_of(opened.recps, *peer.private.own_ids)
    if own_page := own_page_of(peer, opened):
        return own_page
    if read_message(peer, key) is None:
        return None
    is_recent = any(each.key == key for each in read_conversation(peer, others).messages)
    page = "" if is_recent else f"?before={opened.stored.received_no + 1}"
    return f"{path_of(others)}{page}#m-{segment_of(key)}"


def people_at(visit: Visit) -> tuple[FeedId, ...]:
    """Return the other people of the conversation in the path. Raises ApiError."""
    segments = visit.path["people"].split(SEPARATOR)
    people = {feed_at(replace(visit, path={"feed": each})) for each in segments}
    return others_of(people, *visit.peer.private.own_ids)


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the conversations with another feed, newest first, even if it is blocked."""
    own = peer.private.own_ids
    rows = [] if feed == peer.id else peer.private.views.read(_WITH, (feed, shown_types(peer)))
    found = dict.fromkeys(others_of(orjson.loads(str(people)), *own) for (people,) in rows)
    return [Tie("conversation", N_("Conversation"), "", path_of(each), each) for each in found]
