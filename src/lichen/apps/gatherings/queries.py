"""Queries for gatherings as the owner sees them. Synchronous functions are thread-safe.

Anybody may change a gathering, and the latest change of each field wins, as in Patchwork. People
whom the owner hides are not counted as attendees, and can change only their own gatherings, which
are not listed. Changes by blocked people are ignored.
"""

import asyncio
import sys
from collections.abc import Collection, Iterator
from itertools import islice

import msgspec

from lichen.apps.gatherings.api import OPEN_END_MS, Gathering
from lichen.apps.gatherings.content import END, START
from lichen.apps.gatherings.view import GatheringsView
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, Cause, Peer, SocialNetwork, as_list, network_of
from lichen.words import N_

LISTS = ("upcoming", "attending", "past", "newest")
CHUNK_ROWS = 40
"""Gatherings read per query: a page, plus some that may be filtered out."""

_HOSTS = """
SELECT key, host, received_no,
    (SELECT count(*) FROM gatherings_answers a WHERE a.key = g.key AND is_attending = 1
        AND author NOT IN (SELECT value FROM json_each(:hidden))),
    (SELECT is_attending FROM gatherings_answers a WHERE a.key = g.key AND author = :own)
FROM gatherings g WHERE key IN (SELECT value FROM json_each(:keys))
"""
# With max(), SQLite takes the other columns from the row that has the maximum.
_FIELDS = """
SELECT key, field, max(said_ms), author, message, text, epoch_ms, link FROM gatherings_fields f
WHERE key IN (SELECT value FROM json_each(:keys))
    AND author NOT IN (SELECT value FROM json_each(:blocked))
    AND (author NOT IN (SELECT value FROM json_each(:hidden))
        OR author = (SELECT host FROM gatherings g WHERE g.key = f.key))
GROUP BY key, field
"""
_OF_HOST = """
SELECT field, said_ms, author, message, text, epoch_ms, link FROM gatherings_fields
WHERE key = ? AND author = ?
"""
_ATTENDEES = "SELECT author FROM gatherings_answers WHERE key = ? AND is_attending = 1"
# These three return every author's start time, including those that were overridden.
_UPCOMING = """
SELECT DISTINCT epoch_ms, key FROM gatherings_fields WHERE field = 'startDateTime'
    AND key IN (SELECT key FROM gatherings_fields CROSS JOIN gatherings USING (key)
        WHERE epoch_ms > :recent)
    AND (+epoch_ms, key) > (:place, :key)
ORDER BY +epoch_ms, key
"""
_ATTENDING = """
SELECT DISTINCT epoch_ms, key FROM gatherings_answers a CROSS JOIN gatherings_fields USING (key)
WHERE a.author = :own AND is_attending = 1 AND field = 'startDateTime'
    AND EXISTS (SELECT 1 FROM gatherings_fields f WHERE f.key = a.key AND +f.epoch_ms > :recent)
    AND (+epoch_ms, key) > (:place, :key)
ORDER BY +epoch_ms, key
"""
_PAST = """
SELECT DISTINCT epoch_ms, key FROM gatherings_fields CROSS JOIN gatherings USING (key)
WHERE field = 'startDateTime' AND epoch_ms <= :place AND (epoch_ms, key) < (:place, :key)
ORDER BY epoch_ms DESC, key DESC LIMIT :limit
"""
_NEWEST = """
SELECT received_no, key FROM gatherings WHERE received_no < :place
ORDER BY received_no DESC LIMIT :limit
"""


class _Field(msgspec.Struct, frozen=True, array_like=True):
    changed_ms: float
    author: FeedId
    message: MsgId
    text: str = ""
    epoch_ms: int | None = None
    link: BlobId | None = None


class _Head(msgspec.Struct, frozen=True, array_like=True):
    key: MsgId
    host: FeedId
    received_no: int
    attendee_count: int
    answer: int | None


async def folded(peer: Peer) -> None:
    """Wait until the view has caught up with the log."""
    await peer.folded(GatheringsView.name)


async def open_gathering(peer: Peer, key: object) -> Gathering:
    """Return the gathering with an id. Raises ApiError."""
    await folded(peer)
    found = await asyncio.to_thread(read_gatherings, peer, [key] if is_msg_id(key) else [])
    if not found:
        raise ApiError(
            "not-found",
            N_("There is no such gathering here."),
            N_("It appears when the messages of its host have arrived and are indexed."),
        )
    return found.popitem()[1]


