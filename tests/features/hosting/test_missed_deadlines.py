"""A question closes by itself only if the hosted members could answer it."""

import asyncio
import time
from pathlib import Path
from typing import Any

import pytest
from hosts import Phone, Street, open_street, reopen_street, text_of
from msgspec.structs import replace
from terminals import on_terminal

from lichen.api.client import OfflineClient
from lichen.apps.circles import api, duties
from lichen.apps.circles.commands.poll_output import next_commands
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.features.hosting import records
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.interface.replication import Replication
from lichen.node.runtime.uptimes import read_uptime, save_uptime
from lichen.web.phone_time import BROWSER_TIME

pytestmark = [
    pytest.mark.slow,
    pytest.mark.rotating,
    pytest.mark.anyio,
    pytest.mark.unix("Windows cannot host"),
]

AWAY = "their host's computer was out of reach"


class Days:
    """The clock of the host and of all phones."""

    def __init__(self) -> None:
        self._true_s = time.time
        self.passed = 0.0

    def read(self) -> float:
        return self._true_s() + self.passed * 86_400

    async def skip(self, street: Street, *gaps: float) -> None:
        """Let the host sleep for some days, and wake, several times."""
        for gap in gaps:
            self.passed += gap
            await street.host.check()


@pytest.fixture
def days(monkeypatch: pytest.MonkeyPatch) -> Days:
    days = Days()
    monkeypatch.setattr(time, "time", days.read)
    return days


async def ask(street: Street) -> str:
    """Let the host propose something for five days, and agree."""
    poll = await street.ask(api.Ask("proposal", "Fell the oak", circle=street.circle, until="5d"))
    await street.ask(api.AnswerPoll(poll.id, ["agree"]))
    return str(poll.id)


async def closes(street: Street, phone: Phone, key: str) -> bool:
    await phone.http.head("/-/poll", headers={BROWSER_TIME: str(int(1000 * time.time()))})
    peer = street.service.peer_for("circles")
    await street.until(lambda: not peer.replication.unheard(peer.hosts(), time.time() - 60))
    await duties.perform(peer)
    return bool((await street.ask(api.GetPoll(key))).state != "open")


async def test_the_closer_learns_who_is_missing_and_extends(days: Days, street: Street) -> None:
    bea = await street.join("Bea")
    key = await ask(street)
    path = poll_path(key)
    days.passed = 6  # no timer of the host has noticed that yet
    assert not await closes(street, bea, key)
    await street.host.check()
    async with street.browser() as browser:
        for page_path in "/", circle_path(street.circle), path:
            page = await browser.get(page_path)
            assert "are missing from: Bea." in text_of(page)
            suffixes = ("/change#until", "/close") if page_path == path else ("",)
            assert all(f'"{path}{suffix}"' in page.text for suffix in suffixes)
        warning = text_of(await browser.get(f"{path}/close"))
        assert all(
            fragment in warning for fragment in (f"{AWAY}. Bea", "Extend the", "Close anyway")
        )
        assert "missing from" not in await bea.reads("/")
        assert "if the deadline is extended" in await bea.reads(path)
        assert next_commands(await street.ask(api.GetPoll(key)))[0].startswith("poll change")
        await browser.post(f"{path}/change", data={"until": "12h"})
        assert "missing from" not in text_of(await browser.get("/"))
    await days.skip(street, 0.6)
    assert await closes(street, bea, key), "Bea has had the time that the closer chose"


