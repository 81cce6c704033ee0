"""The choice of neighbours in a real peer: what survives a restart, and how it is explained."""

import asyncio
import json
from typing import Any, get_args

import pytest
from msgspec.structs import replace
from ports import reserve_port

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.cli.main import run
from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.message import FeedId
from lichen.gossip import events
from lichen.gossip.status import Choice, Choices, Why
from lichen.node.errors import ApiError
from lichen.node.neighbours.reasons import REASONS, advice, circle_advice
from lichen.node.runtime.home import Settings
from lichen.node.runtime.service import Service
from lichen.people.abouts import encode_follow
from lichen.store.local import SavedAddress


def link(why: Why = "covers", *, is_friend: bool = True) -> Choice:
    return Choice(FeedId("@a"), "", "address", why, is_friend, 1, 1, is_estimate=False, brought=0)


def test_every_reason_has_a_description() -> None:
    assert set(REASONS) == set(get_args(Why))


@pytest.mark.parametrize(
    ("choices", "words"),
    [
        (Choices((link("room"),)), "sent with your next connection"),
        (Choices(candidates=(link("failed"),)), "No known computer answers"),
        (Choices((link(is_friend=False),) * 3), "Nobody you follow"),
        (Choices((link(),) * 2), "very few"),
        (
            Choices((link(),) * 3, feeds_uncovered=2, feeds_single=1),
            "has the messages of 2 people",
        ),
        (Choices((link(),) * 3, feeds_single=1), "1 person reaches you through one"),
        (Choices((link(),) * 3), "another carries"),
    ],
)
def test_advice(choices: Choices, words: str) -> None:
    assert words in advice(choices, has_nearby=False)


def test_advice_for_somebody_whom_nobody_follows() -> None:
    assert "follow you" in advice(Choices((link(),)), has_nearby=False, is_heard=False)


def test_clocks_and_metered_survive_a_restart(open_peer: Any, author: Any) -> None:
    *feeds, other = [author(number).id for number in range(4)]

    async def scene(closed_port: int) -> None:
        # The peer dials while it opens. One that answers would become a link, not a candidate.
        address = encode_address(NetAddress("127.0.0.1", closed_port, other))
        async with open_peer(is_metered=True, listens=False) as own:
            await own.publish([encode_follow(feed) for feed in feeds])
            local = own.store.local
            local.save_address(SavedAddress(address, other))
            local.save_clock(other, dict.fromkeys(feeds, 1)).result()
            local.save_clock(feeds[0], {"damaged": "clock"}).result()
            local.distrust_clocks()
            with pytest.raises(ApiError, match="true or false"):
                await OfflineClient(own).call("lichen.metered", "yes")
        own = Service(own.home, Settings(), (), LOCAL_API)
        await own.open(is_online=True)
        choices = own.shell.core.choices(0)
        await own.close()
        assert choices.dialled_max == 4
        assert [(candidate.carries, candidate.is_estimate) for candidate in choices.candidates] == [
            (3, False)
        ]

    with reserve_port() as port:
        asyncio.run(scene(port))


def test_page_and_switch(visit: Any, open_peer: Any, until: Any) -> None:
    async def scene(site: Any) -> None:
        async with open_peer() as friend:
            await friend.publish([{"type": "post", "text": "hello"}] * 3)
            await site.service.publish([encode_follow(friend.keyring.id)])
            shell = site.service.shell
            address = events.Address(friend.listeners.addresses()[0], friend.keyring.id)
            shell.deliver(events.AddressAdded(address))
            await until(lambda: [link.brought for link in shell.core.choices(0).links] == [3])
            page = (await site.get("/network")).text
            assert "Lichen was told to connect to it." in page
            assert "That makes it useful: for " in page
            assert 'data-word="New messages">3<' in page
            assert "Outgoing connections: 1. Lichen chooses up to 8." in page
            for sent, most in (("on", 4), ("nonsense", 4), ("off", 8)):
                await site.post("/network/neighbours", {"metered": sent})
                assert f"chooses up to {most}." in (await site.get("/network")).text

    visit(scene)


def test_in_the_terminal(start: Any, open_peer: Any, capfd: pytest.CaptureFixture[str]) -> None:
    own = start("own", "--metered", "--no-web")

    async def lichen(*arguments: str) -> str:
        capfd.readouterr()
        assert await asyncio.to_thread(run, [*arguments, "--home", str(own.home.directory)]) == 0
        return capfd.readouterr().out

    async def scene() -> None:
        assert await lichen("metered") == "on\n"
        assert await lichen("metered", "OFF") == "off\n"
        async with open_peer() as other:
            await lichen("connect", other.listeners.addresses()[0])
            output = await lichen("peers", "--why")
            assert "Lichen was told to connect to it. New messages: 0." in output
            assert "up to 8.\nNobody you follow is connected." in output
            row = json.loads(await lichen("peers", "--why", "--json"))
            assert (row["peer"], row["why"]) == (other.keyring.id, "asked")

    asyncio.run(scene())


@pytest.mark.parametrize(
    ("connected", "is_beeping", "has_proxy", "words"),
    [
        ("ab", True, False, "Every computer of your circles is connected"),
        ("a", True, False, "when they next meet one"),
        ("", True, False, "Join the same Wi-Fi"),
        ("x", True, False, "Join the same Wi-Fi"),
        ("", False, False, "“Only my circles”"),
        ("", False, True, "Behind a proxy"),
    ],
)
def test_advice_for_a_circle(connected: str, is_beeping: bool, has_proxy: bool, words: str) -> None:
    links = tuple(replace(link(is_friend=False), peer=FeedId(name)) for name in connected)
    choices = Choices(links, candidates=(link("failed"),))
    computers = {FeedId("a"), FeedId("b")}
    assert words in str(
        circle_advice(choices, computers, is_beeping=is_beeping, has_proxy=has_proxy)
    )


def test_the_general_advice_holds_without_a_circle_or_with_friends() -> None:
    assert circle_advice(Choices(), set(), is_beeping=True, has_proxy=False) is None
    assert (
        circle_advice(Choices((link(),)), {FeedId("b")}, is_beeping=True, has_proxy=False) is None
    )
