"""An identity comes back through sites, which must give it no new way to fork."""

import asyncio
import io
import zipfile
from pathlib import Path
from typing import Any

import pytest
from hosts import text_of
from laptops import Laptops, circle_at, failures, feed_of, has_all_of, is_connected

from lichen.apps.circles import api as circles
from lichen.features.recovery import unheard
from lichen.feed.sites import site_address
from lichen.node.errors import ApiError
from lichen.node.signing.status import publishing_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def test_two_stale_sites_do_not_lift_the_guard(
    laptops: Laptops, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.gossip.exchange.own_feed.GUARD_QUIET_S", 0.2)
    ana = laptops.ana
    fay = await laptops.join("Fay")
    stale = [await laptops.join(name) for name in ("Dan", "Eve")]
    for computer in stale:
        await laptops.open_site(computer)
    await until(lambda: all(has_all_of(e, author) for e in stale for author in (ana, fay, *stale)))
    for computer in stale:
        await laptops.stop(computer)
    [newest] = await fay.service.publish([{"type": "post", "text": "Only the host has this."}])
    await until(lambda: has_all_of(ana, fay))
    await laptops.stop(fay)
    await laptops.stop(ana)

    await laptops.start("Dan")
    await laptops.start("Eve")
    back = await laptops.start("back", fay.service.keyring.identity)
    joined = await back.call("lichen.join", stale[0].origin.removeprefix("https://"))
    assert joined["kind"] == "site"
    await until(lambda: len(back.service.shell.core.own_feed.holders) == 2)
    await laptops.stop(back)
    back = await laptops.start("back")
    guard = back.service.shell.core.own_feed
    assert (len(guard.holders), guard.opens_at) == (2, None)
    assert "once all of them have answered" in publishing_of(back.service.context).words

    await laptops.start("Ana")
    await until(lambda: not back.service.shell.is_guarded)
    assert back.service.store.log.received(feed_of(fay)) == newest.sequence


async def test_every_site_tells_a_hosted_key_to_move_out(laptops: Laptops, until: Any) -> None:
    ana = laptops.ana
    phone = await ana.join("Bea")
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)
    bea = await laptops.start("Bea", phone.member.identity())
    await until(lambda: has_all_of(dan, phone))
    for text in (ana.link, ana.origin, site_address(ana.origin, feed_of(ana))):
        with pytest.raises(ApiError, match=r"(?i)still runs your Lichen. leave that host first"):
            await bea.call("lichen.join", text)
    await laptops.stop(ana)
    for text in (dan.origin, site_address(dan.origin, feed_of(dan))):
        with pytest.raises(ApiError, match=r"(?i)lists you at a host. leave that host first"):
            await bea.call("lichen.join", text)
    assert bea.service.store.log.count() == 0

    async with bea.browser() as browser:
        form = {"address": dan.origin}
        assert "I have left that host" in text_of(await browser.post("/network/connect", data=form))
        page = await browser.post("/network/connect", data=form | {"moved-out": "on"})
        assert "You are connected to your circle" in text_of(page)
    await until(lambda: bea.service.circle_feeds.needs.streets)
    assert bea.service.shell.is_guarded

    await laptops.start("Ana")  # which knows better
    await until(lambda: "site-hosted-here" in failures(bea))
    waiting, warning = (await bea.call("lichen.health"))["problems"]
    assert "Publishing is paused" in waiting["words"]
    assert "Leave that host first" in warning["words"]


async def test_whoever_moved_out_needs_only_their_backup(
    laptops: Laptops, until: Any, lichen: Any, tmp_path: Path
) -> None:
    ana = laptops.ana
    phone = await ana.join("Bea")
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)
    await until(lambda: has_all_of(phone, dan) and has_all_of(dan, phone))
    assert not phone.service.store.local.addresses()
    words = await phone.words()
    beas_feed = phone.service.keyring.id
    await until(lambda: beas_feed in dan.service._computers_to_beep_for())
    assert beas_feed not in ana.service._computers_to_beep_for(), "she runs there"
    await phone.move_out()
    await until(lambda: beas_feed in ana.service._computers_to_beep_for())
    download = await phone.http.get("/account/backup.zip")
    zipfile.ZipFile(io.BytesIO(download.content)).extractall(tmp_path / "download")
    await laptops.stop(ana)

    restore = "--home", str(tmp_path / "Bea"), "restore", str(tmp_path / "download")
    await asyncio.to_thread(lichen, *restore, stdin=words.encode())
    bea = await laptops.start("Bea")
    await until(lambda: bea.service.shell.core.own_feed.holders == [feed_of(dan)])
    await bea.call("lichen.liftGuard")
    await bea.ask(circles.Ask("proposal", "Trees?", circle=bea.circle, until="7d"))
    await until(lambda: feed_of(bea) not in circle_at(dan).hosted)


async def test_the_host_that_accepts_a_key_shows_that_it_has_moved_out(
    laptops: Laptops, until: Any
) -> None:
    ana = laptops.ana
    phone = await ana.join("Bea")
    dan = await laptops.join("Dan")
    await laptops.open_site(dan)
    await phone.move_out()
    await ana.call("poster.make", ana.circle)
    bea = await laptops.start("Bea", phone.member.identity())
    assert (await bea.call("lichen.join", ana.link))["kind"] == "site"
    await until(lambda: is_connected(bea, dan))


async def test_a_steward_is_asked_about_newcomers_although_every_known_computer_has_answered(
    laptops: Laptops, monkeypatch: pytest.MonkeyPatch
) -> None:
    ana = laptops.ana
    dan = await laptops.join("Dan")
    monkeypatch.setattr(unheard, "witnesses", lambda _service: {feed_of(ana), feed_of(dan)})
    assert "Did you admit somebody" in " ".join(await unheard.first_warning(ana.service))
    assert await unheard.first_warning(dan.service) == []
