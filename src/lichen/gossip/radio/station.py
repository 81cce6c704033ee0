"""One station of broadcast gossip: what it says on a shared channel, and when.

There are no connections and no acknowledgements. The rules:

1. A new own message is sent at once. If it fits one frame, a few receivers repeat it after a random
   delay, unless they hear somebody else do so.
2. A station says the head of each feed. As in Trickle (RFC 6206), it does so less often the longer
   the feed is unchanged, and not when another station has just said the same.
3. Hearing a higher head, it asks, and says which parts it holds. Hearing a lower one, it offers
   the next messages.
4. The station that answered last continues at once. The others wait, and leave a feed to whoever
   they hear sending it. Everybody keeps what they overhear.
5. A modem cannot recall a frame, so it gets one at a time. Delays are counted in slots: the
   airtime of the longest frame.
6. The budget limits everything. New own messages go first, then requests, then short answers.
   The first requests for a feed, and a few frames for each new message, are urgent: they may use
   airtime that ``shares`` denies to all others.

Any frame may be forged. Forged frames can waste the budget up to the share of requests, and cannot
make memory grow beyond the limits below.
"""

from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import islice
from operator import attrgetter

from lichen.feed.message import FeedId
from lichen.gossip.ports import Random
from lichen.gossip.radio import frames
from lichen.gossip.radio.budget import Budget, airtime_max, airtime_of, slot_of
from lichen.gossip.radio.frames import Head, Part
from lichen.gossip.radio.interface import (
    Backlog,
    Channel,
    Effect,
    Event,
    Feeds,
    FeedsChanged,
    FrameEnded,
    Heard,
    ModemChanged,
    Neighbour,
    Status,
    Transmit,
    Unpack,
    WakeStationAt,
)
from lichen.gossip.radio.shares import URGENT_SHARES, Kind, Shares
from lichen.gossip.radio.track import Offer, Track
from lichen.gossip.radio.urgency import Urgency
from lichen.gossip.timers import NEVER

INTERVAL_SLOTS_MIN = 16
"""The interval between the heads of a feed that has just changed: 30 s at 1,200 bit/s."""
INTERVAL_S_MAX = 1800.0
"""The interval between the heads of a feed that is unchanged, and between hopeless requests."""
RECENT_SLOTS = 128
"""At the start, feeds count as unchanged for so long, so that their heads are soon said rarely."""
# A station may be the only link to another. So it says a new head twice whatever it hears, unless
# so many others have said it.
OWN_REPEATS = 2
ANNOUNCERS_ENOUGH = 4
REPEATERS = 3
"""Of many neighbours, about so many prepare to repeat a new message, or greet a new station."""
HOLD_SLOTS_MAX = 300
"""How long a station waits for one that never stops sending parts."""
BACKLOG_MAX = 200
"""A longer backlog would take the channel for more than ten minutes at 1,200 bit/s."""
MEMORY_S = 2 * 3600.0
"""How long a station, a higher head or a refusal is remembered without being heard again."""
WAITING_INTERVAL_S = 0.75 * MEMORY_S
"""The interval between the heads of a feed whose answer waits for airtime. Each head makes those
who wait ask again, at the cost of their own airtime."""
NEIGHBOURS_MAX = 64
"""Stations remembered; more would not fit on one channel."""
CONTENDERS_MAX = 12
"""Random delays grow with the neighbours up to this number, which forged frames can reach."""
PARTS_HELD_MAX = 8192
"""Parts of incomplete messages, about 3 MB of memory."""

_ASK_AT = attrgetter("ask_at")
_ANNOUNCE_AT = attrgetter("announce_at")


