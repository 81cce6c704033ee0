"""Validation of stored messages from their text alone: form, id, position and signature.

The log's columns and indexes are not trusted here; the check compares them with the result. A feed
ends at its first invalid message.
"""

from collections.abc import Iterator, Mapping, Sequence

import msgspec

from lichen.feed.formats import FeedFormat
from lichen.feed.message import ChainedMessage, FeedId, FeedState, Reason, Rejected
from lichen.store.log.reader import LogRow
from lichen.store.verification.signatures import SignatureThreads

HEADS_AT_ONCE = 500
"""Newest messages whose signatures are checked together."""


class ValidatedRow(msgspec.Struct, frozen=True):
    """A row with the message parsed from its text, or the reason why that is invalid."""

    row: LogRow
    author: FeedId | None
    sequence: int
    message: ChainedMessage | None = None
    reason: Reason | None = None


class Validator:
    """Validates rows in order of receipt, tracking the state of each feed."""

    __slots__ = ("_formats", "_heads", "_names", "_states", "_threads", "ended", "signatures")

    def __init__(
        self,
        formats: Mapping[str, FeedFormat],
        format_names: Mapping[int, str],
        threads: SignatureThreads,
    ) -> None:
        self._formats = formats
        self._names = format_names
        self._threads = threads
        self._states: dict[FeedId, FeedState] = {}
        self._heads: dict[FeedId, ChainedMessage] = {}
        self.ended: dict[FeedId, int] = {}
        """Feeds with an invalid message, and its sequence."""
        self.signatures = 0
        """How many signatures were checked."""

    def validate(self, rows: Sequence[LogRow], *, checks_signatures: bool) -> list[ValidatedRow]:
        """Validate the next rows."""
        chained = [self._chain(row) for row in rows]
        if not checks_signatures:
            return chained
        messages = [validated.message for validated in chained if validated.message is not None]
        bad = self._verify(messages)
        return [self._settle(validated, bad) for validated in chained]

    def bad_heads(self) -> Iterator[ChainedMessage]:
        """Yield the newest message of each feed that has not ended, if its signature is invalid."""
        heads = [head for feed, head in self._heads.items() if feed not in self.ended]
        for start in range(0, len(heads), HEADS_AT_ONCE):
            together = heads[start : start + HEADS_AT_ONCE]
            bad = self._verify(together)
            for head in together:
                if bad.get(head.author) == head.sequence:
                    self.ended[head.author] = head.sequence
                    yield head

    def state(self, feed: FeedId) -> FeedState | None:
        """Return the state of a feed after its valid messages."""
        return self._states.get(feed)

    def _chain(self, row: LogRow) -> ValidatedRow:
        name = self._names.get(row[1], "")
        feed_format = self._formats.get(name) or next(iter(self._formats.values()))
        raw = feed_format.parse(row[5])
        if isinstance(raw, Rejected):
            return ValidatedRow(row, None, row[2], reason=raw.reason)
        if raw.author in self.ended:
            return ValidatedRow(row, raw.author, raw.sequence, reason=Reason.DEPENDS)
        state = self._states.get(raw.author)
        chained = feed_format.chain(raw, state)
        if isinstance(chained, Rejected):
            self.ended[raw.author] = 1 if state is None else state.sequence + 1
            return ValidatedRow(row, raw.author, raw.sequence, reason=chained.reason)
        self._states[raw.author] = FeedState(chained.sequence, chained.key)
        self._heads[raw.author] = chained
        return ValidatedRow(row, raw.author, raw.sequence, message=chained)

    def _verify(self, messages: Sequence[ChainedMessage]) -> dict[FeedId, int]:
        """Return the first sequence with an invalid signature in each feed."""
        signatures = self._threads.begin()
        try:
            for number, message in enumerate(messages):
                signatures.add(number, self._formats[message.format], message)
        finally:
            verdicts = signatures.finish()
        self.signatures += len(messages)
        bad: dict[FeedId, int] = {}
        for number, message in enumerate(messages):  # each feed's are in order
            if isinstance(verdicts[number], Rejected):
                bad.setdefault(message.author, message.sequence)
        return bad

    def _settle(self, validated: ValidatedRow, bad: Mapping[FeedId, int]) -> ValidatedRow:
        message = validated.message
        first = None if message is None else bad.get(message.author)
        if message is None or first is None or message.sequence < first:
            return validated
        self.ended[message.author] = first
        reason = Reason.SIGNATURE if message.sequence == first else Reason.DEPENDS
        return ValidatedRow(validated.row, validated.author, validated.sequence, reason=reason)
