"""Queries for gatherings as the owner sees them. Synchronous functions are thread-safe.

Anybody may change a gathering, and the latest change of each field wins, as in Patchwork. People
whom the owner hides are not counted as attendees, and can change only their own gatherings, which
are not listed. Changes by blocked people are ignored. Reminders use the *trusted* version of a
gathering, which has only the changes of its host and of known people. In a circle, no fellow member
is hidden or blocked in this sense (``fellows.py``).

If the asker of a date poll hosts its gathering, those who said yes to its start are expected until
they answer the gathering. They are not attendees, since they have signed nothing about it.

Private gatherings are left out where private.db cannot be read: for a public token, in a locked
data folder, and during a rebuild.
"""

import asyncio
import sys
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from functools import cache, partial
from itertools import islice

import msgspec
from msgspec.structs import replace

from lichen.appkit.own_circles import followed_community
from lichen.apps.gatherings import cancelling, polls
from lichen.apps.gatherings.api import OPEN_END_MS, Cancellation, Gathering
from lichen.apps.gatherings.content import CANCELLED, END, LINE_CHARACTERS_MAX, START
from lichen.apps.gatherings.fellows import known_in, network_in
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.feed.circles import excluded_by
from lichen.feed.communities import Community
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.statements import group_of_readers
from lichen.sdk import (
    ApiError,
    Cause,
    Circle,
    DatePoll,
    Peer,
    SocialNetwork,
    SqlValue,
    StoreError,
    Views,
    as_list,
    decode_row,
    network_of,
)
from lichen.text.lines import clean_line
from lichen.words import N_

LISTS = ("upcoming", "attending", "past", "newest")
CHUNK_ROWS = 40
"""Gatherings read per query: a page, plus some that may be filtered out."""

_HOSTS = """
SELECT key, host, received_no,
    (SELECT count(*) FROM gatherings_answers a WHERE a.key = g.key AND a.readers = g.readers
        AND is_attending = 1 AND author NOT IN (SELECT value FROM json_each(:hidden))),
    (SELECT is_attending FROM gatherings_answers a WHERE a.key = g.key AND a.readers = g.readers
        AND author = :own),
    readers, circle, poll,
    EXISTS (SELECT 1 FROM gatherings_fields f WHERE f.key = g.key AND field = 'cancelled')
FROM gatherings g WHERE key IN (SELECT value FROM json_each(:keys))
"""
# With max(), SQLite takes the other columns from the row that has the maximum.
_FIELDS = """
SELECT key, field, max(said_ms), author, message, text, epoch_ms, link
FROM gatherings CROSS JOIN gatherings_fields USING (key, readers)
WHERE key IN (SELECT value FROM json_each(:keys)) AND field NOT IN ('cancelled', 'restored')
    AND author NOT IN (SELECT value FROM json_each(:blocked))
    AND (author NOT IN (SELECT value FROM json_each(:hidden)) OR author = host)
    AND (:known IS NULL OR author IN (SELECT value FROM json_each(:known)) OR author = host)
GROUP BY key, field
"""
_OF_HOST = """
SELECT field, said_ms, author, message, text, epoch_ms, link FROM gatherings_fields
WHERE key = ? AND readers = ? AND author = ? AND field NOT IN ('cancelled', 'restored')
"""
_STEPS = """
SELECT field, said_ms, author, sequence, message, text, link FROM gatherings_fields
WHERE key = ? AND readers = ? AND field IN ('cancelled', 'restored')
"""
_ATTENDEES = "SELECT author FROM gatherings_answers WHERE key = ? AND readers = ? AND is_attending"
_ANSWERED = "SELECT author FROM gatherings_answers WHERE key = ? AND readers = ?"
_NEWSWORTHY = """
SELECT key FROM gatherings g
WHERE key IN (SELECT key FROM gatherings_fields WHERE epoch_ms > ?)
AND (poll IS NOT NULL OR g.readers != ''
    OR circle IN (SELECT value FROM json_each(?))
    OR key IN (SELECT key FROM gatherings_answers WHERE author = ? AND is_attending = 1))
"""
# These three return every author's start time, including those that were overridden.
_UPCOMING = """
SELECT DISTINCT epoch_ms, key FROM gatherings_fields WHERE field = 'startDateTime'
    AND key IN (SELECT key FROM gatherings_fields CROSS JOIN gatherings USING (key)
        WHERE epoch_ms > :recent AND (:circle IS NULL OR circle = :circle))
    AND (+epoch_ms, key) > (:place, :key)
ORDER BY +epoch_ms, key
"""
_ATTENDING = """
SELECT DISTINCT epoch_ms, key FROM gatherings_fields a WHERE field = 'startDateTime'
    AND key IN (SELECT key FROM gatherings_answers WHERE author = :own AND is_attending = 1
        UNION ALL SELECT key FROM gatherings WHERE poll IS NOT NULL
        UNION ALL SELECT key FROM gatherings WHERE circle IS NOT NULL)
    AND EXISTS (SELECT 1 FROM gatherings_fields f WHERE f.key = a.key AND +f.epoch_ms > :recent)
    AND (+epoch_ms, key) > (:place, :key)
ORDER BY +epoch_ms, key
"""
_PAST = """
SELECT DISTINCT epoch_ms, key FROM gatherings_fields CROSS JOIN gatherings USING (key)
WHERE field = 'startDateTime' AND epoch_ms <= :place AND (epoch_ms, key) < (:place, :key)
    AND (:circle IS NULL OR circle = :circle)
ORDER BY epoch_ms DESC, key DESC LIMIT :limit
"""
_NEWEST = """
SELECT received_no, key FROM gatherings
WHERE received_no < :place AND (:circle IS NULL OR circle = :circle)
ORDER BY received_no DESC LIMIT :limit
"""


