"""Consent to radio: the public message ``{type: "radio", allowed}`` (docs/reference/messages.md).

A station (a peer with a radio modem) sends an author's messages only with their consent. Consent
covers the whole feed, earlier messages included. After a withdrawal, the feed is covered up to and
including the withdrawing message, so that listeners learn of it. A new consent covers all again.

``Radios`` keeps one ``Consents`` for all modems, and calls ``read`` in a thread when the log has
changed. Old consents come from the index of message types. That index is built in the background,
so the rest of the log is searched directly, and a withdrawal counts as soon as it is stored.

A number that ends in ``_no`` is a position in this peer's log. A *cut* is the removal of a feed's
last messages from the log.
"""

import threading
from bisect import bisect_right
from collections.abc import Mapping

from lichen.feed.message import FeedId
from lichen.node.runtime.hub import content_of
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.store.views.base import IndexView
from lichen.store.views.queries import EVERYTHING, LogPage

TYPE = "radio"


class Consents:
    """The consents and withdrawals in a log, as of the last ``read``."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._lock = threading.Lock()
        self._read_no = 0
        """Up to where the log has been read; 0 before the first ``read``."""
        self._cuts = store.log.cuts
        """How many cuts the log had at the last ``read``."""
        self._clock: Mapping[FeedId, int] = {}
        """The length of each feed when the last ``read`` began.

        A later message could be a withdrawal that has not been seen, so it is not covered.
        """
        self.changes: dict[FeedId, list[int]] = {}
        """By author, the sequences at which consent was given and withdrawn, in turn.

        The first is a consent, so an odd length means that the author consents.
        """

    @property
    def is_current(self) -> bool:
        """Return whether the log has not changed since ``read``."""
        return (self._read_no, self._cuts) == (self._store.log.last_no, self._store.log.cuts)

    def read(self) -> None:
        """Read what the log has gained, or all after a cut. Blocks; raises ``StoreError``."""
        log = self._store.log
        with self._lock:
            cuts = log.cuts
            last_no = log.last_no
            clock = log.clock()
            is_anew = not self._read_no or cuts != self._cuts
            read_no, indexed = self._indexed() if is_anew else (self._read_no, [])
            changes = {} if is_anew else self.changes
            for stored in (*indexed, *log.between(read_no + 1, EVERYTHING, [TYPE])):
                match content_of(stored):
                    case {"type": "radio", "allowed": bool(is_allowed)}:
                        sequences = changes.get(stored.author, [])
                        # A message that arrived during the last ``read`` is read again.
                        is_new = not sequences or stored.sequence > sequences[-1]
                        was_allowed = len(sequences) % 2 == 1
                        if is_new and is_allowed != was_allowed:
                            changes.setdefault(stored.author, sequences).append(stored.sequence)
            # The changes are set before the clock, so that ``covered`` in another thread never
            # misses a withdrawal.
            self.changes = changes
            self._clock = clock
            self._read_no = last_no
            self._cuts = cuts

    def _indexed(self) -> tuple[int, list[Stored]]:
        """Return up to where the index is complete, and the radio messages up to there.

        The result is ``(0, [])`` if the index may lack rows, as during a rebuild. The caller then
        searches the whole log.
        """
        views = self._store.views
        # ``folded`` gives the intervals of the log that are indexed.
        last_no = next((last for _, last in views.folded(IndexView.name)), 0)
        page = LogPage(EVERYTHING, before=last_no + 1, newest_first=False)
        messages = views.if_shown(IndexView.name, last_no, lambda: views.by_type(TYPE, page))
        return (0, []) if messages is None else (last_no, messages)

    def is_allowed(self, feed: FeedId) -> bool:
        """Return whether an author's latest choice is consent."""
        return len(self.changes.get(feed, ())) % 2 == 1

    def covered(self, feed: FeedId) -> int:
        """Return the last sequence of a feed that is verified and may go on air; 0 for none."""
        log = self._store.log
        # The cut may have removed a consent. Nothing is covered until the next ``read``.
        if self._cuts != log.cuts:
            return 0
        last = min(log.audited(feed), self._clock.get(feed, 0))
        changes = self.changes.get(feed, [])
        # Only changes up to ``last`` count. An unverified consent allows nothing yet, and what
        # follows an unverified withdrawal is beyond ``last`` too.
        count = bisect_right(changes, last)
        if count % 2 == 1:
            return last
        return changes[count - 1] if count else 0
