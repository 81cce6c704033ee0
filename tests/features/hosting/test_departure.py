"""Moving out and moving here, removal, the end of hosting, and members who have stopped."""

import asyncio
import shutil
from pathlib import Path
from typing import Any

import pytest
from hosts import Street, open_street

from lichen.api.requests.health import GetHealth
from lichen.api.sessions import LOCAL_API
from lichen.features.hosting import api
from lichen.features.recovery.progress import newest_own
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

POST = {"type": "post", "text": "The last word"}


async def test_a_move_to_another_host(
    street: Street, open_peer: Any, until: Any, link_up: Any, tmp_path: Path
) -> None:
    bea = await street.join("Bea")
    service = bea.service
    folder = bea.member.folder
    feed = bea.member.record.feed
    publishing = asyncio.create_task(service.publish([POST]))
    while not service.gate._writes:  # noqa: ASYNC110 (the one turn in which it is being written)
        await asyncio.sleep(0)
    bea.member.move_out()
    (last,), _ = await asyncio.gather(publishing, bea.move_out())
    assert street.service.store.log.received(feed) == last.sequence
    with pytest.raises(ApiError, match="leaving this host"):
        await service.publish([POST])
    with pytest.raises(ApiError, match="hosted member"):
        await Service(Home(folder), Settings(), (), LOCAL_API).open()
    await street.restart()
    await street.host.check()
    assert "Ana no longer hosts you" in await bea.reads("/")
    assert (await bea.http.get("/account/backup.zip")).content.startswith(b"PK")
    words = await bea.words()

    async with open_street(open_peer, until, tmp_path, "Dan") as other:
        phone = await other.phone()
        assert "does not work" in await phone.sends("/move-here/guessed", words=words)
        link = (await other.ask(api.InviteMember("Bea"))).link
        assert "<textarea" not in (await phone.http.get(link)).text
        await phone.sends(link, words=words)
        assert not other.host.terms.consents
        await until(lambda: phone.member.service)
        assert "have not arrived" in await phone.sends("/publishing", last="", sure="on")

        follow = {"type": "contact", "contact": other.service.keyring.id, "following": True}
        await street.service.publish([follow])
        await link_up(other.service, street.service)
        await until(lambda: not phone.member.is_behind())
        page = await phone.sends("/publishing", last="", sure="on")
        assert "The last word" in page
        assert "connected to no other" not in page
        with pytest.raises(ApiError, match="checked your newest"):
            await phone.service.publish([POST])
        await phone.sends("/publishing", last=last.key, sure="on")
        (new,) = await phone.service.publish([POST])
        await until(lambda: street.service.store.log.audited(feed) >= new.sequence)
    await street.host.check()
    assert not folder.exists()


async def test_removal_and_the_end_of_hosting(street: Street) -> None:
    bea, cy = await street.join("Bea"), await street.join("Cy Young")
    with pytest.raises(ApiError, match="has not left this host"):
        await street.ask(api.DeleteMember("cy"))
    assert (await street.ask(api.RemoveMember("cy"))).state == "removed"
    assert "Ana no longer hosts you" in await cy.reads("/")
    assert len((await cy.words()).split()) == 24
    await street.ask(api.DeleteMember("cy"))
    assert await cy.words() == ""

    await street.ask(api.EndHosting())
    assert "Ana stops hosting" in await bea.reads("/")
    assert "takes no new members" in await cy.reads(street.link)
    await street.ask(api.EndHosting(0))
    await street.until(lambda: bea.member.service is None)
    await street.ask(api.EndHosting(None))
    assert "Your name" in await cy.reads(street.link)
    await street.until(lambda: bea.member.service)
    await street.ask(api.EndHosting(0))
    assert "Ana no longer hosts" in await bea.reads("/")
    await bea.move_out()
    await street.ask(api.DeleteMember("bea"))
    assert not (await street.ask(api.GetHosting())).is_on


async def test_a_damaged_folder_and_a_copied_one(street: Street, tmp_path: Path) -> None:
    bea, cy = await street.join("Bea"), await street.join("Cy")
    damaged = bea.member.folder
    copied = cy.member.folder
    health = await street.ask(GetHealth())
    assert health.status == "ok"
    assert [finding.check for finding in health.hosting] == ["backups", "standby"]

    def between() -> None:
        (damaged / "log.db").write_bytes(b"x" * 10_000)
        shutil.copytree(copied.rename(tmp_path / "original"), copied)

    await street.restart(between)
    await street.until(lambda: bea.member.fault and cy.member.service)
    assert [member.state for member in await street.ask(api.ListMembers())] == [
        "stopped",
        "unconfirmed",
    ]
    health = await street.ask(GetHealth())
    assert (health.status, health.hosting[-1].check) == ("failing", "members")
    assert "Please tell Ana" in await bea.reads("/")
    assert "connected to no other" in await cy.reads("/publishing")
    await bea.move_out()
    assert len((await bea.words()).split()) == 24

    assert "checked your newest message" in await cy.reads("/")
    with pytest.raises(ApiError, match="checked your newest"):
        await cy.service.publish([POST])
    newest: Any = newest_own(cy.service.peer_for(""))
    assert "If Bea now has Lichen on a computer" in await cy.reads("/publishing")
    assert "Tick the box" in await cy.sends("/publishing", last=newest.key)
    await cy.sends("/publishing", last=newest.key, sure="on")
    assert await cy.service.publish([POST])


async def test_words_that_are_used_elsewhere_stop_publishing_here(
    street: Street, open_peer: Any
) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    log = bea.service.store.log
    await bea.service.publish([POST])
    await street.until(lambda: street.service.store.log.received(feed) == log.received(feed))
    assert not bea.member.record.is_unconfirmed
    async with open_peer("computer", identity=bea.member.identity(), listens=False) as computer:
        own = log.run(feed, 1, log.received(feed), 10**6)
        await computer.context.ingest([computer.format.parse(message.data) for message in own])
        computer.shell.lift_guard()
        await street.service.context.ingest(await computer.publish([POST]))
    await street.until(lambda: bea.member.record.is_unconfirmed)
    with pytest.raises(ApiError, match="checked your newest"):
        await bea.service.publish([POST])
    await street.until(lambda: not bea.member.is_behind())
    assert "from another host or computer" in await bea.reads("/publishing")
