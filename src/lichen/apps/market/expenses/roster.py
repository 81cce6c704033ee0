"""Whose messages count in a circle's expenses, and which keys are one person.

A circle shares its expenses with the continuations that its deputies have founded in the same
group, also after one is undone. Any member can found a continuation and "replace" a creditor in
it, so a member's continuation has expenses of its own, which start empty.

All members must get the same balances. So the roster comes from the minutes of those circles
alone, and never from ``Community`` or ``Peer.replacements``, which depend on what the owner has
joined. The functions here read nothing.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence

from lichen.apps.market.expenses.content import Tag, tag_of
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import Circle, feeds_in
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement


class Roster(Hidden, frozen=True, kw_only=True):
    """The people of one ledger. A *person* is the newest key of a past or present member."""

    person_by_key: Mapping[FeedId, FeedId]
    """Every key whose messages count, with the person who has or had it."""
    person_by_tag: Mapping[Tag, FeedId]
    present: frozenset[FeedId]
    updated: frozenset[FeedId]
    """The people whose program can show expenses. A share waits until both people are here."""


def roster_of(
    keys: Iterable[FeedId],
    *,
    replacements: Iterable[tuple[FeedId, FeedId]],
    present: Iterable[FeedId],
    updated: Iterable[FeedId],
) -> Roster:
    """Return the roster of some keys. Of a key's ``replacements`` (old, new), the first holds."""
    members = frozenset(present)
    person_by_key = {key: key for key in sorted(keys)}
    for old, new in replacements:
        successor = person_by_key.get(new)
        # Whoever is a member keeps their balance, whatever a continuation that lost has said.
        if successor is None or old in members or person_by_key.get(old) != old:
            continue
        for key, person in person_by_key.items():
            if person == old:
                person_by_key[key] = successor
    return Roster(
        person_by_key=person_by_key,
        person_by_tag={tag_of(key): person for key, person in person_by_key.items()},
        present=members,
        updated=frozenset(updated).intersection(person_by_key.values()),
    )


def read_roster(circles: Sequence[Circle], undone: Collection[MsgId]) -> Roster:
    """Return the roster of ``sharing_circles``, of which those in ``undone`` no longer hold."""
    return roster_of(
        {key for circle in circles for key in circle.ever_members},
        replacements=[pair for circle in circles for pair in circle.replaced.items()],
        present=_present([circle for circle in circles if circle.id not in undone] or circles),
        updated={key for circle in circles for key in circle.reading_bills},
    )


def departure_of(circles: Sequence[Circle], leaver: FeedId) -> Statement | None:
    """Return a leaver's notice, or else the entry that removed them; None if there is neither."""
    for circle in reversed(circles):
        if notice := circle.notice_of(leaver):
            return notice
        # A continuation can remove somebody who has yet to follow it, and whom it never listed.
        for entry in reversed(circle.minutes):
            if leaver in feeds_in(entry.statement.content.get("remove")):
                return entry.statement
    return None


def _present(circles: Sequence[Circle]) -> set[FeedId]:
    """Return who has not left, going by the continuations that hold for everybody."""
    line = [circles[0]]
    while successor := line[-1].continuation(circles, None):
        line.append(successor)

    present: set[FeedId] = set()
    for index, circle in enumerate(line):
        # Whoever has yet to follow a continuation is still a member, until it says otherwise.
        withdrawn = {person for person, request in circle.requests.items() if not request.is_joined}
        present -= circle.ever_members | circle.refused | withdrawn
        # It may list somebody who gave notice in an old circle, and never moved.
        present.update(
            member
            for member in circle.remaining()
            if circle.has_joined(member) or not any(old.notice_of(member) for old in line[:index])
        )
    # Some people may have followed a deputy who was dismissed meanwhile, and admitted others there.
    known = {key for circle in line for key in circle.ever_members}
    return present.union(*({*circle.remaining()} - known for circle in circles))
