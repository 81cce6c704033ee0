"""Whose messages count in a circle's expenses, and which keys are one person.

A circle's *minutes* are its steward's record of the members. An entry there can *replace* a
member's lost key by a new one, which then takes over their bills and balance. A *leaver* is a
former member, and keeps their balance. ``books.py`` reads the roster, and ``bills.py`` counts with
it.

A *continuation* is a new circle that carries on an earlier one, usually founded by its *deputy*
when the steward is gone. A circle shares its expenses with the continuations that its deputies have
founded in the same encrypted group, also after one is undone. Any member can found a continuation
and "replace" a creditor in it, so a member's continuation has expenses of its own, which start
empty.

All members must get the same balances. So the roster comes from the messages of those circles
alone, and never from ``Community`` or ``Peer.replacements``, which depend on what this peer's user
has joined. The functions here read nothing.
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
    """The same people by *tag*, the beginning of a key, with which bills name them."""
    present: frozenset[FeedId]
    """The people who have not left."""
    updated: frozenset[FeedId]
    """The people whose program can show expenses. A share counts only between two of them.

    A new key must say so itself, since it may run on an older Lichen than the key that it replaced.
    """


def roster_of(
    keys: Iterable[FeedId],
    *,
    replacements: Iterable[tuple[FeedId, FeedId]],
    present: Iterable[FeedId],
    updated: Iterable[FeedId],
) -> Roster:
    """Return the roster of the ``keys`` of all past and present members.

    ``replacements`` are pairs of an old and a new key. If a key is replaced twice, the first pair
    holds. A pair with an unknown key is ignored.
    """
    members = frozenset(present)
    person_by_key = {key: key for key in sorted(keys)}
    for old, new in replacements:
        successor = person_by_key.get(new)
        # Whoever is still a member keeps their balance, even if a continuation that does not hold
        # for them has replaced them.
        if successor is None or old in members or person_by_key.get(old) != old:
            continue
        # Keys that ``old`` had replaced move along with it.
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
    """Return the roster of the circles that share their expenses, given the original first.

    ``undone`` are the continuations that ended because a deputy was removed for good. They do not
    say who is present, but their members' bills and their replacements still count.
    """
    return roster_of(
        {key for circle in circles for key in circle.ever_members},
        replacements=[pair for circle in circles for pair in circle.replaced.items()],
        present=_present([circle for circle in circles if circle.id not in undone] or circles),
        updated={key for circle in circles for key in circle.reading_bills},
    )


def departure_of(circles: Sequence[Circle], leaver: FeedId) -> Statement | None:
    """Return the message with which somebody left: their notice, or the entry that removed them.

    The latest circle that has either decides. Returns None if none has.
    """
    for circle in reversed(circles):
        if notice := circle.notice_of(leaver):
            return notice
        # A continuation can remove somebody who has yet to follow it, and whom it never listed.
        for entry in reversed(circle.minutes):
            if leaver in feeds_in(entry.statement.content.get("remove")):
                return entry.statement
    return None


def _present(circles: Sequence[Circle]) -> set[FeedId]:
    """Return who has not left, going by the continuations that hold for everybody or for them."""
    succession = _succession(circles, None)
    present = _remaining_after(succession)
    if len(succession) == len(circles):
        return present

    # A deputy was dismissed while apart. Their continuation is final for whoever has followed it,
    # so it can remove or replace those people, but not those who stayed.
    followers_by_line: dict[tuple[MsgId, ...], set[FeedId]] = {}
    for member in present:
        line = tuple(circle.id for circle in _succession(circles, member))
        followers_by_line.setdefault(line, set()).add(member)
    by_id = {circle.id: circle for circle in circles}
    for line, followers in followers_by_line.items():
        present -= followers - _remaining_after([by_id[circle_id] for circle_id in line])

    # Such a continuation can also admit people. But a new key in place of somebody who stayed would
    # give one person two shares.
    known_keys = {key for circle in succession for key in circle.ever_members}
    newcomers = {
        member
        for circle in circles
        for member in circle.remaining()
        if member not in known_keys and present.isdisjoint(circle.earlier_keys(member))
    }
    return present | newcomers


def _succession(circles: Sequence[Circle], member: FeedId | None) -> list[Circle]:
    """Return the original and the continuations that hold for a member, or with None for everybody.

    For a member, one that the steward has followed holds too. The steward could make its removals
    and replacements in the old circle as well.
    """
    succession = [circles[0]]
    while True:
        latest = succession[-1]
        successor = latest.continuation(circles, member)
        if successor is None and member is not None:
            successor = latest.continuation(circles, latest.steward)
        if successor is None:
            return succession
        succession.append(successor)


def _remaining_after(succession: Sequence[Circle]) -> set[FeedId]:
    """Return who has not left a line of circles, each of which continues the one before."""
    present: set[FeedId] = set()
    for index, circle in enumerate(succession):
        # Whoever has yet to follow a continuation is still a member, until it says otherwise. So
        # each circle decides only about those whom it has listed or refused, or who left it.
        withdrawn = {person for person, request in circle.requests.items() if not request.is_joined}
        present -= circle.ever_members | circle.refused | withdrawn
        # A continuation may list somebody who gave notice in an old circle, and never joined it.
        present.update(
            member
            for member in circle.remaining()
            if circle.has_joined(member)
            or not any(old.notice_of(member) for old in succession[:index])
        )
    return present
