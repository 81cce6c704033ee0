"""The second pass of validation: settling the verdicts in order."""

from collections.abc import Iterator, Mapping

from lichen.feed.content import Contact, parse_contact
from lichen.feed.formats import FeedFormat
from lichen.feed.message import (
    Candidate,
    ChainedMessage,
    FeedId,
    FeedState,
    ForkProof,
    Message,
    MsgId,
    RawMessage,
    Reason,
    Rejected,
    check_place,
    prove_fork,
)
from lichen.store.ingest.values import Claimed, Grown, HeldLog, IngestResult, Kept, Unaudited
from lichen.store.verification.signatures import Verdict

Outcome = Verdict | ChainedMessage | None
"""The result of the optimistic pass for one message.

A ``ChainedMessage`` is unverified but covered by a later signature. None means that the message
does not extend its feed.
"""
_KEPT = (Message, ChainedMessage)


class Answer:
    """Collects the result of one batch."""

    __slots__ = ("contacts", "duplicates", "forks", "grown", "refused", "rejected", "source")

    def __init__(self, source: FeedId | None) -> None:
        self.source = source
        self.grown: list[tuple[_FeedTip, int]] = []
        """Feeds that grew, each with its first new sequence."""
        self.rejected: list[Rejected] = []
        self.forks: list[ForkProof] = []
        self.contacts: list[Contact] = []
        self.duplicates: list[tuple[FeedId, int]] = []
        self.refused: set[FeedId] = set()

    def refuse(self, rejected: Rejected, feed: FeedId) -> None:
        """Record a rejection; a gap caused by an earlier one becomes ``DEPENDS``."""
        if feed in self.refused and rejected.reason in (Reason.SEQUENCE_GAP, Reason.PREVIOUS):
            rejected = Rejected(Reason.DEPENDS, rejected.author, rejected.sequence)
        self.refused.add(feed)
        self.rejected.append(rejected)

    def result(self, count: int) -> IngestResult:
        """Return the answer as a value."""
        return IngestResult(
            count=count,
            progress=tuple(
                Grown(tip.feed, first, tip.kept[-1].sequence, tip.kept[-1].key)
                for tip, first in self.grown
            ),
            rejected=tuple(self.rejected),
            forks=tuple(self.forks),
            contacts=tuple(self.contacts),
            duplicates=tuple(self.duplicates),
        )


class _FeedTip:
    """One feed's actual state while a transaction is assembled."""

    __slots__ = (
        "_before",
        "answer",
        "feed",
        "first",
        "is_as_predicted",
        "is_forked",
        "kept",
        "last",
        "unaudited",
    )  # fmt: skip

    def __init__(self, feed: FeedId, state: FeedState | None, is_forked: bool) -> None:
        self.feed = feed
        self._before = state
        self.is_forked = is_forked
        self.is_as_predicted = not is_forked
        """Nothing was rejected, so the outcomes of the optimistic pass still apply."""
        self.kept: list[Kept] = []
        self.answer: Answer | None = None
        """The answer that reports the last accepted message."""
        self.unaudited: list[tuple[int, int, FeedId | None]] = []
        self.first = self.last = 0
        """The current range of unaudited messages from one source."""

    @property
    def state(self) -> FeedState | None:
        """The feed's state after the accepted messages."""
        if self.kept:
            return FeedState(self.kept[-1].sequence, self.kept[-1].key)
        return self._before

    def find(self, sequence: int) -> Kept | None:
        """Return a message accepted in this transaction."""
        place = sequence - self.kept[0].sequence if self.kept else -1
        return self.kept[place] if 0 <= place < len(self.kept) else None

    def answer_to(self, answer: Answer, first: int) -> None:
        """Report the messages from ``first`` on in another answer."""
        self.end_stretch()
        self.answer = answer
        answer.grown.append((self, first))

    def end_stretch(self) -> None:
        """Close the current range, merging it with the last one from the same source."""
        if self.first:
            assert self.answer is not None, "an answer has said of these messages"
            source = self.answer.source
            if self.unaudited and self.unaudited[-1][2] == source:
                self.unaudited[-1] = (self.unaudited[-1][0], self.last, source)
            else:
                self.unaudited.append((self.first, self.last, source))
        self.first = 0


