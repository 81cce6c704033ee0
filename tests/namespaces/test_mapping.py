"""Port mapping and IPv6 with real peers behind nftables routers and Debian's miniupnpd."""

import subprocess
from collections.abc import Callable
from typing import Any

import pytest
from homes import INTERNET_V6, Kind, Router, homes
from networks import INTERFACE, Machine
from peers import wait_until

from lichen.feed.addresses import parse_net_address

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("router")]

SERVING = ("--no-lan", "--no-web", "--no-pubs")
WAIT_S_MAX = 60
PROTOCOLS = ("pcp", "nat-pmp", "upnp")

Start = Callable[..., Any]


@pytest.fixture
def start(make_lichen: Start) -> Start:
    return lambda name, home, *more: make_lichen(
        name, within=home.machine.within, serving=(*SERVING, *more)
    )


def switch(peer: Any, *, is_on: bool = True) -> dict[str, Any]:
    choice = {"way": "mapping", "on": is_on, "waitS": WAIT_S_MAX}
    return peer.call("lichen.setReach", choice)["mapping"]


def places(addresses: list[str]) -> list[tuple[str, int]]:
    return [(address.host, address.port) for address in map(parse_net_address, addresses)]


def offered(peer: Any) -> list[tuple[str, int]]:
    return places(peer.call("lichen.reach")["mapping"]["addresses"])


def befriend(host: Any, guest: Any) -> None:
    """Use a friend link, and see a post arrive."""
    guest.call("lichen.join", host.call("invite.friend")["link"])
    posted = host.call("publish", {"type": "post", "text": "Without a room"})
    guest.wait_for({host.feed: posted["value"]["sequence"]})


def run(machine: Machine | Router, command: str) -> str:
    return subprocess.check_output((*machine.within, "sh", "-c", command), text=True)


def test_a_friend_link_works_without_a_room_by_each_protocol(start: Start) -> None:
    with homes("strict", *(Kind("cooperative", (protocol,)) for protocol in PROTOCOLS)) as (
        strict,
        *rest,
    ):
        ben = start("ben", strict)
        for protocol, home in zip(PROTOCOLS, rest, strict=True):
            assert home.router is not None
            ana = start(protocol, home)
            assert home.router.mappings() == []
            status = switch(ana)
            (mapping,) = home.router.mappings()
            assert (status["state"], status["cause"]) == ("ready", protocol)
            assert places(status["addresses"]) == [(home.router.outer, mapping.outer_port)]
            befriend(ana, ben)
            ana.stop()
            assert home.router.mappings() == []


def test_behind_a_carrier_nat_a_friend_comes_in_by_the_stable_ipv6_address(start: Start) -> None:
    kind = Kind("cooperative", has_ipv6=True)
    with homes(kind, Kind("strict", has_ipv6=True)) as (home, strict):
        assert home.router is not None
        run(home.router, "ip -4 address flush dev wan && ip address add 100.64.0.2/10 dev wan")
        home.router.restart()
        run(home.machine, f"echo 2 > /proc/sys/net/ipv6/conf/{INTERFACE}/use_tempaddr")
        run(home.machine, f"ip address change {home.host_v6}/64 dev {INTERFACE} nodad mngtmpaddr")
        outwards = f"ip route get {INTERNET_V6}::fe"  # now from a temporary address
        wait_until(lambda: f"{home.host_v6} " not in run(home.machine, outwards), WAIT_S_MAX)

        ana = start("ana", home)
        ben = start("ben", strict)
        port = parse_net_address(ana.address).port
        assert (home.host_v6, port) in places(ana.call("status")["addresses"])
        status = switch(ana)
        assert (status["state"], status["cause"]) == ("ready", "second-nat")
        assert "second router" in status["explanation"]
        assert places(status["addresses"]) == [(home.host_v6, port)]
        wait_until(lambda: home.router.pinholes() == [port], WAIT_S_MAX)
        befriend(ana, ben)
        switch(ana, is_on=False)
        wait_until(lambda: home.router.pinholes() == [], WAIT_S_MAX)
        assert home.router.mappings() == []


@pytest.mark.campaign
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_second_nat_is_recognised_by_each_protocol(start: Start, protocol: str) -> None:
    with homes(Kind("cooperative", (protocol,), has_second_nat=True)) as (home,):
        status = switch(start("ana", home))
        assert (status["state"], status["cause"], status["addresses"]) == (
            "failed",
            "second-nat",
            [],
        )


@pytest.mark.campaign
def test_an_old_upnp_router_that_hears_only_multicast(start: Start) -> None:
    with homes(Kind("cooperative", ("upnp",), settings=("force_igd_desc_v1=yes",))) as (home,):
        assert home.router is not None
        home.router.nft("add rule inet router input ip daddr 192.168.1.254 udp dport 1900 drop")
        ana = start("ana", home)
        assert switch(ana)["cause"] == "upnp"
        assert "WANIPConnection:1#AddPortMapping" in home.router.printed
        switch(ana, is_on=False)
        wait_until(lambda: home.router.mappings() == [], WAIT_S_MAX)


@pytest.mark.campaign
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_outer_port_outlasts_a_kill_and_a_restart_of_the_router(
    start: Start, protocol: str
) -> None:
    """Takes three minutes for NAT-PMP and UPnP, whose lifetimes miniupnpd does not shorten."""
    with homes(Kind("cooperative", (protocol,), settings=("max_lifetime=8",))) as (home,):
        router = home.router
        assert router is not None
        ana = start("ana", home, "--port", "8010")
        switch(ana)
        before = router.mappings()
        ana.kill()
        ana.start()
        wait_until(lambda: offered(ana) == [(router.outer, 8010)], WAIT_S_MAX)
        assert router.mappings() == before

        ana.stop()
        ana.serving = SERVING  # another inner port
        ana.start()
        wait_until(lambda: offered(ana) == [(router.outer, 8010)], WAIT_S_MAX)

        outer = router.change_outer()
        router.restart()
        wait_until(lambda: offered(ana) == [(outer, 8010)], 180 + WAIT_S_MAX)
        assert [mapping.outer_port for mapping in router.mappings()] == [8010]
        router.stop()
        ana.stop()


@pytest.mark.campaign
def test_what_pcp_opened_before_a_kill_is_renewed_by_the_next_run(start: Start) -> None:
    """The pinhole has to expire: miniupnpd 2.3.1 deletes none that was renewed."""
    with homes(Kind("cooperative", ("pcp",), has_ipv6=True)) as (home,):
        router = home.router
        assert router is not None
        ana = start("ana", home, "--port", "8010")
        switch(ana)
        wait_until(lambda: router.pinholes() == [8010], WAIT_S_MAX)
        switch(ana)  # returns when the settings are on the disk
        ana.kill()
        ana.start()
        wait_until(lambda: "updating pinhole" in router.printed, WAIT_S_MAX)
        assert switch(ana)["cause"] == "pcp"
        ana.stop()
        assert router.mappings() == []


@pytest.mark.vital
@pytest.mark.campaign
def test_a_peer_on_loopback_sends_nothing_to_the_router(start: Start) -> None:
    with homes(Kind("cooperative", has_ipv6=True)) as (home,):
        assert home.router is not None
        home.router.nft("insert rule inet router input meta l4proto { tcp, udp } counter")
        status = switch(start("ana", home, "--host", "127.0.0.1"))
        assert (status["state"], status["cause"]) == ("failed", "not-listening")
        assert "counter packets 0 " in home.router.nft("list chain inet router input")
