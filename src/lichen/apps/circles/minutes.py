"""The minutes of a circle as rows: changes and decisions in order, and their CSV."""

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
PAGE_ROWS = 50
MinutesEvent = tuple[str, list[FeedId], str]
"""An event, the people that it concerns, and its text."""


def rows_of(peer: Peer, circle: Circle, now_ms: float) -> list[api.MinutesRow]:
    """Return the whole minutes as rows."""
    closed = _closed(peer, circle, current.read_once(peer, circle.id, _closable))
    return _with_polls(peer, _rows(peer, circle, closed.values()), closed, now_ms)


def page_of(
    peer: Peer, circle: Circle, before: int | None, now_ms: float
) -> tuple[int, list[api.MinutesRow]]:
    """Return how many rows precede a page, and its rows: the last, or those before a position.

    The close of a vote is an entry, so it has a row whether or not the vote is counted. Only the
    count of a date poll or a pledge tells whether it has one.
    """
    kinds = current.read_once(peer, circle.id, _closable)
    by_asker = (key for key, kind in kinds.items() if kind and kind.traits.closer == "asker")
    closed = _closed(peer, circle, by_asker)
    rows = _rows(peer, circle, closed.values())
    end = min(before or len(rows), len(rows))
    start = max(0, end - PAGE_ROWS)
    entries = {each.statement.key: each.statement for each in circle.minutes}
    # Once it is counted, the next vote may come before the closes at the end of the page.
    following = [row for row in rows[end:] if row.message in entries and row.message not in closed]
    near = (entries.get(row.message) for row in rows[start:end] + following[:1])
    roots = [each.content.get("root") for each in near if each and each.key not in closed]
    closed |= _closed(peer, circle, (key for key in kinds if key in roots))
    order = {key: position for position, key in enumerate(kinds)}
    rows = _rows(peer, circle, sorted(closed.values(), key=partial(lists.position, order)))
    return start, _with_polls(peer, rows[start:end], closed, now_ms)


def _closable(_circle: str, statements: Sequence[Statement]) -> dict[MsgId, Kind | None]:
    """Return the kinds of the polls that can have a close."""
    kinds = {each.key: kind_of(each.content) for each in statements if each.type == POLL}
    return {key: kind for key, kind in kinds.items() if kind is None or kind.traits.closer}


def _closed(peer: Peer, circle: Circle, keys: Iterable[MsgId]) -> dict[MsgId, Tally]:
    """Count some polls, and return the closed ones by the id of their close."""
    found = queries.of_circle(peer, circle, keys)
    return {each.close.statement.key: each for each in found if each.close}


def _with_polls(
    peer: Peer, rows: Iterable[api.MinutesRow], closed: dict[MsgId, Tally], now_ms: float
) -> list[api.MinutesRow]:
    def with_poll(row: api.MinutesRow) -> api.MinutesRow:
        poll = poll_summary(peer, closed[row.message], now_ms)
        return replace(row, text=poll.title, poll=poll)

    return [with_poll(row) if row.message in closed else row for row in rows]


def _rows(peer: Peer, circle: Circle, closed: Iterable[Tally]) -> list[api.MinutesRow]:
    """Return rows without polls. A close is placed behind the entry that its ``after`` names."""
    decisions: dict[object, list[api.MinutesRow]] = defaultdict(list)
    for close in (each.close.statement for each in closed if each.close):
        if isinstance(after := close.content.get("after"), str):
            decisions[after].append(api.MinutesRow(*_source(close), "closed"))
    known = {row.message for each in decisions.values() for row in each}
    rows = []
    before = CircleState(steward=circle.founder, members=(circle.founder,))
    for entry in circle.minutes:
        source = _source(entry.statement)
        if entry.statement.key == circle.id:
            rows.append(api.MinutesRow(*source, "founded", [circle.founder]))
        if entry.statement.type != CLOSE:
            rows += [api.MinutesRow(*source, *e) for e in _changes(peer, circle, before, entry)]
        elif entry.statement.key not in known:
            rows.append(api.MinutesRow(*source, "closed"))
        rows += sorted(decisions[entry.statement.key], key=lambda row: row.at_ms)
        before = entry.state
    return rows


def encode_csv(
    rows: Iterable[api.MinutesRow], words: Words, wording: Wording, now_ms: float
) -> Iterator[str]:
    """Yield the lines of a CSV file. Where the comma is the decimal mark, semicolons separate."""
    separator = ";" if "," in words.number(0.5) else ","
    yield "\ufeff" + separator.join(COLUMNS.split()) + "\r\n"  # Excel needs the BOM to read UTF-8
    for row in rows:
        poll = row.poll
        at = moment_at(row.at_ms // 1000)
        texts = [row.event, wording.people([row.author]), wording.minutes(row, now_ms)]
        if poll is None:
            texts += [""] * 4
        else:
            totals = wording.totals(poll, [each.total for each in poll.options])
            texts += [(poll.seen_correction or poll).title, _verdict(poll), poll.state, totals]
        texts += [to_uri(row.message), to_uri(row.author), " ".join(map(to_uri, row.people))]
        yield separator.join([f"{at:%Y-%m-%d %H:%M}", *map(encode_cell, texts)]) + "\r\n"


def _verdict(poll: api.PollSummary) -> str:
    if poll.settled is not None:
        return CHOSEN
    return poll.verdict.name if poll.verdict else ""


def _source(statement: Statement) -> tuple[float, MsgId, FeedId]:
    return shown_ms(statement), statement.key, statement.author


def _changes(
    peer: Peer, circle: Circle, old: CircleState, entry: MinutesEntry
) -> Iterator[MinutesEvent]:
    new = entry.state
    content = entry.statement.content
    replaced = replaced_by(entry)
    was = {*old.members, *replaced.values()} - replaced.keys()
    now = set(new.members)
    excluded = set(excluded_by(entry))
    removed = [f for f in feeds_in(content.get("remove")) if f not in {*excluded, *replaced}]
    # Somebody who has yet to follow a deputy is a member of the street, and no applicant.
    outsiders = [feed for feed in removed if feed not in was]
    earlier = peer.circles.community(circle).before(circle) if outsiders else ()
    not_followed = {feed for feed in outsiders if last_listing(earlier, feed)}
    gone = (was - now - excluded) | (not_followed - now)
    people = {
        "admitted": [feed for feed in new.members if feed not in was],
        "left" if content.get("left") is True else "removed": sorted(gone),
        "excluded": sorted(excluded - replaced.keys()),
        "old-excluded": sorted(excluded & replaced.keys()),
        "declined": [feed for feed in outsiders if feed not in gone],
        "unseated": [feed for feed in old.seats if feed in now and feed not in new.seats],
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
