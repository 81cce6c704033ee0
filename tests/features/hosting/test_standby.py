"""A street that depends on one computer, and the standby who takes it over."""

import asyncio
import re
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import forking
import pytest
from home_notices import told_on_home
from hosts import Phone, Street, text_of
from ports import reserve_port
from public_sites import own_address

from lichen.apps.circles import api as circles
from lichen.features.hosting import api, limits
from lichen.features.hosting.networks import LocalNetwork
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
ALONE = {"has_lan": False, "has_pubs": False}
ONE_COMPUTER = "Your street depends on one computer"
SAME_COMPUTER = "runs on the same computer as yours"
NO_STANDBY = "There is no standby"
WAY_ON = "If it is gone for good, you can take the street over"


@pytest.fixture
async def dan(street: Street, open_peer: Any, link_up: Any, until: Any) -> AsyncIterator[Street]:
    """Yield the street as a member with his own computer sees it."""
    async with AsyncExitStack() as stack:
        peer = await stack.enter_async_context(open_peer("dan", **ALONE))
        dan = Street(peer, until, stack)
        dan.circle = street.circle
        own = peer.keyring.id
        for follower, followed in (peer, street.service), (street.service, peer):
            await follower.publish(
                [{"type": "contact", "contact": followed.keyring.id, "following": True}]
            )
        await peer.publish([{"type": "about", "about": own, "name": "Dan"}])
        await link_up(peer, street.service)
        await street.ask(circles.Invite(street.circle, [own]))
        await peer.groups.accept((await until(peer.groups.invitations))[0].id)
        await until(lambda: seen(dan))
        await dan.ask(circles.Join(street.circle))
        await until(lambda: own in seen(street).requests)
        await street.ask(circles.Admit(street.circle, [own]))
        await until(lambda: own in seen(dan).members)
        yield dan


def seen(street: Street) -> Any:
    return street.service.peer_for("").circles.get(street.circle)


async def dismiss(browser: Any) -> None:
    """Dismiss the first notice about the street's computers in the checklist."""
    key = re.findall(r'name="key" value="(\w+)"', (await browser.get("/checklist")).text)[0]
    await browser.post("/notices/put-away", data={"key": key})


async def standby_problems(street: Street) -> str:
    health = await street.call("lichen.health")
    assert health["status"] == "ok"
    return " ".join(
        finding["words"] for finding in health["hosting"] if finding["check"] == "standby"
    )


async def lichen(service: Service, *arguments: str) -> tuple[int, str]:
    command = [sys.executable, "-m", "lichen", "--home", str(service.home.directory), *arguments]
    options = {"input": "", "capture_output": True, "text": True, "check": False, "timeout": 60}
    ended = await asyncio.to_thread(forking.run, command, **options)
    return ended.returncode, " ".join((ended.stdout + ended.stderr).split())


async def part(street: Street, other: Street) -> None:
    await street.call("conn.disconnect", other.service.listeners.addresses()[0])
    await street.until(
        lambda: other.service.keyring.id not in street.service.peer_for("").neighbours()
    )


async def comes_to_read(phone: Phone, street: Street, text: str) -> str:
    async def read() -> str:
        page = await told_on_home(phone.http) + await phone.reads("/account")
        return page if text in page else ""

    return str(await street.until(read))


async def test_a_steward_is_told_once_that_everything_lies_on_one_computer(street: Street) -> None:
    minutes = f"/circles/{segment_of(street.circle)}/minutes"
    async with street.browser() as browser:
        assert ONE_COMPUTER not in await told_on_home(browser)
        assert not await standby_problems(street)
        bea = await street.join("Bea")
        assert ONE_COMPUTER in await told_on_home(browser)
        assert ONE_COMPUTER not in await told_on_home(bea.http)
        await dismiss(browser)
        assert ONE_COMPUTER not in await told_on_home(browser)

        await street.until(lambda: seen(street).has_joined(bea.member.record.feed))
        await street.ask(circles.NameDeputy(street.circle, bea.member.record.feed))
        assert SAME_COMPUTER in text_of(await browser.get(minutes))
        assert SAME_COMPUTER in await told_on_home(browser)
    assert NO_STANDBY in await standby_problems(street)

    await street.call("circles.handOver", {"circle": street.circle, "to": bea.member.record.feed})
    await comes_to_read(bea, street, ONE_COMPUTER)
    await dismiss(bea.http)
    assert ONE_COMPUTER not in await told_on_home(bea.http)


