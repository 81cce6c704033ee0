"""What pages say about old keys among the readers; ``node/interface/readers.py`` has the rule."""

from collections.abc import Iterable, Mapping

import msgspec

from lichen.appkit.member_names import member_faces, private_circle_of
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.node.interface.paths import segment_of
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import OldKeyError, circles_to_remove_from, old_readers
from lichen.people.namesakes import distinct_name


class OldReader(msgspec.Struct, frozen=True):
    """An old key that can read, and the circles from which the owner could remove it."""

    old: FeedId
    new: FeedId
    name: str
    circles: list[Circle]


def describe_old_readers(peer: Peer, refs: Iterable[str | None]) -> list[OldReader]:
    """Return the old keys among feeds, and among the readers of groups and messages. Blocks."""
    given = [*filter(None, refs)]
    moves = old_readers(peer, given)
    if not moves:
        return []
    circle = next(filter(None, (private_circle_of(peer, ref) for ref in given)), None)
    seen = member_faces(peer, moves, circle)
    return [
        OldReader(old, new, distinct_name(old, seen[old]), circles_to_remove_from(peer, old))
        for old, new in moves.items()
    ]


def with_new_keys(
    form: Mapping[str, str], path: str, refusal: OldKeyError
) -> dict[str, str] | None:
    """Return a form with the new keys in place of the old; None unless it chooses them all."""
    changed = dict(form)
    for old, new in refusal.moves.items():
        before = changed
        for spell in (str, segment_of):
            pair = spell(old), spell(new)
            changed = {name.replace(*pair): text.replace(*pair) for name, text in changed.items()}
        if changed == before or refusal.purpose == "note" or segment_of(old) in path:
            return None
    return changed
