"""The preparation of a process, and of the host's own peer, for hosted members.

A host runs a whole peer for each member in its own process, so it needs more open files than one
peer, and has to share memory, threads and the disk. ``features/hosting/host.py`` calls both
functions.
"""

import asyncio
from pathlib import Path
from weakref import WeakSet

from lichen.node.runtime import limits
from lichen.node.runtime.service import Service
from lichen.node.runtime.turns import FairThreads
from lichen.system.memory import share_heap
from lichen.system.processes import raise_file_limit

_prepared: WeakSet[asyncio.AbstractEventLoop] = WeakSet()
"""The event loops that are set up. A second call must not replace a pool that is in use."""


def prepare_for_members() -> None:
    """Set up files, memory and threads. Call it before the first member opens.

    All threads then allocate from one heap, so that each can reuse what another has freed, and no
    member can occupy the whole pool behind ``asyncio.to_thread``.
    """
    loop = asyncio.get_running_loop()
    if loop not in _prepared:
        _prepared.add(loop)
        raise_file_limit(limits.FILES_MAX)
        share_heap()
        loop.set_default_executor(FairThreads())


def share_disk(host: Service, shared_blobs: Path) -> None:
    """Let the host's new blobs share space with the members', and keep the disk's reserve.

    Equal blobs (files) are stored once, through the folder ``shared_blobs``. The reserve is free
    space that blobs may not use, so that messages still fit.
    """
    host.store.blobs.share_disk(shared_blobs, limits.DISK_RESERVE_BYTES)
