"""What a host signs after an absence or a restore, for itself and for its members."""

import asyncio
import errno
import json
import os
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from hosts import Phone, Street, open_street, reopen_street, text_of

from lichen.api.client import OfflineClient
from lichen.api.pause import SENTENCES
from lichen.apps.circles.api import HandOver, RemoveForGood
from lichen.features.hosting import api, records, restore_mark
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.progress import newest_own
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.store.maintenance.report import RESTORED, RestoredMembers

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
QUESTION = "/settings/hosting/question"
Skip = Callable[[float], None]


@pytest.fixture
def skip_days(monkeypatch: pytest.MonkeyPatch) -> Skip:
    """Set the wall clock, as sleep or a time server does."""

    def skip(days: float) -> None:
        earlier = time.time
        monkeypatch.setattr(time, "time", lambda: earlier() + days * 86400)

    monkeypatch.setattr(backup_folder, "find_drives", list)
    return skip


async def try_to_sign(service: Service, street: Street | None = None) -> str:
    """Post in public, or to a street's circle. Return "signed", or why not."""
    content: dict[str, Any] = {"type": "post", "text": "Hello"}
    if street is not None:
        content["recps"] = [(await service.peer_for("").circles.find(street.circle)).group]
    try:
        await service.publish([content])
    except ApiError as error:
        return str(error.message)
    return "signed"


async def back_up(street: Street, stick: Path) -> None:
    await asyncio.to_thread(stick.mkdir)
    street.service.store.local.set_setting(CHECKED, street.service.keyring.id)
    await Backups.of(street.service).choose(str(stick), None)
    assert await Backups.of(street.service).begin() is None


async def restore(street: Street, stick: Path, to: Path) -> None:
    work = comeback.restore_of(street.service.keyring.identity, stick, to)
    await asyncio.to_thread(list, work.run())


@asynccontextmanager
async def running_again(open_peer: Any, earlier: Street, name: str) -> AsyncIterator[Street]:
    async with reopen_street(open_peer, earlier, name) as street:
        await street.until(lambda: all(member.service for member in street.host.roster.all()))
        yield street


async def confirm(phone: Phone) -> str:
    await phone.reads("/publishing")
    newest: Any = newest_own(phone.service.peer_for(""))
    return await phone.sends("/publishing", last=newest.key, sure="on")


async def test_who_has_seen_their_words_answers_after_an_absence(
    street: Street, skip_days: Skip
) -> None:
    bea = await street.join("Bea")
    cem = await street.join("Cem")
    await bea.words()
    for _ in range(2):  # a host that can be reached is not away, however quiet it is
        skip_days(0.9)
        await street.host.check()
    assert await try_to_sign(bea.service) == "signed"

    skip_days(9)  # no timer has run, and without backups the owner is not asked
    assert "one question" in await try_to_sign(bea.service)
    assert await try_to_sign(cem.service) == await try_to_sign(street.service) == "signed"
    await street.restart()
    assert "one question" in await bea.reads("/")
    assert "words anywhere else?" in await bea.reads("/publishing")
    await bea.sends("/publishing/words", answer="no")
    assert await try_to_sign(bea.service) == "signed"

    skip_days(2)
    assert "leave this host" in await bea.sends("/publishing/words", answer="yes")
    assert "checked your newest" in await try_to_sign(bea.service)
    await confirm(bea)
    assert await try_to_sign(bea.service) == "signed"


async def test_running_out_of_reach_is_an_absence(
    wifi: Street, networks: list[LocalNetwork], skip_days: Skip
) -> None:
    async def pass_a_day_and_a_half() -> None:
        for _ in range(3):
            skip_days(0.5)
            await wifi.host.check()

    bea = await wifi.join("Bea")
    await bea.sends("/account/words")
    wifi.service.on_machine_event(events.NetworkChanged(is_online=False))
    await pass_a_day_and_a_half()
    wifi.service.on_machine_event(events.NetworkChanged(is_online=True))
    assert "one question" in await try_to_sign(bea.service)
    await bea.sends("/publishing/words", answer="no")

    networks.clear()
    wifi.host.on_network_change()
    await wifi.until(lambda: not wifi.host.addresses.status().is_open)
    await pass_a_day_and_a_half()
    assert "one question" in await try_to_sign(bea.service)


async def test_an_absence_is_noticed_in_the_files_of_the_last_release(street: Street) -> None:
    bea = await street.join("Bea")
    folder = bea.member.folder

    def make_old() -> None:
        record = json.loads((folder / "member.json").read_text())
        del record["has_seen_words"]
        (folder / "member.json").write_text(json.dumps(record))
        records.delete_hold(street.service.home.directory)
        stopped_s = time.time() - 2 * 86400
        for file in folder.glob("local.db*"):
            os.utime(file, (stopped_s, stopped_s))

    await street.restart(make_old)
    assert bea.member.record.was_left_alone


