"""Which routers count as the neighbours' Wi-Fi."""

import pytest
from hosts import Street
from ports import reserve_port

from lichen.features.hosting import api, limits
from lichen.features.hosting.networks import LocalNetwork

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def is_open_on(wifi: Street, networks: list[LocalNetwork], network: LocalNetwork) -> bool:
    networks[:] = [network]
    await wifi.host.addresses.wifi.check()
    return wifi.host.addresses.wifi.is_open


async def test_a_silent_router_counts_until_the_network_changes(
    wifi: Street, networks: list[LocalNetwork]
) -> None:
    silent = LocalNetwork("127.0.0.1", "")
    assert await is_open_on(wifi, networks, silent)
    wifi.host.on_network_change()
    assert not await is_open_on(wifi, networks, silent)


async def test_old_routers_are_forgotten(
    wifi: Street, networks: list[LocalNetwork], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "ROUTERS_MAX", 2)
    routers = [*networks, LocalNetwork("127.0.0.1", "second"), LocalNetwork("127.0.0.1", "third")]
    for networks[0] in routers[1:]:
        await wifi.ask(api.HostOnWifi())
    assert [await is_open_on(wifi, networks, router) for router in routers] == [False, True, True]

    networks[:] = [LocalNetwork("127.0.0.2", "another home")]
    with reserve_port() as port:
        await wifi.ask(api.HostOnWifi(port=port))
        assert not await is_open_on(wifi, networks, LocalNetwork("127.0.0.2", "third"))
