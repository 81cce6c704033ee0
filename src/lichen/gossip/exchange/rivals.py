"""When a faster peer takes over a download.

The second peer is asked for the whole blob, and its download is called the rival. The first one
continues until either copy has the right hash, so a peer that only pretends to be fast cannot
interrupt it. A rival that turns out to be slower is ended, because both may share our own line.
"""

from lichen.gossip.exchange.suppliers import Download, Supplier
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    RIVAL_BACKOFF,
    RIVAL_S_MIN,
    RIVAL_TRIAL_BYTES_MIN,
    RIVAL_TRIAL_S_MIN,
)


def may_get_rival(download: Download, now: float) -> bool:
    """Return whether a download has run long enough to be compared with other peers."""
    wait_s: float = RIVAL_S_MIN * RIVAL_BACKOFF**download.rival_count
    return download.rival is None and not download.is_finishing and now >= download.since + wait_s


def is_promising(other: Supplier, size: int | None, left_s: float, now: float) -> bool:
    """Return whether to ask another peer for a blob whose download needs ``left_s`` more."""
    needed_s = other.seconds_for(other.owed_bytes + (size or BLOB_BYTES_MAX), now)
    if left_s > RIVAL_S_MIN + 2 * needed_s:
        return True
    # A peer that has sent little or nothing may be much faster than its rate says.
    is_long = left_s > RIVAL_TRIAL_S_MIN and (size or 0) >= RIVAL_TRIAL_BYTES_MIN
    return is_long and not other.downloads and not other.has_failed


def is_losing(rival: Download, supplier: Supplier, left_s: float, now: float) -> bool:
    """Return whether a rival will end after the first download, which needs ``left_s`` more."""
    return now >= rival.since + RIVAL_S_MIN and supplier.seconds_left(rival, now) > left_s