class ListPage(msgspec.Struct, frozen=True):
    """Up to ``limit`` gatherings of one of ``LISTS``."""

    which: str
    now_ms: float
    limit: int
    after: Gathering | None = None
    circle: MsgId | None = None
    is_public: bool = False
    """Leave out the private gatherings."""
    is_trusted: bool = False
    """List the trusted versions."""


class _Field(msgspec.Struct, frozen=True, array_like=True):
    changed_ms: float
    author: FeedId
    message: MsgId
    text: str = ""
    epoch_ms: int | None = None
    link: str | None = None


class _Head(msgspec.Struct, frozen=True, array_like=True):
    key: MsgId
    host: FeedId
    received_no: int
    attendee_count: int
    answer: int | None
    readers: str
    circle: MsgId | None
    poll: MsgId | None
    has_steps: int = 0


async def folded(peer: Peer) -> None:
    """Wait until the views have caught up with the log."""
    await peer.folded(PUBLIC_VIEW.name)
    await peer.circles.folded()
    await polls.folded(peer)
    with suppress(ApiError):
        await peer.private.folded(PRIVATE_VIEW.name)


async def open_gathering(peer: Peer, key: object) -> Gathering:
    """Return the gathering with an id. Raises ApiError."""
    await folded(peer)
    found = await asyncio.to_thread(read_gatherings, peer, [key] if is_msg_id(key) else [])
    if not found:
        stored = peer.log.get(key) if is_msg_id(key) else None
        if stored is not None and isinstance(decode_row(stored).content, str):
            await peer.private.folded(PRIVATE_VIEW.name)  # raises if it cannot be read
        raise ApiError(
            "not-found",
            N_("There is no such gathering here."),
            N_("It appears when the messages of its organiser have arrived and are indexed."),
        )
    return found.popitem()[1]


def read_gatherings(
    peer: Peer, keys: Collection[MsgId], *, is_trusted: bool = False
) -> dict[MsgId, Gathering]:
    """Return the gatherings with these ids, or their trusted versions. Other ids are skipped."""
    return {each.id: each for each in _in_both(peer, partial(_read, peer, keys, is_trusted))}


def host_version(peer: Peer, one: Gathering) -> Gathering:
    """Return a gathering with only its host's changes applied."""
    rows = _read_about(peer, one, _OF_HOST, one.host)
    counts = (one.attendee_count, one.is_attending)
    head = _Head(one.id, one.host, one.received_no, *counts, one.readers, one.circle, one.poll)
    hosts = _assemble(peer, head, {str(name): msgspec.convert(row, _Field) for name, *row in rows})
    hosts = replace(hosts, cancelled=one.cancelled, has_host_left=one.has_host_left)
    return _with_poll(peer, hosts, polls.find_poll(peer, one.poll) if one.poll else None)


