"""The folding order: awaited intervals first, then nearby feeds, then the newest messages.

After a first sync or a rebuild much is unfolded, but the owner wants to read at once. So the views
that every page needs (``is_early``: contacts and names) scan the log from its start, where a first
sync puts the closest feeds. In turn with them, all views fold the ranges with the newest messages
of the own feed, its follows and their follows, and then the rest, newest first.
"""

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future
from functools import lru_cache

import apsw
import msgspec

from lichen.feed.intervals import Interval, first_gap, last_gap
from lichen.feed.marks import feed_mark
from lichen.feed.message import FeedId
from lichen.store.log import Log
from lichen.store.views.cursors import Cursor
from lichen.store.views.rows import LATE

STRETCH_ROWS = 2_000
"""Messages folded in order before another range is chosen."""
SLICE_ROWS = 400
"""Messages folded at once: some 10 ms in which the writer does nothing else."""
SCAN_ROWS = 8_000
"""Messages scanned at once for the few types that an early view wants."""
EXACT_MAX = 200
"""Messages that are folded again one by one; more are folded with their neighbours."""
NEAR_FEEDS_MAX = 600
"""Nearby feeds whose newest messages are looked up, with one query each."""
NEAR_MESSAGES = 100
"""Newest messages of a nearby feed that are folded first: the first page of a profile."""
PLAN_SLICES_MIN = 4
PLAN_SLICES_MAX = 64
"""Slices after which the nearby feeds are recomputed.

The interval doubles each time, because the first contacts matter most.
"""

_FOLLOWED = """
SELECT DISTINCT target FROM json_each(?) f CROSS JOIN contacts ON source = f.value
WHERE contacts.value = 1 LIMIT ?
"""


class Wanted(msgspec.Struct, frozen=True, eq=False):
    """A wait for these views, of any file, to cover an interval of the log."""

    names: frozenset[str]
    interval: Interval
    future: Future[None]

    @property
    def is_short(self) -> bool:
        """Whether one slice covers it, so that it can go before all other work."""
        return self.interval[1] - self.interval[0] < SLICE_ROWS


class Slice(msgspec.Struct, frozen=True):
    """What to fold next: an interval of the log, into some views that all lack it."""

    cursors: tuple[Cursor, ...]
    interval: Interval


