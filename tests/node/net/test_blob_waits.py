"""When a wait for blobs ends, in virtual time."""

from collections.abc import Iterable
from math import inf

import pytest

from lichen.feed.message import BlobId
from lichen.gossip.limits import BLOB_BYTES_MAX, DOWNLOAD_S_MAX
from lichen.node.net.blob_waits import TransferWait

MISSING = BlobId("missing")
STORED = BlobId("stored")


class Transfer:
    """A clock, and one blob whose bytes move until a time."""

    bytes_max = BLOB_BYTES_MAX

    def __init__(self, blob: BlobId, until: float) -> None:
        self._blob = blob
        self._until = until
        self.now = 0

    def moved_at(self, blobs: Iterable[BlobId]) -> float:
        return min(self.now, self._until) if self._blob in blobs else -inf

    def size(self, blob: BlobId) -> int | None:
        return BLOB_BYTES_MAX if blob == STORED else None


@pytest.mark.parametrize(
    ("awaited", "transfer", "deadline_s", "ends_at"),
    [
        pytest.param(MISSING, Transfer(MISSING, 40), None, 50, id="last byte"),
        pytest.param(MISSING, Transfer(MISSING, -5), None, 10, id="earlier bytes"),
        pytest.param(MISSING, Transfer(STORED, 40), None, 10, id="another blob"),
        pytest.param(MISSING, Transfer(MISSING, 40), 20, 20, id="deadline"),
        pytest.param(MISSING, Transfer(MISSING, 40), 0, 0, id="no wait"),
        pytest.param(MISSING, Transfer(MISSING, inf), None, DOWNLOAD_S_MAX + 10, id="endless"),
        pytest.param(STORED, Transfer(STORED, inf), None, 2 * DOWNLOAD_S_MAX + 10, id="upload"),
    ],
)
def test_the_end_of_a_wait(
    awaited: BlobId, transfer: Transfer, deadline_s: float | None, ends_at: float
) -> None:
    wait = TransferWait(transfer, lambda: transfer.now, 10, deadline_s)
    while wait.left_s([awaited]) and transfer.now <= ends_at:
        transfer.now += 1
    assert transfer.now == ends_at
    assert wait.has_progressed == (deadline_s is None and ends_at > 10)
