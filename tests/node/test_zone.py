"""Peers in one process have time zones of their own."""

import asyncio
import datetime as dt
from typing import Any

import pytest

from lichen.node.errors import ApiError
from lichen.node.runtime.zone import SETTING, PeerZone
from lichen.node.times import local_zone, parse_zone
from lichen.words import moment_at, seconds_at

pytestmark = pytest.mark.anyio


def seen() -> tuple[str, int, float]:
    return local_zone().name, moment_at(0).hour, seconds_at(dt.datetime.fromisoformat("1970-01-02"))


async def test_a_choice_reaches_the_peers_tasks_and_threads_only(open_peer: Any) -> None:
    machine = seen()
    chosen = asyncio.Event()

    async def later() -> object:
        await chosen.wait()
        return await asyncio.to_thread(seen)

    with PeerZone(lambda: None).applied():
        assert seen() == machine
    async with open_peer(listens=False) as service:
        zone = service.context.zone
        with zone.applied():
            task = asyncio.create_task(later())
        await asyncio.sleep(0)
        zone.choose("Asia/Tokyo")
        for bad in "", "Mars/Base", "../UTC":
            with pytest.raises(ApiError, match="no time zone"):
                zone.choose(bad)
        chosen.set()
        assert await task == ("Asia/Tokyo", 9, 15 * 3600)
        assert seen() == machine
    async with open_peer(listens=False) as again:
        assert again.context.zone.name == "Asia/Tokyo"


async def test_a_hidden_zone_gives_way_but_a_chosen_one_holds(open_peer: Any) -> None:
    async with open_peer(listens=False) as service:
        zone = service.context.zone
        zone.usual = parse_zone("Europe/Berlin")
        service.store.local.set_setting(SETTING, "UTC")  # as version 0.3.0 saved it
        with zone.applied():
            for reported in "UTC", "Atlantic/Reykjavik", "Etc/Unknown", "":
                zone.adopt(reported)
                assert seen()[:2] == ("Europe/Berlin", 1)
            zone.choose("UTC")
            assert seen()[:2] == ("Etc/UTC", 0)
