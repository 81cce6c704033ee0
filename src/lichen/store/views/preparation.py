"""The preparation of view rows in the worker process, while the writer stores earlier ones.

Reading and decoding messages and computing rows is over half the cost of folding. For a
``PreparingView`` the worker does that. It reads the log, which has no key and no decrypted text.
The writer folds the rest itself: other views, edits and deletions, which need their originals, and
all of a slice on which the worker fails.
"""

import marshal
from collections.abc import Mapping, Sequence
from concurrent.futures import Future
from contextlib import closing, nullcontext
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import msgspec

from lichen.feed.intervals import Interval
from lichen.feed.revisions import REVISES
from lichen.store.log import Log
from lichen.store.log.times import Ahead
from lichen.store.verification.worker import PREPARE
from lichen.store.views.rows import PreparingView, View, decode_row, rows_for, types_of

if TYPE_CHECKING:  # or the worker would import asyncio at each start
    from lichen.store.verification.process import WorkerProcess


class Prepared(msgspec.Struct, frozen=True):
    """The results for ``count`` messages by view name, and the numbers that the writer folds."""

    count: int
    rows: Mapping[str, Any]
    left: Sequence[int]


class _Asked(msgspec.Struct, frozen=True):
    """A request to the worker. ``other_types`` are those that the views outside ``views`` want.

    None stands for all types.
    """

    path: Path
    ahead: tuple[Ahead, ...]
    interval: Interval
    views: list[PreparingView]
    other_types: frozenset[str] | None
    closes_log: bool
    """Whether the worker closes the log after the request.

    A shared worker outlives the store, whose files may then be deleted or replaced.
    """


def prepare(
    worker: "WorkerProcess", log: Log, interval: Interval, views: Sequence[View]
) -> Future[Prepared] | None:
    """Have the worker prepare an interval for some views; None if it cannot do that now."""
    import pickle  # noqa: PLC0415 (most runs have no backlog)

    preparing: list[Any] = [view for view in views if hasattr(view, "prepare_rows")]
    if not preparing:
        return None
    worker.start()
    others = types_of([view for view in views if view not in preparing])
    request = _Asked(
        log._readers.path, log._ahead, interval, preparing, others, log._readers.is_small
    )
    try:
        body = pickle.dumps(request)
    except pickle.PicklingError, AttributeError, TypeError:
        return None
    numbers = range(interval[0], interval[1] + 1)
    return worker.ask(PREPARE, body, _read, lambda: Prepared(len(numbers), {}, [*numbers]))


def answer(body: bytes) -> bytes:
    """Answer a request in the worker. An empty answer leaves everything to the writer."""
    import pickle  # noqa: PLC0415

    try:
        return marshal.dumps(_prepare(pickle.loads(body)))  # noqa: S301 (from the parent)
    except Exception:  # noqa: BLE001 (the writer meets the same error, and handles it)
        return b""


def _prepare(request: _Asked) -> tuple[int, dict[str, Any], list[int]]:
    own = types_of(request.views)
    others = request.other_types
    types = None if own is None or others is None else sorted(own | others)
    with (
        closing(Log(request.path))
        if request.closes_log
        else nullcontext(_open(request.path)) as log
    ):
        log._catch_up(request.ahead)
        rows = [*map(decode_row, log.between(*request.interval, types))]
    kinds = None if others is None else {*others, *REVISES}
    left = [row.received_no for row in rows if kinds is None or row.type in kinds]
    plain = [row for row in rows if row.type not in REVISES]
    prepared = {view.name: view.prepare_rows(rows_for(view, plain)) for view in request.views}
    return len(rows), prepared, left


@lru_cache(1)
def _open(path: Path) -> Log:
    return Log(path)


def _read(body: bytes) -> Prepared:
    return Prepared(*marshal.loads(body))  # noqa: S302 (from this program's own worker)