def read_gatherings(peer: Peer, keys: Collection[MsgId]) -> dict[MsgId, Gathering]:
    """Return the gatherings with these ids. Other ids are skipped."""
    network = network_of(peer, peer.id)
    bindings = {"keys": as_list(keys), "own": peer.id}
    bindings |= {"blocked": network.blocks_listed, "hidden": network.hidden_listed}
    fields: dict[str, dict[str, _Field]] = {key: {} for key in keys}
    for key, name, *row in peer.views.read(_FIELDS, bindings):
        fields[str(key)][str(name)] = msgspec.convert(row, _Field)
    heads = msgspec.convert(peer.views.read(_HOSTS, bindings), list[_Head])
    return {head.key: _assemble(head, fields[head.key]) for head in heads}


def host_version(peer: Peer, one: Gathering) -> Gathering:
    """Return a gathering with only its host's changes applied."""
    rows = peer.views.read(_OF_HOST, (one.id, one.host))
    head = _Head(one.id, one.host, one.received_no, one.attendee_count, one.is_attending)
    return _assemble(head, {str(name): msgspec.convert(row, _Field) for name, *row in rows})


def attendees_of(peer: Peer, key: MsgId) -> list[FeedId]:
    """Return the attendees: the owner first, then the people whom the owner follows."""
    network = network_of(peer, peer.id)
    feeds = (FeedId(str(feed)) for (feed,) in peer.views.read(_ATTENDEES, (key,)))
    return sorted((feed for feed in feeds if feed not in network.hidden), key=network.steps)


def list_gatherings(
    peer: Peer, which: str, now_ms: float, limit: int, after: Gathering | None = None
) -> list[Gathering]:
    """Return a page of one of ``LISTS``. Only ``newest`` includes gatherings without a date."""
    network = network_of(peer, peer.id)
    candidates = _candidates(peer, which, now_ms, after)
    listed: list[Gathering] = []
    known: dict[MsgId, Gathering] = {}
    while len(listed) < limit and (chunk := list(islice(candidates, CHUNK_ROWS))):
        known |= read_gatherings(peer, {key for _, key in chunk if key not in known})
        for place, key in chunk:
            each = known.get(key)
            if each is None or _sort_key(each, which) != place or cause_of(network, each):
                continue
            if which == "newest" or each.is_over(now_ms) == (which == "past"):
                listed.append(each)
    return listed[:limit]


def cause_of(network: SocialNetwork, one: Gathering) -> Cause | None:
    """Return why a gathering is not listed. Only a block hides one that the owner attends."""
    if one.is_attending and one.host not in network.blocks:
        return None
    return network.cause_of(one.host, {"title": one.title, "text": one.description})


def _sort_key(gathering: Gathering, which: str) -> int:
    return gathering.received_no if which == "newest" else gathering.start_ms or 0


def _candidates(
    peer: Peer, which: str, now_ms: float, after: Gathering | None
) -> Iterator[tuple[int, MsgId]]:
    """Yield the sort key and id of each candidate for a list, in order."""
    sql, first = {
        "upcoming": (_UPCOMING, 0),
        "attending": (_ATTENDING, 0),
        "past": (_PAST, int(now_ms)),
        "newest": (_NEWEST, sys.maxsize),
    }[which]
    place, key = (_sort_key(after, which), after.id) if after else (first, "")
    recent = now_ms - OPEN_END_MS
    while True:
        found = peer.views.read(
            sql, {"own": peer.id, "recent": recent, "limit": CHUNK_ROWS, "place": place, "key": key}
        )
        rows = msgspec.convert(found, list[tuple[int, MsgId]])
        yield from rows
        if len(rows) < CHUNK_ROWS:
            return
        place, key = rows[-1]


def _assemble(head: _Head, fields: dict[str, _Field]) -> Gathering:
    unset = _Field(0.0, head.host, head.key)
    start, end, image = (fields.get(name, unset) for name in (START, END, "image"))
    latest = max(fields.values(), key=lambda field: field.changed_ms, default=unset)
    # Patchwork has no end time, so a later change of the start invalidates the end.
    has_end = end.changed_ms >= start.changed_ms and 0 < (start.epoch_ms or 0) < (end.epoch_ms or 0)
    return Gathering(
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
    )
