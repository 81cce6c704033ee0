"""The inbox: an in-memory index of the messages that concern the owner of this peer.

``inbox_of`` returns it to the pages, the methods and the notifications. ``rules`` decides whether a
message concerns the owner, which makes it an *event*. An event is a *request* if it comes unasked
from somebody who is not *known*: not followed, and in none of the owner's circles or groups.
*Updates* are the items of other apps, and are added afresh on every call.

A *view* is a set of tables that is *folded* (built) from the log. The inbox is not a view: a fold
does not know the owner, so it would store a row for everybody's replies and reactions. In a large
log, the first call finds the messages through the table ``links`` of the view "index". Later calls
read only the parts of the log that were folded since, in any order. A ``received_no`` is a position
in the log.

Messages that the owner hides, by a block or mute, are left out as they are read. So the index is
built again when those choices change.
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
from lichen.apps.activity.events import Event, EventIndex, received_no_of
from lichen.apps.activity.rules import FOLLOW, FOLLOWED, GATHERING, UPDATE, Concern, Interests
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
    """How far a page or the notifications have got. Whatever lies beyond it is new."""

    received_no: int = 0
    update_no: int = 0
    """The number of the last update seen. Updates can appear without a message."""


class Inbox(msgspec.Struct, frozen=True):
    """What concerns the owner at one moment."""

    events: Mapping[str, Sequence[Event]]
    """By kind, the events that are neither hidden nor requests, newest first."""
    newest_no: int
    """The ``received_no`` up to which the log was read."""
    is_whole: bool
    """The log was read up to ``newest_no`` without gaps. A view can be folded in any order."""
    requests: Mapping[str, Sequence[Event]]
    """By kind, the newest requests."""
    senders: Mapping[FeedId, Mapping[str, Sequence[int]]]
    """By person and kind, the ``received_no`` of every request, newest first, without updates."""
    known_no: Mapping[FeedId, int]
    """By person, the ``received_no`` up to which their messages do not notify.

    It is that of the owner's public follow, or else how far the log was read when the person became
    known. The latter is not stored, so it is 0 for those who were known at the first call.
    """
    interests: Interests
    newest_update_no: int = 0
    moved_ms: float = 0
    """When the identity was imported or came back from peers; 0 if it was created here.

    Older events count as read.
    """

    def with_requests(self) -> Inbox:
        """Return a copy that has the requests among its events."""
        events = {
            kind: [*heapq.merge(kind_events, self.requests[kind], key=received_no_of, reverse=True)]
            for kind, kind_events in self.events.items()
        }
        return replace(self, events=events)


class _Basis(msgspec.Struct, frozen=True):
    """The inputs of an inbox. The inbox is updated when they change."""

    folded: tuple[Interval, ...]
    """The parts of the log that the view "index" covers, each as first and last ``received_no``."""
    network: SocialNetwork
    facts_changes: int
    """A counter of changes to the owner's private facts, which include the followed threads."""
    cuts: int
    """How often a feed was truncated, which may have removed the message of an event."""
    known: frozenset[FeedId] = frozenset()

    def filters(self) -> object:
        """Return the inputs that decide which messages are left out; follows are not among them."""
        return self.network.hidden, self.network.choices, self.network.successors, self.cuts


class _OwnFeed:
    """Reads the owner's feed into the collections that ``rules.Interests`` describes.

    ``Interests`` refers to these very objects, so they are changed in place.
    """

    def __init__(self) -> None:
        self.written: dict[MsgId, MsgId] = {}
        self.joined: dict[MsgId, float] = {}
        self.attended: dict[MsgId, float] = {}
        self.records: set[MsgId] = set()
        self.follows: dict[FeedId, int] = {}
        """For each person whom the owner follows publicly, the ``received_no`` of the follow."""
        self._sequence = 0
        """The last of the owner's messages that was read."""

    def read_new(self, peer: Peer) -> list[MsgId]:
        """Read the owner's new messages, and return the ids whose answers must be judged again.

        These are the messages themselves, the threads and gatherings that they join, and what they
        delete.
        """
        target_ids = []
        last_sequence = peer.log.received(peer.id)
        open_types = peer.home_types()
        while run := peer.log.run(peer.id, self._sequence + 1, last_sequence, RUN_BYTES_MAX):
            for row in map(decode_row, run):
                thread = self.written[row.key] = rules.thread_of(row.key, row.content)
                target_ids.append(row.key)
                if row.type == "post" and thread != row.key and thread not in self.joined:
                    self.joined[thread] = believable_ms(row.timestamp, row.received_ms)
                    target_ids.append(thread)
                target_ids += self._note_gathering(row)
                target_ids += self._note_record(row, open_types)
            self._sequence = run[-1].sequence
        return target_ids

    def _note_record(self, row: FoldRow, open_types: Sequence[str]) -> list[MsgId]:
        """Update ``records`` and ``follows`` from a message, and return the ids that it deletes."""
        if rules.is_record(row.content, open_types):
            self.records.add(row.key)
        if isinstance(row.content, str):
            return []
        if row.type in DELETIONS and (deleted_id := original_of(row.content)):
            # A deleted post invites no more answers, so those of strangers become requests.
            self.records.add(deleted_id)
            return [deleted_id]
        if contact := contact_of(row.author, sequence=0, content=row.content):
            if contact.value == FOLLOWS:
                self.follows.setdefault(contact.target, row.received_no)
            else:
                self.follows.pop(contact.target, None)
        return []

    def _note_gathering(self, row: FoldRow) -> list[MsgId]:
        """Update ``attended`` from a message, and return the gathering that it agrees to attend."""
        if row.type == GATHERING:
            self.attended[row.key] = 0  # the host attends from the start
        elif attendance := rules.attendance_of(row.content, row.author):
            gathering_id, is_attending = attendance
            if is_attending:
                self.attended.setdefault(
                    gathering_id, believable_ms(row.timestamp, row.received_ms)
                )
                return [gathering_id]
            # The host still hears of changes to their own gathering after declining.
            if gathering_id not in self.written:
                self.attended.pop(gathering_id, None)
        return []


