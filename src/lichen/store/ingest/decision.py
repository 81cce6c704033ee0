"""Validation of batches: which signatures are verified at once, and which wait for the audit.

A batch is decided in two passes. The optimistic pass chains every message, in order, as if all
earlier ones were valid. The second pass settles the verdicts in order: the valid prefix of each
feed is accepted, and after a rejection that feed's messages are decided one by one. Feeds are
independent. Batches of several peers are decided together and answered separately.

Between the passes, either all signatures are verified, or only the newest of each feed's run and
those for which ``needs_immediate_check`` holds. An id hashes the signature and the low byte of each
UTF-16 unit, and ``previous`` names it. So the newest signature proves that the author wrote all
earlier messages, except for characters beyond U+007F (Scuttlebutt Protocol Guide, Feeds: message
ids). If one of these checks fails, that feed's run is verified message by message.

Rejected are messages that the feed format rejects, that do not follow the last stored one, or whose
feed is forked. A message that is already stored is a duplicate; a different one at the same
sequence proves a fork if both are validly signed (ssb-validate).
"""

import math
from collections.abc import Callable, Mapping, Sequence

from lichen.feed.content import needs_immediate_check
from lichen.feed.formats import FeedFormat
from lichen.feed.message import ChainedMessage, FeedId, FeedState, Reason, Rejected
from lichen.store.ingest.settlement import Outcome, Settlement, chain
from lichen.store.ingest.values import Claimed, Decided, HeldLog, Signatures
from lichen.store.verification.signatures import Verdict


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
        """Numbers of messages whose signatures are not checked."""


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
        outcomes, formats, runs = self._outcomes, self._formats, self._runs
        signatures = self._threads.begin()
        try:
            for claim in claims:
                verifies_all, own = claim.verifies_all, self._own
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
