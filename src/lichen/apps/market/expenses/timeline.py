"""When the changes in a circle arrived that can change a balance without a message about a bill.

A ledger knows only the present roster. To say why a balance has changed, Activity also needs the
moments at which the roster changed here. No balance depends on them. Nothing here reads.
"""

from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter

from lichen.apps.market.expenses.roster import Roster, departure_of
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import Circle, replaced_by, until_in
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement

_ARRIVAL = attrgetter("received_ms")


class Timeline(Hidden, frozen=True, kw_only=True):
    """The messages that have made a roster what it is."""

    roster: Roster
    updates: Mapping[FeedId, Statement]
    """Since when each person in ``roster.updated`` can show expenses."""
    downgrades: Mapping[FeedId, Statement]
    """The entry that gave each person a key that cannot show expenses, for one that could."""
    departures: Mapping[FeedId, Statement]
    """With which message each leaver left."""
    returns: Mapping[FeedId, Statement]
    """With which message each present person last came back, or got a new key."""
    takeovers: Mapping[FeedId, Statement]
    """The entry with which each person's present key took the place of an earlier one."""
    removals: Mapping[FeedId, Statement]
    """The first entry that silenced each key."""


def read_timeline(
    roster: Roster, circles: Sequence[Circle], in_group: Sequence[Circle]
) -> Timeline:
    """Return the timeline of the circles that share a ledger, given all circles of their group."""
    takeovers = {
        new: entry.statement
        for circle in circles
        for entry in circle.minutes
        for old, new in replaced_by(entry).items()
        if roster.person_by_key.get(old) == new
    }
    announcements = [statement for circle in circles for statement in circle.reading_bills.values()]
    updates: dict[FeedId, Statement] = {}
    downgrades = {}
    for statement in sorted(announcements, key=_ARRIVAL):
        person = roster.person_by_key.get(statement.author)
        if person in roster.updated:
            updates.setdefault(person, statement)
        elif person in takeovers:
            downgrades[person] = takeovers[person]
    # Shares of an earlier key that could not show expenses have waited for the takeover too.
    for person in updates.keys() & takeovers.keys():
        if updates[person].author == person:
            updates[person] = max(updates[person], takeovers[person], key=_ARRIVAL)

    leavers = set(roster.person_by_key.values()) - roster.present
    returns = sorted([*_returns(circles), *takeovers.items()], key=lambda pair: _ARRIVAL(pair[1]))
    return Timeline(
        roster=roster,
        updates=updates,
        downgrades=downgrades,
        departures={
            leaver: departure for leaver in leavers if (departure := departure_of(circles, leaver))
        },
        returns={person: statement for person, statement in returns if person in roster.present},
        takeovers=takeovers,
        removals={
            key: entry.statement
            for circle in in_group
            for entry in reversed(circle.minutes)
            for key in until_in(entry.statement.content)
        },
    )


def _returns(circles: Sequence[Circle]) -> Iterator[tuple[FeedId, Statement]]:
    """Yield each entry that lists somebody again, and each repeated request to join."""
    ever_listed: set[FeedId] = set()
    listed: set[FeedId] = set()
    for circle in circles:
        for entry in circle.minutes:
            members = set(entry.state.members)
            yield from ((member, entry.statement) for member in (members - listed) & ever_listed)
            listed = members
            ever_listed |= members
        # Until the steward records a notice of leaving, asking again is enough to be back.
        for member, request in circle.requests.items():
            if request.is_joined and request.statement.sequence != circle.first_asked.get(member):
                yield member, request.statement
