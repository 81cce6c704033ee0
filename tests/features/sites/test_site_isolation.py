"""What stewards, members and standbys are told about the sites of their circle."""

import re
import time
from typing import Any

import pytest
from home_notices import told_on_home
from host_reports import reported, run_lichen
from hosts import Street, text_of
from laptops import Laptops, circle_at, failures, feed_of, has_all_of, is_connected

from lichen.apps.circles import api as circles
from lichen.apps.circles import duties
from lichen.features.hosting import api
from lichen.features.sites import contacts, isolation
from lichen.features.sites.api import ListSites
from lichen.gossip import events
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

CUT_OFF = "has reached no other computer of your circle"


async def home(computer: Street) -> str:
    async with computer.browser() as browser:
        return await told_on_home(browser)


async def test_the_steward_sees_a_site_fail_while_its_owner_is_connected(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(contacts, "CHECK_S", 0.1)
    monkeypatch.setattr(contacts, "RENEW_S", 0.1)
    monkeypatch.setattr(contacts, "RETRY_S", 0.1)
    ana = laptops.ana
    path = f"/circles/{segment_of(ana.circle)}"
    phone = await ana.join("Bea")
    assert "Who offers a site" in await phone.reads(f"{path}/minutes")
    assert "A second member" in await phone.reads(f"{path}/sites")
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)

    async def has(field: str) -> Any:
        return getattr((await ana.ask(ListSites(ana.circle)))[1], field)

    await until(lambda: has("reached_at"))
    await dan.host.addresses.aclose()
    await until(lambda: has("failure"))
    assert is_connected(ana, dan)
    page = await phone.reads(f"{path}/sites")
    assert re.search(f"own site.*{dan.origin} Last reached: .* The connection failed", page)
    assert "A second member" not in page


async def test_a_member_is_warned_after_a_day_alone(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    dan = await laptops.join("Dan")
    await laptops.stop(laptops.ana)
    await until(lambda: "connection-refused" in failures(dan))
    assert await dan.call("lichen.health") == {"status": "ok"}
    assert CUT_OFF not in await home(dan)

    await laptops.stop(dan)
    real = time.time
    monkeypatch.setattr(time, "time", lambda: real() + 25 * 3600)
    dan = await laptops.start("Dan")
    await until(lambda: isolation.isolations(dan.service))
    assert f"{CUT_OFF} for 1 day" in await home(dan)
    health = await dan.call("lichen.health")
    assert (health["status"], health["problems"][0]["check"]) == ("ok", "circles")

    ana = await laptops.start("Ana")
    assert not isolation.isolations(ana.service)
    await until(lambda: is_connected(dan, ana))
    assert CUT_OFF not in await home(dan)


async def test_a_standby_is_asked_for_a_site_and_told_that_the_host_answers(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    await ana.join("Bea")
    dan = await laptops.join("Dan")
    await ana.ask(circles.NameDeputy(ana.circle, feed_of(dan)))
    await until(lambda: circle_at(dan).deputy)
    assert "Offer a site of your own" in await home(dan)
    await laptops.open_site(dan)
    assert "Offer a site of your own" not in await home(dan)
    await until(lambda: feed_of(dan) in circle_at(ana).hosts)
    poster = await run_lichen(ana.service, "poster", "show", ana.circle)
    assert f"gone for good: {dan.origin}/join/" in poster.stderr

    await until(ana.service.store.local.addresses)
    ana.service.shell.deliver(events.PeerDismissed(feed_of(dan)))
    dan.service.shell.deliver(events.PeerDismissed(feed_of(ana)))
    async with dan.browser() as browser:
        page = await browser.get(f"/settings/hosting/take-over?circle={segment_of(dan.circle)}")
    assert "still answers" in text_of(page)
    assert not is_connected(dan, ana)
    await laptops.stop(ana)
    assert not (await dan.ask(api.CheckTakeOver(dan.circle))).host_answers


async def test_a_steward_with_a_second_site_is_still_offered_to_take_over(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    await ana.join("Bea")
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)
    await ana.call("poster.make", ana.circle)
    await until(lambda: circle_at(dan).poster_hosts() == [feed_of(ana)])
    printed = circle_at(dan).hosts[feed_of(dan)].link
    assert "only if the host's computer is gone" in await (await dan.phone()).reads(printed)

    await ana.ask(circles.HandOver(ana.circle, feed_of(dan)))
    await until(lambda: circle_at(dan).steward == feed_of(dan))
    await laptops.stop(ana)
    await until(lambda: not is_connected(dan, ana))
    assert "take the street over" in await home(dan)
    await dan.ask(api.TakeOver(dan.circle))
    assert "take the street over" not in await home(dan)


async def test_a_site_that_failed_is_soon_tried_again(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(contacts, "RETRY_S", 0.1)
    try_site = contacts.sites.try_site
    attempts: list[str] = []

    async def fail_twice(context: Any, address: str) -> str:
        attempts.append(address)
        return "refused" if attempts.count(address) <= 2 else await try_site(context, address)

    monkeypatch.setattr(contacts.sites, "try_site", fail_twice)
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)

    async def is_reached() -> bool:
        row = (await laptops.ana.ask(ListSites(dan.circle)))[1]
        return bool(row.reached_at and not row.failure)

    await until(is_reached)


async def test_a_take_over_keeps_printed_links_and_asks_for_other_sites(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    eve = await laptops.join("Eve")
    await ana.ask(circles.NameDeputy(ana.circle, feed_of(dan)))
    for computer in dan, eve:
        await laptops.open_site(computer)
    printed = (await ana.call("poster.make", ana.circle))["standby_link"]
    await until(lambda: len(circle_at(dan).posters) == 2 and circle_at(dan).poster_hosts())
    assert not await reported(dan, "until you agree")
    assert (await dan.ask(api.HostPoster(dan.circle))).link != printed
    phone = await dan.phone()
    assert "only if the host's computer is gone" in await phone.reads(printed)

    await until(lambda: has_all_of(dan, eve) and has_all_of(dan, ana))
    await laptops.stop(ana)
    await dan.ask(api.TakeOver(dan.circle))
    assert "Ask to join" in await phone.reads(printed)

    async def lists_new_site() -> bool:
        return dan.origin in [site.origin for site in await eve.ask(ListSites(eve.circle))]

    async def is_asked() -> bool:
        await duties.perform(eve.service.peer_for("circles"))
        return "no longer names your site" in await home(eve)

    await until(lambda: has_all_of(eve, dan))
    await until(lists_new_site)
    await until(is_asked)
