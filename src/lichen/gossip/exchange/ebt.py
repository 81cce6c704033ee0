"""Epidemic broadcast trees (EBT), version 3: the notes and messages to send in response to input.

The behaviour is that of epidemic-broadcast-trees (``events.js``) and ssb-ebt. The side that was
dialled sends its notes first. Feeds that the peer had in full at the end of its last session are
omitted, unless they are to be compared. Messages are sent if the peer asked for them, and announced
otherwise. A feed is exchanged only if we replicate it and its author does not block the peer, or
else up to its ``Replication.limit``. Only audited messages are sent, or noted to peers other than
the feed's source.

This module sends nothing: notes and ready feeds accumulate in the sessions, which ``dirty`` lists.
Messages of feeds that were never negotiated are refused.
"""

from collections.abc import Iterable, Mapping
from enum import Enum

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.notes import Note, decode_note, encode_note
from lichen.gossip.exchange.replication import Replication
from lichen.gossip.exchange.selection.fastest import FastestSource
from lichen.gossip.exchange.selection.mute import unasked_feeds
from lichen.gossip.exchange.selection.spares import Spares
from lichen.gossip.exchange.slots import NOT_NOTED, EbtSession, Slot
from lichen.gossip.exchange.sources import Sources
from lichen.gossip.limits import (
    COMPARED_FEEDS_MAX,
    MESSAGES_RUN_MAX,
    RESYNC_S_MIN,
    UNKNOWN_FEEDS_MAX,
)
from lichen.gossip.ports import Log


class Verdict(Enum):
    """What to do with a received message."""

    TAKE = "take"
    DUPLICATE = "duplicate"
    NOT_ASKED = "not asked"


