"""The minutes of a circle as rows: its changes and decisions in order, and their CSV file.

The *minutes* are a chain of *entries* that only the steward writes. One entry can change several
things, and gets a row for each. A decision is a poll's *close*, which names in ``after`` the last
entry that its author knew. The steward closes proposals and choices, and those closes are entries
themselves. A date poll or a pledge is closed by its asker, whose close is no entry unless they are
the steward. Either way, the row is placed behind the entry that the close names.

A poll has to be *counted* into a ``Tally`` to tell whether it has a valid close, and with what
result. That is slow for a long history, so ``page_of`` counts as few polls as it can.
``Wording.minutes`` turns a row into a sentence.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from lichen.apps.circles import api, current, lists, queries
from lichen.apps.circles.content import POLL, kind_of
from lichen.apps.circles.departures import last_listing
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.membership.results import name_of, seat_name
from lichen.apps.circles.polls.results import poll_summary, shown_ms
from lichen.apps.circles.rules import CHOSEN, Tally
from lichen.apps.circles.wording import Wording
from lichen.feed.circles import (
    CLOSE,
    NAME_CHARACTERS_MAX,
    excluded_by,
    feeds_in,
    hidden_by,
    replaced_by,
)
from lichen.feed.message import FeedId, MsgId
from lichen.feed.uris import to_uri
from lichen.sdk import Circle, CircleState, MinutesEntry, Peer, Statement, Words, clean_line
from lichen.text.spreadsheets import encode_cell
from lichen.words import moment_at

COLUMNS = "time event by text title verdict state totals message author people"
"""The header of the CSV file."""
PAGE_ROWS = 50
MinutesEvent = tuple[str, list[FeedId], str]
"""The ``event``, ``people`` and ``text`` of an ``api.MinutesRow``."""


def rows_of(peer: Peer, circle: Circle, now_ms: float) -> list[api.MinutesRow]:
    """Return the whole minutes as rows."""
    closed = _closed_polls(peer, circle, current.read_once(peer, circle.id, _closable_kinds))
    return _with_polls(peer, _rows(peer, circle, closed.values()), closed, now_ms)


def page_of(
    peer: Peer, circle: Circle, before: int | None, now_ms: float
) -> tuple[int, list[api.MinutesRow]]:
    """Return how many rows precede a page, and the page's rows.

    The page ends just before the row with the index ``before``, or is the last one for None.

    The steward's close is an entry, so it has a row whether or not its poll is counted, and only
    those near the page are. The polls that askers close must all be counted, since only that tells
    whether they have a row, and so how the rows are numbered.
    """
    kinds = current.read_once(peer, circle.id, _closable_kinds)
    by_asker = (
        poll_id for poll_id, kind in kinds.items() if kind and kind.traits.closer == "asker"
    )
    closed = _closed_polls(peer, circle, by_asker)
    rows = _rows(peer, circle, closed.values())
    end = min(before or len(rows), len(rows))
    start = max(0, end - PAGE_ROWS)
    entries = {entry.statement.key: entry.statement for entry in circle.minutes}
    # Counting a poll sorts its close by time among those that follow the same entry. So the first
    # entry after the page, if it is a close, may move onto the page, and is counted too.
    following = [row for row in rows[end:] if row.message in entries and row.message not in closed]
    near = (entries.get(row.message) for row in rows[start:end] + following[:1])
    # A close names its poll in ``root``.
    roots = [entry.content.get("root") for entry in near if entry and entry.key not in closed]
    closed |= _closed_polls(peer, circle, (poll_id for poll_id in kinds if poll_id in roots))
    # Restore the order in which ``rows_of`` has the polls, which decides between equal times.
    order = {poll_id: position for position, poll_id in enumerate(kinds)}
    rows = _rows(peer, circle, sorted(closed.values(), key=partial(lists.position, order)))
    return start, _with_polls(peer, rows[start:end], closed, now_ms)


def _closable_kinds(_circle: str, statements: Sequence[Statement]) -> dict[MsgId, Kind | None]:
    """Return the kind of each poll that can have a close, by its id; None for an unknown kind."""
    kinds = {
        statement.key: kind_of(statement.content)
        for statement in statements
        if statement.type == POLL
    }
    return {poll_id: kind for poll_id, kind in kinds.items() if kind is None or kind.traits.closer}


def _closed_polls(peer: Peer, circle: Circle, poll_ids: Iterable[MsgId]) -> dict[MsgId, Tally]:
    """Count some polls, and return the closed ones by the id of their close."""
    tallies = queries.of_circle(peer, circle, poll_ids)
    return {tally.close.statement.key: tally for tally in tallies if tally.close}


def _with_polls(
    peer: Peer, rows: Iterable[api.MinutesRow], closed: dict[MsgId, Tally], now_ms: float
) -> list[api.MinutesRow]:
    """Add the title and the summary of its poll to each row whose close is in ``closed``."""

    def with_poll(row: api.MinutesRow) -> api.MinutesRow:
        poll = poll_summary(peer, closed[row.message], now_ms)
        return replace(row, text=poll.title, poll=poll)

    return [with_poll(row) if row.message in closed else row for row in rows]


def _rows(peer: Peer, circle: Circle, closed: Iterable[Tally]) -> list[api.MinutesRow]:
    """Return all rows, without the summaries of polls. ``closed`` has the counted polls."""
    closes_after: dict[object, list[api.MinutesRow]] = defaultdict(list)
    for close in (tally.close.statement for tally in closed if tally.close):
        if isinstance(after := close.content.get("after"), str):
            closes_after[after].append(api.MinutesRow(*_source(close), "closed"))
    counted_ids = {row.message for close_rows in closes_after.values() for row in close_rows}
    rows = []
    # The founding is compared with an empty circle, so that it gets rows for its name and rules.
    before = CircleState(steward=circle.founder, members=(circle.founder,))
    for entry in circle.minutes:
        source = _source(entry.statement)
        if entry.statement.key == circle.id:
            rows.append(api.MinutesRow(*source, "founded", [circle.founder]))
        if entry.statement.type != CLOSE:
            rows += [
                api.MinutesRow(*source, *event) for event in _changes(peer, circle, before, entry)
            ]
        elif entry.statement.key not in counted_ids:
            # This close's poll is missing here, or was not counted.
            rows.append(api.MinutesRow(*source, "closed"))
        rows += sorted(closes_after[entry.statement.key], key=lambda row: row.at_ms)
        before = entry.state
    return rows


def encode_csv(
    rows: Iterable[api.MinutesRow], translator: Words, wording: Wording, now_ms: float
) -> Iterator[str]:
    """Yield the lines of a CSV file. Where the comma is the decimal mark, semicolons separate."""
    separator = ";" if "," in translator.number(0.5) else ","
    yield "\ufeff" + separator.join(COLUMNS.split()) + "\r\n"  # Excel needs the BOM to read UTF-8
    for row in rows:
        poll = row.poll
        moment = moment_at(row.at_ms // 1000)
        texts = [row.event, wording.people([row.author]), wording.minutes(row, now_ms)]
        if poll is None:
            texts += [""] * 4  # title, verdict, state and totals
        else:
            totals = wording.totals(poll, [option.total for option in poll.options])
            # ``seen_correction`` is a corrected wording that every answer has seen.
            texts += [(poll.seen_correction or poll).title, _verdict(poll), poll.state, totals]
        texts += [to_uri(row.message), to_uri(row.author), " ".join(map(to_uri, row.people))]
        yield separator.join([f"{moment:%Y-%m-%d %H:%M}", *map(encode_cell, texts)]) + "\r\n"


def _verdict(poll: api.PollSummary) -> str:
    """Return the name of a poll's verdict, or "". A tie that was settled counts as chosen."""
    if poll.settled is not None:
        return CHOSEN
    return poll.verdict.name if poll.verdict else ""


