"""Queries for gatherings as the owner sees them. Synchronous functions are thread-safe.

The view (``view.py``) has each author's latest value of each field. This module chooses among them
and builds a ``Gathering``, for the pages, methods, reminders and news. Its *host* is its organiser.
Its *readers* are empty if it is public, and otherwise name a private group or some people.

Anybody may change a gathering, and the latest change of each field wins, as in Patchwork, another
Scuttlebutt client. People whom the owner *hides*, by a mute, a block or other people's blocks, are
not counted as attendees. They can change only their own gatherings, and those whom the owner blocks
not even these. The *trusted* version of a gathering has only the changes of its host and of people
whom the owner knows; reminders use it. In a circle that the owner has joined, no fellow member is
hidden or blocked in this sense (``fellows.py``).

If the asker of a date poll hosts its gathering, those who said yes to its start are *expected*
until they answer the gathering. They are not attendees, since they have signed nothing about it.

A *community* is a circle together with the circles that continue it. It knows who has left, and
which keys were *replaced* by a member's new one. Whoever is *removed for good* is shut out of a
private circle's group.

Private gatherings are left out where private.db cannot be read: for a program whose API token may
read only public data, in a locked data folder, and during a rebuild.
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

_HEADS = """
SELECT key, host, received_no,
    (SELECT count(*) FROM gatherings_answers a WHERE a.key = g.key AND a.readers = g.readers
        AND is_attending = 1 AND author NOT IN (SELECT value FROM json_each(:hidden))),
    (SELECT is_attending FROM gatherings_answers a WHERE a.key = g.key AND a.readers = g.readers
        AND author = :own),
    readers, circle, poll,
    EXISTS (SELECT 1 FROM gatherings_fields f WHERE f.key = g.key AND field = 'cancelled')
FROM gatherings g WHERE key IN (SELECT value FROM json_each(:keys))
"""
"""The rows for ``_Head``."""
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
"""The latest value that counts for each field. ``:known`` is NULL except for trusted versions."""
_FIELDS_OF_HOST = """
SELECT field, said_ms, author, message, text, epoch_ms, link FROM gatherings_fields
WHERE key = ? AND readers = ? AND author = ? AND field NOT IN ('cancelled', 'restored')
"""
_STEPS = """
SELECT field, said_ms, author, sequence, message, text, link FROM gatherings_fields
WHERE key = ? AND readers = ? AND field IN ('cancelled', 'restored')
"""
"""The rows for ``cancelling.Step``: the messages that cancel a gathering, or undo that."""
_ATTENDEES = "SELECT author FROM gatherings_answers WHERE key = ? AND readers = ? AND is_attending"
_ANSWERED = "SELECT author FROM gatherings_answers WHERE key = ? AND readers = ?"
_NEWSWORTHY = """
SELECT key FROM gatherings g
WHERE key IN (SELECT key FROM gatherings_fields WHERE epoch_ms > ?)
AND (poll IS NOT NULL OR g.readers != ''
    OR circle IN (SELECT value FROM json_each(?))
    OR key IN (SELECT key FROM gatherings_answers WHERE author = ? AND is_attending = 1))
"""
# The next four yield the candidates for a list, after the sort key ``:place`` and the id ``:key``.
# The first three return every author's start, also overridden ones, which ``_list_from`` drops.
# ``epoch_ms > :recent`` finds a start or an end by which a gathering may not be over yet.
# For SQLite's planner, ``+`` rules out the column's index, and CROSS JOIN fixes the tables' order.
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
"""Includes all gatherings of polls and circles, where the owner may be expected without an answer.

That is through a yes in the poll, or through the answer of an earlier key.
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
    """The last gathering of the previous page; None for the first page."""
    circle: MsgId | None = None
    """Only the gatherings of this circle's community; None for all gatherings."""
    is_public: bool = False
    """Leave out the private gatherings."""
    is_trusted: bool = False
    """List the trusted versions."""


class _Field(msgspec.Struct, frozen=True, array_like=True):
    """The value of one field with its source, as a row of SQL. See ``content.Value``."""

    changed_ms: float
    author: FeedId
    message: MsgId
    text: str = ""
    epoch_ms: int | None = None
    link: str | None = None