async def test_the_closer_learns_whose_answer_may_be_on_its_way(
    days: Days, street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    key = await ask(street)
    monkeypatch.setattr(Replication, "unheard", lambda *_: [bea.service.keyring.id])
    await days.skip(street, *[0.9] * 6)
    async with street.browser() as browser:
        for page_path in "/", circle_path(street.circle), poll_path(key):
            page = text_of(await browser.get(page_path))
            assert "Answers may still be on their way from: Bea." in page
            assert "missing from" not in page


async def test_only_a_close_that_asks_for_it_is_refused(days: Days, street: Street) -> None:
    bea = await street.join("Bea")
    keys = await ask(street), await ask(street)
    await days.skip(street, 4, 0.6, 0.6)
    assert not await closes(street, bea, keys[0]), "one day was left after the return"
    with pytest.raises(ApiError, match=AWAY):
        await street.ask(api.ClosePoll(keys[0], await_absent=True))

    def decline() -> None:
        with on_terminal(street.service.home.directory, "poll", "close", keys[0]) as terminal:
            terminal.wait_for(r"(?s)out\s+of\s+reach.*Close anyway")
            terminal.type("n")

    await asyncio.to_thread(decline)
    assert (await street.ask(api.ClosePoll(keys[0]))).messages
    assert (await street.ask(api.ClosePoll(keys[1], strict=True))).messages


async def test_nights_and_absences_at_other_times_do_not_count(days: Days, street: Street) -> None:
    bea = await street.join("Bea")
    key = await ask(street)
    await days.skip(street, 2.5, 0.9, 0.9, 0.9, 3)
    assert await closes(street, bea, key)


async def test_a_clear_result_does_not_wait(days: Days, street: Street) -> None:
    key = await ask(street)
    bea = await street.join("Bea")
    await street.join("Cem")
    done = await api.AnswerPoll(key, ["agree"]).call(OfflineClient(bea.service))
    await street.until(lambda: street.service.store.log.get(done.messages[0]))
    await days.skip(street, 6)
    assert await closes(street, bea, key)


async def test_waiting_for_the_hosts_answer_is_an_absence(days: Days, street: Street) -> None:
    bea = await street.join("Bea")
    key = await ask(street)
    hold = street.host.hold
    hold.record = replace(hold.record, elsewhere="asked")
    await days.skip(street, *[0.9] * 6)
    await hold.answer("elsewhere", is_yes=False)
    assert not await closes(street, bea, key)


async def test_restoring_the_members_is_an_absence(street: Street) -> None:
    hold = street.host.hold
    restored = replace(hold.record, removals="asked")
    await street.restart(lambda: records.save_hold(street.service.home.directory, restored))
    await hold.answer("removals", is_yes=False)
    assert read_uptime(street.service.store.local).absences


@pytest.mark.parametrize("is_from_release", [False, True])
@pytest.mark.parametrize("gap", [0.5, 2])
async def test_a_restart_is_an_absence_only_after_a_day(
    days: Days, open_peer: Any, until: Any, tmp_path: Path, gap: float, is_from_release: bool
) -> None:
    async with open_street(open_peer, until, tmp_path) as old:
        await old.host.close()
        if is_from_release:
            save_uptime(old.service.store.local, None)
    days.passed = gap
    async with reopen_street(open_peer, old, "Ana") as new:
        assert bool(read_uptime(new.service.store.local).absences) == (gap > 1)


async def test_changes_of_members_while_a_question_waits_are_explained(
    days: Days, street: Street
) -> None:
    bea, cy = await street.join("Bea"), await street.join("Cy")
    key = await ask(street)
    await street.until(lambda: cy.service.store.log.get(key))
    await api.AnswerPoll(key, ["disagree"]).call(OfflineClient(cy.service))
    voter = cy.member.record.feed
    await street.until(
        lambda: street.service.store.log.received(voter) == cy.service.store.log.received(voter)
    )
    await days.skip(street, 6)
    async with street.browser() as browser:
        page = await browser.get(f"{circle_path(street.circle)}/members/{segment_of(voter)}")
    assert "closed before the removal" in text_of(page)
    assert voter in (await street.ask(api.GetCircle(street.circle))).overdue_voters

    again = (await street.join("Beatrice")).member.record.feed
    await street.ask(api.Replace(street.circle, again, bea.member.record.feed))
    assert (await street.ask(api.GetPoll(key))).unanswered == [again]

    await street.call("polls.change", {"id": key, "until": "3d"})
    victim = await street.join("Cyrus")
    await street.ask(api.Replace(street.circle, victim.member.record.feed, voter, for_good=True))

    async def is_warned() -> bool:
        return "may have changed them" in await victim.reads("/")

    await street.until(is_warned)


async def test_the_share_of_a_host_leaves_details_once_it_decides(street: Street) -> None:
    bea = await street.join("Bea")
    key = await ask(street)
    path = poll_path(key)
    while "Fell the oak" not in await bea.reads(path):  # noqa: ASYNC110
        await asyncio.sleep(0.05)
    await bea.sends(path, tap="", choice="0")
    while (await street.ask(api.GetPoll(key))).answer_count < 2:  # noqa: ASYNC110
        await asyncio.sleep(0.05)

    async def is_in_sight() -> bool:
        async with street.browser() as browser:
            page = text_of(await browser.get(path))
        before, share, _ = page.partition("2 answers came through")
        assert share
        return "Details" not in before

    assert not await is_in_sight()
    await street.ask(api.ClosePoll(key, anyway=True))
    assert await is_in_sight()