def _source(statement: Statement) -> tuple[float, MsgId, FeedId]:
    """Return the ``at_ms``, ``message`` and ``author`` of a row."""
    return shown_ms(statement), statement.key, statement.author


def _changes(
    peer: Peer, circle: Circle, old: CircleState, entry: MinutesEntry
) -> Iterator[MinutesEvent]:
    """Yield what an entry has changed. ``old`` is the state of the circle before it."""
    new = entry.state
    content = entry.statement.content
    # The new key for each old one that the entry replaces. That is an event of its own, so the new
    # key counts as having been a member, and the old one as not.
    replaced = replaced_by(entry)
    members_before = {*old.members, *replaced.values()} - replaced.keys()
    members_after = set(new.members)
    # These are removed for good, and lose the key of the circle's group.
    excluded = set(excluded_by(entry))
    removed = [
        feed for feed in feeds_in(content.get("remove")) if feed not in {*excluded, *replaced}
    ]
    # Removing a non-member declines their request. But in a circle with which a deputy continues
    # an earlier one, it removes a member of that one who has yet to join.
    outsiders = [feed for feed in removed if feed not in members_before]
    earlier = peer.circles.community(circle).before(circle) if outsiders else ()
    not_followed = {feed for feed in outsiders if last_listing(earlier, feed)}
    gone = (members_before - members_after - excluded) | (not_followed - members_after)
    people = {
        "admitted": [feed for feed in new.members if feed not in members_before],
        "left" if content.get("left") is True else "removed": sorted(gone),
        "excluded": sorted(excluded - replaced.keys()),
        "old-excluded": sorted(excluded & replaced.keys()),
        "declined": [feed for feed in outsiders if feed not in gone],
        "unseated": [feed for feed in old.seats if feed in members_after and feed not in new.seats],
        "steward": [new.steward] if new.steward != old.steward else [],
    }
    if new.name != old.name:
        yield "name", [], clean_line(new.name, NAME_CHARACTERS_MAX)
    yield from (("replaced", [heir, feed], "") for feed, heir in replaced.items())
    yield from ((event, feeds, "") for event, feeds in people.items() if feeds)
    for feed, child in new.seats.items():
        if old.seats.get(feed) != child:
            yield "seated", [feed], seat_name(peer, circle, child)
    if (new.rule, new.quorum) != (old.rule, old.quorum):
        yield "rule", [], f"{new.rule} {new.quorum}"
    if new.parent != old.parent:
        event = "parent" if new.parent else "no-parent"
        yield event, [], name_of(peer.circles.get(new.parent or ""))
    if new.deputy != old.deputy:
        yield ("deputy", [new.deputy], "") if new.deputy else ("no-deputy", [], "")
    if new.pin != old.pin:
        yield "pinned" if new.pin else "unpinned", [], ""
    for is_hidden in dict.fromkeys(hidden_by(entry).values()):
        yield "hid" if is_hidden else "unhid", [], ""
    if new.poster != old.poster:
        yield "poster" if new.poster else "no-poster", [], ""
    if content.get("key") in circle.removals.keys:
        yield "key", [], ""