async def test_a_start_with_a_clock_far_behind_is_an_absence(
    street: Street, skip_days: Skip
) -> None:
    bea = await street.join("Bea")
    await bea.words()
    await street.restart(lambda: skip_days(-2))
    assert bea.member.record.was_left_alone


async def test_the_owner_is_asked_if_the_host_may_have_been_restored(
    street: Street, skip_days: Skip, tmp_path: Path
) -> None:
    async def cause_after(days: float) -> str:
        skip_days(days)
        outcomes = [await try_to_sign(service) for service in (bea.service, street.service)]
        reply = await street.ask(api.GetHostQuestion())
        assert [outcome == "signed" for outcome in outcomes] == [reply.question is None] * 2
        await street.call("lichen.liftGuard")
        assert await try_to_sign(bea.service) == "signed"
        return str(reply.cause)

    bea = await street.join("Bea")
    await back_up(street, stick := tmp_path / "stick")
    assert await cause_after(6) == ""
    assert await cause_after(8) == "long"
    stick.rename(tmp_path / "drawer")
    assert await cause_after(0.5) == ""
    assert await cause_after(2) == "missing"
    await street.host.journal.round()
    await restore(street, tmp_path / "drawer", tmp_path / "trial")
    (tmp_path / "drawer").rename(stick)
    await street.host.journal.round()
    assert await cause_after(0) == "marked"
    await restore(street, stick, tmp_path / "second trial")
    assert await cause_after(2) == "marked"
    assert await cause_after(2) == ""


async def test_a_host_that_was_thought_dead(
    open_peer: Any, until: Any, tmp_path: Path, skip_days: Skip, lichen: Any
) -> None:
    async def run(*arguments: str, home: str = "Ana") -> Any:
        return await asyncio.to_thread(lichen, "--home", str(tmp_path / home), *arguments)

    async with open_street(open_peer, until, tmp_path) as old:
        bea = await old.join("Bea")
        await back_up(old, tmp_path / "stick")
    await restore(old, tmp_path / "stick", tmp_path / "new")
    assert "set up elsewhere?" in (await run("post", "At once")).err
    skip_days(2)
    assert "steward is Ana: Ana, Bea" in (await run("host", "answer", home="new")).out
    allowed = await run("allow-publishing", SENTENCES["guard"], home="new")
    assert (allowed.code, "was anybody removed" in allowed.err) == (0, True)
    assert (await run("post", "Hello", home="new")).code == 0
    assert "set up elsewhere?" in (await run("post", "Hello")).err
    assert "set up elsewhere?" in (await run("status")).out

    async with running_again(open_peer, old, "Ana") as street, street.browser() as browser:
        bea = await street.phone_of(bea)
        assert "until Ana has answered" in await bea.reads("/")
        health = await street.call("lichen.health")
        assert health["status"] == "failing"
        assert "set up elsewhere?" in str(health["hosting"])
        assert QUESTION in (await browser.get("/")).text
        assert "has restored a backup" in text_of(await browser.get(QUESTION))
        await browser.post(QUESTION, data={"question": "elsewhere", "answer": "yes"})
        await street.call("lichen.liftGuard")
        assert "has moved to another computer" in await bea.reads("/publishing")
        assert "set up elsewhere" in await try_to_sign(street.service)
        with pytest.raises(ApiError, match="set up elsewhere"):
            Backups.of(street.service).begin()

    assert json.loads((await run("host", "answer", "--json")).out)["isAffirmed"]
    assert "Done." in (await run("host", "answer", "elsewhere", "no")).out
    assert "No question" in (await run("host", "answer")).out
    assert (await run("post", "Hello")).code == 0


