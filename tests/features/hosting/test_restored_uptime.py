"""A restore is an absence of the host, and a planned move is none."""

import asyncio
import json
import shutil
import time

import pytest
from saved_hosts import ANA, SavedHost, opened

from lichen.features.hosting.relocation import departure
from lichen.features.hosting.saved import SITE_FILE
from lichen.features.recovery.comeback import restore_of
from lichen.gossip.exchange.uptime import Uptime
from lichen.node.runtime.uptimes import read_uptime, save_uptime

pytestmark = pytest.mark.unix("Windows cannot host")

EARLIER = 1000, 100_000


def test_only_the_first_restore_of_a_move_is_no_absence(
    saved: SavedHost, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def move() -> None:
        async with opened(saved.home) as host:
            save_uptime(host.store.local, Uptime(time.time(), (EARLIER,)))
            await departure.depart(host, str(saved.stick))

    async def read() -> Uptime | None:
        async with opened(saved.new) as host:
            return read_uptime(host.store.local)

    site = {"address": {"domain": "ana.test"}, "host": "ana.test", "port": 443}
    (saved.home / SITE_FILE).write_text(json.dumps(site))
    asyncio.run(move())
    true_s = time.time
    monkeypatch.setattr(time, "time", lambda: true_s() + 3 * 86_400)
    for is_absence in False, True:
        list(restore_of(ANA, saved.stick, saved.new).run())
        uptime = asyncio.run(read())
        now_s = time.time()
        assert uptime.was_absent(now_s - 3600, now_s, now_s) == is_absence
        assert uptime.was_absent(*EARLIER, now_s)
        shutil.rmtree(saved.new)
