from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street
from saved_hosts import ANA, SavedHost

from lichen.features.hosting.networks import LocalNetwork
from lichen.features.recovery import backup_folder
from lichen.features.recovery.words import words_of
from lichen.feed.identity import Identity


@pytest.fixture
async def street(open_peer: Any, until: Any, tmp_path: Path) -> AsyncIterator[Street]:
    async with open_street(open_peer, until, tmp_path) as opened:
        yield opened


@pytest.fixture
def networks(monkeypatch: pytest.MonkeyPatch) -> list[LocalNetwork]:
    """Return the networks that the computer seems to be on. A test can change the list."""
    networks = [LocalNetwork("127.0.0.1", "aa:aa:aa:aa:aa:01")]
    monkeypatch.setattr("lichen.features.hosting.networks.find_networks", lambda: networks)
    return networks


@pytest.fixture
async def wifi(
    open_peer: Any, until: Any, tmp_path: Path, networks: list[LocalNetwork]
) -> AsyncIterator[Street]:
    """Yield a street whose host has only the address on its Wi-Fi."""
    async with open_street(open_peer, until, tmp_path, is_on_wifi=True) as opened:
        yield opened


@pytest.fixture
def saved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> SavedHost:
    monkeypatch.setattr(backup_folder, "find_drives", list)
    return SavedHost(tmp_path)


@pytest.fixture
def at(lichen: Any) -> Any:
    """Return a function that runs a command in a data folder, and types an identity's words."""

    def run(home: Path, *arguments: object, key: Identity = ANA) -> Any:
        return lichen(
            "--home", str(home), *map(str, arguments), stdin=" ".join(words_of(key)).encode()
        )

    return run
