"""The state of one ebt.replicate call.

Each feed has a slot: whether the peer wants messages, whether we ask for them, and how many were
sent. The peer's claims are stored separately, because they outlive the session as its clock.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from math import inf

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.notes import encode_note
from lichen.gossip.exchange.refusals import Refusals
from lichen.gossip.limits import BROKEN_PROMISES_MAX

NOT_NOTED = -1
"""``Slot.sent`` before the peer's first note for the feed."""


class Slot(msgspec.Struct, gc=False):
    """The state of one feed. Small and not tracked by the GC, as simulations have millions."""

    wants: bool = False
    """The peer's last note was even: send what follows ``sent``."""
    sent: int = NOT_NOTED
    is_asked: bool = False
    """Our last note was even: this peer is the feed's source."""
    is_refused: bool = False
    """The peer sent invalid messages, so this feed is not accepted from it."""
    has_grown: bool = False
    """The feed grew while our first note was unanswered, and the peer was not told."""
    had_none: bool = False
    """The peer has noted that it has no message of the feed, and has sent no new one since."""
    broken: int = 0
    """Consecutive times that the peer did not send what it claimed."""
    asked_at: float = 0.0
    heard_at: float = 0.0
    """When the peer last sent a new message, or announced one while it was not the source."""
    resync_at: float = 0.0


