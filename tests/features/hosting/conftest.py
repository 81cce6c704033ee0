from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street


@pytest.fixture
async def street(open_peer: Any, until: Any, tmp_path: Path) -> AsyncIterator[Street]:
    async with open_street(open_peer, until, tmp_path) as opened:
        yield opened
