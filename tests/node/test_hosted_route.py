"""A hosted peer dials no private address. ``find`` opens no socket, and names are mocked."""

import asyncio
import socket
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.net.transports import hosted, route
from lichen.node.net.transports.hosted import HostedRoute
from lichen.node.net.transports.proxy import set_proxy
from lichen.node.net.transports.socks import parse_proxy
from lichen.node.runtime.home import Hosted

pytestmark = pytest.mark.anyio

PUBLIC = "93.184.216.34"
OWN = "93.184.216.35"


@pytest.fixture
def answers(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The addresses of every host."""
    addresses = [PUBLIC]

    async def look_up(_host: str, port: int) -> list[route.SocketAddress]:
        return [route.SocketAddress(socket.AF_UNSPEC, (address, port)) for address in addresses]

    monkeypatch.setattr(route, "_look_up", look_up)
    monkeypatch.setattr(hosted, "interface_addresses", lambda: {OWN})
    return addresses


@pytest.mark.parametrize("private", ["::1", "::", "10.1.2.3", "fe80::7", "::ffff:127.0.0.1", OWN])
async def test_a_private_address_is_refused_under_any_name(
    private: str, answers: list[str]
) -> None:
    hosted_route = HostedRoute(allows_loopback=False)
    hosted_route.change(None)
    assert await hosted_route.find("pub.example", 8008)
    answers.append(private)
    for host in private, "pub.example":
        with pytest.raises(ValueError, match="not-public"):
            await hosted_route.find(host, 8008)


@pytest.mark.usefixtures("answers")
async def test_nothing_goes_past_the_hosts_proxy() -> None:
    hosted_route = HostedRoute(allows_loopback=False)
    proxy = parse_proxy("socks5://proxy.invalid:1080")
    with pytest.raises(OSError, match="no-way"):
        await hosted_route.find(PUBLIC, 8008)
    hosted_route.change(proxy)
    assert [endpoint.proxy for endpoint in await hosted_route.find(PUBLIC, 8008)] == [proxy]
    for host in "10.1.2.3", "pub.example", "127.1":
        with pytest.raises(ValueError, match=r"not-public|name-unchecked"):
            await hosted_route.find(host, 8008)


async def test_no_path_leads_to_a_local_server(
    open_peer: Any, author: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    terms = Hosted(author(1).id, "Ana", "Bea", 10**8, tmp_path / "shared")
    key = author(2).id[1:45]
    callers: list[object] = []
    async with await asyncio.start_server(lambda *ends: callers.append(ends), "127.0.0.1") as mock:
        host_and_port = f"127.0.0.1:{mock.sockets[0].getsockname()[1]}"
        async with open_peer(listens=False) as before:
            await set_proxy(before.context, f"socks5://{host_and_port}")
        async with open_peer(hosted=terms, allows_loopback=False, has_lan=False) as member:
            assert member.route.proxy is None
            with pytest.raises(ApiError, match="Only your host"):
                await set_proxy(member.context, f"socks5://{host_and_port}")
            for method, address in (
                ("conn.connect", f"net:{host_and_port}~shs:{key}"),
                ("conn.connect", f"ws://{host_and_port}~shs:{key}"),
                ("invite.accept", f"{host_and_port}:@{key}.ed25519~{key}"),
            ):
                with pytest.raises(ApiError, match="private network"):
                    await OfflineClient(member).call(method, address)
            with pytest.raises(ApiError, match="private network"):
                await member.http_client.send("POST", f"https://{host_and_port}/", b"", {})
    assert not callers
