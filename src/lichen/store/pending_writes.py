"""Tracking of the local writes of one API call or form.

A local change applies at once and is written later, but the caller must not see "saved" before
that. ``Local`` therefore records each write in the context of the running call, which waits for the
last one: writes succeed in order, or stay queued together.
"""

import asyncio
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from contextvars import ContextVar


class PendingWrites:
    """The last writes of one call or form."""

    __slots__ = ("has_published", "last", "last_fact")

    def __init__(self) -> None:
        self.last: Future[None] | None = None
        self.last_fact: Future[None] | None = None
        """The last write other than a draft or a read mark."""
        self.has_published = False

    async def done(self, *, with_drafts: bool) -> None:
        """Wait for the writes; for drafts and read marks only if ``with_drafts``.

        Raises ``NotSaved``. A call that has published does not fail here, or it would be repeated.
        """
        write = self.last if with_drafts else self.last_fact
        if write is not None and not self.has_published:
            await asyncio.shield(asyncio.wrap_future(write))


_current: ContextVar[PendingWrites | None] = ContextVar("saving", default=None)


@contextmanager
def track_writes() -> Iterator[PendingWrites]:
    """Track the writes of a block, including the tasks and threads that it starts.

    The writes of a nested block are tracked separately.
    """
    writes = PendingWrites()
    token = _current.set(writes)
    try:
        yield writes
    finally:
        _current.reset(token)


def note_write(write: Future[None], *, is_fact: bool) -> None:
    """Record a write for the running call, if any."""
    if writes := _current.get():
        writes.last = write
        if is_fact:
            writes.last_fact = write


def note_published() -> None:
    """Record that the running call, if any, has published."""
    if writes := _current.get():
        writes.has_published = True
