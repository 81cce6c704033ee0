"""View cursors: the committed and uncommitted progress of each view, and its rate.

views.db records each view's intervals with the message key at both ends, which reveals a log that
was shortened or replaced. The key is empty for a number whose message was deleted.
"""

import math
import time
from collections.abc import Mapping, Sequence

import apsw
import msgspec

from lichen.feed.intervals import Interval, count, first_gap, with_interval, without_interval
from lichen.feed.refs import msg_key_bytes
from lichen.store.log import Log
from lichen.store.views.rows import View

PACE_S = 10.0
"""The window for measuring the folding rate: short enough to follow changes in load."""
SAMPLE_S = 0.2
"""The interval between rate samples."""

GROWTH_PARTS = 10
"""The time left is estimated only while the log grows by less than this part of the backlog."""

Keys = Mapping[int, bytes]
"""Maps a ``received_no`` to its message's key; empty if there is no such message."""

_RECORD = """
INSERT INTO view_folded VALUES(?1,?2,?3,?4,?5)
ON CONFLICT DO UPDATE SET first_key = ?3, last = ?4, last_key = ?5
"""


class ViewProgress(msgspec.Struct, frozen=True):
    """The progress of a view: ``folded`` of ``total`` messages.

    ``rate`` is in messages a second, 0.0 while idle. ``left_s`` is the estimated time left; None if
    unknown, as while many messages arrive.
    """

    name: str
    folded: int
    total: int
    rate: float = 0.0
    left_s: float | None = None
    title: str = ""
    """The view's display name; its technical name if it has none."""

    @property
    def behind(self) -> int:
        """The number of messages still to be folded."""
        return self.total - self.folded


