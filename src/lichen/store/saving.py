"""Whether the local facts that a call or a form has changed are on disk.

Such a fact counts at once and is written later, so whoever changes it need not wait. The caller
must not be told "saved" before that, though. ``Local`` therefore notes each write in the context of
the running call, which waits for the last one: writes succeed in order, or wait together.
"""

import asyncio
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from contextvars import ContextVar


class Saving:
    """The last writes of one call or form."""

    __slots__ = ("has_published", "last", "last_fact")

    def __init__(self) -> None:
        self.last: Future[None] | None = None
        self.last_fact: Future[None] | None = None
        """The last that was no draft and no read mark."""
        self.has_published = False

    async def done(self, *, with_desk: bool) -> None:
        """Wait for the facts; ``with_desk``: also for drafts and read marks. Raises ``NotSaved``.

        A call that has published does not fail here, or it would be repeated.
        """
        write = self.last if with_desk else self.last_fact
        if write is not None and not self.has_published:
            await asyncio.shield(asyncio.wrap_future(write))


_current: ContextVar[Saving | None] = ContextVar("saving", default=None)


@contextmanager
def saving() -> Iterator[Saving]:
    """Note the writes of a block, also those of the tasks and threads that it starts.

    The writes of an inner block are no concern of the outer one.
    """
    writes = Saving()
    token = _current.set(writes)
    try:
        yield writes
    finally:
        _current.reset(token)


def note_write(write: Future[None], *, is_fact: bool) -> None:
    """Tell the running call, if there is one, of a write."""
    if writes := _current.get():
        writes.last = write
        if is_fact:
            writes.last_fact = write


def note_published() -> None:
    """Tell the running call, if there is one, that it has published."""
    if writes := _current.get():
        writes.has_published = True
