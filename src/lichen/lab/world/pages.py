
import ctypes
from pathlib import Path
from typing import Final

HUGE_BYTES: Final = 2 * 1024 * 1024
"""The size of a huge page on x86-64, and on ARM with 4 KiB pages."""
_MAPS: Final = Path("/proc/self/maps")
_MADV_COLLAPSE: Final = 25
_PRIVATE: Final = "rw-p"


def use_huge_pages() -> int:
    """Move this process's memory into huge pages; return the number of bytes that are in them.

    It takes some 2 s of work for a GB.
    """
    try:
        regions = find_regions(_MAPS.read_text())
        libc = ctypes.CDLL(None)
        madvise = libc.madvise
    except (OSError, AttributeError, TypeError):  # not Linux, or another C library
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
        first, end = (int(place, 16) for place in span.split("-"))
        start = -(-first // HUGE_BYTES) * HUGE_BYTES
        length = end // HUGE_BYTES * HUGE_BYTES - start
        if length > 0:
            regions.append((start, length))
    return regions