class Settlement:
    """Decides messages in order, against the actual state of their feeds."""

    __slots__ = ("_abandoned_ms", "_formats", "_log", "_tips", "doubted", "forks", "messages")

    def __init__(
        self, formats: Mapping[str, FeedFormat], log: HeldLog, abandoned_ms: Mapping[FeedId, float]
    ) -> None:
        self._abandoned_ms = abandoned_ms
        self._formats = formats
        self._log = log
        self._tips: dict[FeedId, _FeedTip] = {}
        self.messages: list[Kept] = []
        self.forks: list[ForkProof] = []
        self.doubted: list[tuple[FeedId, int]] = []

    def unaudited(self) -> list[Unaudited]:
        """Return the ranges left to the audit. Call this after all batches are settled."""
        for tip in self._tips.values():
            tip.end_stretch()
            # Break the reference cycle, which would retain every message until it is collected.
            tip.answer = None
        return [
            Unaudited(tip.feed, first, last, source)
            for tip in self._tips.values()
            for first, last, source in tip.unaudited
        ]

    def settle(self, claim: Claimed, outcomes: Iterator[Outcome]) -> IngestResult:
        """Decide a batch, given the outcomes of the optimistic pass."""
        answer = Answer(claim.source)
        tips, messages = self._tips, self.messages
        # Hot loop: most messages are as the optimistic pass assumed.
        for raw in claim.batch:
            outcome = next(outcomes)
            tip = tips.get(raw.author)
            if tip is None:
                tip = self._begin(raw.author)
            kept: Kept | None
            if tip.is_as_predicted and isinstance(outcome, _KEPT):
                kept = outcome
            else:
                kept = self._decide(raw, outcome, tip, answer)
                if kept is None:
                    continue
            if tip.answer is not answer:
                tip.answer_to(answer, kept.sequence)
            tip.kept.append(kept)
            messages.append(kept)
            if type(kept) is ChainedMessage:
                tip.last = kept.sequence
                tip.first = tip.first or kept.sequence
            elif b'"contact"' in kept.content:
                contact = parse_contact(kept)
                if contact is not None:
                    answer.contacts.append(contact)
        return answer.result(len(claim.batch))

    def _begin(self, feed: FeedId) -> _FeedTip:
        tip = _FeedTip(feed, self._log.state(feed), self._log.is_forked(feed))
        self._tips[feed] = tip
        return tip

    def _decide(
        self, raw: Candidate, outcome: Outcome, tip: _FeedTip, answer: Answer
    ) -> Kept | None:
        """Decide a message that failed the first pass, or follows one; None if not accepted."""
        feed = raw.author
        feed_format = self._formats.get(raw.format)
        if feed_format is None:
            answer.refuse(Rejected(Reason.FORMAT, feed, raw.sequence), feed)
            return None
        state = tip.state
        if state is not None and raw.sequence <= state.sequence:
            self._settle_held(raw, feed_format, tip, answer)
            return None
        if tip.is_forked:
            answer.refuse(Rejected(Reason.FORKED, feed, raw.sequence), feed)
            return None
        if outcome is None or not tip.is_as_predicted:
            # The optimistic pass built on a message that was rejected since.
            outcome = _decide_alone(raw, feed_format, state)
        if isinstance(outcome, Rejected):
            tip.is_as_predicted = False
            if outcome.reason is Reason.PREVIOUS and state is not None:
                _, held = self._held(feed, state.sequence, tip)
                self._settle_contradiction(raw, held, feed_format, tip, answer)
            else:
                answer.refuse(outcome, feed)
            return None
        return outcome

    def _settle_held(
        self, raw: Candidate, feed_format: FeedFormat, tip: _FeedTip, answer: Answer
    ) -> None:
        """Decide a message whose sequence is already taken."""
        held_key, held_data = self._held(raw.author, raw.sequence, tip)
        is_same = held_data == raw.data
        if not is_same:
            other = _chain_alone(raw, feed_format)
            if not isinstance(other, Rejected) and other.key == held_key:
                is_same = True
                if not self._is_audited(raw.author, raw.sequence, tip):
                    # Of two texts with one id, at least one is forged; the signature decides.
                    verdict = _verify(other, feed_format)
                    if isinstance(verdict, Rejected):
                        answer.refuse(verdict, raw.author)
                        return
                    self.doubted.append((raw.author, raw.sequence))
        if is_same:
            answer.duplicates.append((raw.author, raw.sequence))
        else:
            self._settle_contradiction(raw, held_data, feed_format, tip, answer)

    def _settle_contradiction(
        self,
        raw: Candidate,
        held: bytes,
        feed_format: FeedFormat,
        tip: _FeedTip,
        answer: Answer,
    ) -> None:
        """Decide a message that contradicts a stored one: a fork if it is validly signed."""
        feed = raw.author
        if tip.is_forked:
            answer.refuse(Rejected(Reason.FORKED, feed, raw.sequence), feed)
            return
        verdict = _verify(_chain_alone(raw, feed_format), feed_format)
        if isinstance(verdict, Rejected):
            answer.refuse(verdict, feed)
            return
        first = _held_message(held, feed_format)
        fork = None if isinstance(first, Rejected) else prove_fork(first, verdict)
        if fork is None:
            # The stored message is invalid, so it proves nothing. The audit will remove it, or the
            # disk has corrupted it.
            held_at = raw.sequence if tip.state is None else tip.state.sequence
            self.doubted.append((feed, min(raw.sequence, held_at)))
            answer.refuse(Rejected(Reason.DEPENDS, feed, raw.sequence), feed)
            return
        if feed in self._abandoned_ms and verdict.timestamp <= self._abandoned_ms[feed]:
            answer.refuse(Rejected(Reason.PREVIOUS, feed, raw.sequence), feed)
            return
        tip.is_forked = True
        tip.is_as_predicted = False
        self.forks.append(fork)
        answer.forks.append(fork)

    def _is_audited(self, feed: FeedId, sequence: int, tip: _FeedTip) -> bool:
        message = tip.find(sequence)
        if message is not None:
            return type(message) is Message
        return self._log.is_audited(feed, sequence)

    def _held(self, feed: FeedId, sequence: int, tip: _FeedTip) -> tuple[MsgId, bytes]:
        message = tip.find(sequence)
        if message is not None:
            return message.key, message.data
        held = self._log.held(feed, sequence)
        assert held is not None, "a feed in the log has no gaps"
        return held


def chain(
    candidate: Candidate, feed_format: FeedFormat, state: FeedState | None
) -> Kept | Rejected:
    """Run the checks that a message has not passed yet, except for its signature."""
    if isinstance(candidate, RawMessage):
        return feed_format.chain(candidate, state)
    return check_place(candidate, state)


def _chain_alone(candidate: Candidate, feed_format: FeedFormat) -> Kept | Rejected:
    return feed_format.chain_alone(candidate) if isinstance(candidate, RawMessage) else candidate


def _verify(message: Kept | Rejected, feed_format: FeedFormat) -> Verdict:
    return feed_format.verify(message) if isinstance(message, ChainedMessage) else message


def _decide_alone(raw: Candidate, feed_format: FeedFormat, state: FeedState | None) -> Verdict:
    return _verify(chain(raw, feed_format, state), feed_format)


def _held_message(data: bytes, feed_format: FeedFormat) -> Verdict:
    """Read a message back from its text in the log."""
    raw = feed_format.parse(data)
    chained = raw if isinstance(raw, Rejected) else feed_format.chain_alone(raw)
    return chained if isinstance(chained, Rejected) else feed_format.verify(chained)