class _Head(msgspec.Struct, frozen=True, array_like=True):
    """A gathering's first message with its counts, as a row of ``_HEADS``."""

    key: MsgId
    host: FeedId
    received_no: int
    attendee_count: int
    answer: int | None
    """The owner's answer: 1 for yes, 0 for no, and None for none."""
    readers: str
    circle: MsgId | None
    """The circle that the message claims. ``_circle_of`` checks it."""
    poll: MsgId | None
    has_steps: int = 0
    """1 if somebody has tried to cancel it. Otherwise no cancellations need to be read."""


async def folded(peer: Peer) -> None:
    """Wait briefly until gatherings, circles and polls are indexed up to the newest message."""
    await peer.folded(PUBLIC_VIEW.name)
    await peer.circles.folded()
    await polls.folded(peer)
    with suppress(ApiError):
        await peer.private.folded(PRIVATE_VIEW.name)


async def open_gathering(peer: Peer, key: object) -> Gathering:
    """Wait for the index, and return the gathering with the id ``key``. Raises ApiError."""
    await folded(peer)
    gatherings = await asyncio.to_thread(read_gatherings, peer, [key] if is_msg_id(key) else [])
    if not gatherings:
        stored = peer.log.get(key) if is_msg_id(key) else None
        # If the message is encrypted, the cause may be that private.db cannot be read. Waiting
        # for it raises an error that says so, which helps more than "not found".
        if stored is not None and isinstance(decode_row(stored).content, str):
            await peer.private.folded(PRIVATE_VIEW.name)
        raise ApiError(
            "not-found",
            N_("There is no such gathering here."),
            N_("It appears when the messages of its organiser have arrived and are indexed."),
        )
    return gatherings.popitem()[1]


def read_gatherings(
    peer: Peer, keys: Collection[MsgId], *, is_trusted: bool = False
) -> dict[MsgId, Gathering]:
    """Return the gatherings with these ids, or their trusted versions. Other ids are skipped."""
    read = partial(_read, peer, keys, is_trusted=is_trusted)
    return {gathering.id: gathering for gathering in _read_public_and_private(peer, read)}


def host_version(peer: Peer, gathering: Gathering) -> Gathering:
    """Return a gathering with only its host's changes, to show where others have moved it."""
    rows = _read_about(peer, gathering, _FIELDS_OF_HOST, gathering.host)
    head = _Head(
        key=gathering.id,
        host=gathering.host,
        received_no=gathering.received_no,
        attendee_count=gathering.attendee_count,
        answer=gathering.is_attending,
        readers=gathering.readers,
        circle=gathering.circle,
        poll=gathering.poll,
    )
    fields = {str(name): msgspec.convert(row, _Field) for name, *row in rows}
    version = _assemble(peer, head, fields)
    version = replace(version, cancelled=gathering.cancelled, has_host_left=gathering.has_host_left)
    poll = polls.find_poll(peer, gathering.poll) if gathering.poll else None
    return _with_poll(peer, version, poll)


def newsworthy(peer: Peer, now_ms: float) -> list[Gathering]:
    """Return the trusted version of each upcoming gathering that may concern the owner.

    These are the private ones, those of polls and of the owner's circles, and those that the owner
    attends. Some may be over; ``news.py`` narrows them down.
    """
    communities = map(peer.circles.community, peer.circles.current())
    circle_ids = {circle_id for community in communities for circle_id in community.ids}
    bindings = now_ms - OPEN_END_MS, as_list(circle_ids), peer.id

    def read(views: Views) -> list[Gathering]:
        keys = [MsgId(str(key)) for (key,) in views.read(_NEWSWORTHY, bindings)]
        return _read(peer, keys, views, is_trusted=True) if keys else []

    return _read_public_and_private(peer, read)


def may_cancel(peer: Peer, gathering: Gathering) -> bool:
    """Return whether the owner can cancel a gathering, or undo that."""
    circle = peer.circles.get(gathering.circle) if gathering.circle else None
    return cancelling.may_cancel(peer, gathering.host, circle, peer.id)


def is_cancelled(peer: Peer, key: MsgId) -> bool:
    """Return whether an id is that of a cancelled gathering."""
    return any(gathering.cancelled for gathering in read_gatherings(peer, [key]).values())


def attendees_of(peer: Peer, gathering: Gathering) -> list[FeedId]:
    """Return the attendees: the owner first, then those whom the owner follows, then the rest."""
    return _attendees(
        peer, gathering, _ignored_keys(peer, gathering, community_of(peer, gathering.circle))
    )


