"""The receipts of items, and the epoch that says whether they are complete."""

from pathlib import Path
from typing import Any

from lichen.feed.message import MsgId
from lichen.store.log.item_receipts import KEPT_MS, RECEIPTS_MAX, ItemReceipt, outdated
from lichen.store.maintenance.repair import note_changed_log


def receipts_at(*times_ms: float) -> dict[str, ItemReceipt]:
    return {str(n): ItemReceipt("", n, MsgId(""), time_ms) for n, time_ms in enumerate(times_ms)}


def test_receipts_are_deleted_in_batches() -> None:
    receipts = receipts_at(0, KEPT_MS - 1, KEPT_MS)
    assert outdated(receipts, 2 * KEPT_MS - 1) == []
    assert outdated(receipts, 2 * KEPT_MS) == ["1", "0"]
    older_half = {*map(str, range(RECEIPTS_MAX // 2))}
    assert {*outdated(receipts_at(*range(RECEIPTS_MAX)), RECEIPTS_MAX)} == older_half


def test_the_epoch_ends_when_own_messages_may_lack_receipts(
    open_store: Any, author: Any, tmp_path: Path
) -> None:
    ana = author(1)
    store = open_store()
    store.bind_own(ana.id)
    first = store.local.epoch()
    store.ingest(author(2).posts(1)).result()
    assert store.local.epoch() == first
    store.ingest(ana.posts(1)).result()
    second = store.local.epoch()
    store.close()
    note_changed_log(tmp_path / "peer" / "local.db", is_guarded=False, is_renumbered=True)
    assert len({first, second, open_store().local.epoch()}) == 3