class Cursor:
    """A view and the parts of the log that it covers.

    ``folded`` is what readers see; ``reached`` also includes uncommitted intervals, and ``planned``
    also those whose rows were requested. ``changes`` grows whenever the visible rows may have
    changed, and ``rewinds`` whenever a part is to be folded again. ``deferred`` is the part that
    is folded when somebody reads the view (``deferral.py``).
    """

    __slots__ = (
        "_committed",
        "_has_new",
        "_keys",
        "_loose",
        "_samples",
        "_stored",
        "awaited_at",
        "changes",
        "deferred",
        "folded",
        "is_deferrable",
        "is_early",
        "is_last",
        "planned",
        "reached",
        "rewinds",
        "title",
        "types",
        "view",
    )

    def __init__(self, view: View) -> None:
        self.view = view
        self.types: frozenset[str] | None = getattr(view, "types", None)
        self.title: str = getattr(view, "title", view.name)
        self.is_early: bool = self.types is not None and getattr(view, "is_early", False)
        self.is_last: bool = getattr(view, "is_last", False)
        self.is_deferrable: bool = getattr(view, "is_deferrable", False)
        self.deferred: Interval | None = None
        self.awaited_at = -math.inf
        self.folded: tuple[Interval, ...] = ()
        self.reached: tuple[Interval, ...] = ()
        self.planned: tuple[Interval, ...] = ()
        self.changes = self.rewinds = 0
        self._has_new = False
        self._committed: tuple[Interval, ...] = ()
        self._stored: tuple[Interval, ...] = ()  # may lack committed messages that gave no rows
        self._loose: tuple[Interval, ...] = ()  # invalidated, but their rows still exist
        self._keys: dict[int, bytes] = {}
        self._samples: tuple[tuple[float, int, int], ...] = ()

    def restart(self, intervals: tuple[Interval, ...] = (), keys: Keys | None = None) -> None:
        """Begin with these intervals; ``keys`` are those of their ends."""
        self._stored = self._committed = self.folded = self.reached = self.planned = intervals
        self.deferred = None
        self._loose = ()
        self.changes += 1
        self._keys = dict(keys or {})
        self._samples = ()

    def plan(self, interval: Interval) -> None:
        """Note that the rows of an interval were requested."""
        self.planned = with_interval(self.planned, interval)

    def reach(self, interval: Interval, keys: Keys, *, has_rows: bool) -> None:
        """Note that an interval was folded; ``keys`` are those of its ends."""
        self._has_new = self._has_new or has_rows
        self._keys.update(keys)
        self.reached = with_interval(self.reached, interval)
        if self._loose:
            self._loose = without_interval(self._loose, interval)

    def invalidate(self, interval: Interval, keys: Keys, last_no: int) -> None:
        """Mark an interval to be folded again; ``keys`` are those just outside its ends.

        Readers lose it before the commit, which may tell them of a key that its rows lack.
        """
        self.folded = without_interval(self.folded, interval)
        self.rewinds += 1
        self._keys.update(keys)
        # Numbers beyond the end of the log have no rows.
        first = interval[0]
        last = min(interval[1], last_no)
        if first <= last:
            self._loose = with_interval(self._loose, (first, last))
        self.reached = self.planned = without_interval(self.reached, interval)

    def roll_back(self) -> None:
        """Forget the uncommitted intervals after a rollback."""
        self.folded = self.reached = self.planned = self._committed

    @property
    def unrecorded(self) -> int:
        """How many folded messages the file does not list."""
        return count(self.reached) - count(self._stored)

    @property
    def available(self) -> int:
        """How many messages a reader gets: the folded and the deferred ones. Thread-safe."""
        deferred = self.deferred
        folded = self.folded
        return count(folded if deferred is None else with_interval(folded, deferred))

    def write(self, db: apsw.Connection) -> None:
        """Record the folded intervals, in the transaction that holds their rows."""
        if self._stored == self.reached:
            return
        name = self.view.name
        for first in dict(self._stored).keys() - dict(self.reached):
            db.execute("DELETE FROM view_folded WHERE view = ? AND first = ?", (name, first))
        for first, last in {*self.reached} - {*self._stored}:
            db.execute(_RECORD, (name, first, self._keys[first], last, self._keys[last]))

    def written(self, total: int, *, is_recorded: bool = True) -> None:
        """Expose the committed progress to readers; the log has ``total`` messages."""
        if is_recorded:
            self._stored = self.reached
        self._committed = self.folded = self.reached
        self.changes += self._has_new
        self._has_new = False
        deferred = self.deferred
        if deferred is not None and first_gap(self.folded, deferred[1], deferred[0]) is None:
            self.deferred = None
        keys = self._keys
        self._keys = {end: keys[end] for ends in self.folded for end in ends if end in keys}
        self.sample(total)

    def sample(self, total: int) -> None:
        """Note the progress for the rate, which includes what is not committed yet."""
        now = time.monotonic()
        if not self._samples or now - self._samples[-1][0] >= SAMPLE_S:
            recent = tuple(sample for sample in self._samples if now - sample[0] < PACE_S)
            self._samples = (*recent, (now, count(self.reached), total))

    def holds_any(self, numbers: Sequence[int]) -> bool:
        """Return whether any of these messages may have rows here."""
        held = (*self.folded, *self._loose)
        return any(first <= number <= last for first, last in held for number in numbers)

    def forget(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Clear the keys of interval ends whose messages are being deleted."""
        self.changes += 1
        self._keys.update({number: b"" for number in numbers if number in self._keys})
        pairs = [(self.view.name, number) for number in numbers]
        for column in ("first", "last"):
            db.executemany(
                f"UPDATE view_folded SET {column}_key = x''"  # noqa: S608 (fixed names)
                f" WHERE view = ? AND {column} = ?",
                pairs,
            )
        db.executemany("DELETE FROM view_faults WHERE view = ? AND received_no = ?", pairs)

    def progress(self, total: int) -> ViewProgress:
        """Return the view's progress. Thread-safe."""
        folded = min(self.available, total)
        samples = self._samples
        if folded == total or not samples:
            return ViewProgress(self.view.name, folded, total, title=self.title)
        since, reached_then, total_then = samples[0]
        now = time.monotonic()
        # A rate needs two samples, and a recent one.
        is_moving = len(samples) > 1 and now - samples[-1][0] < PACE_S
        reached = min(count(self.reached), total)
        rate = (reached - reached_then) / (now - since) if is_moving else 0.0
        left = total - reached
        # No estimate is possible while the log grows quickly.
        is_known = rate > 0 and (total - total_then) * GROWTH_PARTS <= left
        left_s = left / rate if is_known else None
        rate = round(max(rate, 0.0), 1)
        return ViewProgress(self.view.name, folded, total, rate, left_s, self.title)


def agreed(
    db: apsw.Connection, name: str, log: Log, checked: dict[int, bytes]
) -> tuple[tuple[Interval, ...], Keys] | None:
    """Return a view's folded intervals and end keys; None if they disagree with the log.

    ``checked`` collects the keys that agree, since most views have the same ends.
    """
    intervals: tuple[Interval, ...] = ()
    keys: dict[int, bytes] = {}
    for first, first_key, last, last_key in db.execute(
        "SELECT first, first_key, last, last_key FROM view_folded WHERE view = ?", (name,)
    ):
        noted = {first: first_key, last: last_key}
        if not (noted.items() <= checked.items() or _are_held(log, noted)):
            return None
        checked.update(noted)
        keys |= noted
        intervals = with_interval(intervals, (first, last))
    return intervals, keys


def _are_held(log: Log, keys: Keys) -> bool:
    """Return whether the log has these keys, or soon will have.

    Views drop messages before the log does. If that was interrupted, the log still has messages
    whose recorded key is empty, and the audit will reach them again.
    """
    held = {stored.received_no: stored for stored in log.at_numbers(list(keys))}
    for number, key in keys.items():
        stored = held.get(number)
        if not key and stored is not None and stored.sequence > log.audited(stored.author):
            continue
        if key != (b"" if stored is None else msg_key_bytes(stored.key)):
            return False
    return True