def list_gatherings(peer: Peer, page: ListPage) -> list[Gathering]:
    """Return a page of a list. Only ``newest`` includes gatherings without a date."""
    gatherings: list[Gathering] = []
    community = community_of(peer, page.circle)
    # A gathering names the circle in which it was announced, and stays listed in a continuation.
    circle_ids = community.ids if community else [page.circle]
    for circle_id in circle_ids:
        read = partial(_list_from, peer, replace(page, circle=circle_id))
        gatherings += read(peer.views) if page.is_public else _read_public_and_private(peer, read)
    is_reversed = page.which in {"past", "newest"}
    gatherings.sort(
        key=lambda gathering: (_sort_key(gathering, page.which), gathering.id), reverse=is_reversed
    )
    return gatherings[: page.limit]


def cause_of(network: SocialNetwork, gathering: Gathering) -> Cause | None:
    """Return why a gathering is left out of lists, or None. ``network`` is from ``network_in``.

    A mute of its host or of a word in it hides a gathering. But only a block hides one that belongs
    to a circle, or at which the owner is expected.
    """
    if (gathering.is_expected or gathering.circle) and gathering.host not in network.blocks:
        return None
    return network.cause_of(
        gathering.host, {"title": gathering.title, "text": gathering.description}
    )


def _removed_before_start(peer: Peer, gathering: Gathering) -> set[FeedId]:
    """Return who was removed for good from the group of a gathering before it starts."""
    circle_id = peer.groups.keys.status(gathering.group).circle if gathering.group else None
    circle = peer.circles.get(circle_id) if circle_id else None
    if circle is None or not circle.removals.excluded:
        return set()
    # Somebody who was removed only after the start may have attended, and stays listed.
    start_ms = gathering.start_ms or sys.maxsize
    earlier_entries = (entry for entry in circle.minutes if entry.statement.claimed_ms < start_ms)
    removed = {feed for entry in earlier_entries for feed in excluded_by(entry)}
    return removed & circle.removals.excluded


def _ignored_keys(peer: Peer, gathering: Gathering, community: Community | None) -> set[FeedId]:
    """Return the keys whose answers are not shown.

    These are people who were removed for good, and so cannot decline, and the replaced keys of
    those who have answered with their newest key.
    """
    replaced = community.replaced if community else {}
    answered = {feed for (feed,) in _read_about(peer, gathering, _ANSWERED)} if replaced else set()
    return _removed_before_start(peer, gathering) | {
        old for old, new in replaced.items() if new in answered
    }


def _attendees(peer: Peer, gathering: Gathering, left_out: Collection[FeedId]) -> list[FeedId]:
    network = network_in(peer, gathering.circle)
    feeds = (FeedId(str(feed)) for (feed,) in _read_about(peer, gathering, _ATTENDEES))
    attendees = (feed for feed in feeds if feed not in network.hidden and feed not in left_out)
    return sorted(attendees, key=network.steps)


def _with_one_answer_each(
    peer: Peer, gathering: Gathering, community: Community | None
) -> Gathering:
    """Return a gathering with one answer for each person, whichever of their keys has given it."""
    left_out = _ignored_keys(peer, gathering, community)
    own_earlier = community.own_earlier if community else frozenset()  # the owner's former keys
    if not (left_out or own_earlier):
        return gathering
    attendees = _attendees(peer, gathering, left_out)
    if peer.id in left_out:
        gathering = replace(gathering, is_attending=None, has_said_yes=False)
    elif gathering.is_attending is None and own_earlier.intersection(attendees):
        gathering = replace(gathering, is_attending=True)
    said_yes = [feed for feed in gathering.said_yes if feed not in left_out]
    return replace(gathering, attendee_count=len(attendees), said_yes=said_yes)


def _has_left(host: FeedId, communities: Iterable[Community]) -> bool:
    return any(community.member(host).standing in {"left", "removed"} for community in communities)


def community_of(peer: Peer, circle_id: MsgId | None) -> Community | None:
    """Return the community of a circle; None without a circle, or if it is not stored here."""
    circle = peer.circles.get(circle_id) if circle_id else None
    return peer.circles.community(circle) if circle else None


def _read_public_and_private(
    peer: Peer, read: Callable[[Views], list[Gathering]]
) -> list[Gathering]:
    """Return what ``read`` finds in the public views and, if they can be read, the private ones."""
    gatherings = read(peer.views)
    with suppress(ApiError, StoreError):
        gatherings += read(peer.private.views)
    return gatherings