def newsworthy(peer: Peer, now_ms: float) -> list[Gathering]:
    """Return the trusted version of each upcoming gathering that may concern the owner."""
    communities = map(peer.circles.community, peer.circles.current())
    circle_ids = {circle_id for community in communities for circle_id in community.ids}
    bindings = now_ms - OPEN_END_MS, as_list(circle_ids), peer.id

    def read(views: Views) -> list[Gathering]:
        keys = [MsgId(str(key)) for (key,) in views.read(_NEWSWORTHY, bindings)]
        return _read(peer, keys, True, views) if keys else []

    return _in_both(peer, read)


def may_cancel(peer: Peer, one: Gathering) -> bool:
    """Return whether the owner can cancel a gathering, or undo that."""
    circle = peer.circles.get(one.circle) if one.circle else None
    return cancelling.may_cancel(peer, one.host, circle, peer.id)


def is_cancelled(peer: Peer, key: MsgId) -> bool:
    """Return whether an id is that of a cancelled gathering."""
    return any(each.cancelled for each in read_gatherings(peer, [key]).values())


def attendees_of(peer: Peer, one: Gathering) -> list[FeedId]:
    """Return the attendees: the owner first, then the people whom the owner follows."""
    return _attendees(peer, one, _not_attending(peer, one, community_of(peer, one.circle)))


def list_gatherings(peer: Peer, page: ListPage) -> list[Gathering]:
    """Return a page of a list. Only ``newest`` includes gatherings without a date."""
    found: list[Gathering] = []
    community = community_of(peer, page.circle)
    for circle in community.ids if community else [page.circle]:
        read = partial(_list, peer, replace(page, circle=circle))
        found += read(peer.views) if page.is_public else _in_both(peer, read)
    is_reversed = page.which in {"past", "newest"}
    found.sort(key=lambda each: (_sort_key(each, page.which), each.id), reverse=is_reversed)
    return found[: page.limit]


def cause_of(network: SocialNetwork, one: Gathering) -> Cause | None:
    """Return why a gathering is not listed. ``network`` comes from ``network_in``.

    Only a block hides one that belongs to a circle of the host, or that the owner attends.
    """
    if (one.is_expected or one.circle) and one.host not in network.blocks:
        return None
    return network.cause_of(one.host, {"title": one.title, "text": one.description})


def _removed_before(peer: Peer, one: Gathering) -> set[FeedId]:
    """Return who was removed for good from the group of a gathering before it starts."""
    key = peer.groups.keys.status(one.group).circle if one.group else None
    circle = peer.circles.get(key) if key else None
    if circle is None or not circle.removals.excluded:
        return set()
    start_ms = one.start_ms or sys.maxsize
    earlier = (each for each in circle.minutes if each.statement.claimed_ms < start_ms)
    removed = {feed for each in earlier for feed in excluded_by(each)}
    return removed & circle.removals.excluded


def _not_attending(peer: Peer, one: Gathering, community: Community | None) -> set[FeedId]:
    """Return whose answers are not shown.

    These are people who were removed for good, and so cannot decline, and the replaced keys of
    those who have answered with their newest key.
    """
    replaced = community.replaced if community else {}
    answered = {feed for (feed,) in _read_about(peer, one, _ANSWERED)} if replaced else set()
    return _removed_before(peer, one) | {old for old, new in replaced.items() if new in answered}


def _attendees(peer: Peer, one: Gathering, left_out: Collection[FeedId]) -> list[FeedId]:
    network = network_in(peer, one.circle)
    feeds = (FeedId(str(feed)) for (feed,) in _read_about(peer, one, _ATTENDEES))
    shown = (feed for feed in feeds if feed not in network.hidden and feed not in left_out)
    return sorted(shown, key=network.steps)


def _with_members(peer: Peer, one: Gathering, community: Community | None) -> Gathering:
    """Return a gathering with one answer for each person, whichever of their keys has given it."""
    left_out = _not_attending(peer, one, community)
    own_earlier = community.own_earlier if community else frozenset()
    if not (left_out or own_earlier):
        return one
    attendees = _attendees(peer, one, left_out)
    if peer.id in left_out:
        one = replace(one, is_attending=None, has_said_yes=False)
    elif one.is_attending is None and own_earlier.intersection(attendees):
        one = replace(one, is_attending=True)
    said_yes = [feed for feed in one.said_yes if feed not in left_out]
    return replace(one, attendee_count=len(attendees), said_yes=said_yes)


def _has_left(host: FeedId, communities: Iterable[Community]) -> bool:
    return any(community.member(host).standing in {"left", "removed"} for community in communities)


