"""The batches of a sync share large transactions, and no other message waits for them."""

from collections.abc import Callable
from concurrent.futures import wait
from typing import Any

import pytest

from lichen.store import group_commit, writer
from lichen.store import store as store_module
from lichen.store.group_commit import SyncDetector, commit_size
from lichen.store.store import Store


def test_commits_grow_with_the_log() -> None:
    sizes = [commit_size(length) for length in (0, 100_000, 250_000, 10**7)]
    assert sizes == [2_000, 2_000, 5_000, 8_000]


def test_only_a_fast_sender_is_syncing_and_only_for_a_while() -> None:
    syncs = SyncDetector()
    assert not any(syncs.note("chatty", 20, tenth / 10) for tenth in range(1_000))
    assert [syncs.note("fast", 900, 100 + tenth / 10) for tenth in range(3)] == [False, False, True]
    assert not syncs.note("chatty", 1, 100.3)
    assert not syncs.note("fast", 1, 110)


@pytest.mark.parametrize("end", ["full", "other message", "pause", "deadline", "closing"])
def test_a_sync_into_a_long_log_waits_for_more(
    store: Store, author: Callable[[int], Any], monkeypatch: pytest.MonkeyPatch, end: str
) -> None:
    monkeypatch.setattr(store_module, "TOGETHER_MIN", 10)
    monkeypatch.setattr(store_module, "commit_size", lambda _last_no: 40)
    monkeypatch.setattr(group_commit, "SYNC_RATE_MIN", 1)
    monkeypatch.setattr(writer, "LINGER_S", 1e6)
    monkeypatch.setattr(writer, "LINGER_S_MAX", 1e6)
    anna = author(1)
    ben = author(2)

    def send(sender: Any, count: int) -> Any:
        return store.ingest(sender.posts(count), source=sender.id, verifies_all=False)

    batches = [send(anna, 10) for _ in range(3)]
    store.publish([b'{"type":"post"}'], author(3).identity, 1.7e12).result(10)
    store.wait_newest().result(10)
    store.local.set_setting("other", "work").result(10)
    assert store.log.received(anna.id) == 0
    if end == "full":
        send(anna, 20)
    elif end == "other message":
        send(ben, 1).result(10)
    elif end == "closing":
        store.close()
    else:
        monkeypatch.setattr(writer, "LINGER_S" if end == "pause" else "LINGER_S_MAX", 0.1)
        store.local.set_setting("wakes", "the writer")
    assert not wait(batches, 10).not_done
    assert store.log.received(anna.id) == 30
