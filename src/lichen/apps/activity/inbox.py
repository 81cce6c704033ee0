"""An in-memory index of the messages that concern the owner.

This is not a view: a fold does not know the owner, so it would store a row for everybody's replies
and reactions. The first request finds the messages through the links view. Later ones read only the
parts of the log that were folded since, in any order.
"""

import asyncio
import heapq
from bisect import bisect_left, bisect_right
from collections import ChainMap
from collections.abc import Collection, Iterable, Mapping, Sequence
from weakref import WeakKeyDictionary

import msgspec
from msgspec.structs import replace

from lichen.apps.activity import rules
from lichen.apps.activity.events import NUMBER, Event, EventIndex
from lichen.apps.activity.rules import FOLLOWED, GATHERING, UPDATE, Concern, Interests
from lichen.apps.activity.threads import Choice, choices_of
from lichen.apps.activity.updates import newest_number, updates_of
from lichen.feed.content import contact_of
from lichen.feed.intervals import Interval, count, without_interval
from lichen.feed.marks import link_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.revisions import DELETIONS, original_of
from lichen.people.arrival import arrived_ms
from lichen.people.network import as_numbers
from lichen.sdk import (
    FOLLOWS,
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

BATCH_MESSAGES = 1_000
"""The number of messages read at once. Up to this many new ones are read without the links view."""
RUN_BYTES_MAX = 1 << 20
"""The bytes of the owner's feed that are read at once."""


class Cursor(msgspec.Struct, frozen=True):
    """How far somebody has looked: a ``received_no``, and the number of an update."""

    received_no: int = 0
    update_no: int = 0


class Inbox(msgspec.Struct, frozen=True):
    """The events of each kind, newest first, without hidden ones and requests.

    ``requests`` and ``senders``: see ``Sorted``. ``known_no``: how far the log reached when each
    person became known.
    ``newest_no``: how far the log was read. ``is_whole``: it was read without gaps. ``moved_ms``:
    when the identity migrated to this machine; 0 if it was created here.
    """

    events: Mapping[str, Sequence[Event]]
    newest_no: int
    is_whole: bool
    requests: Mapping[str, Sequence[Event]]
    senders: Mapping[FeedId, Mapping[str, Sequence[int]]]
    known_no: Mapping[FeedId, int]
    interests: Interests
    newest_update_no: int = 0
    moved_ms: float = 0

    def with_requests(self) -> Inbox:
        """Return a copy that has the requests among its events."""
        events = {
            kind: [*heapq.merge(each, self.requests[kind], key=NUMBER, reverse=True)]
            for kind, each in self.events.items()
        }
        return replace(self, events=events)


class _Basis(msgspec.Struct, frozen=True):
    """The inputs of an inbox; it is updated when they change."""

    folded: tuple[Interval, ...]
    network: SocialNetwork
    facts_changes: int
    cuts: int
    known: frozenset[FeedId] = frozenset()

    def filters(self) -> object:
        """Return the inputs that decide which messages are hidden; follows are not among them."""
        return self.network.hidden, self.network.choices, self.cuts


class _OwnFeed:
    """The owner's messages, threads and gatherings; see ``Interests``."""

    def __init__(self) -> None:
        self.written: dict[MsgId, MsgId] = {}
        self.joined: dict[MsgId, float] = {}
        self.attended: dict[MsgId, float] = {}
        self.records: set[MsgId] = set()
        self.follows: dict[FeedId, int] = {}
        """The ``received_no`` of each public follow."""
        self._sequence = 0

    def read_new(self, peer: Peer) -> list[MsgId]:
        """Read the owner's new messages; return them and the threads or gatherings joined."""
        found = []
        last = peer.log.received(peer.id)
        open_types = peer.home_types()
        while run := peer.log.run(peer.id, self._sequence + 1, last, RUN_BYTES_MAX):
            for row in map(decode_row, run):
                thread = self.written[row.key] = rules.thread_of(row.key, row.content)
                found.append(row.key)
                if row.type == "post" and thread != row.key and thread not in self.joined:
                    self.joined[thread] = believable_ms(row.timestamp, row.received_ms)
                    found.append(thread)
                found += self._note_gathering(row)
                found += self._note_record(row, open_types)
            self._sequence = run[-1].sequence
        return found

    def _note_record(self, row: FoldRow, open_types: Sequence[str]) -> list[MsgId]:
        """Update ``records`` and ``follows`` from a message, and return the ids that it deletes."""
        if rules.is_record(row.content, open_types):
            self.records.add(row.key)
        if isinstance(row.content, str):
            return []
        if row.type in DELETIONS and (deleted := original_of(row.content)):
            self.records.add(deleted)
            return [deleted]
        if contact := contact_of(row.author, 0, row.content):
            if contact.value == FOLLOWS:
                self.follows.setdefault(contact.target, row.received_no)
            else:
                self.follows.pop(contact.target, None)
        return []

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
        self._known_no: dict[FeedId, int] = {}
        self._reset({})

    def _reset(self, choices: Mapping[MsgId, Choice]) -> None:
        followed = {key: each.since_ms for key, each in choices.items() if each.state == FOLLOWED}
        self._choices = choices
        own = self._own
        self._interests = Interests(
            self._owner, own.written, own.joined, followed, own.attended, own.records
        )
        self._index = EventIndex()

    def inbox(self) -> Inbox:
        """Return a snapshot of the events."""
        folded = self.basis.folded
        newest_no = folded[-1][1] if folded else 0
        found = self._index.snapshot()
        return Inbox(
            found.activity,
            newest_no,
            count(folded) == newest_no,
            found.requests,
            found.senders,
            ChainMap(self._own.follows, self._known_no),
            self._interests,
        )

    def collect(self, peer: Peer, basis: _Basis) -> None:
        """Update the events for a new basis."""
        before, self.basis = self.basis, basis
        seen = before.folded
        fresh = basis.folded
        self._known_no |= dict.fromkeys(basis.known - before.known, seen[-1][1] if seen else 0)
        choices = self._choices if before.facts_changes == basis.facts_changes else choices_of(peer)
        if (before.filters(), self._choices) != (basis.filters(), choices):
            self._reset(choices)
            seen = ()
        # After a migration, the owner's feed can arrive later than the replies to it.
        self._add_linking(peer, self._own.read_new(peer), seen)
        if changed := before.known ^ basis.known:
            self._add_numbered(peer, self._index.remove(changed))
        for interval in seen:
            fresh = without_interval(fresh, interval)
        if count(fresh) <= BATCH_MESSAGES:
            self._add(peer, (each for interval in fresh for each in peer.log.between(*interval)))
        else:
            known = self._interests
            targets = {known.owner, *known.written, *known.joined, *known.followed, *known.attended}
            self._add_linking(peer, targets, fresh)
        self._index.snapshot()  # here, because it can take long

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
        self._add_numbered(peer, numbers)

    def _add_numbered(self, peer: Peer, numbers: Sequence[int]) -> None:
        for start in range(0, len(numbers), BATCH_MESSAGES):
            self._add(peer, peer.log.at_numbers(numbers[start : start + BATCH_MESSAGES]))

    def _add(self, peer: Peer, messages: Iterable[Stored]) -> None:
        found = (event_of(each, self._interests, self.basis.network) for each in messages)
        self._index.add(filter(None, (self._judged(peer, each) for each in found if each)))

    def _judged(self, peer: Peer, event: Event) -> Event | None:
        """Return an event with ``is_request`` set; None if it only announces a new gathering."""
        concern = event.concern
        if concern.kind == GATHERING:
            first = announcement_of(peer, concern.subject)
            if not first or event.received_no in map(NUMBER, first):
                return None
            concern = replace(concern, is_answer=event.feed == first[0].author)
        return replace(event, is_request=rules.is_request(event.feed, concern, self.basis.known))


def event_of(stored: Stored, interests: Interests, network: SocialNetwork) -> Event | None:
    """Return the event of a message; None if it is hidden or does not concern the owner."""
    if stored.author == interests.owner or stored.feed in network.hidden:
        return None
    row = decode_row(stored)
    if isinstance(row.content, str):
        return None
    concern = rules.concern_of(row.key, row.content, row.received_ms, interests)
    if concern is None or network.cause_of(row.author, row.content, concern.thread):
        return None
    return Event(
        row.received_no, row.author, believable_ms(row.timestamp, row.received_ms), concern
    )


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


_collectors: WeakKeyDictionary[asyncio.Lock, _Collector] = WeakKeyDictionary()
"""Keyed by the guarding lock, which all ``Peer`` objects of one running peer share."""


async def inbox_of(peer: Peer, *, shows_hidden: bool = False) -> Inbox:
    """Return the current inbox. The log is not read if nothing has changed."""
    await peer.folded("index", "revisions")
    await peer.private.folded(FactsView.name)
    # A page waits only briefly for its count. The work continues, so that the next page has it.
    return await finish(_collected(peer, shows_hidden))


async def _collected(peer: Peer, shows_hidden: bool) -> Inbox:
    lock = peer.lock("activity.hidden" if shows_hidden else "activity")
    async with lock:
        basis = _Basis(
            peer.views.folded("index"),
            SocialNetwork(peer.id) if shows_hidden else network_of(peer, peer.id),
            peer.private.views.changes(FactsView.name),
            peer.log.cuts,
            # Requests omits hidden people, so this is the place to see what they sent.
            peer.known() | network_of(peer, peer.id).hidden if shows_hidden else peer.known(),
        )
        # Removed while it works, so that a collector that fails halfway is not reused.
        collector = _collectors.pop(lock, None) or _Collector(peer.id)
        if collector.basis != basis:
            await asyncio.to_thread(collector.collect, peer, basis)
        _collectors[lock] = collector
        inbox = collector.inbox()
    updates = [
        Event(
            each.received_no,
            each.item.author,
            each.shown_ms,
            Concern(UPDATE),
            each,
            each.item.is_request,
        )
        for each in await updates_of(peer)
    ]
    return replace(
        inbox,
        moved_ms=arrived_ms(peer),
        events={**inbox.events, UPDATE: [each for each in updates if not each.is_request]},
        requests={**inbox.requests, UPDATE: [each for each in updates if each.is_request]},
        newest_update_no=newest_number(peer),
    )
