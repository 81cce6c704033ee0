"""The allocator of a process with many threads. Only that of glibc needs help."""

import sys
from contextlib import suppress

_M_MMAP_THRESHOLD = -3
_M_ARENA_MAX = -8
MAPPED_BYTES_MIN = 512 * 1024
"""A block of this size goes back to the system when it is freed."""


def share_heap() -> None:
    """Let new threads allocate from one heap, so that each can reuse what another has freed."""
    _call("mallopt", _M_ARENA_MAX, 1)
    _call("mallopt", _M_MMAP_THRESHOLD, MAPPED_BYTES_MIN)


def return_free_memory() -> None:
    """Give the system the free pages inside the heap. By itself, glibc only shortens the heap."""
    _call("malloc_trim", 0)


def _call(name: str, *arguments: int) -> None:
    if sys.platform == "linux":
        with suppress(ImportError, AttributeError, OSError):  # another C library
            import ctypes  # noqa: PLC0415 (not in every build of Python)

            getattr(ctypes.CDLL(None), name)(*arguments)
