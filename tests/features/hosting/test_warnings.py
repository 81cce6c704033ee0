"""A host is told of a wrong certificate, an expiring poster, full seats and a missing site."""

import asyncio
import shutil
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from host_reports import EVERYWHERE, reported, run_lichen
from hosts import Street, open_street, reopen_street, text_of
from ports import reserve_port
from public_sites import own_address

from lichen.api.requests.health import GetHealth
from lichen.features.hosting import api, newcomers, paths
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.https import website
from lichen.features.https.api import SiteAddress
from lichen.features.https.files import is_for_another_name
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.node.recovery.checked_words import CHECKED
from lichen.words.words import DAY_S

pytestmark = [
    pytest.mark.slow,
    pytest.mark.rotating,
    pytest.mark.anyio,
    pytest.mark.unix("Windows cannot host"),
]


@pytest.fixture
def stick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(backup_folder, "find_drives", list)
    (tmp_path / "stick").mkdir()
    return tmp_path / "stick"


async def back_up(street: Street, stick: Path) -> None:
    street.service.store.local.set_setting(CHECKED, street.service.keyring.id)
    await Backups.of(street.service).choose(str(stick), None)
    assert await Backups.of(street.service).begin() is None


async def restore(street: Street, stick: Path) -> None:
    work = comeback.restore_of(street.service.keyring.identity, stick, stick.with_name("new"))
    await asyncio.to_thread(list, work.run())


def copy_without(stick: Path, *patterns: str) -> Path:
    return shutil.copytree(stick, stick.with_name("copy"), ignore=shutil.ignore_patterns(*patterns))


@pytest.mark.parametrize(
    ("name", "host", "is_wrong"),
    [
        ("a.example.org", "a.example.org", False),
        ("a.example.org", "b.example.org", True),
        ("*.example.org", "a.example.org", False),
        ("*.example.org", "example.org", True),
        ("*.example.org", "a.b.example.org", True),
        ("mühle.example.org", "xn--mhle-0ra.example.org", False),
        ("127.0.0.1", "127.0.0.1", False),
        ("127.0.0.1", "127.0.0.2", True),
    ],
)
def test_names_match_as_in_browsers(name: str, host: str, is_wrong: bool, tmp_path: Path) -> None:
    assert is_for_another_name(Path(own_address(tmp_path, name, 0).certificate), host) == is_wrong