class Ebt:
    """The EBT sessions of one node, for the classic feed format."""

    __slots__ = (
        "_compared",
        "_log",
        "_own",
        "_replication",
        "confidants",
        "dirty",
        "fastest",
        "is_guarded",
        "own_returned",
        "sessions",
        "sources",
        "spares",
    )

    def __init__(self, own: FeedId, log: Log, replication: Replication) -> None:
        self._own = own
        self._log = log
        self._replication = replication
        self.sessions: dict[ConnectionId, EbtSession] = {}
        self.dirty: dict[ConnectionId, None] = {}
        """Sessions with notes or messages to send."""
        self.sources = Sources(log, replication, self.sessions)
        self.fastest = FastestSource(log, self.sources)
        self.spares = Spares(log, self.sources, self.sessions)
        self._compared: dict[FeedId, None] = {}
        self.confidants: set[FeedId] = set()
        self.is_guarded = False
        """The publishing guard is up.

        The own feed is then withheld, and is noted even to peers that seem current.
        """
        self.own_returned = 0
        """``OwnFeed.returned``, up to which fellows get the own feed despite the guard."""

    def open(
        self,
        connection: ConnectionId,
        peer: FeedId,
        call: int,
        *,
        is_client: bool,
        saved_clock: Mapping[FeedId, int],
        now: float,
    ) -> EbtSession:
        """Start a session. If the peer made the call, the caller must then ``introduce`` us."""
        session = EbtSession(connection, peer, call, self.dirty)
        session.started_at = now
        if peer in self._replication.hosting.running:
            session.announces = True
            session.is_member = not is_client
        for feed, claim in saved_clock.items():
            if not self._replication.is_shared(feed, peer):
                continue
            session.claims[feed] = max(claim, -1)
            if claim < 0:
                session.refusals.saved[feed] = claim
        self.sessions[connection] = session
        return session

    def close(self, connection: ConnectionId, now: float) -> dict[FeedId, int]:
        """End a session, hand its feeds over to other peers, and return the peer's clock."""
        session = self.sessions.pop(connection)
        self.dirty.pop(connection, None)
        clock = self.clock_of(session)
        for feed, slot in session.slots.items():
            if not self.sources.release(session, feed):
                continue
            if feed in self.sources.behind and self.sources.hand_over(feed, connection, now):
                continue
            if slot.heard_at:
                self.sources.hand_over_idle(feed, now)
        return clock

    def clock_of(self, session: EbtSession) -> dict[FeedId, int]:
        """Return the clock to save for a peer: its claims on the feeds that we exchange.

        A feed that we declined is omitted, so that it is noted again if it is exchanged later. So
        is one that we declined temporarily: if our retraction was lost, the peer remembers the
        refusal, and neither side would ever mention the feed again.

        A peer that may be mute omits the feeds that it was asked not to send. Such a feed is saved
        as being behind, so that we do not omit it too.
        """
        clock = session.claims.copy()
        for feed, refusal in session.refusals.saved.items():
            if clock.get(feed) == -1:
                clock[feed] = refusal
        if not session.announces:
            for feed in unasked_feeds(session):
                if clock.get(feed, 0) > 0:
                    clock[feed] = max(0, min(clock[feed], self._log.received(feed)) - 1)
        for feed in session.unsaved:
            clock.pop(feed, None)
        return clock

    def introduce(self, session: EbtSession, now: float) -> None:
        """Queue our first notes, unless that was done."""
        if session.has_spoken:
            return
        session.has_spoken = session.must_note = True
        session.mark_dirty()
        if session.is_member:
            return
        received = self._log.received
        audited = self._log.audited
        may_ask = self.sources.may_ask
        claims = session.claims
        slots = session.slots
        notes = session.notes
        blocked_by = self._replication.blocked_by.get(session.peer, {})
        for feed in self._replication.wanted:
            if feed in blocked_by:
                continue
            claim = claims.get(feed, 0)
            own = received(feed)
            is_known = claim == own and own > 0 and not self._is_compared_with(session, feed)
            if feed == self._own and self.is_guarded:
                is_known = False
            elif claim == -1:
                self._remind(session, feed)
                if feed == self._own:
                    # Even without new messages, since a peer that declines it gives no receipt.
                    session.note(feed, self.notable(feed, session.peer), receives=False)
                continue
            if not is_known:
                slots[feed] = Slot()
                if may_ask(session, feed):
                    self.sources.ask(session, feed, now)
                else:
                    notes[feed] = encode_note(audited(feed), receives=False)
            if claim > own:
                self.sources.behind[feed] = None

    def _remind(self, session: EbtSession, feed: FeedId) -> None:
        """Note a feed that the peer has declined, if a reminder is due (``refusals.py``)."""
        slot = session.slots.get(feed)
        if session.is_member or (slot is not None and slot.is_refused):
            return
        if not session.has_spoken or not self._replication.is_shared(feed, session.peer):
            return
        length = self.notable(feed, session.peer)
        if session.refusals.take_reminder(feed, length):
            session.note(feed, length, receives=False)

    def _is_compared(self, feed: FeedId) -> bool:
        return feed in self._compared or feed in self._replication.fellows

    def _is_compared_with(self, session: EbtSession, feed: FeedId) -> bool:
        """Return whether to note an unchanged feed, which marks its author as a fellow member."""
        hosting = self._replication.hosting
        if feed in hosting.contacts and hosting.is_compared_with(feed, session.peer):
            return True
        if not self._is_compared(feed):
            return False
        is_public = self._replication.fellows.get(feed, not self._replication.is_member(feed))
        return is_public or session.peer == feed or session.peer in self.confidants

    def compare(self, feeds: Iterable[FeedId], now: float) -> None:
        """Note feeds in every later session, like those of fellows, and in the open ones."""
        new = {feed: None for feed in feeds if not self._is_compared(feed)}
        self._compared = dict.fromkeys([*self._compared, *new][-COMPARED_FEEDS_MAX:])
        self.note_omitted(new, now)

    def note_omitted(self, feeds: Iterable[FeedId], now: float) -> None:
        """Note these feeds in the sessions that have omitted them, so that the peers answer."""
        # A hosted member has had a note of every feed that it has noted, and gets no others.
        sessions = [session for session in self.sessions.values() if not session.is_member]
        for feed in feeds:
            for session in sessions:
                if feed in session.slots:
                    continue
                is_due = session.claims.get(feed, -1) >= 0 and self._is_compared_with(session, feed)
                if is_due and self._join(session, feed) and self.sources.may_ask(session, feed):
                    self.sources.ask(session, feed, now)

    def receive_notes(self, session: EbtSession, members: Mapping[str, object], now: float) -> None:
        """Handle an object of notes."""
        session.has_heard = True
        session.heard_count += 1
        self.introduce(session, now)
        blocked_by = self._replication.blocked_by.get(session.peer, {})
        wanted = self._replication.wanted
        for name, value in members.items():
            feed = FeedId(name)
            known = wanted.get(feed)
            if known is not None and known not in blocked_by:
                self._receive_note(session, known, decode_note(value), now)
            elif feed in session.declined:
                session.declined[feed] = _as_number(decode_note(value))
            elif len(session.declined) < UNKNOWN_FEEDS_MAX and is_feed_id(name):
                note = _as_number(decode_note(value))
                session.declined[feed] = note
                if note != -1:
                    session.note(feed, -1, receives=False)

    def _receive_note(self, session: EbtSession, feed: FeedId, note: Note, now: float) -> None:
        sequence = note.sequence if note.replicates and note.sequence >= 0 else -1
        before = session.claims.get(feed, -1)
        # A lower claim is believed too, since the peer may have lost messages.
        claim = session.claims[feed] = sequence
        own = self._log.received(feed)
        audited = self._log.audited(feed)
        slot = session.slots.get(feed)
        if sequence < 0:
            self._receive_refusal(session, feed, audited, now)
            return
        if before == -1:
            session.refusals.forget(feed)
        if slot is None:
            slot = session.slots[feed] = Slot()
            if own <= claim and self.sources.is_free(feed):
                self.sources.ask(session, feed, now)
            elif own >= claim or not self.sources.offer(session, feed, claim, now):
                session.note(feed, audited, receives=False)
        elif slot.is_refused:
            return
        elif not slot.is_asked:
            if claim > before and slot.sent != NOT_NOTED:
                slot.heard_at = now
            if claim > own:
                self.sources.offer(session, feed, claim, now)
        if claim > own:
            self.sources.behind[feed] = None
            if not slot.is_asked:
                self.fastest.on_announced(session, feed, now)
        slot.wants = note.receives
        slot.sent = sequence
        if sequence == 0:
            slot.had_none = True
        if claim < own and audited < own and slot.is_asked:
            # A peer that is behind cannot be the source: our note would claim unaudited messages.
            self.sources.release(session, feed)
            session.note(feed, audited, receives=False)
        if audited > sequence and self._replication.limit(feed, session.peer) > sequence:
            is_withheld = self._is_withheld(feed, session)
            if slot.wants and (not is_withheld or self._released(session) > sequence):
                session.make_ready(feed)
            if not slot.wants or is_withheld:
                session.note(feed, audited, receives=slot.is_asked)

    def _receive_refusal(self, session: EbtSession, feed: FeedId, audited: int, now: float) -> None:
        slot = session.slots.setdefault(feed, Slot())
        slot.wants = False
        slot.sent = NOT_NOTED
        if self.sources.release(session, feed):
            self.sources.hand_over(feed, session.connection, now)
        length = int(min(audited, self._replication.limit(feed, session.peer)))
        if slot.has_grown:
            # The peer has declined a lower number than we would note now.
            slot.has_grown = False
            session.refusals.add(feed, max(length - 1, 0))
            self._remind(session, feed)
        else:
            session.refusals.add(feed, length)

    def receive_message(
        self, session: EbtSession, author: FeedId, sequence: int, now: float
    ) -> Verdict:
        """Record a received message, and return what to do with it."""
        slot = session.slots.get(author)
        if slot is None or slot.is_refused or author in self.sources.frozen:
            return Verdict.NOT_ASKED
        is_news = sequence > session.claims.get(author, 0)
        if is_news:
            session.claims[author] = sequence
            slot.had_none = False
            slot.heard_at = now
        slot.sent = max(slot.sent, sequence)
        if session.is_mute:
            session.unconfirmed[author] = slot.sent
        if sequence <= self._log.received(author):
            if not (slot.is_asked or session.is_mute) and now >= slot.resync_at:
                slot.resync_at = now + RESYNC_S_MIN
                session.note(author, self._log.audited(author), receives=False)
            return Verdict.DUPLICATE
        session.heard_count += 1
        session.heard_at = slot.heard_at = now
        if not is_news:
            session.backlog_at = now
        session.misses = slot.broken = 0
        return Verdict.TAKE

    def grew(self, feed: FeedId, last: int) -> None:
        """Send newly audited messages to the peers that asked, and a note to the others."""
        may_be_limited = feed in self._replication.minute_takers()
        for session in self.sessions.values():
            claim = session.claims.get(feed)
            if claim == -1:
                self._remind(session, feed)
                continue
            if claim is not None and claim >= last:
                continue
            if may_be_limited and (claim or 0) >= self._replication.limit(feed, session.peer):
                continue
            if not session.has_spoken or not self._replication.is_shared(feed, session.peer):
                continue
            slot = session.slots.get(feed)
            if slot is None:
                if not session.is_member:
                    session.slots[feed] = Slot()
                    session.note(feed, last, receives=False)
            elif slot.is_refused:
                continue
            elif slot.wants:
                if slot.sent + MESSAGES_RUN_MAX >= last:
                    session.make_fresh(feed)
                else:
                    session.make_ready(feed)
            elif slot.sent == NOT_NOTED and feed != self._own:
                slot.has_grown = True  # only the own feed does not wait for the peer's answer
            elif not (slot.is_asked and self._log.received(feed) > last):
                session.note(feed, last, receives=slot.is_asked)

    def sendable(self, feed: FeedId, peer: FeedId, session: EbtSession | None = None) -> int:
        """Return the last sequence of a feed that a peer may get, in a session or otherwise."""
        if not self._is_withheld(feed, session):
            return self.notable(feed, peer)
        released = self._released(session)
        return min(released, self.notable(feed, peer)) if released else 0

    def _released(self, session: EbtSession | None) -> int:
        """Return the last sequence of the withheld own feed that a session gets all the same."""
        own = self._own
        is_fellow = session is not None and session.peer in self._replication.fellows
        if session is None or not is_fellow or own in self.sources.frozen:
            return 0
        # The guard takes a computer of the circle to have answered once it has any own message.
        slot = session.slots.get(own)
        if slot is None or slot.sent <= 0:
            return 0
        # Whoever got the newest message from here, directly or not, would count as confirming it.
        return max(0, min(self.own_returned, self._log.audited(own) - 1))

    def notable(self, feed: FeedId, peer: FeedId) -> int:
        """Return the last sequence of a shared feed that a peer may learn of."""
        return int(min(self._log.audited(feed), self._replication.limit(feed, peer)))

    def _is_withheld(self, feed: FeedId, session: EbtSession | None) -> bool:
        """Return whether ``feed`` is the own feed while that is guarded or frozen by a fork.

        A guarded host's members get it, since the guard never counts what they have.
        """
        if feed != self._own:
            return False
        is_member = session is not None and session.is_member
        return feed in self.sources.frozen or (self.is_guarded and not is_member)

    def lower_notes(self, session: EbtSession) -> None:
        """Note no more of a feed than a peer may get, or it would wait for the rest."""
        self._lower_own_note(session)
        for feed in self._replication.minute_takers() & session.notes.keys():
            note = decode_note(session.notes[feed])
            limit = self._replication.limit(feed, session.peer)
            if note.sequence > limit:
                session.notes[feed] = encode_note(int(limit), receives=note.receives)

    def _lower_own_note(self, session: EbtSession) -> None:
        """Hide withheld own messages, except those that a fellow member will get after the guard.

        The fellow must wait for them, or would close a poll without the answer among them.
        """
        own = self._own
        if own not in self.sources.frozen and session.peer in self._replication.fellows:
            return
        is_lowered = own in session.notes and self._is_withheld(own, session)
        slot = session.slots.get(own) if is_lowered else None
        if slot is not None and slot.sent != NOT_NOTED:
            note = decode_note(session.notes[own])
            if note.sequence > slot.sent:
                session.notes[own] = encode_note(slot.sent, receives=note.receives)

    def take_run(self, session: EbtSession, feed: FeedId) -> tuple[int, int] | None:
        """Return the next messages to send of a ready feed and count them as sent."""
        slot = session.slots.get(feed)
        if slot is None or not slot.wants or slot.is_refused:
            return None
        sendable = self.sendable(feed, session.peer, session)
        first = slot.sent + 1
        if sendable < first:
            return None
        session.has_sent_messages = True
        last = slot.sent = min(sendable, first + MESSAGES_RUN_MAX - 1)
        return first, last

    def confirm_run(
        self, session: EbtSession, feed: FeedId, run: tuple[int, int], last: int
    ) -> None:
        """Correct the sent position if a run ended early, and continue with the feed.

        When nothing at all was found, the feed waits for its next growth or note.
        """
        slot = session.slots.get(feed)
        if slot is None:
            return
        first, expected = run
        if last < expected and slot.sent == expected:
            slot.sent = last
        if last >= first and slot.wants and self._log.audited(feed) > slot.sent:
            session.go_on(feed)

    def follow(self, feed: FeedId, now: float) -> None:
        """Start exchanging a feed: ask the peer that has most of it, and note it to the rest."""
        best: EbtSession | None = None
        for session in self.sessions.values():
            if self._join(session, feed) and (
                best is None or session.claims.get(feed, 0) > best.claims.get(feed, 0)
            ):
                best = session
        if best is not None and self.sources.may_ask(best, feed):
            self.sources.ask(best, feed, now)

    def allow(self, feed: FeedId, peer: FeedId, now: float) -> None:
        """Resume exchanging a feed with a peer that its author has unblocked."""
        for session in self.sessions.values():
            if session.peer == peer and self._join(session, feed):
                if self.sources.may_ask(session, feed):
                    self.sources.ask(session, feed, now)
                return

    def _join(self, session: EbtSession, feed: FeedId) -> bool:
        """Note a feed to a peer; return whether the peer may be asked for it.

        A peer that sent -1 gets the note too: it may have had a -1 from us and never note it again.
        """
        noted = session.declined.pop(feed, None)
        if not session.has_spoken or not self._replication.is_shared(feed, session.peer):
            return False
        if feed in session.slots or (session.is_member and noted is None):
            return False
        own = self._log.received(feed)
        audited = self._log.audited(feed)
        slot = session.slots[feed] = Slot()
        session.note(feed, audited, receives=False)
        if noted is None:
            return True
        session.unsaved[feed] = None
        claim = session.claims[feed] = decode_note(noted).sequence
        if claim < 0:
            return False
        slot.wants = decode_note(noted).receives
        slot.sent = claim
        if slot.wants and audited > claim:
            session.make_ready(feed)
        if claim > own:
            self.sources.behind[feed] = None
        return True

    def unfollow(self, feed: FeedId) -> None:
        """Stop exchanging a feed with all peers."""
        for session in self.sessions.values():
            self._leave(session, feed)
        self.sources.behind.pop(feed, None)

    def refuse(self, feed: FeedId, peer: FeedId, now: float) -> None:
        """Stop exchanging a feed with a peer that its author blocks."""
        for session in self.sessions.values():
            if session.peer == peer and self._leave(session, feed):
                self.sources.hand_over(feed, session.connection, now)

    def _leave(self, session: EbtSession, feed: FeedId) -> bool:
        was_source = self.sources.release(session, feed)
        if feed in session.slots:
            session.decline(feed)
        session.claims.pop(feed, None)
        return was_source

    def reject(self, session: EbtSession, feed: FeedId, now: float) -> None:
        """Stop accepting a feed from a peer that sent invalid messages of it."""
        if not session.has_spoken or not self._replication.is_shared(feed, session.peer):
            return
        slot = session.slots.setdefault(feed, Slot())
        if slot.is_refused:
            return
        slot.is_refused = True
        session.unsaved[feed] = None
        slot.wants = False
        session.drop_ready(feed)
        session.note(feed, -1, receives=False)
        if self.sources.release(session, feed):
            self.sources.hand_over(feed, session.connection, now)

    def freeze(self, feed: FeedId) -> None:
        """Stop requesting a forked feed. Its stored messages are still served."""
        if feed in self.sources.frozen:
            return
        self.sources.frozen[feed] = None
        self.spares.dismiss(feed)
        for session in self.sessions.values():
            was_source = self.sources.release(session, feed)
            if was_source or (session.is_mute and session.can_send(feed, -1)):
                session.note(feed, self._log.audited(feed), receives=False)


def _as_number(note: Note) -> int:
    if not note.replicates or note.sequence < 0:
        return -1
    return encode_note(note.sequence, receives=note.receives)
