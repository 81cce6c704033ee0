"""The recipients of a private message, in the forms that other programs write.

A member of the wrong type counts as absent.
"""

from collections.abc import Collection, Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_cloaked_id, is_feed_id

_GROUP_URI = "ssb:identity/group/"


def parse_people(content: Mapping[str, JsonValue], author: FeedId) -> frozenset[FeedId] | None:
    """Return the author and the recipients of a message, or None if it is for a group.

    ``recps`` names feeds either by id or as ``{link: id}``.
    """
    recps = content.get("recps")
    named = [
        each.get("link") if isinstance(each, dict) else each
        for each in (recps if isinstance(recps, list) else ())
    ]
    if _has_group(named):
        return None
    return frozenset({author, *(FeedId(each) for each in named if is_feed_id(each))})


def _has_group(named: Collection[JsonValue]) -> bool:
    """Return whether the recipients include a group."""
    return any(
        is_cloaked_id(each) or (isinstance(each, str) and each.startswith(_GROUP_URI))
        for each in named
    )