async def test_a_certificate_for_another_name(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(website, "CHECK_S", 0.05)
    await street.restart()
    await (await street.phone()).reads(street.link)
    addresses = street.host.addresses
    other = Path(own_address(tmp_path, "other.test", 0).certificate)
    await asyncio.to_thread(other.replace, tmp_path / "ana.room.test.pem")
    await street.until(lambda: addresses.public.problem)
    assert await reported(street, "not for https://ana.room", "Put a certificate") == EVERYWHERE
    assert "ana.room" not in (await run_lichen(street.service, "doctor", "--redact")).stdout
    assert (await street.ask(GetHealth())).status == "failing"
    assert not addresses.onward("https://former.test")

    own_address(tmp_path, "ana.room.test", 0)
    await street.until(lambda: addresses.public.problem is None)
    assert (await street.ask(GetHealth())).status == "ok"
    assert addresses.onward("https://former.test") == street.origin


async def test_a_poster_near_its_end(street: Street, monkeypatch: pytest.MonkeyPatch) -> None:
    assert not await reported(street, "A poster")
    await street.call("poster.make", street.circle, {"days": 2})
    assert await reported(street, "A poster expires within", "poster create") == EVERYWHERE
    health = await run_lichen(street.service, "health")
    assert health.returncode == 0
    assert "A poster expires" in health.stderr

    with monkeypatch.context() as patch:
        patch.setattr(newcomers, "time", SimpleNamespace(time=lambda: time.time() + 4 * DAY_S))
        assert await reported(street, "A poster has expired") == EVERYWHERE
        patch.setattr(newcomers, "time", SimpleNamespace(time=lambda: time.time() + 9 * DAY_S))
        assert not await reported(street, "A poster")
    await street.ask(api.HostPoster(street.circle, agrees=False))
    assert not await reported(street, "A poster")


async def test_seats_that_are_full_of_requests(street: Street) -> None:
    await street.join("Bea")
    await street.ask(api.StartHosting(members_max=1))
    assert not await reported(street, "no room"), "the host has chosen this limit"
    await street.ask(api.StartHosting(members_max=3))
    for name in ("Cem", "Dan"):
        await (await street.phone()).sends(street.link, name=name)
    assert await reported(street, "requests to join: 2", "--members") == EVERYWHERE
    assert (await street.ask(GetHealth())).status == "ok"
    await street.ask(api.DeleteMember("Dan"))
    assert not await reported(street, "no room")


@pytest.mark.vital
async def test_the_list_of_members_marks_a_stolen_key(street: Street) -> None:
    (await street.join("Bea")).member.change(is_stolen=True)
    assert [member.is_stolen for member in await street.ask(api.ListMembers())] == [True]


@pytest.mark.vital
@pytest.mark.usefixtures("networks")
@pytest.mark.parametrize(
    ("is_on_wifi", "words", "remedy"),
    [(True, "have no address", "--wifi"), (False, "pem is missing", "Put a certificate")],
)
async def test_a_restore_without_address_or_certificate(
    open_peer: Any, until: Any, stick: Path, *, is_on_wifi: bool, words: str, remedy: str
) -> None:
    async with open_street(open_peer, until, stick.parent, is_on_wifi=is_on_wifi) as old:
        await back_up(old, stick)
    (stick.parent / "ana.room.test.pem").unlink()
    await restore(old, stick)
    async with reopen_street(open_peer, old, "new") as street:
        assert await reported(street, words, remedy) == EVERYWHERE


@pytest.mark.vital
async def test_a_restore_without_the_proxy(open_peer: Any, until: Any, stick: Path) -> None:
    with reserve_port() as port:
        async with open_street(open_peer, until, stick.parent) as old:
            await old.ask(
                api.StartHosting(SiteAddress("ana.room.test", port=port, is_proxied=True))
            )
            assert await reported(old, "Nobody has reached", f"127.0.0.1:{port}") == EVERYWHERE
            await old.host.note_visit("https://ana.room.test", {})
            assert not await reported(old, "Nobody has reached")
            await back_up(old, stick)
        await restore(old, stick)
        async with reopen_street(open_peer, old, "new") as street:
            assert await reported(street, "since the restore", f"127.0.0.1:{port}") == EVERYWHERE
            await street.host.note_visit("https://ana.room.test", {})
            assert not await reported(street, "Nobody has reached")


@pytest.mark.vital
async def test_a_restore_without_the_members(open_peer: Any, until: Any, stick: Path) -> None:
    async with open_street(open_peer, until, stick.parent) as old:
        await back_up(old, stick)
    await restore(old, copy_without(stick, "lichen-members-*"))
    async with reopen_street(open_peer, old, "new") as street:
        assert await reported(street, "were not restored", "host restore") == EVERYWHERE
        assert "host restore" in (await run_lichen(street.service, "host", "status")).stderr
        assert (await run_lichen(street.service, "health")).stdout == "failing\n"
        await street.ask(api.RestoreMembers(str(stick)))
        assert street.host.addresses.origin == old.origin
        assert not await reported(street, "were not restored")
        assert not (await street.ask(api.EndHosting())).is_on
        assert not await reported(street, "were not restored")


@pytest.mark.vital
async def test_a_restored_host_can_give_up(open_peer: Any, until: Any, stick: Path) -> None:
    async with open_street(open_peer, until, stick.parent) as old:
        await back_up(old, stick)
    await restore(old, copy_without(stick, "lichen-members-*", "journal-*"))
    async with reopen_street(open_peer, old, "new") as street:
        async with street.browser() as browser:
            assert "host restore" in text_of(await browser.get(paths.HOSTING))
            await browser.post(paths.HOSTING, data={"act": "end", "days": "30"})
        assert not await reported(street, "were not restored")


async def test_a_full_host_gives_the_true_reasons(street: Street) -> None:
    await street.ask(api.StartHosting(members_max=1))
    late = await street.phone()
    await late.sends(street.link, name="Cy")
    feed = late.member.record.feed
    await street.call("poster.decline", street.circle, [feed])
    await street.until(lambda: late.member.record.ask.is_refused)
    await street.join("Bea")
    await street.call("poster.admit", street.circle, [feed], {"shareHistory": True})
    await street.until(lambda: late.member.lacks_seat)
    assert "has no room" in await late.reads("/wait")
    assert "let in after all" in str(await street.call("lichen.health"))

    await street.call("poster.make", street.circle)
    assert "no longer valid" in await (await street.phone()).reads(street.link)
    await street.ask(api.StartHosting(members_max=2))
    await street.until(lambda: late.member.record.state == "active")


@pytest.mark.vital
async def test_a_restored_host_shows_its_present_address_and_its_question_once(
    open_peer: Any, until: Any, stick: Path, networks: list[LocalNetwork]
) -> None:
    async with open_street(open_peer, until, stick.parent, is_on_wifi=True) as old:
        await old.join("Bea")
        await back_up(old, stick)
    await restore(old, stick)
    with reserve_port() as port:
        async with reopen_street(open_peer, old, "new") as street, street.browser() as browser:
            await street.ask(api.HostOnWifi(port=port))
            (poster,) = await until(lambda: posters_of(street))
            link = old.link.replace(old.origin, f"https://127.0.0.1:{port}")
            assert poster.link == link
            assert (await street.call("poster.show", street.circle))["host_link"] == link
            street.origin = f"https://127.0.0.1:{port}"
            assert "Ask to join" in await (await street.phone()).reads(link)
            page = text_of(await browser.get("/settings/hosting"))
            assert page.count("Your circles wait until you answer") == 1


async def posters_of(street: Street) -> Any:
    return (await street.ask(api.GetHosting())).posters


async def test_a_move_names_those_who_know_only_the_wifi(wifi: Street, stick: Path) -> None:
    await wifi.join("Bea")
    with reserve_port() as port:
        await wifi.ask(api.StartHosting(own_address(stick.parent, "ana.room.test", port)))
        await back_up(wifi, stick)
        async with wifi.browser() as browser:
            await browser.post("/settings/hosting/move", data={"folder": str(stick), "sure": "on"})
    work = comeback.restore_of(wifi.service.keyring.identity, stick, stick.with_name("new"))
    await asyncio.to_thread(list, work.run())
    assert work.members is not None
    description = " ".join(work.members.describe())
    assert "Phones stay signed in" not in description
    assert "will need a sign-in link: Bea" in description
