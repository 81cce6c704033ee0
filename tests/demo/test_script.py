"""The neighbours of the demo fill every page, talk, and answer the visitor."""

import asyncio
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx
import pytest
from demo_tours import run_tour

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.apps.market.expenses.api import GetSettlement
from lichen.apps.market.paths import expenses_path
from lichen.demo import circles, script
from lichen.demo.tour import Tour
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


PAGES = {
    "/": "Fog since dawn",
    "/activity": "Cladonia",
    "/articles": "How to be two things at once",
    "/bookmarks": "Welcome",
    "/channels": "#weather",
    "/circles": "Wall Lane",
    "/gatherings": "Morning dew",
    "/git": "sundial",
    "/git/{repo}": "sundial.py",
    "/git/{repo}/issues": "It stops at night",
    "/git/{repo}/pulls": "Do not fail in fog",
    "/market": "An acorn cup",
    "/market/accounts": "Odd jobs",
    "/mirror": "Lobaria",
    "/network": "Usnea",
    "/people": "Xanthoria",
    "/private": "This message is encrypted",
    "/questions": "Clear the ivy",
}


def has(reader: Service, author: Service, text: str) -> bool:
    peer = reader.peer_for("")
    feed = author.keyring.id
    messages = (peer.log.at(feed, at + 1) for at in range(peer.log.received(feed)))
    return any(
        text in str(opened.content if (opened := peer.private.get(message.key)) else message.data)
        for message in messages
    )


@pytest.mark.unix("Windows cannot host git repositories")
def test_neighbours_fill_the_pages_write_and_answer(tmp_path: Path) -> None:
    async def visit(tour: Tour) -> None:
        for part in tour.street, tour.player, tour.repository:
            await part.setup.result()
        await read_the_pages(tour)
        await talk(tour)
        await take_part_in_circles(tour.peers.visitor)
        await split_a_bill(tour)
        await see_totals_go_up(tour)

    run_tour(tmp_path, visit)


def test_the_wider_circle_asks_anew_if_an_answer_is_late(tmp_path: Path) -> None:
    async def visit(tour: Tour) -> None:
        peers = tour.peers
        act = peers.act

        async def answer_late_once(name: str, request: Any, *heard: str) -> Any:
            if name == "Lobaria" and isinstance(request, api.AnswerPoll):
                peers.act = act
                await asyncio.sleep(circles.ANSWER_S + 1)  # past the deadline, which is rounded up
            return await act(name, request, *heard)

        peers.act = answer_late_once
        await tour.player.opening.result()
        await see_totals_go_up(tour)
        pledges = api.ListPolls(circle=script.WIDER_CIRCLE).stream(OfflineClient(peers.visitor))
        assert len([pledge async for pledge in pledges]) > 1

    run_tour(tmp_path, visit)


async def see_totals_go_up(tour: Tour) -> None:
    """Check on the visitor's peer that the wider circle's pledge is met by reports of two each."""
    peers = tour.peers
    get_wider = api.GetCircle(script.WIDER_CIRCLE)
    await peers.ask_until(script.VISITOR, get_wider, lambda circle: circle.pin)
    wider = await peers.act(script.VISITOR, get_wider, *script.CIRCLES)
    polls = api.ListPolls(circle=wider.id, limit=1).stream(OfflineClient(peers.visitor))
    (newest,) = [poll async for poll in polls]
    pledge = await peers.act(script.VISITOR, api.GetPoll(newest.id))
    assert pledge.verdict
    assert pledge.options[0].total == 4
    assert {answer.author for answer in pledge.answers} == {
        peers[steward].feed for steward in script.CIRCLES
    }


async def read_the_pages(tour: Tour) -> None:
    web_app = await tour.peers[script.VISITOR].web_app()
    async with httpx.AsyncClient(base_url=web_app.origin, trust_env=False, timeout=60) as browser:
        await browser.get(web_app.open_link().url)
        for path, text in PAGES.items():
            page = await browser.get(path.format(repo=segment_of(tour.repository.id)))
            assert text in page.text, path


async def split_a_bill(tour: Tour) -> None:
    """Follow "Split a bill" in the street, and check that a neighbour counts every share."""
    peers = tour.peers
    street = await peers.act(script.VISITOR, api.GetCircle(script.STREET))
    web_app = await peers[script.VISITOR].web_app()
    async with httpx.AsyncClient(
        base_url=web_app.origin, headers={"origin": web_app.origin}, trust_env=False, timeout=60
    ) as browser:
        await browser.get(web_app.open_link().url)
        page = await browser.get(f"/circles/{segment_of(street.id)}")
        (form,) = [form for form in page.text.split("<form") if "Split a bill" in form]
        action = re.findall(r'action="(.*?)"', form)[0]
        add_path = (await browser.post(action, data={"circle": street.id})).headers["location"]
        assert add_path == f"{expenses_path(street.id)}/add"
        everybody = {f"to-{segment_of(member)}": "yes" for member in street.members}
        await browser.post(add_path, data={"amount": "60 EUR", **everybody})
    settlement = await peers.act(script.HOST, GetSettlement(street.id), script.VISITOR)
    assert settlement.awaited == []
    assert settlement.currencies[0].balances.keys() == {*street.members}


async def talk(tour: Tour) -> None:
    peers = tour.peers
    visitor = peers.visitor
    far = peers["Peltigera"].feed
    client = OfflineClient(visitor)

    async def hear(name: str, text: str) -> None:
        await peers.changes.until(lambda: has(visitor, peers[name].service, text))

    assert far not in visitor.peer_for("").neighbours()
    await peers.switch_off("Lobaria")  # the others talk on
    for step in range(len(script.LATER) + 2):
        await tour.player.take_step(step)
    await hear("Peltigera", f"Day {len(script.LATER) + 1}")
    await peers.switch_on("Lobaria")
    await client.call("social.post", {"text": "hello"})
    await hear(script.HOST, "scripted answer")
    await client.call("social.follow", {"id": far})
    await hear("Peltigera", visitor.keyring.id)
    await client.call("private.write", {"people": [peers["Lobaria"].feed], "text": "hello"})
    await hear("Lobaria", "scripted answer")
    await asyncio.wrap_future(visitor.store.wait_folded("market_offers"))
    (ladder,) = [listing async for listing in client.source("market.nearby", {"words": "ladder"})]
    await client.call("market.accept", {"offer": ladder["id"]})
    await hear("Usnea", "market/handover")
    await client.call("groups.write", {"group": script.STREET, "text": "hello"})
    await hear(script.HOST, f"number {visitor.store.log.received(visitor.keyring.id)} ")


async def take_part_in_circles(visitor: Service) -> None:
    client = OfflineClient(visitor)

    async def see(request: Any, is_so: Callable[[Any], object]) -> Any:
        while True:
            grown = visitor.hub.growth()
            with suppress(ApiError):  # it may not have arrived
                if is_so(result := await request.call(client)):
                    return result
            await grown.wait()

    proposal = await api.Ask("proposal", "A rest", circle=script.STREET).call(client)
    await see(api.GetPoll(proposal.id), lambda poll: poll.options[0].total == 4)
    wider = await see(api.GetCircle(script.WIDER_CIRCLE), lambda circle: circle.seats)
    assert {seat.name for seat in wider.seats} == {"The meadow", "The wood"}
    await api.Join("The wood").call(client)
    await see(api.GetCircle("The wood"), lambda circle: circle.role == "member")