async def test_a_deputy_takes_over_and_the_old_host_shows_the_way(
    street: Street, dan: Street, tmp_path: Path, link_up: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    old = bea.member.record.feed
    path = f"/circles/{segment_of(street.circle)}"
    await bea.service.publish([{"type": "post", "text": "zebrafinch", "recps": [old]}])
    with pytest.raises(ApiError, match="Only the steward or the deputy"):
        await dan.ask(api.TakeOver(street.circle))
    await street.ask(circles.NameDeputy(street.circle, dan.service.keyring.id))
    await dan.until(lambda: seen(dan).deputy)
    with pytest.raises(ApiError, match="no address"):
        await dan.ask(api.TakeOver(street.circle))
    assert not dan.service.peer_for("").circles.successors(seen(dan))

    port = dan._stack.enter_context(reserve_port())
    status = await dan.ask(api.StartHosting(own_address(tmp_path, "dan.room.test", port)))
    dan.origin = status.site.origin
    printed = (await dan.ask(api.HostPoster(street.circle))).link
    await street.until(lambda: len(seen(street).hosts) == 2)
    async with street.browser() as browser:
        assert printed in text_of(await browser.get(f"{path}/poster/print"))
    await street.until(lambda: len(bea.service.peer_for("").circles.joined()[0].hosts) == 2)
    assert f'href="{printed}"' in (await bea.http.get("/-/offline")).text
    await street.until(lambda: street.host.standbys.all()[0].synced_at)
    code, output = await lichen(street.service, "health")
    assert (code, "The standby of Mill Lane last synced" in output) == (0, True)

    async with dan.browser() as browser:
        assert WAY_ON not in text_of(await browser.get(path))
        await part(dan, street)
        assert WAY_ON in text_of(await browser.get(path))
        assert WAY_ON not in await told_on_home(browser)
        with monkeypatch.context() as later:
            later.setattr(limits, "SILENT_S_MIN", 0)
            later.setattr(limits, "STANDBY_SYNC_S_MAX", 0)
            assert WAY_ON in await told_on_home(browser)
            assert "0 days ago" in await standby_problems(street)

        code, output = await lichen(dan.service, "host", "take-over", "mill")
        assert code != 0
        assert "lose their private chats" in output
        assert not dan.service.peer_for("").circles.successors(seen(dan))
        await dan.ask(circles.Continue(street.circle))  # as if it was interrupted after this
        assert WAY_ON in text_of(await browser.get(path))
        taken = await dan.ask(api.TakeOver("mill"))
        assert WAY_ON not in text_of(await browser.get(path))
    signed = dan.service.store.log.received(dan.service.keyring.id)
    assert await dan.ask(api.TakeOver(street.circle)) == taken
    output = (await lichen(dan.service, "host", "take-over", "mill", "--yes"))[1]
    assert taken.link in output
    assert "No backup is on another disk" in output
    assert dan.service.store.log.received(dan.service.keyring.id) == signed

    dan.circle = taken.circle
    phone = await dan.phone()
    await phone.sends(printed, name="Bea", was_here="1")
    await dan.until(lambda: dan.call("poster.requests", taken.circle))
    request = {"circle": taken.circle, "person": phone.member.record.feed, "old": old}
    await dan.call("circles.replace", request)
    await link_up(dan.service, street.service)
    assert "with a new identity" in await comes_to_read(bea, street, dan.origin)
    await street.host.check()
    assert "zebrafinch" in await bea.reads("/private")
    assert not await standby_problems(street)
    assert "This circle has moved" in (await lichen(street.service, "host", "status"))[1]

    await dan.call("poster.make", taken.circle)
    assert "Your name" not in await (await dan.phone()).reads(printed)


async def test_a_steward_takes_over_without_a_new_circle(
    street: Street, dan: Street, networks: list[LocalNetwork], monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    await street.call("circles.handOver", {"circle": street.circle, "to": dan.service.keyring.id})
    await dan.until(lambda: seen(dan).steward == dan.service.keyring.id)
    await dan.call("social.setProfile", {"name": None})  # like somebody who has moved out
    with reserve_port() as port:
        monkeypatch.setattr("lichen.features.hosting.wifi.PORTS", [port])
        async with dan.browser() as browser:
            assert "Take the street over" in text_of(await browser.get("/settings/hosting"))
            form = {"circle": segment_of(street.circle)}
            page = text_of(await browser.get("/settings/hosting/take-over", params=form))
            assert "On this Wi-Fi" in page
            assert "new circle" not in page
            assert "Your name" in page
            form |= {"wifi": "", "name": "Dan"}
            await browser.post("/settings/hosting/take-over", data=form)
        face = (await dan.service.peer_for("").faces([]))[dan.service.keyring.id]
        assert (dan.host.name, face.public_name) == ("Dan", None)
        poster = await dan.call("poster.show", street.circle)
        assert poster["host_link"].startswith(f"https://127.0.0.1:{port}/join/")
        assert not dan.service.peer_for("").circles.successors(seen(dan))

        dan.origin = f"https://127.0.0.1:{port}"
        phone = await dan.phone()
        await phone.sends(poster["host_link"], name="Bea", was_here="1")
        await dan.until(lambda: dan.call("poster.requests", street.circle))
        people = {"person": phone.member.record.feed, "old": bea.member.record.feed}
        await dan.call("circles.replace", {"circle": street.circle, "forGood": True, **people})
        await street.until(lambda: bea.member.record.is_stolen)
        await bea.sends((await street.ask(api.SignInMember("Bea"))).link)
        await comes_to_read(bea, street, dan.origin)


async def test_words_bring_the_circle_back_when_another_member_dials(
    street: Street, dan: Street, open_peer: Any, link_up: Any, until: Any
) -> None:
    bea = await street.join("Bea")
    identity = bea.member.identity()
    await until(lambda: seen(dan).has_joined(identity.id))
    await bea.move_out()
    founder = street.service.keyring.id
    async with (
        open_peer("bea", identity=identity, **ALONE) as back,
        open_peer("stranger", **ALONE) as stranger,
    ):
        await stranger.publish([{"type": "contact", "contact": founder, "following": True}])
        await link_up(stranger, back)
        await link_up(dan.service, back)
        await until(back.peer_for("").circles.joined)
        await until(lambda: back.shell.core.is_member(dan.service.keyring.id))
        assert not back.shell.core.is_member(stranger.keyring.id)
        assert not stranger.store.log.received(founder)


async def test_a_host_back_from_words_is_not_shown_a_poster_without_a_site(
    street: Street, dan: Street, open_peer: Any, link_up: Any, until: Any
) -> None:
    await until(lambda: seen(dan).poster_hosts())
    async with (
        open_peer("back", identity=street.service.keyring.identity, **ALONE) as back,
        AsyncExitStack() as stack,
    ):
        await part(dan, street)
        await link_up(back, dan.service)
        ana = Street(back, until, stack)
        ana.circle = street.circle
        await until(lambda: seen(ana) and seen(ana).poster_hosts())
        poster = await ana.call("poster.show", street.circle)
    assert (poster["host_link"], poster["needs_host"]) == ("", True)
    assert poster["awaited_hosts"] == [back.keyring.id]
