"""Links carry the offered addresses, friends learn of changes, and only a friend proves a way."""

import asyncio
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.invites.qr import qr_svg
from lichen.features.reach import addresses
from lichen.features.reach.reach import Reach
from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.invites import FriendLink, parse_invite
from lichen.feed.rooms import tunnel_address
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.net.transports.proxy import set_proxy
from lichen.node.runtime.service import Service
from lichen.sdk.testing import peers

pytestmark = pytest.mark.slow


ONION = "a" * 56 + ".onion"
INTRODUCER = lab_feed_id(1)
FRIEND = lab_feed_id(2)


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(addresses, "WITHDRAW_S", 0.05)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


def at(service: Service, host: str, port: int = 8008) -> str:
    kind = "onion" if host == ONION else "net"
    return encode_address(NetAddress(host, port, service.keyring.id, transport=kind))


def every_way(service: Service) -> list[str]:
    """Return addresses that no test may dial: nobody connects to the peer that offers them."""
    hosts = ("11.0.0.1", "2a00:1::1", ONION)
    return [*(at(service, host) for host in hosts), tunnel_address(INTRODUCER, service.keyring.id)]


def saved(service: Service) -> set[str]:
    return {row.address for row in service.store.local.addresses()}


async def link_of(service: Service, **options: Any) -> str:
    invite: Any = await OfflineClient(service).call("invite.friend", options)
    assert invite["short_link"] == ""
    return str(invite["link"])


def addresses_in(text: str) -> list[str]:
    link = parse_invite(text)
    assert isinstance(link, FriendLink)
    return link.friend.address.split(";")


async def follow(service: Service, feed: str, *, following: bool = True) -> None:
    await service.publish([{"type": "contact", "contact": feed, "following": following}])


