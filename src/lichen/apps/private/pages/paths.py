"""The paths of conversations, which list their people, and links to them.

A conversation is the set of people who can read its messages. Its path names the *others*:
everybody but the owner's present and earlier identities, or the owner alone for notes to oneself.
``path_of_message`` and ``ties_with`` are the app's hooks ``private_path`` and ``ties``.
"""

from collections.abc import Iterable

import orjson
from msgspec.structs import replace

from lichen.appkit.private_posts import own_page_of, shown_types
from lichen.apps.private.queries import before_for_page_ending_with, read_conversation, read_message
from lichen.apps.private.rules import others_of
from lichen.feed.message import FeedId
from lichen.sdk import Opened, Peer, Tie
from lichen.sdk.web import Visit, feed_at, segment_of
from lichen.words import N_

SEPARATOR = "."
"""Separates the people in the path of a conversation."""
_WITH_FEED = """
SELECT people FROM private_conversations WHERE last_no > 0 AND instr(people, ?)
AND type IN (SELECT value FROM json_each(?)) ORDER BY last_no DESC
"""
"""The people, as JSON, of the conversations with a feed. A conversation may have several rows.

``last_no > 0`` is always true, and lets SQLite search the index of that column.
"""


def path_of(people: Iterable[FeedId]) -> str:
    """Return the path of the conversation with these people."""
    return f"/private/{SEPARATOR.join(map(segment_of, sorted(people)))}"


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return where a link to a private message leads; None if no conversation shows it.

    An app may have a page of its own for the message's type. Otherwise the link leads to the page
    of the conversation that has the message.
    """
    key = opened.stored.key
    others = others_of(opened.recps, *peer.private.own_ids)
    if own_page := own_page_of(peer, opened):
        return own_page
    message = read_message(peer, key)
    if message is None:
        return None
    is_recent = any(recent.key == key for recent in read_conversation(peer, others).messages)
    before = None if is_recent else before_for_page_ending_with(peer, others, message)
    page = f"?before={before}" if before else ""
    return f"{path_of(others)}{page}#m-{segment_of(key)}"


def people_at(visit: Visit) -> tuple[FeedId, ...]:
    """Return the other people of the conversation in the path. Raises ApiError."""
    segments = visit.path["people"].split(SEPARATOR)
    # ``feed_at`` parses one value of a path, so each segment is passed as if it were that.
    people = {feed_at(replace(visit, path={"feed": segment})) for segment in segments}
    return others_of(people, *visit.peer.private.own_ids)


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the conversations with a feed, newest first, even if the feed is blocked.

    These would lack messages if the feed were removed from this computer. The owner's own feed has
    none: conversations carry on after a move to a new identity.
    """
    own_ids = peer.private.own_ids
    rows = [] if feed == peer.id else peer.private.views.read(_WITH_FEED, (feed, shown_types(peer)))
    conversations = dict.fromkeys(
        others_of(orjson.loads(str(people)), *own_ids) for (people,) in rows
    )
    return [
        Tie(
            kind="conversation",
            label=N_("Conversation"),
            name="",
            path=path_of(others),
            people=others,
        )
        for others in conversations
    ]
