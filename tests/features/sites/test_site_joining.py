"""A computer joins by the poster of a host, and meets the other members at their sites."""

import os
import re
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, text_of
from laptops import Laptops, circle_at, feed_of, has_all_of, is_connected
from ports import reserve_port
from public_sites import own_address

from lichen.apps.circles import api as circles
from lichen.features.hosting import api
from lichen.features.invites.api import AdmitRequests
from lichen.feed.sites import site_address
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def state_of(computer: Street, wanted: str) -> None:
    async def has_state() -> bool:
        return [application["state"] for application in await computer.call("poster.waiting")] == [
            wanted
        ]

    await computer.until(has_state)


@pytest.mark.main_path("sites")
async def test_members_go_on_through_the_standby_while_the_host_is_off(
    laptops: Laptops, until: Any
) -> None:
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)
    eve = await laptops.join("Eve")
    fay = await laptops.join("Fay")
    await until(lambda: is_connected(eve, dan) and is_connected(fay, dan))
    await laptops.stop(laptops.ana)
    await laptops.stop(fay)

    await eve.ask(circles.Ask("proposal", "Trees?", circle=eve.circle, until="7d"))
    fay = await laptops.start("Fay")
    await until(lambda: has_all_of(fay, eve))
    assert fay.service.peer_for("").neighbours() == [feed_of(dan)]
    assert not eve.service.peer_for("").relations()
    assert not await eve.call("poster.waiting")


async def test_the_pages_take_a_typed_poster(laptops: Laptops) -> None:
    ana = laptops.ana
    assert "enter this link there" in await (await ana.phone()).reads(ana.link)
    dan = await laptops.start("Dan")
    form = {"address": ana.link.removeprefix("https://").upper(), "back": "/circles"}
    async with dan.browser() as browser:
        asking = text_of(await browser.post("/network/connect", data=form))
        assert "Mill Lane" in asking
        typed = {"confirmed": "yes", "name": "Dan", "was_here": "1"}
        waiting = await browser.post("/network/connect", data=form | typed)
        assert "Delivered. Waiting to be let in." in text_of(waiting)
        assert not re.findall(r"(?i)\b(?:steward|minutes|standby|key)\b", asking + text_of(waiting))
        edit = {"circle": segment_of(ana.circle), "act": "edit"}
        assert 'value="1" checked' in (await browser.post("/network/connect", data=edit)).text
    await ana.service.peer_for("").circles.folded()
    [request] = ana.service.peer_for("").circles.poster_requests(circle_at(ana))
    assert (request.name, request.host, request.was_here) == ("Dan", None, True)
    assert not ana.host.roster.members

    await laptops.stop(dan)
    await ana.call("poster.make", ana.circle)
    await laptops.admit(await laptops.start("Dan"))


async def test_a_steward_elsewhere_declines(laptops: Laptops, until: Any) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    await ana.ask(circles.HandOver(ana.circle, feed_of(dan)))
    await until(lambda: circle_at(dan).steward == feed_of(dan))
    eve = await laptops.start("Eve")
    await eve.call("poster.ask", ana.link, {"name": "Eve"})
    await until(lambda: dan.call("poster.requests", dan.circle))
    await dan.call("poster.decline", dan.circle, [feed_of(eve)])
    await state_of(eve, "declined")


async def test_a_personal_link_leads_through_the_site(laptops: Laptops, until: Any) -> None:
    ana = laptops.ana
    invite = await ana.call("invite.friend", {"circle": ana.circle, "shareHistory": True})
    dan = await laptops.start("Dan")
    await dan.call("lichen.join", invite["link"], True)
    await until(lambda: circle_at(dan) and feed_of(dan) in circle_at(dan).members)
    known = [row.address for row in dan.service.store.local.addresses()]
    assert known == [site_address(ana.origin, feed_of(ana))]

    await until(lambda: dan.service.circle_feeds.needs.streets)
    with pytest.raises(ApiError) as refused:
        await dan.call("invite.friend", {"circle": ana.circle, "shareHistory": True})
    assert "poster" in refused.value.hint


async def test_a_member_who_was_away_finds_the_new_address(
    laptops: Laptops, until: Any, tmp_path: Path
) -> None:
    ana = laptops.ana
    await laptops.stop(await laptops.join("Dan"))
    with reserve_port() as port:
        origin = await ana.move_to(own_address(tmp_path, "mill.localhost", port))
        dan = await laptops.start("Dan")
        wanted = [site_address(origin, feed_of(ana))]
        await until(lambda: [e.address for e in dan.service.store.local.addresses()] == wanted)


async def test_a_large_file_passes(laptops: Laptops, until: Any) -> None:
    dan = await laptops.join("Dan")
    blob = await laptops.ana.service.blobs.add(os.urandom(4_000_000))
    await laptops.ana.service.publish(
        [{"type": "post", "text": blob, "mentions": [{"link": blob}]}]
    )
    await until(lambda: dan.service.blobs.want(blob))


async def test_a_member_follows_a_deputy_by_the_new_poster(
    laptops: Laptops, until: Any, tmp_path: Path
) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    eve = await laptops.join("Eve")
    await ana.ask(circles.NameDeputy(ana.circle, feed_of(dan)))
    await until(lambda: circle_at(dan).deputy and has_all_of(dan, eve))
    await laptops.stop(ana)
    with reserve_port() as port:
        taken = await dan.ask(
            api.TakeOver(dan.circle, own_address(tmp_path, "dan.localhost", port))
        )
        assert (await eve.call("lichen.join", taken.link))["kind"] == "site"
        await until(lambda: has_all_of(eve, dan))


async def test_a_removed_computer_is_told_so_when_it_asks_again(laptops: Laptops) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    await laptops.stop(dan)
    await ana.ask(circles.RemoveForGood(ana.circle, [feed_of(dan)]))
    dan = await laptops.start("Dan")
    with pytest.raises(ApiError, match="has removed you"):
        await dan.call("poster.ask", ana.link, {"name": "Dan"})


async def test_a_removed_computer_whose_request_waits_is_told_so(laptops: Laptops) -> None:
    ana = laptops.ana
    dan = await laptops.start("Dan")
    await dan.call("poster.ask", ana.link, {"name": "Dan"})
    await laptops.stop(dan)
    await ana.ask(AdmitRequests(ana.circle, [feed_of(dan)], share_history=True))
    await ana.ask(circles.RemoveForGood(ana.circle, [feed_of(dan)], anyway=True))
    dan = await laptops.start("Dan")
    await state_of(dan, "declined")
    assert (await dan.call("poster.waiting"))[0]["is_removed"]
    async with dan.browser() as browser:
        waiting = await browser.get(f"/network/connect?circle={segment_of(ana.circle)}")
        circles_page = await browser.get("/circles")
    assert "has removed you" in text_of(waiting)
    assert "has removed you" in text_of(circles_page)