def community_of(peer: Peer, circle_id: MsgId | None) -> Community | None:
    """Return the community of a circle; None without a circle, or if it is not stored here."""
    circle = peer.circles.get(circle_id) if circle_id else None
    return peer.circles.community(circle) if circle else None


def _in_both(peer: Peer, read: Callable[[Views], list[Gathering]]) -> list[Gathering]:
    found = read(peer.views)
    with suppress(ApiError, StoreError):
        found += read(peer.private.views)
    return found


def _read(peer: Peer, keys: Collection[MsgId], is_trusted: bool, views: Views) -> list[Gathering]:
    network = network_of(peer, peer.id)
    if not network.hidden:
        return _read_with(peer, network, keys, is_trusted, views)
    by_circle: dict[MsgId | None, list[MsgId]] = {}
    for head in _heads(network, keys, views):
        circle = _circle_of(peer, head)
        by_circle.setdefault(circle.id if circle else None, []).append(head.key)
    return [
        each
        for key, its in by_circle.items()
        for each in _read_with(peer, network_in(peer, key), its, is_trusted, views)
    ]


def _heads(network: SocialNetwork, keys: Collection[MsgId], views: Views) -> list[_Head]:
    bindings = {"keys": as_list(keys), "own": network.viewer, "hidden": network.hidden_listed}
    return msgspec.convert(views.read(_HOSTS, bindings), list[_Head])


def _read_with(
    peer: Peer, network: SocialNetwork, keys: Collection[MsgId], is_trusted: bool, views: Views
) -> list[Gathering]:
    bindings = {
        "keys": as_list(keys),
        "known": as_list(known_in(peer, network)) if is_trusted else None,
        "blocked": network.blocks_listed,
        "hidden": network.hidden_listed,
    }
    heads = _heads(network, keys, views)
    fields: dict[str, dict[str, _Field]] = {key: {} for key in keys}
    for key, name, *row in views.read(_FIELDS, bindings):
        fields[str(key)][str(name)] = msgspec.convert(row, _Field)
    named = {head.poll for head in heads}
    found = {key: polls.find_poll(peer, key) if key else None for key in named}
    whole = [
        _with_poll(peer, _assemble(peer, head, fields[head.key]), found[head.poll])
        for head in heads
    ]
    by_circle: dict[MsgId | None, list[Gathering]] = {}
    for one in whole:
        by_circle.setdefault(one.circle, []).append(one)
    return [one for key, its in by_circle.items() for one in _in_community(peer, key, its)]


def _in_community(
    peer: Peer, circle_id: MsgId | None, gatherings: Iterable[Gathering]
) -> Iterator[Gathering]:
    """Yield the gatherings of one circle, or of none, with what became of hosts and attendees."""
    community = community_of(peer, circle_id)
    # A member's continuation in the same group lists these gatherings too.
    listing = [community, followed_community(peer, community.latest)] if community else []
    for one in gatherings:
        has_host_left = _has_left(one.host, listing)
        yield _with_members(peer, replace(one, has_host_left=has_host_left), community)


def _with_poll(peer: Peer, one: Gathering, poll: DatePoll | None) -> Gathering:
    """Return a gathering with the poll that it names, if they belong together."""
    if poll is None or (poll.readers, poll.circle) != (one.readers, one.circle):
        return one
    if poll.asker != one.host or one.start_ms is None:
        return replace(one, poll=poll.id)
    network = network_in(peer, one.circle)
    answered = {feed for (feed,) in _read_about(peer, one, _ANSWERED)}
    waiting = (feed for feed in poll.yes_at(one.start_ms) if feed not in answered)
    said_yes = sorted((feed for feed in waiting if feed not in network.hidden), key=network.steps)
    return replace(one, poll=poll.id, said_yes=said_yes, has_said_yes=peer.id in said_yes)


def _read_about(peer: Peer, one: Gathering, sql: str, *more: str) -> list[tuple[SqlValue, ...]]:
    views = peer.private.views if one.readers else peer.views
    return views.read(sql, (one.id, one.readers, *more))


