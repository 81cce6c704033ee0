"""The tips of a whole tangle: the model that the view and the JavaScript are compared with."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from lichen.feed.message import MsgId


def find_tips[Key: (MsgId, bytes)](
    root: Key, previous_of: Mapping[Key, Collection[Key]]
) -> tuple[Key, ...]:
    """Return the messages of a tangle that no other follows; the root if it is alone.

    A message counts only if all its predecessors are present and count.
    """
    followers: defaultdict[Key, list[Key]] = defaultdict(list)
    awaited: dict[Key, int] = {}
    for key, previous in previous_of.items():
        before = set(previous)
        awaited[key] = len(before)
        for predecessor in before:
            followers[predecessor].append(key)
    joined = [root]
    for key in joined:  # grows during the loop
        for follower in followers[key]:
            awaited[follower] -= 1
            if not awaited[follower] and follower != root:
                joined.append(follower)
    counted = set(joined)
    return tuple(key for key in joined if counted.isdisjoint(followers[key]))
