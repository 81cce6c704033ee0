"""An in-memory index of the messages that concern the owner.

This is not a view: a fold does not know the owner, so it would store a row for everybody's replies
and reactions. The first request finds the messages through the links view. Later ones read only the
parts of the log that were folded since, in any order.
"""

import asyncio
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import attrgetter
from weakref import WeakKeyDictionary

import msgspec
from msgspec.structs import replace

from lichen.apps.activity import rules
from lichen.apps.activity.rules import FOLLOWED, GATHERING, KINDS, UPDATE, Concern, Interests
from lichen.apps.activity.threads import Choice, choices_of
from lichen.apps.activity.updates import Update, newest_number, updates_of
from lichen.feed.message import FeedId, MsgId
from lichen.people.network import as_numbers
from lichen.sdk import (
    FactsView,
    FoldRow,
    Peer,
    SocialNetwork,
    Stored,
    believable_ms,
    decode_row,
    finish,
    network_of,
)
from lichen.store.log import link_mark
from lichen.store.views.base import IndexView
from lichen.store.views.intervals import Interval, count, without_interval

EVENTS_MAX = 5_000
"""The most events retained of each kind, the last received: about 3 MB."""
BATCH_MESSAGES = 1_000
"""The number of messages read at once. Up to this many new ones are read without the links view."""
RUN_BYTES_MAX = 1 << 20
"""The bytes of the owner's feed that are read at once."""
MOVED_MS_MIN = 3_600_000
"""The identity has migrated if its first message arrived this long after it was written."""

NUMBER = attrgetter("received_no")


class Event(msgspec.Struct, frozen=True, gc=False):
    """A message that concerns the owner, or an update."""

    received_no: int
    feed: FeedId
    shown_ms: float
    concern: Concern
    update: Update | None = None


class Cursor(msgspec.Struct, frozen=True):
    """How far somebody has looked: a ``received_no``, and the number of an update."""

    received_no: int = 0
    update_no: int = 0


class Inbox(msgspec.Struct, frozen=True):
    """The events of each kind, newest first, without hidden ones.

    ``newest_no``: how far the log was read. ``is_whole``: it was read without gaps. ``moved_ms``:
    when the identity migrated to this machine; 0 if it was created here.
    """

    events: Mapping[str, Sequence[Event]]
    newest_no: int
    is_whole: bool
    moved_ms: float
    newest_update_no: int = 0


class _Basis(msgspec.Struct, frozen=True):
    """The inputs of an inbox; it is updated when they change."""

    folded: tuple[Interval, ...]
    network: SocialNetwork
    facts_changes: int
    cuts: int

    def filters(self) -> object:
        """Return the inputs that decide which messages are hidden; follows are not among them."""
        return self.network.hidden, self.network.choices, self.cuts


class _OwnFeed:
    """The owner's messages, threads and gatherings; see ``Interests``."""

    def __init__(self) -> None:
        self.written: dict[MsgId, MsgId] = {}
        self.joined: dict[MsgId, float] = {}
        self.attended: dict[MsgId, float] = {}
        self.moved_ms = 0.0
        self._sequence = 0

    def read_new(self, peer: Peer) -> list[MsgId]:
        """Read the owner's new messages; return them and the threads or gatherings joined."""
        found, last = [], peer.log.received(peer.id)
        while run := peer.log.run(peer.id, self._sequence + 1, last, RUN_BYTES_MAX):
            for row in map(decode_row, run):
                if row.sequence == 1 and row.received_ms - row.timestamp > MOVED_MS_MIN:
                    self.moved_ms = row.received_ms
                thread = self.written[row.key] = rules.thread_of(row.key, row.content)
                found.append(row.key)
                if row.type == "post" and thread != row.key and thread not in self.joined:
                    self.joined[thread] = believable_ms(row.timestamp, row.received_ms)
                    found.append(thread)
                found += self._note_gathering(row)
            self._sequence = run[-1].sequence
        return found

    def _note_gathering(self, row: FoldRow) -> list[MsgId]:
        if row.type == GATHERING:
            self.attended[row.key] = 0
        elif answer := rules.answer_of(row.content, row.author):
            key, is_attending = answer
            if is_attending:
                self.attended.setdefault(key, believable_ms(row.timestamp, row.received_ms))
                return [key]
            if key not in self.written:
                self.attended.pop(key, None)
        return []


