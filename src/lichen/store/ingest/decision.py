"""Validation of batches: which signatures are verified at once, and which wait for the audit.

A batch is decided in two passes. The optimistic pass chains every message, in order, as if all
earlier ones were valid. The second pass settles the verdicts in order: the valid prefix of each
feed is accepted, and after a rejection that feed's messages are decided one by one. Feeds are
independent. Batches of several peers are decided together and answered separately.

Between the passes, either all signatures are verified, or only the newest of each feed's run and
those for which ``needs_immediate_check`` holds. An id hashes the signature and the low byte of each
UTF-16 unit, and ``previous`` names it. So the newest signature proves that the author wrote all
earlier messages, except for characters beyond U+007F (Scuttlebutt Protocol Guide, Feeds: message
ids). If one of these checks fails, that feed's run is verified message by message. What a hosted
member gets from the host passes the same checks, but needs no audit: no peer sends a message before
it has verified it, and this peer runs in the same process.

Rejected are messages that the feed format rejects, that do not follow the last stored one, or whose
feed is forked. A message that is already stored is a duplicate; a different one at the same
sequence proves a fork if both are validly signed (ssb-validate).
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence

import msgspec

from lichen.feed.content import Contact, needs_immediate_check, parse_contact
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
    as_verified,
    check_place,
    prove_fork,
)
from lichen.store.ingest.values import (
    Claimed,
    Decided,
    Grown,
    HeldLog,
    IngestResult,
    Kept,
    Signatures,
    Unaudited,
)
from lichen.store.verification.signatures import Verdict

Outcome = Verdict | ChainedMessage | None
"""The result of the optimistic pass for one message.

A ``ChainedMessage`` is unverified but covered by a later signature. None means that the message
does not extend its feed.
"""
_KEPT = (Message, ChainedMessage)


def decide(
    claims: Sequence[Claimed],
    formats: Mapping[str, FeedFormat],
    log: HeldLog,
    threads: Signatures,
    own: FeedId | None = None,
    abandoned_ms: float = -math.inf,
) -> Decided:
    """Decide several batches as if they had come one after the other.

    Every signature of the feed ``own`` is verified at once. Its owner has abandoned the other
    branches signed up to ``abandoned_ms``, so those prove no fork.
    """
    first_pass = _OptimisticPass(formats, log, threads, own)
    outcomes = iter(first_pass.chain(claims))
    settlement = Settlement(formats, log, {} if own is None else {own: abandoned_ms})
    results = [settlement.settle(claim, outcomes) for claim in claims]
    return Decided(
        settlement.messages,
        settlement.forks,
        results,
        settlement.unaudited(),
        settlement.doubted,
    )


class _Run:
    """One feed's state during the optimistic pass."""

    __slots__ = ("is_forked", "state", "waiting")

    def __init__(self, state: FeedState | None, is_forked: bool) -> None:
        self.state = state
        self.is_forked = is_forked
        self.waiting: list[int] = []
        """Indexes, among all outcomes, of the messages whose signatures are not checked."""


class _OptimisticPass:
    """The first pass: chains everything and queues the signature checks."""

    __slots__ = ("_formats", "_log", "_outcomes", "_own", "_runs", "_threads")

    def __init__(
        self,
        formats: Mapping[str, FeedFormat],
        log: HeldLog,
        threads: Signatures,
        own: FeedId | None,
    ) -> None:
        self._formats = formats
        self._log = log
        self._threads = threads
        self._own = own
        self._runs: dict[FeedId, _Run] = {}
        self._outcomes: list[Outcome] = []

    def chain(self, claims: Sequence[Claimed]) -> list[Outcome]:
        """Return the outcome of each message of all batches."""
        outcomes = self._outcomes
        formats = self._formats
        runs = self._runs
        signatures = self._threads.begin()
        try:
            for claim in claims:
                verifies_all = claim.verifies_all
                own = self._own
                for raw in claim.batch:
                    author = raw.author
                    run = runs.get(author) or self._begin(author)
                    feed_format = formats.get(raw.format)
                    state = run.state
                    outcome: Outcome = None
                    if feed_format is None:
                        outcome = Rejected(Reason.FORMAT, author, raw.sequence)
                    elif not run.is_forked and (state is None or raw.sequence > state.sequence):
                        outcome = chain(raw, feed_format, state)
                        if not isinstance(outcome, Rejected):
                            run.state = FeedState(outcome.sequence, outcome.key)
                        if isinstance(outcome, ChainedMessage):
                            if verifies_all or author == own or needs_immediate_check(outcome):
                                signatures.add(len(outcomes), feed_format, outcome)
                            else:
                                run.waiting.append(len(outcomes))
                    outcomes.append(outcome)
            self._add_newest(signatures.add)
        finally:
            verdicts = signatures.finish()
        failed: dict[FeedId, int] = {}
        for number, verdict in verdicts.items():
            message = outcomes[number]
            if isinstance(verdict, Rejected) and isinstance(message, ChainedMessage):
                failed[message.author] = min(number, failed.get(message.author, number))
        self._note(verdicts)
        if failed:
            self._check_before(failed)
        return outcomes

    def _begin(self, feed: FeedId) -> _Run:
        run = self._runs[feed] = _Run(self._log.state(feed), self._log.is_forked(feed))
        return run

    def _add_newest(self, add: Callable[[int, FeedFormat, ChainedMessage], None]) -> None:
        """Queue the newest message of each run, whose signature covers the deferred ones."""
        for run in self._runs.values():
            if not run.waiting:
                continue
            newest = self._outcomes[run.waiting[-1]]
            assert isinstance(newest, ChainedMessage), "it waits for its check"
            if run.state is not None and newest.sequence == run.state.sequence:
                add(run.waiting.pop(), self._formats[newest.format], newest)

    def _note(self, verdicts: Mapping[int, Verdict]) -> None:
        for number, verdict in verdicts.items():
            self._outcomes[number] = verdict

    def _check_before(self, failed: Mapping[FeedId, int]) -> None:
        """Verify the deferred messages before each feed's first failure."""
        signatures = self._threads.begin()
        try:
            for feed, first in failed.items():
                for number in self._runs[feed].waiting:
                    message = self._outcomes[number]
                    if number < first and isinstance(message, ChainedMessage):
                        signatures.add(number, self._formats[message.format], message)
        finally:
            verdicts = signatures.finish()
        self._note(verdicts)