class Order:
    """Chooses slices. ``near`` returns the nearby feeds, grouped by hops."""

    __slots__ = (
        "_cursors", "_is_early_turn", "_log", "_near_feeds", "_newest_of", "_plan", "_slices",
        "_slices_max",
    )  # fmt: skip

    def __init__(
        self, cursors: Sequence[Cursor], log: Log, near: Callable[[], list[list[FeedId]]]
    ) -> None:
        self._cursors = tuple(cursors)
        self._log = log
        self._near_feeds = near
        self._newest_of = lru_cache(NEAR_FEEDS_MAX)(self._find_newest)
        self._plan: list[int] = []
        self._slices = self._slices_max = 0
        self._is_early_turn = False

    def add(self, cursor: Cursor) -> None:
        """Choose slices for one more view."""
        self._cursors = (*self._cursors, cursor)

    def urgent(self, waiting: Iterable[Wanted], due: Sequence[Cursor]) -> Slice | None:
        """Return a slice that a short wait needs; None if there is none.

        The slice is also folded into the ``due`` views whose first gap is exactly its interval.
        """
        needed = (self._needed(wanted) for wanted in waiting if wanted.is_short)
        if (first_needed := next(filter(None, needed), None)) is None:
            return None
        alike = (c for c in due if first_gap(c.planned, self._log.last_no) == first_needed.interval)
        chosen = {*first_needed.cursors, *alike}
        return Slice(
            tuple(cursor for cursor in self._cursors if cursor in chosen), first_needed.interval
        )

    def next(self, waiting: Iterable[Wanted], due: Sequence[Cursor]) -> Slice | None:
        """Return a slice that is awaited or that ``due`` views lack; None if there is none."""
        for wanted in sorted(waiting, key=_is_late):
            is_for_all = all(cursor.view.name in wanted.names for cursor in self._cursors)
            if wanted.interval[0] == 1 and is_for_all and len(due) == len(self._cursors):
                continue  # any order serves a wait for everything
            if needed := self._needed(wanted):
                return _shared(needed, due)
        last_no = self._log.last_no
        if not due or last_no == 0:
            return None
        self._is_early_turn = not self._is_early_turn
        whole = ((1, last_no),)
        due = [cursor for cursor in due if cursor.planned != whole]
        if self._is_early_turn and (early := _early(due, last_no)):
            return early
        return self._near(due, last_no) or _newest(due, 1, last_no)

    def _needed(self, wanted: Wanted) -> Slice | None:
        cursors = [cursor for cursor in self._cursors if cursor.view.name in wanted.names]
        return _oldest(cursors, *wanted.interval)

    def _near(self, cursors: Sequence[Cursor], last_no: int) -> Slice | None:
        """Return a missing slice of the ranges with the newest messages of nearby feeds."""
        if _missing(cursors, last_no) <= STRETCH_ROWS:
            self._plan = []
            self._slices = 0
            self._slices_max = 0
            return None
        if self._slices == self._slices_max:
            self._plan = self._stretches()
            self._slices = 0
            self._slices_max = min(max(2 * self._slices_max, PLAN_SLICES_MIN), PLAN_SLICES_MAX)
        self._slices += 1
        while self._plan:
            first = self._plan[-1] * STRETCH_ROWS + 1
            missing = _newest(cursors, first, min(first + STRETCH_ROWS - 1, last_no))
            if missing is not None:
                return missing
            self._plan.pop()
        return None

    def _stretches(self) -> list[int]:
        """Return the numbers of the stretches to fold first, with the most urgent at the end."""
        distance: dict[int, int] = {}
        for steps, feeds in enumerate(self._near_feeds()):
            for feed in feeds:
                for stretch in self._newest_of(feed, self._log.received(feed)):
                    distance.setdefault(stretch, steps)
        return sorted(distance, key=lambda stretch: (-distance[stretch], stretch))

    def _find_newest(self, feed: FeedId, _sequence: int) -> tuple[int, ...]:
        """Return the stretches with a feed's newest messages; its sequence is for the cache."""
        numbers = self._log.numbers_of(
            feed, after=0, before=self._log.last_no + 1, limit=NEAR_MESSAGES, newest_first=True
        )
        return tuple({(number - 1) // STRETCH_ROWS for number in numbers})


def _shared(needed: Slice, due: Sequence[Cursor]) -> Slice:
    """Give private messages that the gate lacks to all ``due`` views, to decrypt them only once."""
    first, last = needed.interval
    gates = (cursor for cursor in due if hasattr(cursor.view, "judge"))
    if not any(first_gap(gate.planned, first, first) for gate in gates):
        return needed
    return _oldest([*dict.fromkeys((*due, *needed.cursors))], first, last) or needed


def _early(cursors: Sequence[Cursor], last_no: int) -> Slice | None:
    """Return a slice for the early views, while the backlog is large enough to matter."""
    oldest = _oldest([cursor for cursor in cursors if cursor.is_early], 1, last_no)
    return None if oldest is None or _missing(cursors, last_no) <= STRETCH_ROWS else oldest


def _missing(cursors: Sequence[Cursor], last_no: int) -> int:
    """Return the length of the log from the first gap in any view to its end."""
    gaps = [first_gap(cursor.planned, last_no) for cursor in cursors]
    return last_no + 1 - min((gap[0] for gap in gaps if gap), default=last_no + 1)


def _is_late(wanted: Wanted) -> bool:
    """Return whether only late views are awaited; building one must not delay pages."""
    return all(name.startswith(LATE) for name in wanted.names)


def near_feeds(db: apsw.Connection, own: FeedId) -> list[list[FeedId]]:
    """Return the feeds at zero, one and two hops from the owner, as three lists."""
    rings = [[own]]
    known = {own}
    for _ in range(2):
        marks_json = "[" + ",".join(str(feed_mark(feed)) for feed in rings[-1]) + "]"
        ring = [
            FeedId(str(target))
            for (target,) in db.execute(_FOLLOWED, (marks_json, 2 * NEAR_FEEDS_MAX))
            if target not in known
        ][: NEAR_FEEDS_MAX - len(known)]
        known.update(ring)
        rings.append(ring)
    return rings


def stretches_of(numbers: Iterable[int]) -> list[Interval]:
    """Return the fixed-size ranges that contain these messages, to keep their number small."""
    stretches = sorted({(number - 1) // STRETCH_ROWS for number in numbers})
    return [(stretch * STRETCH_ROWS + 1, (stretch + 1) * STRETCH_ROWS) for stretch in stretches]


def covering(numbers: Sequence[int]) -> list[Interval]:
    """Return intervals for these messages: exact for a few, so that the rest stays readable."""
    if len(numbers) <= EXACT_MAX:
        return [(number, number) for number in numbers]
    return stretches_of(numbers)


def _oldest(cursors: Sequence[Cursor], first_no: int, last_no: int) -> Slice | None:
    """Return the oldest missing slice, for all views that lack it."""
    gaps = [(cursor, first_gap(cursor.planned, last_no, first_no)) for cursor in cursors]
    lacking = [(cursor, gap) for cursor, gap in gaps if gap is not None]
    if not lacking:
        return None
    start = min(first for _, (first, _last) in lacking)
    end = min(last if first == start else first - 1 for _, (first, last) in lacking)
    return _cut(tuple(cursor for cursor, (first, _) in lacking if first == start), (start, end))


def _newest(cursors: Sequence[Cursor], first_no: int, last_no: int) -> Slice | None:
    """Return a slice of the newest incomplete range, its oldest part first."""
    gaps = [(cursor, last_gap(cursor.planned, last_no, first_no)) for cursor in cursors]
    lacking = [(cursor, gap) for cursor, gap in gaps if gap is not None]
    if not lacking:
        return None
    end = max(last for _, (_first, last) in lacking)
    start = max(first if last == end else last + 1 for _, (first, last) in lacking)
    stretch = (end - 1) // STRETCH_ROWS * STRETCH_ROWS + 1
    return _cut(
        tuple(cursor for cursor, (_, last) in lacking if last == end), (max(start, stretch), end)
    )


def _cut(cursors: tuple[Cursor, ...], gap: Interval) -> Slice:
    is_typed = all(cursor.types is not None for cursor in cursors)
    first, last = gap
    return Slice(cursors, (first, min(last, first + (SCAN_ROWS if is_typed else SLICE_ROWS) - 1)))
