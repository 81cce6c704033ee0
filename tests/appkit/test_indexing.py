"""The wait for the index is repeated only while new messages explain why it is behind."""

import asyncio
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.appkit import indexing


def wait_for_index(*, growing_checks: int, failing_checks: int) -> tuple[bool, int]:
    """Return the result and the number of checks, of which the first ones grow the log or fail."""
    peer: Any = SimpleNamespace(log=SimpleNamespace(last_no=0))
    checks = 0

    def is_indexed() -> bool:
        nonlocal checks
        checks += 1
        peer.log.last_no += checks <= growing_checks
        return checks > failing_checks

    result = asyncio.run(indexing.is_indexed_soon(peer, partial(asyncio.sleep, 0), is_indexed))
    return result, checks


def test_it_waits_again_while_the_log_grows(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(indexing, "FOLD_S_MAX", 600)
    assert wait_for_index(growing_checks=2, failing_checks=2) == (True, 3)
    assert wait_for_index(growing_checks=1, failing_checks=9) == (False, 2)


def test_a_growing_log_does_not_prolong_the_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(indexing, "FOLD_S_MAX", 0)
    assert wait_for_index(growing_checks=9, failing_checks=9) == (False, 1)
