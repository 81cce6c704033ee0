"""Whom a site refuses, and which sites a member does not dial."""

import asyncio
import socket
from typing import Any

import msgspec
import pytest
from hosts import text_of
from laptops import Laptops, circle_at, failures, feed_of, has_all_of, is_connected
from public_sites import visitor

from lichen.apps.circles import api as circles
from lichen.features.hosting import limits
from lichen.features.invites import site_calls
from lichen.feed import posters
from lichen.feed.sites import site_address
from lichen.node.errors import ApiError
from lichen.node.net.dialer import Dialer
from lichen.node.net.links import Handshakes
from lichen.node.net.transports import route

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

UPGRADE = {"sec-websocket-key": "A" * 22 + "==", "upgrade": "websocket", "connection": "upgrade"}


async def test_a_stranger_learns_nothing_and_is_told_why(laptops: Laptops) -> None:
    ana = laptops.ana
    zed = await laptops.start("Zed")
    await ana.service.publish([{"type": "contact", "contact": feed_of(zed), "following": True}])
    with pytest.raises(ApiError, match="accepts only the members"):
        await zed.call("conn.connect", site_address(ana.origin, feed_of(ana)))
    with pytest.raises(ApiError, match="accepts only the members"):
        await zed.call("lichen.join", ana.origin)
    with pytest.raises(ApiError, match="no poster with this link"):
        await zed.call("invite.preview", f"{ana.origin}/join/abcdefabcdef")
    await ana.call("poster.make", ana.circle)
    with pytest.raises(ApiError, match="no longer valid"):
        await zed.call("invite.preview", ana.link)
    assert zed.service.store.log.count() == 0


async def test_the_hosts_own_key_gets_no_local_api(laptops: Laptops, until: Any) -> None:
    ana = laptops.ana
    reasons: list[str] = []
    shell = ana.service.shell
    dialer = Dialer(
        shell.keyring, shell, Handshakes(), lambda *why: reasons.append(why[2]), shell.transports
    )
    dialer.begin(site_address(ana.origin, feed_of(ana)), feed_of(ana))
    assert await until(lambda: reasons) == ["site-stranger"]


async def test_only_a_program_gets_the_websocket(laptops: Laptops) -> None:
    ana = laptops.ana
    async with visitor(ana.origin) as http:

        async def status(**more: str) -> int:
            async with http.stream("GET", "/ssb", headers=UPGRADE | more) as response:
                return response.status_code

        assert await status(origin="https://elsewhere.example") == 403
        assert await status(origin=ana.origin) == 426
        assert await status(**{"sec-websocket-key": "short"}) == 426
        await http.get("/sign-in")  # a proxy may use a connection again
        assert await status() == 101
        http.cookies.clear()
        forged = msgspec.json.encode(
            {
                "feed": feed_of(ana),
                "proof": ana.service.keyring.sign_for_site("https://elsewhere.example"),
            }
        )
        for body in (
            b"",
            b"[" * 8000,
            b'{"feed":"\xff","proof":""}',
            b'{"feed":"@","proof":""}',
            forged,
        ):
            sent = await http.post("/ssb", content=body, headers={"authorization": "Lichen"})
            assert (sent.status_code, sent.content) == (400, b"")
    await ana.until(lambda: not ana.service.shell.link_count)


async def test_removed_members_learn_of_it_and_stay_out(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "CALLER_CHECK_S", 0.05)
    monkeypatch.setattr(limits, "CALLER_GRACE_S", 2.0)
    ana = laptops.ana
    dan = await laptops.join("Dan")
    eve = await laptops.join("Eve")
    await laptops.stop(eve)
    await ana.ask(circles.RemoveForGood(ana.circle, [feed_of(dan), feed_of(eve)]))
    await until(lambda: not is_connected(ana, dan))
    await until(lambda: not dan.service.store.local.addresses())

    eve = await laptops.start("Eve")
    await until(lambda: failures(eve) == {"site-removed"})
    async with eve.browser() as browser:
        assert "you are no longer a member" in text_of(await browser.get("/"))
    assert not has_all_of(eve, ana)


async def test_a_name_for_a_private_address_is_not_dialled(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    await laptops.stop(await laptops.join("Dan"))
    opened = []

    async def refuse(target: route.SocketAddress) -> None:
        opened.append(target)
        raise ConnectionRefusedError

    private = route.SocketAddress(socket.AF_INET, ("192.168.1.1", 443))
    monkeypatch.setattr(route.SocketAddress, "open", refuse)
    monkeypatch.setattr(route, "_getaddrinfo", lambda _host, _port: [private])
    dan = await laptops.start("Dan")
    await until(lambda: failures(dan) == {"not-public"})
    with pytest.raises(ApiError, match="private network"):
        await dan.call("lichen.join", laptops.ana.link)
    assert not opened


async def test_a_flood_of_requests_leaves_room_for_phones(
    laptops: Laptops, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(posters, "SITE_REQUESTS_MAX", limits.REQUESTS_PER_ADDRESS_MAX + 1)
    ana = laptops.ana
    before = ana.service.store.log.received(feed_of(ana))

    async def ask(number: int, ip: str) -> str | int:
        keys = ana.service.keyring.for_invite(bytes([number]) * 32)
        request = keys.sign_request(circle_at(ana).poster.id, "Zed", "")
        call = site_calls.SiteCall(keys.id, keys.sign_for_site(ana.origin), request.fields())
        async with visitor(ana.origin, ip=ip) as http:
            sent = await http.post(
                ana.link, content=msgspec.json.encode(call), headers={"authorization": "Lichen"}
            )
        return sent.json()["request"]["state"] if sent.is_success else sent.status_code

    answers = await asyncio.gather(*(ask(number, "127.0.0.2") for number in range(20)))
    assert (answers.count("waiting"), answers.count(429)) == (10, 10)
    assert [await ask(number, "127.0.0.3") for number in (30, 31)] == ["waiting", "full"]
    assert await ask(answers.index("waiting"), "127.0.0.2") == "waiting"
    assert ana.service.store.log.received(feed_of(ana)) == before + 11
    await ana.join("Bea")
