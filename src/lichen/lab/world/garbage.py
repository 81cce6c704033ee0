"""Tunes the garbage collector and memory pages for large simulations.

A world of thousands of peers holds millions of long-lived objects and creates few cycles, such as a
broken link. Python scans all of them repeatedly, which took a third of the time with 4,000 peers.

A world of 10,000 peers is spread over some 5 GB, and each event touches a few hundred places, so 4
KiB pages overflow the TLB. ``MADV_COLLAPSE`` (Linux 6.1) moves existing memory into 2 MiB pages.
Other systems refuse the call, which is harmless.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from lichen.lab.world.pages import use_huge_pages

OBJECTS_NEW_MAX: Final = 100_000
"""New objects between collections of the youngest generation: some 10 MB."""
OLDER_AFTER: Final = 20
"""Collections of a generation between those of the next older one."""
LASTING_MIN: Final = 1_000_000
"""The number of objects from which huge pages pay off: some 100 MB."""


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