class _Collector:
    """Maintains the inbox of one peer. Not thread-safe."""

    def __init__(self, owner: FeedId) -> None:
        # No real basis has negative counters, so the first call collects.
        self.basis = _Basis((), SocialNetwork(owner), -1, -1)
        self._own_feed = _OwnFeed()
        self._owner = owner
        self._known_no: dict[FeedId, int] = {}
        self._reset({})

    def _reset(self, choices: Mapping[MsgId, Choice]) -> None:
        """Begin an empty index, for these choices of followed and muted threads."""
        followed = {
            key: choice.since_ms for key, choice in choices.items() if choice.state == FOLLOWED
        }
        self._choices = choices
        own_feed = self._own_feed
        self._interests = Interests(
            owner=self._owner,
            written=own_feed.written,
            joined=own_feed.joined,
            followed=followed,
            attended=own_feed.attended,
            records=own_feed.records,
        )
        self._index = EventIndex()

    def inbox(self) -> Inbox:
        """Return a snapshot of the events."""
        folded = self.basis.folded
        newest_no = folded[-1][1] if folded else 0
        snapshot = self._index.snapshot()
        return Inbox(
            events=snapshot.activity,
            newest_no=newest_no,
            is_whole=count(folded) == newest_no,
            requests=snapshot.requests,
            senders=snapshot.senders,
            # A public follow comes first. Its position is in the log, so it survives a restart.
            known_no=ChainMap(self._own_feed.follows, self._known_no),
            interests=self._interests,
        )

    def collect(self, peer: Peer, basis: _Basis) -> None:
        """Update the events for a new basis. It reads the log, so call it in a thread."""
        before = self.basis
        self.basis = basis
        read_parts = before.folded
        unread_parts = basis.folded
        read_to_no = read_parts[-1][1] if read_parts else 0
        self._known_no |= dict.fromkeys(basis.known - before.known, read_to_no)
        choices = self._choices if before.facts_changes == basis.facts_changes else choices_of(peer)
        if (before.filters(), self._choices) != (basis.filters(), choices):
            self._reset(choices)
            read_parts = ()
        # After a migration, the owner's feed can arrive later than the replies to it. So the parts
        # that were read before are searched for links to what is new in that feed.
        self._add_linking(peer, self._own_feed.read_new(peer), read_parts)
        # The messages of somebody who has become known or unknown move between Requests and
        # Activity.
        if changed_people := before.known ^ basis.known:
            self._add_at_numbers(peer, self._index.remove(changed_people))
        for interval in read_parts:
            unread_parts = without_interval(unread_parts, interval)
        if count(unread_parts) <= BATCH_MESSAGES:
            messages = (stored for part in unread_parts for stored in peer.log.between(*part))
            self._add(peer, messages)
        else:
            interests = self._interests
            targets = {
                interests.owner,
                *interests.written,
                *interests.joined,
                *interests.followed,
                *interests.attended,
            }
            self._add_linking(peer, targets, unread_parts)
        # A snapshot after many changes can take long. Take it in this thread, so that ``inbox``
        # does not hold up the event loop.
        self._index.snapshot()

    def _add_linking(self, peer: Peer, targets: Collection[str], parts: Sequence[Interval]) -> None:
        """Add the messages in ``parts`` of the log that link to one of ``targets``."""
        if not targets or not parts:
            return
        # The table holds a short hash of each link's target, its ``link_mark``.
        rows = peer.views.read(
            "SELECT DISTINCT received_no FROM json_each(?) t CROSS JOIN links ON target = t.value"
            " WHERE received_no BETWEEN ? AND ? ORDER BY received_no",
            (as_numbers([*map(link_mark, targets)]), parts[0][0], parts[-1][1]),
        )
        linking = [number for (number,) in rows if isinstance(number, int)]
        # The query has also covered the gaps between the parts.
        numbers = [
            number
            for first, last in parts
            for number in linking[bisect_left(linking, first) : bisect_right(linking, last)]
        ]
        self._add_at_numbers(peer, numbers)

    def _add_at_numbers(self, peer: Peer, numbers: Sequence[int]) -> None:
        for start in range(0, len(numbers), BATCH_MESSAGES):
            self._add(peer, peer.log.at_numbers(numbers[start : start + BATCH_MESSAGES]))

    def _add(self, peer: Peer, messages: Iterable[Stored]) -> None:
        events = (event_of(stored, self._interests, self.basis.network) for stored in messages)
        self._index.add(filter(None, (self._classify(peer, event) for event in events if event)))

    def _classify(self, peer: Peer, event: Event) -> Event | None:
        """Return an event with ``is_request`` set.

        None for a change to a gathering that is not stored, or that is part of its announcement.
        """
        concern = event.concern
        if concern.kind == GATHERING:
            announcement = announcement_of(peer, concern.subject)
            if not announcement or event.received_no in map(received_no_of, announcement):
                return None
            # Anybody can write a change. An unknown person's is a request unless they are the host.
            concern = replace(concern, is_answer=event.feed == announcement[0].author)
        return replace(event, is_request=rules.is_request(event.feed, concern, self.basis.known))


