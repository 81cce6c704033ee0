"""Verification of own messages from their bytes, as if a stranger had sent them.

That costs twice as much as creating them. In a large batch the worker process verifies pieces while
the writer signs, and the writer verifies the rest.
"""

from concurrent.futures import Future

from lichen.feed.formats import FeedFormat
from lichen.feed.message import Message, Rejected
from lichen.store.verification.chainer import Chainer
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.verification.worker import Chained, verify_texts

PIECE_MESSAGES = 25
"""Just over a millisecond of work: worth a request, and a short wait."""
LARGE_MESSAGES = 200
"""A smaller batch is not worth the start of a process."""


class ReadBack:
    """The check of one batch of ``count`` messages. Belongs to the writer thread."""

    def __init__(
        self,
        feed_format: FeedFormat,
        threads: SignatureThreads,
        chainer: Chainer | None,
        count: int,
    ) -> None:
        self._format = feed_format
        self._threads = threads
        self._chainer = chainer if count >= LARGE_MESSAGES else None
        self._left: list[Message] = []
        self._asked: list[tuple[list[Message], Future[Chained]]] = []
        if self._chainer is not None:
            self._chainer.start()

    def add(self, message: Message) -> None:
        """Queue a message for verification."""
        self._left.append(message)
        if len(self._left) % PIECE_MESSAGES == 0:
            self._hand_over()

    def holds(self) -> bool:
        """Verify the rest; return whether every message is valid and parses back unchanged."""
        while self._asked and self._left:
            piece = self._left[-PIECE_MESSAGES:]
            del self._left[-PIECE_MESSAGES:]
            self._hand_over()
            if verify_texts([each.data for each in piece], self._format).found() != piece:
                return False
        answers = (answer.result().found() == piece for piece, answer in self._asked)
        return self._hold_in_threads() and all(answers)

    def _hand_over(self) -> None:
        while self._chainer and (piece := self._left[-PIECE_MESSAGES:]):
            answer = self._chainer.verify([each.data for each in piece])
            if answer is None:
                return
            self._asked.append((piece, answer))
            del self._left[-PIECE_MESSAGES:]

    def _hold_in_threads(self) -> bool:
        """Check what is left, which is everything if there is no process."""
        signatures = self._threads.begin()
        for place, message in enumerate(self._left):
            chained = self._format.chain_text(message.data)
            if not isinstance(chained, Rejected):
                signatures.add(place, self._format, chained)
        return signatures.finish() == dict(enumerate(self._left))
