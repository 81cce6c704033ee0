"""Consent to radio: the public message ``{type: "radio", allowed}`` (docs/reference/messages.md).

The index of types gives the old ones. Whatever it has not folded is searched in the log itself, so
a withdrawal counts as soon as it is stored.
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
        self._cuts = store.log.cuts
        self._clock: Mapping[FeedId, int] = {}
        self.changes: dict[FeedId, list[int]] = {}
        """By author, the sequences at which consent was given and withdrawn, in turn."""

    @property
    def is_current(self) -> bool:
        """Return whether the log has not changed since ``read``."""
        return (self._read_no, self._cuts) == (self._store.log.last_no, self._store.log.cuts)

    def read(self) -> None:
        """Read what the log has gained, or all after a removal. Blocks; raises ``StoreError``."""
        log = self._store.log
        with self._lock:
            cuts = log.cuts
            last_no = log.last_no
            clock = log.clock()
            is_anew = not self._read_no or cuts != self._cuts
            read_no, found = self._indexed() if is_anew else (self._read_no, [])
            changes = {} if is_anew else self.changes
            for stored in (*found, *log.between(read_no + 1, EVERYTHING, [TYPE])):
                match content_of(stored):
                    case {"type": "radio", "allowed": bool(is_allowed)}:
                        its = changes.get(stored.feed, [])
                        is_new = not its or stored.sequence > its[-1]  # the newest are read twice
                        was_allowed = len(its) % 2 == 1
                        if is_new and is_allowed != was_allowed:
                            changes.setdefault(stored.feed, its).append(stored.sequence)
            # In this order, so that ``covered`` in another thread never misses a withdrawal.
            self.changes = changes
            self._clock = clock
            self._read_no = last_no
            self._cuts = cuts

    def _indexed(self) -> tuple[int, list[Stored]]:
        """Return up to where the index is complete, and the messages of the type up to there."""
        views = self._store.views
        last_no = next((last for _, last in views.folded(IndexView.name)), 0)
        page = LogPage(EVERYTHING, before=last_no + 1, newest_first=False)
        found = views.if_shown(IndexView.name, last_no, lambda: views.by_type(TYPE, page))
        return (0, []) if found is None else (last_no, found)

    def is_allowed(self, feed: FeedId) -> bool:
        """Return whether an author's latest choice is consent."""
        return len(self.changes.get(feed, ())) % 2 == 1

    def covered(self, feed: FeedId) -> int:
        """Return the last sequence of a feed that is verified and may go on air."""
        log = self._store.log
        if self._cuts != log.cuts:
            return 0
        last = min(log.audited(feed), self._clock.get(feed, 0))
        changes = self.changes.get(feed, [])
        if (count := bisect_right(changes, last)) % 2:
            return last
        return changes[count - 1] if count else 0
