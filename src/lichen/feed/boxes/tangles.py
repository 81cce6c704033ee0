"""Tangles: a causal order over the messages of several feeds.

``tangles.group`` of a group message names the tangle's first message (``root``) and the latest ones
that its author knew (``previous``). The next writer names the tips.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import TypeVar

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id

Key = TypeVar("Key", MsgId, bytes)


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
    keys = tuple(each for each in previous if is_msg_id(each))
    return Tangle(root, keys) if len(keys) == len(previous) else None


def encode_tangle(tangle: Tangle) -> JsonValue:
    """Return the JSON form of a tangle."""
    if tangle.root is None:
        return {"root": None, "previous": None}
    return {"root": tangle.root, "previous": list(tangle.previous)}


def find_tips(root: Key, previous_of: Mapping[Key, Collection[Key]]) -> tuple[Key, ...]:
    """Return the messages of a tangle that no other follows; the root if it is alone.

    A message counts only if all its predecessors are present and count.
    """
    followers: defaultdict[Key, list[Key]] = defaultdict(list)
    awaited: dict[Key, int] = {}
    for key, previous in previous_of.items():
        before = set(previous)
        awaited[key] = len(before)
        for each in before:
            followers[each].append(key)
    joined = [root]
    for key in joined:  # grows during the loop
        for follower in followers[key]:
            awaited[follower] -= 1
            if not awaited[follower] and follower != root:
                joined.append(follower)
    counted = set(joined)
    return tuple(key for key in joined if counted.isdisjoint(followers[key]))
