"""Real peers learn each other's time of day."""

import asyncio
import time
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.offline.api import Sync
from lichen.sdk import App, Peer

MONTH_S = 31 * 86_400


def test_a_sync_has_readings_for_its_duties_and_a_jump_renews_them(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.node.runtime.limits.MONITOR_S", 0.05)
    seen = {}

    async def on_sync(peer: Peer) -> None:
        seen.update(peer.replication.clock_readings())

    def latest_s(service: Any) -> float:
        return max(service.peer_for("").replication.clock_readings().values())

    async def scene() -> None:
        async with open_peer("ana") as ana, open_peer("ben") as ben:
            ana.apps = [*ana.apps, App("probe", __name__, on_sync=on_sync)]
            async for _report in Sync(peers=ben.addresses()[:1]).stream(OfflineClient(ana)):
                pass
            assert seen == {ben.keyring.id: pytest.approx(time.time(), abs=120)}

            real = time.time
            later_s = time.time() + MONTH_S - 1
            monkeypatch.setattr(time, "time", lambda: real() + MONTH_S)
            await until(lambda: min(latest_s(ana), latest_s(ben)) > later_s)

    asyncio.run(scene())