class BatchAnswer(msgspec.Struct, eq=False):
    """Collects the result of one batch."""

    source: FeedId | None
    grown: list[tuple[_FeedTip, int]] = []
    """Feeds that grew, each with its first new sequence."""
    rejected: list[Rejected] = []
    forks: list[ForkProof] = []
    contacts: list[Contact] = []
    duplicates: list[tuple[FeedId, int]] = []
    refused: set[FeedId] = set()

    def refuse(self, rejected: Rejected, feed: FeedId) -> None:
        """Record a rejection; a gap caused by an earlier one becomes ``DEPENDS``."""
        if feed in self.refused and rejected.reason in (Reason.SEQUENCE_GAP, Reason.PREVIOUS):
            rejected = Rejected(Reason.DEPENDS, rejected.author, rejected.sequence)
        self.refused.add(feed)
        self.rejected.append(rejected)

    def result(self, count: int) -> IngestResult:
        """Return what was collected as an ``IngestResult``; ``count`` is the batch's size."""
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
    )

    def __init__(self, feed: FeedId, state: FeedState | None, is_forked: bool) -> None:
        self.feed = feed
        self._before = state
        self.is_forked = is_forked
        self.is_as_predicted = not is_forked
        """Nothing was rejected, so the outcomes of the optimistic pass still apply."""
        self.kept: list[Kept] = []
        self.answer: BatchAnswer | None = None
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
        """Return the message with this sequence if this transaction accepted it, else None."""
        index = sequence - self.kept[0].sequence if self.kept else -1
        return self.kept[index] if 0 <= index < len(self.kept) else None

    def answer_to(self, answer: BatchAnswer, first: int) -> None:
        """Report the messages from ``first`` on in another answer."""
        self.end_stretch()
        self.answer = answer
        answer.grown.append((self, first))

    def end_stretch(self) -> None:
        """Close the current range, merging it with the last one from the same source."""
        if self.first:
            assert self.answer is not None, "these messages are reported in an answer"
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
        answer = BatchAnswer(claim.source)
        tips = self._tips
        messages = self.messages
        # Hot loop: most messages are as the optimistic pass assumed.
        for raw in claim.batch:
            outcome = next(outcomes)
            tip = tips.get(raw.author)
            if tip is None:
                tip = self._begin(raw.author)
            accepted: Kept | None
            if tip.is_as_predicted and isinstance(outcome, _KEPT):
                accepted = outcome
            else:
                accepted = self._decide(raw, outcome, tip, answer)
                if accepted is None:
                    continue
            if claim.is_from_host and isinstance(accepted, ChainedMessage):
                accepted = as_verified(accepted)
            if tip.answer is not answer:
                tip.answer_to(answer, accepted.sequence)
            tip.kept.append(accepted)
            messages.append(accepted)
            if type(accepted) is ChainedMessage:
                tip.last = accepted.sequence
                tip.first = tip.first or accepted.sequence
            elif b'"contact"' in accepted.content:
                contact = parse_contact(accepted)
                if contact is not None:
                    answer.contacts.append(contact)
        return answer.result(len(claim.batch))

    def _begin(self, feed: FeedId) -> _FeedTip:
        tip = _FeedTip(feed, self._log.state(feed), self._log.is_forked(feed))
        self._tips[feed] = tip
        return tip

    def _decide(
        self, raw: Candidate, outcome: Outcome, tip: _FeedTip, answer: BatchAnswer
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
            outcome = _verify(chain(raw, feed_format, state), feed_format)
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
        self, raw: Candidate, feed_format: FeedFormat, tip: _FeedTip, answer: BatchAnswer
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
        answer: BatchAnswer,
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
        first = verify_text(held, feed_format)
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


def verify_text(data: bytes, feed_format: FeedFormat) -> Verdict:
    """Parse and verify a stored text, whatever its position in the feed."""
    raw = feed_format.parse(data)
    return _verify(raw if isinstance(raw, Rejected) else feed_format.chain_alone(raw), feed_format)
