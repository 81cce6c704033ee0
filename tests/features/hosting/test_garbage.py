"""A host collects old garbage, but not while members use the site."""

import gc
import platform
import weakref

import psutil
import pytest
from hosts import Street

from lichen.features.hosting import garbage, limits
from lichen.features.hosting.garbage import PROMOTIONS_MAX, PROMOTIONS_MIN, QUIET_CHECKS

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]
BLOCK_BYTES = 64 * 1024


class Cycle:
    def __init__(self) -> None:
        self.itself = self


def full_collections() -> int:
    return int(gc.get_stats()[2]["collections"])


def make_collection_due() -> None:
    for _ in range(PROMOTIONS_MIN):
        gc.collect(1)


@pytest.mark.parametrize("objects", [15_000, 35_000])
def test_a_growing_heap_is_not_collected_until_the_limit(objects: int) -> None:
    thresholds = gc.get_threshold()
    gc.collect()
    gc.set_threshold(200, 2, PROMOTIONS_MIN)
    try:
        garbage.postpone_collections()
        before = full_collections()
        heap = [Cycle() for _ in range(objects)]
        assert full_collections() == before
        old = weakref.ref(heap.pop(0))
        heap += [Cycle() for _ in range(200_000)]
        assert old() is None
    finally:
        gc.set_threshold(*thresholds)


@pytest.mark.anyio
async def test_a_visit_postpones_the_collection_but_an_open_tab_does_not(street: Street) -> None:
    phone = await street.phone()
    await phone.sends(street.link, name="Bea")
    assert gc.get_threshold()[2] == PROMOTIONS_MAX
    make_collection_due()
    before = full_collections()
    for _ in range(3):
        await phone.reads("/")
        for _ in range(QUIET_CHECKS // 2):
            street.host.collector.check()
    assert full_collections() == before
    for _ in range(2 * QUIET_CHECKS):
        await phone.http.head("/-/poll", follow_redirects=False)
        await phone.http.get("/live", follow_redirects=False)
        street.host.collector.check()
    assert full_collections() == before + 1


@pytest.mark.anyio
async def test_a_quiet_host_frees_old_cycles(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "CHECK_S", 0.01)
    await street.restart()
    cycle = Cycle()
    old = weakref.ref(cycle)
    make_collection_due()
    del cycle
    await street.until(lambda: old() is None)


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="only glibc keeps free memory so")
def test_a_check_returns_the_holes_in_the_heap() -> None:
    # Blocks of this size come from the heap, and every tenth keeps it from being shortened.
    blocks = [b"x" * BLOCK_BYTES for _ in range(1000)]
    blocks[:] = blocks[9::10]
    process = psutil.Process()
    before = process.memory_info().rss
    garbage.QuietCollector().check()
    assert before - process.memory_info().rss > 450 * BLOCK_BYTES
