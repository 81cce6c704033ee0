"""What a station knows about one feed on air: its heads, the parts received, the parts to send."""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.radio.frames import COMPLETE, WINDOW, Head, Part, tag_of
from lichen.gossip.timers import NEVER

Refused = Literal["withheld", "too-far"]

LACKING_MAX = 3
"""A station that lacks more messages of a feed has a backlog."""
URGENT_REQUESTS = 4
"""How many requests for a feed are urgent.

If so many brought nothing, the answer probably waits for airtime.
"""


class Offer:
    """Messages to send, each with the bit mask of the parts that need no sending."""

    def __init__(self) -> None:
        self.skipped: dict[int, int] = {}
        self.askers: set[int] = set()
        self.count = 0
        """How many messages are lacking in all."""
        self.since = self.at = NEVER

    def __bool__(self) -> bool:
        return bool(self.skipped)

    def add(self, head: int, last: int, held: tuple[int, ...], since: float, at: float) -> None:
        """Plan to send the messages after a head, without the parts that are held."""
        if not self:
            self.askers = set()
            self.count = 0
            self.since = since
            self.at = at
        self.count, self.at = max(self.count, last - head), min(self.at, at)
        for index, sequence in enumerate(range(head + 1, min(head + WINDOW, last) + 1)):
            mask = held[index] if index < len(held) else 0
            if mask != COMPLETE:
                self.skipped[sequence] = mask & self.skipped.get(sequence, COMPLETE)

    def skip(self, part: Part) -> None:
        """Note that a part is on air."""
        if part.sequence in self.skipped:
            self.skipped[part.sequence] |= 1 << part.index
            if self.skipped[part.sequence].bit_count() >= part.count:
                del self.skipped[part.sequence]
                self.count = max(self.count - 1, len(self.skipped))

    def cancel(self) -> None:
        """Send nothing."""
        self.skipped.clear()


class Refusal(msgspec.Struct):
    """Why the messages from ``sequence`` on are not sent to those who lack them."""

    reason: Refused
    sequence: int
    asker: int | None
    since: float
    renewed_at: float


class Track:
    """One feed that this station may send, or has heard on air."""

    def __init__(self, feed: FeedId, held: int, changed_at: float) -> None:
        self.feed = feed
        self.tag = tag_of(feed)
        self.held = held
        self.sendable = 0

        self.changed_at = changed_at
        self.announce_at = NEVER
        self.announced_at = -NEVER
        self.repeats = 0
        """How often this station will say the head even if others do."""
        self.announcers: set[int] = set()
        """The other stations that have said the head while ``repeats`` was above 0."""

        self.wanted = 0
        """The highest sequence heard, which anybody can have forged."""
        self.wanted_since = self.wanted_at = 0.0
        self.ask_at = NEVER
        self.asks = 0
        self.urgent_requests = URGENT_REQUESTS
        """How many of the next requests are urgent."""
        self.attempts = 0
        """How often the next message was complete and did not extend the feed."""
        self.parts: dict[int, list[Part | None]] = {}

        self.last_news = 0
        """The sequence of the last message that arrived as news."""
        self.news = Offer()
        """New messages, sent unasked."""
        self.answer = Offer()
        """The offer for stations that lack few messages; they do not wait behind a backlog."""
        self.backlog = Offer()
        self.refusal: Refusal | None = None

    @property
    def is_behind(self) -> bool:
        """Return whether a neighbour seems to have more."""
        return self.wanted > self.held

    @property
    def answers(self) -> tuple[Offer, Offer]:
        """Return the offers that other stations have asked for."""
        return self.answer, self.backlog

    @property
    def has_offers(self) -> bool:
        """Return whether anything is to be sent. Every event asks this of every feed."""
        return bool(self.news.skipped or self.answer.skipped or self.backlog.skipped)

    @property
    def offers(self) -> list[Offer]:
        """Return the offers that have something to send."""
        return [offer for offer in (self.news, self.answer, self.backlog) if offer.skipped]

    def answer_to(self, head: Head) -> Offer:
        """Return the offer that serves a lower head."""
        lacking = self.sendable - head.sequence - (head.held or ()).count(COMPLETE)
        return self.answer if lacking <= LACKING_MAX else self.backlog

    def want(self, sequence: int, now: float) -> None:
        """Note that a neighbour has a later message."""
        if not self.is_behind:
            self.wanted_since = now
        self.wanted, self.wanted_at = max(self.wanted, sequence), now
        # Parts that never verify are those of another feed with this tag, or forged.
        self.asks = min(self.asks, 2 * max(self.attempts - 1, 0))
        if sequence - self.held <= LACKING_MAX:
            self.urgent_requests = max(self.urgent_requests, 1)

    def head(self) -> Head:
        """Return what to say of this feed: a request if it is behind."""
        if not self.is_behind:
            return Head(self.tag, self.sendable)
        last = max(self.parts, default=self.held)
        masks = (
            _mask_of(self.parts.get(sequence, [None]))
            for sequence in range(self.held + 1, last + 1)
        )
        return Head(self.tag, self.held, tuple(masks))

    def keep(self, part: Part) -> None:
        """Keep a part of one of the next messages. Of contradicting parts, the last one counts."""
        if self.held < part.sequence <= self.held + WINDOW:
            if len(self.parts.get(part.sequence, ())) != part.count:
                self.parts[part.sequence] = [None] * part.count
            self.parts[part.sequence][part.index] = part

    def take_next(self) -> bytes | None:
        """Remove and return the next message, if it is complete."""
        if _mask_of(self.parts.get(self.held + 1, [None])) != COMPLETE:
            return None
        parts = [part for part in self.parts.pop(self.held + 1) if part]
        self.attempts += 1
        self.last_news = self.held + 1 if parts[0].is_news else 0
        return b"".join(part.data for part in parts)

    def advance(self, held: int) -> None:
        """Note the feed's new length, and drop the parts that are no longer among the next."""
        self.held = held
        self.asks = 0
        self.attempts = 0
        self.urgent_requests = URGENT_REQUESTS
        self.parts = {
            sequence: parts
            for sequence, parts in self.parts.items()
            if 0 < sequence - held <= WINDOW
        }
        if not self.is_behind:
            self.give_up()

    def give_up(self) -> None:
        """Stop asking."""
        self.wanted = 0
        self.ask_at = NEVER
        self.parts = {}
        self.urgent_requests = URGENT_REQUESTS

    def refuse(self, reason: Refused, sequence: int, asker: int | None, now: float) -> None:
        """Note that messages are not sent to a station that lacks them."""
        since = self.refusal.since if self.refusal else now
        self.refusal = Refusal(reason, sequence, asker, since, now)

    def part_count(self) -> int:
        """Return how many parts the buffered messages have, including the missing ones."""
        return sum(map(len, self.parts.values()))


def _mask_of(parts: list[Part | None]) -> int:
    return COMPLETE if all(parts) else sum(1 << part.index for part in parts if part)