def _read(
    peer: Peer, keys: Collection[MsgId], views: Views, *, is_trusted: bool
) -> list[Gathering]:
    """Return the gatherings with these ids from one database, public or private."""
    network = network_of(peer, peer.id)
    if not network.hidden:
        return _read_with_network(peer, network, keys, views, is_trusted=is_trusted)
    # Who is hidden differs from circle to circle, so each circle's gatherings are read apart.
    keys_by_circle: dict[MsgId | None, list[MsgId]] = {}
    for head in _heads(network, keys, views):
        circle = _circle_of(peer, head)
        keys_by_circle.setdefault(circle.id if circle else None, []).append(head.key)
    return [
        gathering
        for circle_id, circle_keys in keys_by_circle.items()
        for gathering in _read_with_network(
            peer, network_in(peer, circle_id), circle_keys, views, is_trusted=is_trusted
        )
    ]


def _heads(network: SocialNetwork, keys: Collection[MsgId], views: Views) -> list[_Head]:
    bindings = {"keys": as_list(keys), "own": network.viewer, "hidden": network.hidden_listed}
    return msgspec.convert(views.read(_HEADS, bindings), list[_Head])


def _read_with_network(
    peer: Peer, network: SocialNetwork, keys: Collection[MsgId], views: Views, *, is_trusted: bool
) -> list[Gathering]:
    """Return the gatherings with these ids, where ``network`` says who is hidden or blocked."""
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
    poll_ids = {head.poll for head in heads}
    polls_by_id = {key: polls.find_poll(peer, key) if key else None for key in poll_ids}
    by_circle: dict[MsgId | None, list[Gathering]] = {}
    for head in heads:
        gathering = _assemble(peer, head, fields[head.key])
        gathering = _with_poll(peer, gathering, polls_by_id[head.poll])
        by_circle.setdefault(gathering.circle, []).append(gathering)
    return [
        gathering
        for circle_id, gatherings in by_circle.items()
        for gathering in _in_community(peer, circle_id, gatherings)
    ]


def _in_community(
    peer: Peer, circle_id: MsgId | None, gatherings: Iterable[Gathering]
) -> Iterator[Gathering]:
    """Yield the gatherings of one circle, or of none, with what became of hosts and attendees."""
    community = community_of(peer, circle_id)
    # Not only the deputy can continue a circle in its group. Any member can, but that makes a
    # separate community. If the owner has joined it, it lists these gatherings too, so a host who
    # has left either community counts as having left.
    communities = [community, followed_community(peer, community.latest)] if community else []
    for gathering in gatherings:
        has_host_left = _has_left(gathering.host, communities)
        yield _with_one_answer_each(
            peer, replace(gathering, has_host_left=has_host_left), community
        )


def _with_poll(peer: Peer, gathering: Gathering, poll: DatePoll | None) -> Gathering:
    """Return a gathering with its date poll and those who said yes there, if the two match.

    A gathering can name any poll. It counts only with the same readers and circle.
    """
    if poll is None or (poll.readers, poll.circle) != (gathering.readers, gathering.circle):
        return gathering
    # A yes was given to the asker. Nobody else can claim those people for a gathering.
    if poll.asker != gathering.host or gathering.start_ms is None:
        return replace(gathering, poll=poll.id)
    network = network_in(peer, gathering.circle)
    answered = {feed for (feed,) in _read_about(peer, gathering, _ANSWERED)}
    waiting = (feed for feed in poll.yes_at(gathering.start_ms) if feed not in answered)
    said_yes = sorted((feed for feed in waiting if feed not in network.hidden), key=network.steps)
    return replace(gathering, poll=poll.id, said_yes=said_yes, has_said_yes=peer.id in said_yes)


def _read_about(
    peer: Peer, gathering: Gathering, sql: str, *more_bindings: str
) -> list[tuple[SqlValue, ...]]:
    """Run a query about one gathering.

    It binds the id, the readers, and then the further values.
    """
    views = peer.private.views if gathering.readers else peer.views
    return views.read(sql, (gathering.id, gathering.readers, *more_bindings))


