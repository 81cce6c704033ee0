"""When the changes in a circle arrived that can change a balance without a message about a bill.

A *roster* says whose messages count, who is present, and which keys are one *person*, named by the
newest. A ledger of bills knows only the present roster. To say why a balance has changed, Activity
(``news.py`` and ``changes.py``) also needs the moments at which the roster changed here:

- A share counts only once its person and the payer have said that their Lichen can show expenses.
- An objection for somebody else holds only while that person has left.
- A new key takes over the balance of the key that it replaces.
- A removal for good *silences* the person's latest messages, so that they stop counting.

Each moment is a ``Statement``: a member's own message, or an *entry* in the *minutes*, the record
of members that the circle's *steward* keeps. Its ``received_ms`` differs from peer to peer, so no
balance depends on a timeline. This module does not read the store: its caller passes the circles.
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
    """The messages that have made a roster what it is. The base class keeps them out of logs."""

    roster: Roster
    updates: Mapping[FeedId, Statement]
    """For each person in ``roster.updated``, the message since which their shares can count."""
    downgrades: Mapping[FeedId, Statement]
    """The entry that replaced a person's key that could show expenses by one that cannot yet."""
    departures: Mapping[FeedId, Statement]
    """Each leaver's notice, or the entry that removed them. A leaver with neither is left out."""
    returns: Mapping[FeedId, Statement]
    """For the present people who came back or got a new key, the latest such message."""
    takeovers: Mapping[FeedId, Statement]
    """The entry with which each person's present key took the place of an earlier one."""
    removals: Mapping[FeedId, Statement]
    """The first entry that silenced each key."""


def read_timeline(
    roster: Roster, circles: Sequence[Circle], in_group: Sequence[Circle]
) -> Timeline:
    """Return the timeline of the ``circles`` that share a ledger, given the original first.

    ``in_group`` are all circles of their encrypted group. A removal for good silences messages in
    the whole group, and may be in the minutes of a circle that does not share the ledger.
    """
    takeovers = {
        new: entry.statement
        for circle in circles
        for entry in circle.minutes
        for old, new in replaced_by(entry).items()
        if roster.person_by_key.get(old) == new
    }
    # The messages with which members have said that their Lichen can show expenses.
    announcements = [statement for circle in circles for statement in circle.reading_bills.values()]
    updates: dict[FeedId, Statement] = {}
    downgrades = {}
    for statement in sorted(announcements, key=_ARRIVAL):
        person = roster.person_by_key.get(statement.author)
        # The first announcement with any of a person's keys counts. If only an earlier key has made
        # one, the takeover by the present key was a downgrade.
        if person in roster.updated:
            updates.setdefault(person, statement)
        elif person in takeovers:
            downgrades[person] = takeovers[person]
    # If the first announcement is by the present key, the earlier one could not show expenses. Its
    # shares have then waited for both the announcement and the takeover.
    for person in updates.keys() & takeovers.keys():
        if updates[person].author == person:
            updates[person] = max(updates[person], takeovers[person], key=_ARRIVAL)

    leavers = set(roster.person_by_key.values()) - roster.present
    # Sorted, so that each person's latest return overwrites the earlier ones below.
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
            # Reversed, so that the first entry overwrites later ones.
            for entry in reversed(circle.minutes)
            # The entry's field ``until`` names the keys that it silences.
            for key in until_in(entry.statement.content)
        },
    )


def _returns(circles: Sequence[Circle]) -> Iterator[tuple[FeedId, Statement]]:
    """Yield each person who came back to a circle, with the message that brought them back.

    That is an entry that lists a former member again, or a request to join that is not their first.
    """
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