def event_of(stored: Stored, interests: Interests, network: SocialNetwork) -> Event | None:
    """Return the event of a message; None if it is hidden or does not concern the owner."""
    if stored.author == interests.owner or stored.author in network.hidden:
        return None
    row = decode_row(stored)
    # The content of a private message is a string. Those reach Activity as updates, if at all.
    if isinstance(row.content, str):
        return None
    concern = rules.concern_of(row.key, row.content, row.received_ms, interests)
    if concern is None or network.cause_of(row.author, row.content, concern.thread):
        return None
    # After a move that the owner has accepted, the old key's follow would look like a stranger's.
    if concern.kind == FOLLOW and row.author in network.successors:
        return None
    return Event(
        row.received_no, row.author, believable_ms(row.timestamp, row.received_ms), concern
    )


def announcement_of(peer: Peer, key: MsgId | None) -> list[FoldRow]:
    """Return a gathering's first message and, if present, the next one with its details.

    The list is empty if ``key`` names no stored gathering.
    """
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
    """Return the current inbox. The log is not read if nothing has changed.

    With ``shows_hidden`` it includes what the owner hides. That inbox has an index of its own.
    """
    await peer.folded("index", "revisions")
    await peer.private.folded(FactsView.name)
    # A page waits only briefly for its count. The work continues, so that the next page has it.
    return await finish(_collect_inbox(peer, shows_hidden=shows_hidden))


async def _collect_inbox(peer: Peer, *, shows_hidden: bool) -> Inbox:
    lock = peer.lock("activity.hidden" if shows_hidden else "activity")
    async with lock:
        basis = _current_basis(peer, shows_hidden=shows_hidden)
        # Removed while it works, so that a collector that fails halfway is not reused.
        collector = _collectors.pop(lock, None) or _Collector(peer.id)
        if collector.basis != basis:
            await asyncio.to_thread(collector.collect, peer, basis)
        _collectors[lock] = collector
        inbox = collector.inbox()
    update_events = [
        Event(
            received_no=update.received_no,
            feed=update.item.author,
            shown_ms=update.shown_ms,
            concern=Concern(UPDATE),
            update=update,
            is_request=update.item.is_request,
        )
        for update in await updates_of(peer)
    ]
    return replace(
        inbox,
        moved_ms=arrived_ms(peer),
        events={**inbox.events, UPDATE: [e for e in update_events if not e.is_request]},
        requests={**inbox.requests, UPDATE: [e for e in update_events if e.is_request]},
        newest_update_no=newest_number(peer),
    )


def _current_basis(peer: Peer, *, shows_hidden: bool) -> _Basis:
    return _Basis(
        folded=peer.views.folded("index"),
        # An empty network hides nothing.
        network=SocialNetwork(peer.id) if shows_hidden else network_of(peer, peer.id),
        facts_changes=peer.private.views.changes(FactsView.name),
        cuts=peer.log.cuts,
        # Requests omits hidden people. They count as known here, so that what they sent is shown.
        known=(peer.known() | network_of(peer, peer.id).hidden) if shows_hidden else peer.known(),
    )