def _list_from(peer: Peer, page: ListPage, views: Views) -> list[Gathering]:
    """Return enough public gatherings, or enough private ones, to fill a page."""
    network_for = cache(partial(network_in, peer))
    candidates = _candidates(peer, page, views)
    listed: list[Gathering] = []
    by_id: dict[MsgId, Gathering] = {}
    while len(listed) < page.limit and (chunk := list(islice(candidates, CHUNK_ROWS))):
        new_ids = {key for _, key in chunk if key not in by_id}
        for new in _read(peer, new_ids, views, is_trusted=page.is_trusted):
            by_id[new.id] = new
        for sort_key, key in chunk:
            gathering = by_id.get(key)
            # A gathering is a candidate once for each start that somebody gave it. Only the start
            # that counts lists it, so it appears once, and in order.
            if gathering is None or _sort_key(gathering, page.which) != sort_key:
                continue
            if not _belongs_in_list(gathering, page):
                continue
            if not cause_of(network_for(gathering.circle), gathering):
                listed.append(gathering)
    return listed


def _belongs_in_list(gathering: Gathering, page: ListPage) -> bool:
    if page.circle not in (None, gathering.circle):
        return False
    if page.which == "attending" and not gathering.is_expected:
        return False
    return page.which == "newest" or gathering.is_over(page.now_ms) == (page.which == "past")


def _sort_key(gathering: Gathering, which: str) -> int:
    return gathering.received_no if which == "newest" else gathering.start_ms or 0


def _candidates(peer: Peer, page: ListPage, views: Views) -> Iterator[tuple[int, MsgId]]:
    """Yield the sort key and id of each candidate for a list, in order."""
    sql, first_sort_key = {
        "upcoming": (_UPCOMING, 0),
        "attending": (_ATTENDING, 0),
        "past": (_PAST, int(page.now_ms)),
        "newest": (_NEWEST, sys.maxsize),
    }[page.which]
    sort_key, key = (
        (_sort_key(page.after, page.which), page.after.id) if page.after else (first_sort_key, "")
    )
    bindings: dict[str, SqlValue] = {"own": peer.id, "circle": page.circle, "limit": CHUNK_ROWS}
    bindings["recent"] = page.now_ms - OPEN_END_MS
    while True:
        raw_rows = views.read(sql, {**bindings, "place": sort_key, "key": key})
        rows = msgspec.convert(raw_rows, list[tuple[int, MsgId]])
        yield from rows
        if len(rows) < CHUNK_ROWS:
            return
        sort_key, key = rows[-1]


def _circle_of(peer: Peer, head: _Head) -> Circle | None:
    """Return the circle that a gathering names, or None if it does not belong there.

    Anybody can name any circle. It counts if it has the same readers, and its minutes list the host
    as a member now or earlier.
    """
    circle = peer.circles.get(head.circle) if head.circle else None
    if circle is None or circle.readers != head.readers:
        return None
    was_member = any(head.host in entry.state.members for entry in reversed(circle.minutes))
    return circle if was_member else None


def _assemble(peer: Peer, head: _Head, fields: dict[str, _Field]) -> Gathering:
    """Return the gathering that a head and the values chosen for its fields make."""
    circle = _circle_of(peer, head)
    unset = _Field(0.0, head.host, head.key)
    start, end, image = (fields.get(name, unset) for name in (START, END, "image"))
    latest = max(fields.values(), key=lambda field: field.changed_ms, default=unset)
    # Patchwork has no end time, so a later change of the start invalidates the end.
    is_end_current = end.changed_ms >= start.changed_ms
    has_end = is_end_current and 0 < (start.epoch_ms or 0) < (end.epoch_ms or 0)
    group = group_of_readers(head.readers)
    gathering = Gathering(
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
    return _with_last_step(peer, gathering, circle) if head.has_steps else gathering


def _with_last_step(peer: Peer, gathering: Gathering, circle: Circle | None) -> Gathering:
    """Apply the message that has cancelled a gathering or undone that, if one counts."""
    steps = msgspec.convert(_read_about(peer, gathering, _STEPS), list[cancelling.Step])
    step = cancelling.last_step(cancelling.valid_steps(peer, gathering.host, circle, steps))
    if step is None:
        return gathering
    return replace(
        gathering,
        cancelled=Cancellation(step.author, step.reason) if step.field == CANCELLED else None,
        # Calendars tell versions apart by the second, and must see this one as newer.
        changed_ms=max(gathering.changed_ms, step.said_ms) + 1000,
        sources={**gathering.sources, CANCELLED: step.message},
    )
