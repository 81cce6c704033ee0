from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from laptops import Laptops
from public_sites import resolve_sites


@pytest.fixture
async def laptops(
    open_peer: Any, until: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[Laptops]:
    resolve_sites(monkeypatch, tmp_path)
    async with Laptops(open_peer, until, tmp_path).running() as running:
        yield running
