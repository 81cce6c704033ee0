"""Tangles: a causal order over the messages of several feeds.

``tangles.group`` of a group message names the tangle's first message (``root``) and the latest ones
that its author knew (``previous``). The next writer names the tips.
"""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id


class Tangle(msgspec.Struct, frozen=True):
    """A position in a tangle. In the root message, ``root`` is None and ``previous`` empty."""

    root: MsgId | None
    previous: tuple[MsgId, ...]


def parse_tangle(content: dict[str, JsonValue], name: str) -> Tangle | None:
    """Return a content's position in the named tangle; None if it has none."""
    tangles = content.get("tangles")
    tangle = tangles.get(name) if isinstance(tangles, dict) else None
    if not isinstance(tangle, dict):
        return None
    root = tangle.get("root")
    previous = tangle.get("previous")
    if root is None and previous is None and len(tangle) == 2:
        return Tangle(None, ())
    if not is_msg_id(root) or not isinstance(previous, list) or not previous:
        return None
    keys = tuple(key for key in previous if is_msg_id(key))
    return Tangle(root, keys) if len(keys) == len(previous) else None


def encode_tangle(tangle: Tangle) -> JsonValue:
    """Return the JSON form of a tangle."""
    if tangle.root is None:
        return {"root": None, "previous": None}
    return {"root": tangle.root, "previous": list(tangle.previous)}
