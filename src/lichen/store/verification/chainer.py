"""Chaining in the worker process.

Parsing and chaining are over half the cost of ingesting a message. So for a large batch the worker
does that half, while this process verifies signatures and writes.
"""

from collections.abc import Callable, Sequence
from concurrent.futures import Future
from functools import partial

import msgspec

from lichen.feed.formats import FeedFormat
from lichen.feed.message import Candidate, RawMessage
from lichen.store.verification.process import COMMAND, WorkerProcess
from lichen.store.verification.worker import (
    LINES,
    RECORDS,
    TEXTS,
    VERIFY,
    Chained,
    chain_block,
    chain_records,
    chain_texts,
    verify_texts,
)

WORTH_MESSAGES = 64
"""The smallest batch worth sending: fewer messages are chained before an answer returns."""
VERIFYING_MAX = 2
"""Pending requests that keep the process busy. With more, the writer would end up waiting."""


_write_texts = msgspec.msgpack.Encoder().encode
_read_chained = msgspec.msgpack.Decoder(Chained).decode


class Chainer(WorkerProcess):
    """Chains batches and blocks of lines in the worker process."""

    def __init__(
        self,
        feed_format: FeedFormat,
        hmac_key: bytes | None = None,
        *,
        is_alone: bool | None = None,
        on_notice: Callable[[str], None] | None = None,
        command: Sequence[str] = COMMAND,
    ) -> None:
        super().__init__(hmac_key or b"", is_alone, on_notice, command)
        self._feed_format = feed_format

    def chain_lines(self, block: bytes) -> Future[Chained] | None:
        """Submit a block of lines; None if the process is not ready."""
        return self.ask(LINES, block, _read_chained, partial(chain_block, block, self._feed_format))

    def chain_records(self, records: Sequence[bytes]) -> Future[Chained] | None:
        """Submit records of ssb-db2; None if the process is not ready."""
        do_here = partial(chain_records, records, self._feed_format)
        return self.ask(RECORDS, _write_texts(records), _read_chained, do_here)

    def verify(self, texts: Sequence[bytes]) -> Future[Chained] | None:
        """Submit texts to chain and verify; None if the process is busy or not ready."""
        with self._changed:
            if not self.is_ready or len(self._owed) + len(self._waiting) >= VERIFYING_MAX:
                return None
        do_here = partial(verify_texts, texts, self._feed_format)
        return self.ask(VERIFY, _write_texts(texts), _read_chained, do_here)

    def pass_on[Got](
        self,
        batch: Sequence[Candidate],
        onward: Callable[[Sequence[Candidate]], Future[Got]],
    ) -> Future[Got]:
        """Chain a batch in the process if that pays, then pass it to ``onward``.

        Batches keep their order. Messages that the process rejects are passed on unchanged, since
        the reason is still to be found.
        """
        with self._changed:
            chained = self._take(batch)
        if chained is None:
            return onward(batch)
        answer: Future[Got] = Future()

        def go_on(done: Future[Chained]) -> None:
            try:
                merged = self._merge(batch, done.result())
                onward(merged).add_done_callback(lambda passed: _copy(passed, answer))
            except Exception as error:  # noqa: BLE001 (passed to the future)
                answer.set_exception(error)

        chained.add_done_callback(go_on)
        return answer

    def drain(self) -> None:
        """Wait until the requests so far are answered, and their batches passed on."""
        with self._changed:
            is_idle = not self._owed and not self._waiting
            last = None if is_idle else self._queue(TEXTS, _write_texts([]), bytes, bytes)
        if last is not None:
            last.result()

    def _merge(self, batch: Sequence[Candidate], chained: Chained) -> list[Candidate]:
        """Replace each candidate with its chained message, if author and sequence match."""
        name = self._feed_format.name
        return [
            message
            if message is not None
            and message.author == candidate.author
            and message.sequence == candidate.sequence
            and candidate.format == name
            else candidate
            for candidate, message in zip(batch, chained.found(), strict=True)
        ]

    # Under the lock

    def _take(self, batch: Sequence[Candidate]) -> Future[Chained] | None:
        is_behind = self._count_pending(TEXTS) > 0
        if not all(isinstance(candidate, RawMessage) for candidate in batch):
            return None
        if not is_behind:
            if len(batch) < WORTH_MESSAGES:
                return None
            if not self.is_ready:
                self._start()
                return None
        texts = [candidate.data for candidate in batch]
        do_here = partial(chain_texts, texts, self._feed_format)
        return self._queue(TEXTS, _write_texts(texts), _read_chained, do_here)


def _copy[Got](done: Future[Got], answer: Future[Got]) -> None:
    error = done.exception()
    if error is None:
        answer.set_result(done.result())
    else:
        answer.set_exception(error)
