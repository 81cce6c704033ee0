"""Tunes the garbage collector and memory pages for large simulations.

A world of thousands of peers holds millions of long-lived objects and creates few cycles, such as a
broken link. Python scans all of them repeatedly, which took a third of the time with 4,000 peers.

A world of 10,000 peers is spread over some 5 GB, and each event touches a few hundred places, so 4
KiB pages overflow the TLB. ``MADV_COLLAPSE`` (Linux 6.1) moves existing memory into 2 MiB pages.
Other systems refuse the call, which is harmless.
"""

import ctypes
import gc
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

OBJECTS_NEW_MAX: Final = 100_000
"""New objects between collections of the youngest generation: some 10 MB."""
OLDER_AFTER: Final = 20
"""Collections of a generation between those of the next older one."""
LASTING_MIN: Final = 1_000_000
"""The number of objects from which huge pages pay off: some 100 MB."""
HUGE_BYTES: Final = 2 * 1024 * 1024
"""The size of a huge page on x86-64, and on ARM with 4 KiB pages."""
_MAPS: Final = Path("/proc/self/maps")
_MADV_COLLAPSE: Final = 25
_PRIVATE: Final = "rw-p"


@contextmanager
def rare_collections() -> Iterator[None]:
    """Collect garbage rarely within the block."""
    before = gc.get_threshold()
    gc.set_threshold(OBJECTS_NEW_MAX, OLDER_AFTER, OLDER_AFTER)
    try:
        yield
    finally:
        gc.unfreeze()
        gc.set_threshold(*before)


@contextmanager
def no_collections() -> Iterator[None]:
    """Disable garbage collection while a world is set up, and freeze the objects created.

    They live as long as the world, and are unfrozen when ``rare_collections`` ends.
    """
    was_on = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        if was_on:
            gc.enable()
    if gc.get_freeze_count() >= LASTING_MIN:
        use_huge_pages()


def use_huge_pages() -> int:
    """Move this process's memory into huge pages; return the number of bytes that are in them.

    It takes some 2 s of work for a GB.
    """
    try:
        regions = find_regions(_MAPS.read_text())
        libc = ctypes.CDLL(None)
        madvise = libc.madvise
    except OSError, AttributeError, TypeError:  # not Linux, or another C library
        return 0
    madvise.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
    return sum(length for start, length in regions if madvise(start, length, _MADV_COLLAPSE) == 0)


def find_regions(maps: str) -> list[tuple[int, int]]:
    """Return start and length of the aligned huge pages within anonymous memory."""
    regions = []
    for line in maps.splitlines():
        span, mode, _, _, inode, *name = line.split(maxsplit=5)
        if mode != _PRIVATE or inode != "0" or (name and name[0] != "[heap]"):
            continue
        first, end = (int(address, 16) for address in span.split("-"))
        start = -(-first // HUGE_BYTES) * HUGE_BYTES
        length = end // HUGE_BYTES * HUGE_BYTES - start
        if length > 0:
            regions.append((start, length))
    return regions