async def test_a_hosted_steward_repeats_a_removal_before_anybody_writes(
    open_peer: Any, until: Any, tmp_path: Path
) -> None:
    async def sign_in(name: str) -> Phone:
        phone = await street.phone()
        await phone.sends((await street.ask(api.SignInMember(name))).link)
        return phone

    async with open_street(open_peer, until, tmp_path) as old:
        feeds = {name: (await old.join(name)).member.record.feed for name in ("Bea", "Cem", "Dan")}
        await old.ask(HandOver(old.circle, feeds["Cem"]))
        await back_up(old, tmp_path / "stick")
    await restore(old, tmp_path / "stick", tmp_path / "new")

    async with running_again(open_peer, old, "new") as street, street.browser() as browser:
        host = street.service
        bea = await sign_in("Bea")
        cem = await sign_in("Cem")
        host.shell.deliver(events.GuardLifted())  # as two peers would
        assert "was anybody removed" in await try_to_sign(host)
        assert "Ana has to confirm first" in await confirm(bea)
        host.store.local.set_setting(RESTORED, to_json(RestoredMembers(3, 0, 0, reaches_s=1e9)))
        page = text_of(await browser.get(QUESTION))
        assert "2001" in page
        assert all(name in page for name in feeds)

        await browser.post(QUESTION, data={"question": "removals", "answer": "yes"})
        assert "Ana has to confirm first" in await confirm(cem)
        await street.call("lichen.liftGuard")
        assert await try_to_sign(host) == "signed"
        assert "has repeated the removal" in await try_to_sign(host, street)
        assert "list of members is corrected" in await confirm(bea)
        await until(lambda: is_ready(cem))
        assert "remove that person again" in await confirm(cem)
        assert "lacks a removal" in await try_to_sign(cem.service, street)
        await RemoveForGood(street.circle, [feeds["Dan"]]).call(OfflineClient(cem.service))
        assert bea.member.record.is_unconfirmed

        await browser.post(QUESTION, data={"question": "removals", "answer": "done"})
        await until(lambda: is_ready(bea))
        await confirm(bea)
        assert await try_to_sign(bea.service, street) == "signed"
        circle = await bea.service.peer_for("").circles.find(street.circle)
        assert feeds["Dan"] in circle.removals.excluded


async def is_ready(phone: Phone) -> bool:
    return await phone.member.awaited() is None


async def test_a_read_only_disk_does_not_fail_a_restore(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await street.join("Bea")
    await back_up(street, tmp_path / "stick")
    monkeypatch.setattr(restore_mark, "new_file", Mock(side_effect=OSError(errno.EROFS, "")))
    await restore(street, tmp_path / "stick", tmp_path / "new")
    assert records.read_hold(tmp_path / "new", 0).removals == "asked"
    assert records.read_hold(tmp_path / "new", 0).is_unmarked


@contextmanager
def new_file_on_full_disk(path: Path) -> Iterator[Mock]:
    """Create a file that takes no data."""
    path.touch(exist_ok=False)
    yield Mock(write=Mock(side_effect=OSError(errno.ENOSPC, "")))


async def test_each_restore_from_a_full_disk_is_noticed(
    street: Street, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await street.join("Bea")
    await back_up(street, stick := tmp_path / "stick")
    monkeypatch.setattr(restore_mark, "new_file", new_file_on_full_disk)
    for name in ("first", "second"):
        await restore(street, stick, tmp_path / name)
        assert not records.read_hold(tmp_path / name, 0).is_unmarked
        await street.host.journal.round()
        assert "set up elsewhere?" in await try_to_sign(street.service)
        await street.ask(api.AnswerHostQuestion("elsewhere", "no"))
        assert await try_to_sign(street.service) == "signed"
    assert len([*stick.glob("*/restored-*")]) == 1
    assert [file.read_bytes() for file in stick.glob("*/restored.txt")] == [b""], "for 0.4.0"


async def test_an_unfinished_mark_is_noticed(street: Street, tmp_path: Path) -> None:
    await street.join("Bea")
    await back_up(street, stick := tmp_path / "stick")
    (next(stick.glob("lichen-members-*")) / "restored.new").touch()
    await street.host.journal.round()
    assert "set up elsewhere?" in await try_to_sign(street.service)


async def test_the_question_stays_but_follows_the_disk(
    street: Street, skip_days: Skip, tmp_path: Path
) -> None:
    async def cause() -> str:
        reply = await street.ask(api.GetHostQuestion())
        assert "set up elsewhere?" in await try_to_sign(street.service)
        return str(reply.cause)

    await street.join("Bea")
    await back_up(street, stick := tmp_path / "stick")
    drawer = stick.rename(tmp_path / "drawer")
    skip_days(2)
    assert await cause() == "missing"
    stick.mkdir()
    backup_folder.mark(str(stick), street.service.home.directory)
    assert await cause() == "other"
    stick.rename(tmp_path / "second")
    drawer.rename(stick)
    assert await cause() == "back"
    async with street.browser() as browser:
        assert "disk is back" in text_of(await browser.get(QUESTION))
    await restore(street, stick, tmp_path / "new")
    assert await cause() == "marked"
    stick.rename(drawer)
    await street.restart()
    assert await cause() == "marked"


@pytest.mark.parametrize("names", [["Bea"], []], ids=["members", "before the first member"])
async def test_a_trial_restore_beside_the_running_host_is_noticed_at_once(
    street: Street, tmp_path: Path, names: list[str]
) -> None:
    for name in names:
        await street.join(name)
    await back_up(street, stick := tmp_path / "stick")
    await street.host.journal.round()
    await restore(street, stick, tmp_path / "trial")
    await street.host.journal.round()
    assert "set up elsewhere?" in await try_to_sign(street.service)
    await street.ask(api.AnswerHostQuestion("elsewhere", "no"))
    await street.restart()
    assert await try_to_sign(street.service) == "signed"