def _list(peer: Peer, page: ListPage, views: Views) -> list[Gathering]:
    """Return enough public gatherings, or enough private ones, to fill a page."""
    network_for = cache(partial(network_in, peer))
    candidates = _candidates(peer, page, views)
    listed: list[Gathering] = []
    known: dict[MsgId, Gathering] = {}
    while len(listed) < page.limit and (chunk := list(islice(candidates, CHUNK_ROWS))):
        unknown = {key for _, key in chunk if key not in known}
        known |= {each.id: each for each in _read(peer, unknown, page.is_trusted, views)}
        for place, key in chunk:
            each = known.get(key)
            if each is None or _sort_key(each, page.which) != place:
                continue
            if _belongs(each, page) and not cause_of(network_for(each.circle), each):
                listed.append(each)
    return listed


def _belongs(one: Gathering, page: ListPage) -> bool:
    if page.circle not in (None, one.circle) or (page.which == "attending" and not one.is_expected):
        return False
    return page.which == "newest" or one.is_over(page.now_ms) == (page.which == "past")


def _sort_key(gathering: Gathering, which: str) -> int:
    return gathering.received_no if which == "newest" else gathering.start_ms or 0


def _candidates(peer: Peer, page: ListPage, views: Views) -> Iterator[tuple[int, MsgId]]:
    """Yield the sort key and id of each candidate for a list, in order."""
    sql, first = {
        "upcoming": (_UPCOMING, 0),
        "attending": (_ATTENDING, 0),
        "past": (_PAST, int(page.now_ms)),
        "newest": (_NEWEST, sys.maxsize),
    }[page.which]
    place, key = (_sort_key(page.after, page.which), page.after.id) if page.after else (first, "")
    bindings: dict[str, SqlValue] = {"own": peer.id, "circle": page.circle, "limit": CHUNK_ROWS}
    bindings["recent"] = page.now_ms - OPEN_END_MS
    while True:
        found = views.read(sql, {**bindings, "place": place, "key": key})
        rows = msgspec.convert(found, list[tuple[int, MsgId]])
        yield from rows
        if len(rows) < CHUNK_ROWS:
            return
        place, key = rows[-1]


def _circle_of(peer: Peer, head: _Head) -> Circle | None:
    """Return the circle that a gathering names, if it belongs there."""
    circle = peer.circles.get(head.circle) if head.circle else None
    if circle is None or circle.readers != head.readers:
        return None
    was_member = any(head.host in entry.state.members for entry in reversed(circle.minutes))
    return circle if was_member else None


def _assemble(peer: Peer, head: _Head, fields: dict[str, _Field]) -> Gathering:
    circle = _circle_of(peer, head)
    unset = _Field(0.0, head.host, head.key)
    start, end, image = (fields.get(name, unset) for name in (START, END, "image"))
    latest = max(fields.values(), key=lambda field: field.changed_ms, default=unset)
    # Patchwork has no end time, so a later change of the start invalidates the end.
    has_end = end.changed_ms >= start.changed_ms and 0 < (start.epoch_ms or 0) < (end.epoch_ms or 0)
    group = group_of_readers(head.readers)
    one = Gathering(
        id=head.key,
        host=head.host,
        received_no=head.received_no,
        title=fields.get("title", unset).text,
        location=fields.get("location", unset).text,
        description=fields.get("description", unset).text,
        start_ms=start.epoch_ms,
        end_ms=end.epoch_ms if has_end else None,
        zone=start.text,
        image=image.link,
        image_name=image.text,
        attendee_count=head.attendee_count,
        is_attending=None if head.answer is None else bool(head.answer),
        changed_ms=latest.changed_ms,
        editors=sorted({field.author for field in fields.values()} - {head.host}),
        changed_in=latest.message,
        sources={name: field.message for name, field in fields.items()},
        group=group,
        recipients=[] if group else [*map(FeedId, head.readers.split())],
        circle=circle.id if circle else None,
        circle_name=clean_line(circle.name, LINE_CHARACTERS_MAX) if circle else "",
    )
    return _with_last_step(peer, one, circle) if head.has_steps else one


def _with_last_step(peer: Peer, one: Gathering, circle: Circle | None) -> Gathering:
    """Apply the message that has cancelled a gathering or undone that, if one counts."""
    steps = msgspec.convert(_read_about(peer, one, _STEPS), list[cancelling.Step])
    step = cancelling.last_step(cancelling.valid_steps(peer, one.host, circle, steps))
    if step is None:
        return one
    return replace(
        one,
        cancelled=Cancellation(step.author, step.reason) if step.field == CANCELLED else None,
        # Calendars tell versions apart by the second.
        changed_ms=max(one.changed_ms, step.said_ms) + 1000,
        sources={**one.sources, CANCELLED: step.message},
    )