class _Collector:
    """Maintains the inbox of one peer. Not thread-safe."""

    def __init__(self, owner: FeedId) -> None:
        self.basis = _Basis((), SocialNetwork(owner), -1, -1)
        self._own = _OwnFeed()
        self._owner = owner
        self._reset({})

    def _reset(self, choices: Mapping[MsgId, Choice]) -> None:
        followed = {key: each.since_ms for key, each in choices.items() if each.state == FOLLOWED}
        self._choices = choices
        own = self._own
        self._interests = Interests(self._owner, own.written, own.joined, followed, own.attended)
        self._latest: dict[str, dict[tuple[FeedId, object], Event]] = {kind: {} for kind in KINDS}
        self._events: dict[str, Sequence[Event]] = dict.fromkeys(KINDS, ())

    def inbox(self) -> Inbox:
        """Return a snapshot of the events."""
        folded = self.basis.folded
        newest_no = folded[-1][1] if folded else 0
        return Inbox(dict(self._events), newest_no, count(folded) == newest_no, self._own.moved_ms)

    def collect(self, peer: Peer, basis: _Basis) -> None:
        """Update the events for a new basis."""
        before, self.basis = self.basis, basis
        seen, fresh = before.folded, basis.folded
        choices = self._choices if before.facts_changes == basis.facts_changes else choices_of(peer)
        if (before.filters(), self._choices) != (basis.filters(), choices):
            self._reset(choices)
            seen = ()
        # After a migration, the owner's feed can arrive later than the replies to it.
        self._add_linking(peer, self._own.read_new(peer), seen)
        for interval in seen:
            fresh = without_interval(fresh, interval)
        if count(fresh) <= BATCH_MESSAGES:
            self._add(peer, (each for interval in fresh for each in peer.log.between(*interval)))
        else:
            known = self._interests
            targets = {known.owner, *known.written, *known.joined, *known.followed, *known.attended}
            self._add_linking(peer, targets, fresh)

    def _add_linking(self, peer: Peer, targets: Collection[str], parts: Sequence[Interval]) -> None:
        """Add the messages in ``parts`` of the log that link to one of ``targets``."""
        if not targets or not parts:
            return
        rows = peer.views.read(
            "SELECT DISTINCT received_no FROM json_each(?) t CROSS JOIN links ON target = t.value"
            " WHERE received_no BETWEEN ? AND ? ORDER BY received_no",
            (as_numbers([*map(link_mark, targets)]), parts[0][0], parts[-1][1]),
        )
        linking = [number for (number,) in rows if isinstance(number, int)]
        numbers = [
            number
            for first, last in parts
            for number in linking[bisect_left(linking, first) : bisect_right(linking, last)]
        ]
        for start in range(0, len(numbers), BATCH_MESSAGES):
            self._add(peer, peer.log.at_numbers(numbers[start : start + BATCH_MESSAGES]))

    def _add(self, peer: Peer, messages: Iterable[Stored]) -> None:
        changed = set()
        for event in filter(None, map(self._event_of, messages)):
            if event.concern.kind == GATHERING and not _is_change(peer, event):
                continue
            latest, slot = self._latest[event.concern.kind], (event.feed, event.concern.topic)
            if slot not in latest or latest[slot].received_no < event.received_no:
                latest[slot] = event
                changed.add(event.concern.kind)
        for kind in changed:
            events = sorted(self._latest[kind].values(), key=NUMBER, reverse=True)
            for old in events[EVENTS_MAX:]:
                del self._latest[kind][old.feed, old.concern.topic]
            self._events[kind] = [
                each for each in events[:EVENTS_MAX] if not each.concern.is_withdrawn
            ]

    def _event_of(self, stored: Stored) -> Event | None:
        if stored.author == self._owner or stored.feed in self.basis.network.hidden:
            return None
        row = decode_row(stored)
        if isinstance(row.content, str):
            return None
        concern = rules.concern_of(row.key, row.content, row.received_ms, self._interests)
        if concern is None or self.basis.network.cause_of(row.author, row.content, concern.thread):
            return None
        shown_ms = believable_ms(row.timestamp, row.received_ms)
        return Event(row.received_no, row.author, shown_ms, concern)


def announcement_of(peer: Peer, key: MsgId | None) -> list[FoldRow]:
    """Return a gathering's first message and, if present, the next one with its details."""
    root = None if key is None else peer.log.get(key)
    if root is None or (first := decode_row(root)).type != GATHERING:
        return []
    following = peer.log.at(root.author, root.sequence + 1)
    second = None if following is None else decode_row(following)
    if second and isinstance(second.content, dict) and second.content.get("about") == key:
        return [first, second]
    return [first]


def _is_change(peer: Peer, event: Event) -> bool:
    """Return whether an event changes a gathering rather than announcing it."""
    first = announcement_of(peer, event.concern.subject)
    return bool(first) and event.received_no not in map(NUMBER, first)


_collectors: WeakKeyDictionary[asyncio.Lock, _Collector] = WeakKeyDictionary()
"""Keyed by the guarding lock, which all ``Peer`` objects of one running peer share."""


async def inbox_of(peer: Peer, *, shows_hidden: bool = False) -> Inbox:
    """Return the current inbox. The log is not read if nothing has changed."""
    await peer.folded(IndexView.name)
    await peer.private.folded(FactsView.name)
    # A page waits only briefly for its count. The work continues, so that the next page has it.
    return await finish(_collected(peer, shows_hidden))


async def _collected(peer: Peer, shows_hidden: bool) -> Inbox:
    lock = peer.lock("activity.hidden" if shows_hidden else "activity")
    async with lock:
        basis = _Basis(
            peer.views.folded(IndexView.name),
            SocialNetwork(peer.id) if shows_hidden else network_of(peer, peer.id),
            peer.private.views.changes(FactsView.name),
            peer.log.cuts,
        )
        # Removed while it works, so that a collector that fails halfway is not reused.
        collector = _collectors.pop(lock, None) or _Collector(peer.id)
        if collector.basis != basis:
            await asyncio.to_thread(collector.collect, peer, basis)
        _collectors[lock] = collector
        inbox = collector.inbox()
    updates = [
        Event(each.received_no, each.item.author, each.shown_ms, Concern(UPDATE), each)
        for each in await updates_of(peer)
    ]
    events = {**inbox.events, UPDATE: updates}
    return replace(inbox, events=events, newest_update_no=newest_number(peer))