def test_both_sides_of_a_link_learn_and_keep_each_others_addresses(peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana:
            async with peer("ben") as ben:
                dead = at(ana, "127.0.0.1", 1)
                Reach.of(ana).addresses.offer([dead, *ana.addresses(), at(ana, ONION)])
                Reach.of(ben).addresses.offer([at(ben, ONION)])
                await OfflineClient(ben).call("lichen.join", await link_of(ana))
                await until(lambda: saved(ana) == {at(ben, ONION)})
                assert Reach.of(ana).addresses.used()["mapping"].peer == ben.keyring.id
                # Repeating the same list must not put the withdrawal off.
                await until(lambda: Reach.of(ben).addresses.offer([]) or not saved(ana))
                Reach.of(ana).addresses.offer(ana.addresses())
                await until(lambda: saved(ben) == set(ana.addresses()))
                feeds = ana.store.log.count(), ben.store.log.count()
                assert feeds == (2, 2), "nothing but the follows is published"
            async with peer("ben") as ben:
                await until(lambda: ben.shell.core.is_reached(ana.keyring.id))
            async with peer("ben", listens=False) as ben:
                await follow(ben, ana.keyring.id, following=False)
            async with peer("ben") as ben:
                assert not saved(ben)

    asyncio.run(scene())


def test_a_withdrawal_reaches_a_friend_who_was_away(peer: Any, until: Any, link_up: Any) -> None:
    async def scene() -> None:
        async with peer("ben") as ben:
            async with peer("ana") as ana:
                await follow(ana, ben.keyring.id)
                await follow(ben, ana.keyring.id)
                Reach.of(ana).addresses.offer([at(ana, ONION)])
                await link_up(ana, ben)
                await until(lambda: saved(ben))
            assert saved(ben), "the exit withdraws nothing"
            async with peer("ana"):
                await until(lambda: not saved(ben))

    asyncio.run(scene())


def test_a_proxy_leaves_only_the_onion(peer: Any) -> None:
    async def scene() -> None:
        async with peer() as ana:
            more = [tunnel_address(lab_feed_id(n), ana.keyring.id) for n in range(5, 50)]
            Reach.of(ana).addresses.offer([*every_way(ana), *more])
            link = await link_of(ana, name="A" * 60, note="n" * 200)
            assert addresses_in(link) == [*every_way(ana), more[0]]
            assert qr_svg(link)
            await set_proxy(ana.context, "socks5://127.0.0.1:1")
            assert addresses_in(await link_of(ana)) == [at(ana, ONION)]
            assert ana.shell.core._calls.addresses._own == (at(ana, ONION),)
            Reach.of(ana).addresses.offer([at(ana, "11.0.0.1")])
            with pytest.raises(ApiError) as refused:
                await link_of(ana)
            assert "lichen reach" in refused.value.hint

    asyncio.run(scene())


def test_the_guest_learns_what_a_link_needs(peer: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("ben") as ben:
            dead = at(ana, "127.0.0.1", 1)
            tunnel = tunnel_address(INTRODUCER, ana.keyring.id)
            for offered, reason, hint in (
                ([dead], "nothing is listening", "ask for a new link"),
                ([dead, tunnel], "nothing is listening", "ask for a new link"),
                ([dead, at(ana, ONION)], "nothing is listening", "Start Tor"),
                ([at(ana, ONION)], "only reachable through Tor", "must be running on both"),
                ([tunnel], "friend who would connect you", "be followed back"),
            ):
                Reach.of(ana).addresses.offer(offered)
                with pytest.raises(ApiError) as failed:
                    await OfflineClient(ben).call("lichen.join", await link_of(ana))
                assert reason in failed.value.message
                assert hint in failed.value.hint
            assert not saved(ben)

    asyncio.run(scene())


def test_a_friends_address_of_this_machine_is_not_dialled(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        async with open_peer("ana") as ana, open_peer("ben") as ben:
            await follow(ana, ben.keyring.id)
            await follow(ben, ana.keyring.id)
            # Let the core accept it, as it would a public address of an own interface.
            ben.shell.core._neighbours.schedule.allows_loopback = True
            Reach.of(ana).addresses.offer(ana.addresses())
            await OfflineClient(ana).call("conn.connect", ben.addresses()[0])
            await until(lambda: saved(ben))
            await OfflineClient(ana).call("conn.disconnect", ben.addresses()[0])
            status = ben.shell.core.snapshot
            await until(lambda: status().addresses[0].last_error == "not-supported")
            assert not status().peers

    asyncio.run(scene())


def come_in(
    service: Service, host: str, *, own: str = "", address: str = "", by: str = FRIEND
) -> None:
    transport = SimpleNamespace(get_extra_info=lambda _name: (own or "192.168.0.2", 8008))
    link: Any = SimpleNamespace(
        peer=by, host=host, address=address or f"{host}:5", transport=transport, is_open=True
    )
    service.shell.on_incoming(link)


def test_only_a_friend_from_outside_proves_a_way(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer() as ana:
            await follow(ana, FRIEND)
            offering = Reach.of(ana).addresses
            own = "2a00:1::1"
            offering.offer(every_way(ana))
            for host in ("192.168.0.3", "127.0.0.1", "11.0.0.1", "fe80::2", "2a00:1::2"):
                come_in(ana, host, own=own if ":" in host else "")
            come_in(ana, "2a00:2::1", own="2a00:1::7")
            come_in(ana, "11.0.0.2", by=lab_feed_id(3))
            come_in(ana, "", address=tunnel_address(lab_feed_id(4), FRIEND))
            assert offering.used() == {}
            come_in(ana, "11.0.0.2")
            assert [*offering.used()] == ["mapping"]
            come_in(ana, "2a00:2::1", own=own)
            come_in(ana, "127.0.0.1", address="onion")
            come_in(ana, "", address=tunnel_address(INTRODUCER, FRIEND))
            assert [use.address for use in offering.used().values()] == every_way(ana)
        async with open_peer() as ana:
            Reach.of(ana).addresses.offer([at(ana, "11.0.0.1", 8009), *every_way(ana)[1:]])
            assert [*Reach.of(ana).addresses.used()] == ["ipv6", "onion", "introducer"]

    asyncio.run(scene())


def test_page_and_command_say_what_is_needed(monkeypatch: pytest.MonkeyPatch) -> None:
    with peers(1) as (ana,):
        assert 'href="/network/reach"' in ana.get("/network/invite").text
        assert "lichen reach" in ana.run("invite", "create").stderr
        onion = encode_address(NetAddress(ONION, 8008, ana.id, transport="onion"))
        monkeypatch.setattr(addresses.Addresses, "offered", (onion,))
        assert "no place to meet" not in ana.get("/network/invite").text
        circle = segment_of(ana.publish({"type": "circle", "name": "Lane"}).key)
        invite_page = ana.post(
            "/network/invite", {"place": "public", "days": "7", "circle": circle}
        )
        for text in (ONION, "works through Tor", "Lane"):
            assert text in invite_page.text
        assert ana.get(f"{invite_page.path}/code.svg").status == 200
        printed = ana.run("invite", "create", "--direct")
        assert addresses_in(printed.stdout) == [onion]
        assert "works through Tor" in printed.stderr