@dataclass(slots=True, eq=False, repr=False)  # assigning to a struct is slower
class EbtSession:
    """One side of an ebt.replicate call."""

    connection: ConnectionId
    peer: FeedId
    call: int
    _dirty: dict[ConnectionId, None]
    has_heard: bool = False
    """The peer's first notes have arrived."""
    announces: bool = False
    """The peer has shown that it sends further notes when it gets messages."""
    is_member: bool = False
    """The peer is hosted here. It gets notes only of the feeds that it has noted itself."""
    is_mute: bool = False
    """The peer is assumed to send no notes after its first (``selection.mute``)."""
    unasked: dict[FeedId, None] = field(default_factory=dict)
    """Feeds that a mute peer is not asked for at present."""
    on_unasked: Callable[[], None] = lambda: None
    """Called when a feed is added to ``unasked``."""
    unconfirmed: dict[FeedId, int] = field(default_factory=dict)
    """The last message of each feed that a mute peer has sent since our last notes."""
    started_at: float = 0.0
    arriving_at: float = -inf
    """When a part of an item last came."""
    lag_s: float = 0.0
    """How long the first notes took, if they came in parts: ours may take as long."""
    has_spoken: bool = False
    """Our first notes are written (perhaps not sent yet)."""
    has_sent_messages: bool = False
    must_note: bool = False
    """The next notes go out even when there are none."""
    heard_at: float = 0.0
    heard_count: int = 0
    """Notes and messages received, so that an unchanged clock is not saved again."""
    saved_feeds: int = 0
    """How many feeds the peer had when its clock was last saved, at ``saved_at``."""
    saved_at: float = -inf
    backlog_at: float = 0.0
    """When the peer last sent a message that it had claimed before."""
    recent_count: int = 0
    """Messages that the peer had claimed before and has sent since the last rebalancing."""
    misses: int = 0
    """Times that the peer was asked in vain, for any feed, since it last sent a new message."""
    precedence: int = 0
    """2 if the peer is followed, else 1 if we dialled it, as of the last check for stalls."""
    claims: dict[FeedId, int] = field(default_factory=dict)
    refusals: Refusals = field(default_factory=Refusals)
    """What is known of the feeds whose claim is -1."""
    slots: dict[FeedId, Slot] = field(default_factory=dict)
    unsaved: dict[FeedId, None] = field(default_factory=dict)
    """Feeds omitted from the saved clock.

    Either the peer sent invalid messages of them, or we declined them earlier on this call and
    it may have missed the retraction.
    """
    declined: dict[FeedId, int] = field(default_factory=dict)
    """Feeds that we answered with -1, with the peer's note."""
    notes: dict[FeedId, int] = field(default_factory=dict)
    """Notes to send, merged while the buffer is full."""
    going: FeedId | None = None
    """The feed being sent. Feeds are sent whole, because users read feed by feed."""
    ready: dict[FeedId, None] = field(default_factory=dict)
    """The feeds to send after ``going``, in order of request: a peer notes its nearest first."""
    fresh: dict[FeedId, None] = field(default_factory=dict)
    """Feeds with a few new messages. Every other run is taken from these."""
    _was_fresh: bool = False

    @property
    def is_doubted(self) -> bool:
        """Return whether the peer was asked in vain so often that any other is preferred."""
        return self.misses >= BROKEN_PROMISES_MAX

    def can_send(self, feed: FeedId, sequence: int) -> bool:
        """Return whether the peer claims a feed up to a sequence, and is believed."""
        if self.claims.get(feed, -1) < sequence:
            return False
        slot = self.slots.get(feed)
        return slot is not None and not slot.is_refused and slot.broken < BROKEN_PROMISES_MAX

    def note(self, feed: FeedId, sequence: int, *, receives: bool) -> None:
        """Queue a note."""
        if self.is_mute:
            self._note_to_mute(feed, receives=receives)
        self.notes[feed] = encode_note(sequence, receives=receives)
        self._dirty[self.connection] = None

    def _note_to_mute(self, feed: FeedId, *, receives: bool) -> None:
        """Confirm received messages: on any note, go-ssb resends every feed from its last note."""
        for other_feed, sequence in self.unconfirmed.items():
            if other_feed not in self.unasked:
                self.notes.setdefault(other_feed, encode_note(sequence, receives=True))
        self.unconfirmed.clear()
        if receives:
            self.unasked.pop(feed, None)
        else:
            self.unasked[feed] = None
            self.on_unasked()

    def make_ready(self, feed: FeedId) -> None:
        """Queue a feed for sending."""
        self.ready[feed] = None
        self._dirty[self.connection] = None

    def make_fresh(self, feed: FeedId) -> None:
        """Queue the new messages of a feed ahead of any backlog."""
        self.fresh[feed] = None
        self._dirty[self.connection] = None

    def go_on(self, feed: FeedId) -> None:
        """Continue with a feed before starting another."""
        if self.going not in (None, feed):
            self.make_ready(feed)
        else:
            self.going = feed
            self._dirty[self.connection] = None

    @property
    def is_ready(self) -> bool:
        """Whether there is a feed to send from."""
        return bool(self.ready or self.fresh or self.going)

    def take_ready(self) -> FeedId:
        """Pop the feed to send the next run from. Requires ``is_ready``."""
        rest = self.going is not None or bool(self.ready)
        self._was_fresh = bool(self.fresh) and not (self._was_fresh and rest)
        if not self._was_fresh and self.going is not None:
            feed, self.going = self.going, None
            return feed
        queue = self.fresh if self._was_fresh else self.ready
        feed = next(iter(queue))
        del queue[feed]
        return feed

    def drop_ready(self, feed: FeedId) -> None:
        """Send nothing more of a feed."""
        self.ready.pop(feed, None)
        self.fresh.pop(feed, None)
        if self.going == feed:
            self.going = None

    def mark_dirty(self) -> None:
        """Schedule a flush at the end of this event."""
        self._dirty[self.connection] = None

    def decline(self, feed: FeedId) -> None:
        """Decline a feed with a -1 note, and retain what the peer had noted."""
        slot = self.slots.pop(feed, None)
        claim = self.claims.pop(feed, NOT_NOTED)
        self.drop_ready(feed)
        self.unsaved.pop(feed, None)
        wants = slot is not None and slot.wants
        self.declined[feed] = encode_note(claim, receives=wants)
        self.note(feed, -1, receives=False)
