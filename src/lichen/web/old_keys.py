"""What pages say about old keys among the readers; ``node/interface/readers.py`` has the rule.

Somebody can *move* to a new identity, as after losing a phone. Once the owner of this peer has
accepted that move, the earlier one is an *old key*, which a thief may have. Templates warn of such
readers with ``describe_old_readers``. If a form is refused because of one, ``questions.py`` offers
to send it to the new key instead, with ``with_new_keys``.
"""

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
    """Return the old keys among feeds, and among the readers of groups and messages. Blocks.

    ``refs`` are the ids of those feeds, groups and private messages. A None among them is skipped.
    """
    ids = [*filter(None, refs)]
    moves = old_readers(peer, ids)
    if not moves:
        return []
    # In a private circle, people are shown with the names that they have there.
    circle = next(filter(None, (private_circle_of(peer, ref) for ref in ids)), None)
    faces = member_faces(peer, moves, circle)
    return [
        OldReader(old, new, distinct_name(old, faces[old]), circles_to_remove_from(peer, old))
        for old, new in moves.items()
    ]


def with_new_keys(
    form: Mapping[str, str], path: str, refusal: OldKeyError
) -> dict[str, str] | None:
    """Return a form with the new keys in place of the old, or None if that would not help.

    It would not if the form does not name one of the old keys, or if its ``path`` does, which is
    not changed. Nor would it for a *note*: free text in a step that also works without it, and that
    the sender should leave out.
    """
    changed = dict(form)
    for old, new in refusal.moves.items():
        before = changed
        # A form may have an id as it is, or as in a URL, and in a field's name as well as its
        # value.
        for spelling in (str, segment_of):
            pair = spelling(old), spelling(new)
            changed = {name.replace(*pair): text.replace(*pair) for name, text in changed.items()}
        if changed == before or refusal.purpose == "note" or segment_of(old) in path:
            return None
    return changed
