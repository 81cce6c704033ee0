"""Tracking of disk trouble: failing writes, and damaged data.

A full disk fails every write, but is reported only once. Damage is remembered until the directory
is opened again.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

import msgspec

from lichen.store.errors import DAMAGES, StoreError, StoreReadFailed, StoreWriteFailed


class Trouble(msgspec.Struct, frozen=True):
    """Why writes fail, since when, and how many have failed."""

    reason: str
    since_ms: float
    count: int = 1


class TroubleWatch:
    """Tracks whether writes currently fail. Only the writer thread records writes.

    ``damage`` is the first damage found in this run, or empty; ``on_damage`` is called with it in
    the thread that found it. ``on_change`` is called when writes start to fail, and with None when
    they work again.
    """

    __slots__ = ("_clock_ms", "_on_change", "damage", "now", "on_damage")

    def __init__(
        self, clock_ms: Callable[[], float], on_change: Callable[[Trouble | None], None] | None
    ) -> None:
        self._clock_ms = clock_ms
        self._on_change = on_change
        self.now: Trouble | None = None
        self.damage = ""
        self.on_damage: Callable[[str], None] | None = None

    def note_error(self, error: StoreError) -> None:
        """Record an error if it indicates damage. Thread-safe."""
        if not isinstance(error, StoreReadFailed | StoreWriteFailed):
            return
        if error.reason in DAMAGES and not self.damage:
            self.damage = error.reason
            if self.on_damage is not None:
                self.on_damage(error.reason)

    @contextmanager
    def watching(self, *, is_proof: bool = True) -> Iterator[None]:
        """Record whether the write in this block fails or succeeds.

        Pass ``is_proof=False`` if the block may write nothing, so that success proves nothing.
        """
        try:
            yield
        except StoreWriteFailed as error:
            self.note(error)
            raise
        if is_proof:
            self.note(None)

    def note(self, error: BaseException | None) -> None:
        """Record the outcome of a write, ignoring errors unrelated to the disk."""
        if isinstance(error, StoreWriteFailed):
            self.note_error(error)
            before = self.now
            if before is None:
                self._change(Trouble(error.reason, self._clock_ms()))
            else:
                self.now = msgspec.structs.replace(before, count=before.count + 1)
        elif isinstance(error, StoreReadFailed):
            self.note_error(error)
        elif error is None and self.now is not None:
            self._change(None)

    def _change(self, trouble: Trouble | None) -> None:
        self.now = trouble
        if self._on_change is not None:
            self._on_change(trouble)