class Station:
    """The decisions of one station. ``spent`` is the budget's record from an earlier run."""

    def __init__(
        self,
        own: FeedId,
        feeds: Feeds,
        channel: Channel,
        rng: Random,
        spent: Iterable[tuple[float, float]] = (),
    ) -> None:
        self.budget = Budget(channel.duty_percent, spent)
        self.number = int(rng.random() * 2**16)
        self._own = own
        self._feeds = feeds
        self._channel = channel
        self._rng = rng
        self._slot_s = slot_of(channel)
        self._shares = Shares(self.budget, airtime_max(channel))
        self._urgency = Urgency(own, self._shares)
        self._tracks: dict[FeedId, Track] = {}
        self._neighbours: dict[int, Neighbour] = {}
        self._is_ready = False
        self._free_at = 0.0
        """When the modem has probably sent the last frame."""
        self._in_modem: tuple[bytes, Kind] | None = None
        """The frame whose ``FrameEnded`` is still to come."""
        self._part_at = -NEVER
        self._holds_until = 0.0
        self._quiet_at = 0.0
        """When the parts that another station is sending have probably ended."""
        self._turn_at = 0.0
        """When this station may answer after the parts that another station is sending."""
        self._is_answering = False
        self._greets_at = 0.0
        self._wake_at = NEVER
        self._sent = self._heard = self._foreign = 0
        self._now = self._draw = 0.0
        self._out: list[Effect] = []

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle one event and return what to do."""
        # One draw for all feeds of an event keeps their heads together in few frames.
        self._now, self._draw, self._out = now, self._rng.random(), []
        match event:
            case FeedsChanged():
                for feed in event.feeds:
                    self._refresh(feed)
            case ModemChanged():
                self._is_ready = event.is_ready
                for track in self._tracks.values():
                    self._announce_soon(track)
            case Heard():
                self._hear(event)
            case FrameEnded():
                self._end_frame(event.was_refused)
            case _:
                self._wake_at = NEVER
                self._forget()
        wake_at = self._transmit() if self._is_ready and self._channel.duty_percent else NEVER
        wake_at = min(wake_at, now + INTERVAL_S_MAX)
        if wake_at < self._wake_at:
            self._wake_at = wake_at
            self._out.append(WakeStationAt(wake_at))
        return self._out

    def status(self, now: float) -> Status:
        """Return what was heard and sent, and what is waiting."""
        self._now, tracks = now, self._tracks.values()
        times = (self._offered_at(track, offer) for track in tracks for offer in track.offers)
        resumes_at = min(times, default=now) if self._channel.duty_percent else now
        return Status(
            neighbours=tuple(reversed(self._neighbours.values())),
            airtime_s=self.budget.used(now),
            airtime_s_max=self.budget.airtime_s_max,
            resumes_at=resumes_at if now < resumes_at < NEVER else None,
            outgoing=tuple(filter(None, map(self._outgoing, tracks))),
            incoming=tuple(_incoming(track) for track in tracks if track.is_behind),
            frames_sent=self._sent,
            frames_heard=self._heard,
            frames_foreign=self._foreign,
        )

    def _outgoing(self, track: Track) -> Backlog | None:
        if not self._channel.duty_percent:
            return None
        if offer := max(track.offers, key=attrgetter("count"), default=None):
            backlog = partial(Backlog, track.feed, offer.count, offer.since)
            if not self._is_ready:
                return backlog("modem")
            is_allowed = self._offered_at(track, offer) <= self._now
            return backlog("queued" if is_allowed else "budget")
        if refusal := track.refusal:
            count = track.sendable - refusal.sequence + 1
            return Backlog(track.feed, count, refusal.since, refusal.reason)
        return None

    # The log

    def _refresh(self, feed: FeedId) -> None:
        """Follow a change of a feed's length or consent."""
        sendable = self._feeds.sendable(feed)
        if not sendable and feed not in self._tracks:
            return
        track = self._track_of(feed)
        if feed not in self._feeds.tagged(track.tag):
            del self._tracks[feed]
            return
        if (held := self._feeds.held(feed)) != track.held:
            track.advance(held)
            self._unpack(track)
            if track.is_behind:
                self._ask_soon(track)
        before, track.sendable = track.sendable, sendable
        if sendable < before:
            for offer in track.offers:
                offer.cancel()
            track.refusal = None
            self._announce_soon(track)
        elif sendable > before:
            self._spread(track, before)

    def _spread(self, track: Track, before: int) -> None:
        """Make a feed's growth known (rules 1 and 2)."""
        if track.feed == self._own or (before and not track.is_behind):
            self._urgency.note_growth(track.feed, self._now)
        if not before:
            track.changed_at = self._now - self._slots(RECENT_SLOTS)
            self._announce_soon(track)
            return
        self._mark_changed(track)
        is_heard = track.last_news == track.sendable
        if track.feed == self._own and not is_heard:
            track.news.add(before, track.sendable, (), self._now, self._now)
        elif is_heard and self._is_among_few():
            at = self._now + self._contention_s()
            track.news.add(track.sendable - 1, track.sendable, (), self._now, at)

    def _track_of(self, feed: FeedId) -> Track:
        if feed not in self._tracks:
            self._tracks[feed] = Track(feed, self._feeds.held(feed), self._now)
        return self._tracks[feed]

    def _unpack(self, track: Track) -> None:
        if (packed := track.take_next()) is not None:
            self._out.append(Unpack(track.feed, track.held + 1, packed))

    def _forget(self) -> None:
        before = self._now - MEMORY_S
        for number in [
            n for n, neighbour in self._neighbours.items() if neighbour.heard_at < before
        ]:
            del self._neighbours[number]
        for track in list(self._tracks.values()):
            if track.refusal and track.refusal.renewed_at < before:
                track.refusal = None
            if track.wanted_at < before:
                track.give_up()
                if not track.sendable:
                    del self._tracks[track.feed]

    # Hearing

    def _hear(self, heard: Heard) -> None:
        if self._now < self._free_at:  # our frame had to wait for this one
            waited_s = min(airtime_of(heard.frame, self._channel), self._slot_s)
            self._free_at = min(self._free_at + waited_s, self._now + self._slots(2))
        frame = frames.parse_frame(heard.frame)
        if frame is None:
            self._foreign += 1
            return
        self._heard += 1
        self._meet(frame.station, heard.call)
        if isinstance(frame.body, Part):
            self._hear_part(frame.station, frame.body)
            return
        for head in frame.body:
            tracks = [self._track_of(feed) for feed in self._feeds.tagged(head.tag)]
            # Of feeds with the same tag, one that agrees is probably the one that is meant.
            for track in [track for track in tracks if track.held == head.sequence] or tracks:
                self._hear_head(frame.station, track, head)

    def _meet(self, number: int, call: str) -> None:
        known = self._neighbours.pop(number, None)
        count = known.frames if known else 0
        self._neighbours[number] = Neighbour(number, call, self._now, count + 1)
        if len(self._neighbours) > NEIGHBOURS_MAX:
            del self._neighbours[next(iter(self._neighbours))]
        if not known and self._now >= self._greets_at and self._is_among_few():
            # Say any head, so that somebody who has just set up a modem sees that it works.
            self._greets_at = self._now + self._slots(RECENT_SLOTS)
            for track in islice((track for track in self._tracks.values() if track.sendable), 1):
                track.repeats, track.announcers = max(track.repeats, 1), set()
                self._announce_soon(track)

    def _is_among_few(self) -> bool:
        """Decide at random whether to react, so that about ``REPEATERS`` neighbours do."""
        return self._rng.random() * len(self._neighbours) < REPEATERS

    def _hear_head(self, station: int, track: Track, head: Head) -> None:
        """Compare a neighbour's head with ours (rules 2 and 3)."""
        refusal = track.refusal
        since = min((answer.since for answer in track.answers if answer), default=self._now)
        for answer in track.answers:
            answer.askers.discard(station)  # this head replaces what it said before
            if not answer.askers:
                answer.cancel()
        if refusal and refusal.asker in {station, None} and head.sequence >= refusal.sequence:
            track.refusal = None
        if head.sequence > track.held:
            self._want(track, head.sequence)
        elif head.sequence < track.sendable - BACKLOG_MAX:
            track.refuse("too-far", head.sequence + 1, station, self._now)
        elif head.sequence < track.sendable:
            answer = track.answer_to(head)
            at = self._now + self._contention_s()
            answer.add(head.sequence, track.sendable, head.held or (), since, at)
            if len(answer.askers) < NEIGHBOURS_MAX:
                answer.askers.add(station)
        elif head.held is not None and head.sequence == track.held and track.is_behind:
            self._ask_later(track)
        elif head.held is None and head.sequence == track.sendable:
            self._announce_later(track, station)

    def _hear_part(self, station: int, part: Part) -> None:
        """Keep a part that we lack, and leave the feed to its sender (rule 4)."""
        tracks = [self._track_of(feed) for feed in self._feeds.tagged(part.tag)]
        if tracks and not part.is_news:
            answers = (answer for track in tracks for answer in track.answers)
            self._hold(station, any(part.sequence in answer.skipped for answer in answers))
        for track in tracks:
            if track.feed != self._own:
                track.news.skip(part)
            for answer in track.answers:
                if part.sequence in answer.skipped and not self._is_answering:
                    answer.cancel()
                answer.skip(part)
            if part.sequence > track.held:
                self._want(track, part.sequence)
                track.keep(part)
                self._unpack(track)
            elif part.is_news and part.sequence == track.sendable:
                self._announce_later(track, station)
        if sum(track.part_count() for track in self._tracks.values()) > PARTS_HELD_MAX:
            max(self._tracks.values(), key=Track.part_count).parts = {}

    def _hold(self, station: int, is_asked_for: bool) -> None:
        """Stay quiet while another station sends parts; for a limited time if nobody asked."""
        if is_asked_for or self._now > self._part_at + self._slots(INTERVAL_SLOTS_MIN):
            self._holds_until = self._now + self._slots(HOLD_SLOTS_MAX)
        self._part_at = self._now
        if self._now < self._holds_until:
            self._quiet_at = self._now + self._slots(1.5 + self._draw)
            if not self._is_answering or station < self.number:
                self._is_answering = False
                self._turn_at = self._now + self._slots(4) + self._contention_s()

    # Timers

    def _slots(self, count: float) -> float:
        return count * self._slot_s

    def _contention_s(self) -> float:
        """Return a random delay in which, of all neighbours, usually one is clearly first."""
        return self._slots(self._draw * 2 * (1 + min(len(self._neighbours), CONTENDERS_MAX)))

    def _interval_s(self, track: Track) -> float:
        age_s = self._now - track.changed_at
        return min(max(3 * age_s, self._slots(INTERVAL_SLOTS_MIN)), INTERVAL_S_MAX)

    def _announce_soon(self, track: Track) -> None:
        track.announce_at = self._now + self._contention_s() if track.sendable else NEVER

    def _announce_later(self, track: Track, announcer: int) -> None:
        """Postpone the next announcement of a head that a station has just announced."""
        track.announced_at = self._now
        if announcer == self.number:
            track.repeats = max(track.repeats - 1, 0)
        elif track.repeats:
            track.announcers.add(announcer)
            if len(track.announcers) < ANNOUNCERS_ENOUGH:
                return
            track.repeats = 0
        track.announce_at = self._after(self._interval_s(track)) if track.sendable else NEVER

    def _mark_changed(self, track: Track) -> None:
        track.changed_at, track.announcers, track.repeats = self._now, set(), OWN_REPEATS
        track.announce_at = min(track.announce_at, self._after(self._interval_s(track)))

    def _after(self, interval_s: float) -> float:
        return self._now + min(interval_s, INTERVAL_S_MAX) * (2 + self._draw) / 3

    def _want(self, track: Track, sequence: int) -> None:
        track.want(sequence, self._now)
        if track.attempts <= 2:
            self._ask_soon(track)
        elif track.ask_at == NEVER:
            self._ask_later(track)

    def _ask_soon(self, track: Track) -> None:
        at = self._now + self._slots(0.5) + self._contention_s() / 4
        track.ask_at = min(track.ask_at, at)

    def _ask_later(self, track: Track) -> None:
        track.ask_at = self._after(self._slots(INTERVAL_SLOTS_MIN) * 1.5 ** min(track.asks, 32))
        track.asks += 1

    # Sending

    def _transmit(self) -> float:
        """Send the most urgent frame that is due (rules 5 and 6); return when to look again."""
        if self._in_modem:
            return NEVER
        if self._now < self._free_at:
            return self._free_at
        wake_at = NEVER
        for due_at, kind, make_frame in self._agenda():
            if due_at > self._now:
                wake_at = min(wake_at, due_at)
            elif (allowed_at := self._allowed_at(kind)) > self._now:
                wake_at = min(wake_at, allowed_at)
            elif frame := make_frame():
                self._send(frame, kind)
                return self._free_at
        self._is_answering = False
        return wake_at

    def _allowed_at(self, kind: Kind) -> float:
        return self._shares.allows_at(kind, self._now)

    def _offered_at(self, track: Track, offer: Offer) -> float:
        return self._allowed_at(self._urgency.kind_of(track, offer, self._now))

    def _agenda(self) -> Iterator[tuple[float, Kind, Callable[[], bytes | None]]]:
        """Yield the due time, kind and builder of each waiting frame, by urgency."""
        tracks = self._tracks.values()
        urgent = self._urgency.feeds(self._now)
        offers = [
            (track, offer, self._urgency.kind_of(track, offer, self._now))
            for track in tracks
            if track.has_offers
            for offer in track.offers
        ]
        offers.sort(key=lambda entry: self._rank(*entry))
        for track, offer, kind in offers:
            if offer is track.news:
                yield offer.at, kind, partial(self._make_part, track, offer)
        requests = (track.ask_at for track in tracks if track.urgent_requests)
        yield self._after_parts(requests), "request", self._make_heads
        yield self._after_parts(map(_ASK_AT, tracks)), "heads", self._make_heads
        for track, offer, kind in offers:
            if offer is not track.news:
                at = self._now if self._is_answering else max(offer.at, self._turn_at)
                yield at, kind, partial(self._make_part, track, offer)
        delayed = {
            track: max(track.announce_at, self._silent_until(track)) for track, _, _ in offers
        }
        heads = (delayed.get(track, track.announce_at) for track in tracks)
        yield self._after_parts(heads), "heads", self._make_heads
        for feed, kind in urgent.items():
            if feed in self._tracks:
                yield self._after_parts([self._tracks[feed].announce_at]), kind, self._make_heads

    def _silent_until(self, track: Track) -> float:
        """Return until when a feed's head is not said, unless it is urgent."""
        waits = any(self._offered_at(track, offer) > self._now for offer in track.offers)
        return track.announced_at + WAITING_INTERVAL_S if waits else self._now

    def _rank(self, track: Track, offer: Offer, kind: Kind) -> tuple[bool, bool, int]:
        return kind not in URGENT_SHARES, track.feed != self._own, offer.count

    def _after_parts(self, times: Iterable[float]) -> float:
        return max(min(times, default=NEVER), self._quiet_at)

    def _make_part(self, track: Track, offer: Offer) -> bytes | None:
        if (part := self._next_part(track, offer)) is None:
            offer.cancel()
            return None
        for other_offer in track.offers:
            other_offer.skip(part)
        if offer is track.answer:
            self._urgency.note_frame(track.feed)
        self._is_answering = offer is not track.news
        if self._is_answering:
            self._mark_changed(track)
        elif part.is_news:
            self._announce_later(track, self.number)
        return frames.encode_part(self.number, part)

    def _next_part(self, track: Track, offer: Offer) -> Part | None:
        for sequence, skipped in sorted(offer.skipped.items()):
            packed = self._feeds.packed(track.feed, sequence)
            if packed is None:
                track.refuse("withheld", sequence, min(offer.askers, default=None), self._now)
                break
            pieces = frames.split(packed)
            is_news = len(pieces) == 1 and offer is track.news
            for index, piece in enumerate(pieces):
                if not skipped >> index & 1:
                    return Part(track.tag, sequence, index, len(pieces), piece, is_news)
        return None

    def _make_heads(self) -> bytes:
        """Fill a frame with the requests that are due, and the heads that are due or nearly."""
        tracks = self._tracks.values()
        now = self._now
        urgent = self._urgency.feeds(now)
        has_airtime = self._allowed_at("heads") <= now
        asking = (track for track in tracks if track.urgent_requests or has_airtime)
        saying = (
            track
            for track in tracks
            if track.feed in urgent or (has_airtime and self._silent_until(track) <= now)
        )
        due = (track for track in asking if track.ask_at <= now)
        near = (track for track in saying if track.announce_at <= now + self._interval_s(track) / 3)
        chosen = list(dict.fromkeys(sorted(due, key=_ASK_AT) + sorted(near, key=_ANNOUNCE_AT)))
        frame, count = frames.encode_heads(self.number, map(Track.head, chosen))
        for track in chosen[:count]:
            self._announce_later(track, self.number)
            self._urgency.note_frame(track.feed)
            if track.is_behind:
                track.urgent_requests = max(track.urgent_requests - 1, 0)
                self._ask_later(track)
        return frame

    def _send(self, frame: bytes, kind: Kind) -> None:
        airtime_s = airtime_of(frame, self._channel)
        self._shares.spend(kind, airtime_s, self._now)
        self._free_at = self._now + airtime_s + self._slots(0.25)
        self._sent += 1
        self._in_modem = (frame, kind) if self._channel.reports_end else None
        self._out.append(Transmit(frame))

    def _end_frame(self, was_refused: bool) -> None:
        """Go on after the modem's report. A refusal is not certain, so a repeat counts too."""
        if self._in_modem is None:
            return
        frame, kind = self._in_modem
        self._in_modem = None
        self._free_at = self._now
        self.budget.postpone(airtime_of(frame, self._channel), self._now)
        if was_refused and self._is_ready and self._allowed_at(kind) <= self._now:
            self._send(frame, kind)


def _incoming(track: Track) -> Backlog:
    count = track.wanted - track.held
    return Backlog(
        track.feed, count, track.wanted_since, "too-far" if count > BACKLOG_MAX else "unanswered"
    )
