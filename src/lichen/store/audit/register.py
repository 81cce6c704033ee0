"""Recording of the audit's results, in the writer thread.

An invalid signature truncates its feed. Power may fail between any two steps, so each is flushed,
in this order: the log is flushed; the views drop the messages (by ``unfold``, or else by a
rebuild); local.db records the sender and invalidates the saved clocks, as after any loss; the
messages leave the log. The next audit finds whatever was left undone.
"""

from collections.abc import Callable
from concurrent.futures import Future

from lichen.feed.message import FeedId
from lichen.store.audit.auditor import Audited, AuditFailed, AuditNews, Piece
from lichen.store.local import Local, LogEnd
from lichen.store.log import Log, LogWriter
from lichen.store.views.coordinator import FoldCoordinator


class AuditRegister:
    """Records audit results for one store. ``submit`` runs a job in the writer thread."""

    def __init__(
        self,
        log: Log,
        writer: LogWriter,
        engine: FoldCoordinator,
        local: Local,
        submit: Callable[[Callable[[], None]], Future[None]],
        on_audit: Callable[[AuditNews], None],
        is_ingesting: Callable[[], bool],
    ) -> None:
        self._log = log
        self._writer = writer
        self._engine = engine
        self._local = local
        self._submit = submit
        self._on_audit = on_audit
        self.is_ingesting = is_ingesting

    def mark_audited(self, pieces: list[Piece]) -> Future[None]:
        """Record that all signatures of these pieces are valid."""
        return self._submit(lambda: self._mark(pieces))

    def cut(self, piece: Piece, sequence: int) -> Future[None]:
        """Truncate a feed before a message with an invalid signature."""
        return self._submit(lambda: self._cut(piece, sequence))

    def delete(self, feed: FeedId, sequence: int) -> Future[None]:
        """Truncate a feed at the owner's request, without blaming a peer."""
        return self._submit(lambda: self._delete(feed, sequence, None))

    def is_folding(self) -> bool:
        """Return whether views are catching up with the log."""
        return self._engine.is_behind()

    def _mark(self, pieces: list[Piece]) -> None:
        # Pieces read before a truncation may not match the log any more.
        current = [piece for piece in pieces if piece.cuts == self._log.cuts]
        if not current:
            return
        self._writer.mark_audited([(piece.feed, piece.first, piece.last) for piece in current])
        feeds = dict.fromkeys(piece.feed for piece in current)
        self._on_audit(Audited(tuple((feed, self._log.audited(feed)) for feed in feeds)))

    def _cut(self, piece: Piece, sequence: int) -> None:
        if piece.cuts != self._log.cuts:
            return
        self._delete(piece.feed, sequence, piece.source)
        self._on_audit(AuditFailed(piece.feed, sequence, piece.source))

    def _delete(self, feed: FeedId, sequence: int, source: FeedId | None) -> None:
        if sequence > self._log.received(feed):
            return
        # The views and local.db will refer to messages by number. If a power cut could still lose
        # those messages, others would get their numbers.
        self._writer.flush()
        self._engine.forget(self._writer.numbers_from(feed, sequence))
        newest = self._writer.newest_but(feed, sequence)
        self._local.note_cut(
            LogEnd(0, "") if newest is None else LogEnd(*newest),
            () if source is None else (source,),
        )
        self._writer.cut(feed, sequence)
