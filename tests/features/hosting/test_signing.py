"""When a member's peer must not sign, since that could fork their feed."""

import errno
import socket
from typing import Any
from unittest.mock import Mock

import pytest
from hosts import Phone, Street
from msgspec.structs import replace

from lichen.appkit.forks import apart_among, receive_again
from lichen.apps.circles.api import RemoveForGood
from lichen.features.hosting import api, limits, records
from lichen.features.hosting import member as members
from lichen.features.hosting.problems import hosting_problems
from lichen.features.recovery.progress import newest_own
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
POST = {"type": "post", "text": "Hello"}


async def try_to_sign(service: Service) -> str:
    """Return "signed", or why not."""
    try:
        await service.publish([POST])
    except ApiError as error:
        return str(error.message)
    return "signed"


def sign_after(step: str, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Have members' peers try to sign after a step of their start. Return a list of outcomes."""
    outcomes: list[str] = []
    method = getattr(Service, step)

    async def run_and_sign(service: Service, **options: Any) -> None:
        await method(service, **options)
        outcomes.append(await try_to_sign(service))

    monkeypatch.setattr(Service, step, run_and_sign)
    return outcomes


def cut_links(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep members' peers that start from now on from connecting to the host's."""
    error = OSError(errno.EMFILE, "Too many open files")
    monkeypatch.setattr(socket, "socketpair", Mock(side_effect=error))


async def write_elsewhere(street: Street, phone: Phone, open_peer: Any) -> Any:
    """Return a member's next message, which another computer has signed."""
    await phone.service.publish([POST])
    feed = phone.member.record.feed
    log = phone.service.store.log
    await street.until(lambda: street.service.store.log.audited(feed) == log.received(feed))
    async with open_peer("computer", identity=phone.member.identity(), listens=False) as computer:
        own = log.run(feed, 1, log.received(feed), 10**6)
        await computer.context.ingest([computer.format.parse(message.data) for message in own])
        computer.shell.lift_guard()
        return await computer.publish([POST])


async def confirm(phone: Phone) -> str:
    newest: Any = newest_own(phone.service.peer_for(""))
    return await phone.sends("/publishing", last=newest.key, sure="on")


async def test_a_host_is_told_of_members_who_have_seen_its_fork(
    street: Street, open_peer: Any
) -> None:
    host = street.service
    bea = (await street.join("Bea")).service
    await street.until(lambda: bea.store.log.audited(host.keyring.id))
    assert "split in two" not in str(hosting_problems(host))
    async with open_peer("copy", identity=host.keyring.identity, listens=False) as copy:
        copy.shell.lift_guard()
        await copy.publish([POST])
        other = copy.store.log.at(host.keyring.id, 1)
    await bea.context.ingest([copy.format.parse(other.data)])
    assert "Members who no longer get them: 1." in str(hosting_problems(host))


async def test_a_member_is_told_of_a_fork_that_only_the_host_has_seen(
    street: Street, author: Any
) -> None:
    bea = (await street.join("Bea")).service.peer_for("")
    forker = author(1)
    other = author(1)
    await street.service.context.ingest(forker.write(1))
    assert not any(apart_among(bea, [forker.id]))
    await street.service.context.ingest(other.write(1, POST))
    assert apart_among(bea, [forker.id]).forked == [forker.id]
    assert "moving to a new identity" in receive_again(bea, [forker.id])


async def test_nothing_is_signed_from_the_moment_of_moving_out(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    outcomes: list[str] = []
    bea = await street.join("Bea")
    service = bea.service
    wait_written = service.gate.wait_written

    async def sign_and_wait() -> None:
        outcomes.append(await try_to_sign(service))
        await wait_written()

    monkeypatch.setattr(service.gate, "wait_written", sign_and_wait)
    await bea.move_out()
    assert ["leaving this host" in outcome for outcome in outcomes] == [True]

    assert (await street.ask(api.RemoveMember("Bea"))).state == "left"
    await bea.sends(street.link, name="Bea")
    assert bea.member.record.ask is None


async def test_nothing_is_signed_if_moving_out_continues_after_a_restart(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    folder = bea.member.folder
    leaving = replace(bea.member.record, state="leaving")
    opened = sign_after("open", monkeypatch)
    listening = sign_after("listen", monkeypatch)
    await street.restart(lambda: records.save_record(folder, leaving))
    await street.until(lambda: bea.member.record.state == "left")
    assert "signed" not in opened
    assert ["leaving this host" in outcome for outcome in listening] == [True]


async def test_a_missing_key_is_not_replaced(street: Street) -> None:
    bea = await street.join("Bea")
    folder = bea.member.folder

    def lose_key_and_data() -> None:
        for file in (folder / "secret", *folder.glob("*.db*")):
            file.unlink()

    await street.restart(lose_key_and_data)
    await street.until(lambda: bea.member.fault or bea.member.service)
    assert not (folder / "secret").exists()
    assert "Please tell Ana" in await bea.reads("/")


async def test_a_host_with_newer_own_messages_stops_signing(
    street: Street, open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    (newer,) = await write_elsewhere(street, bea, open_peer)
    await street.host.close()
    await street.service.context.ingest([newer], verifies_all=True)
    cut_links(monkeypatch)
    await street.host.reopen()
    await street.until(lambda: bea.member.service)
    assert "checked your newest" in await try_to_sign(bea.service)
    await confirm(bea)
    assert "checked your newest" in await try_to_sign(bea.service)

    await bea.move_out()
    assert bea.member.record.last_sequence == newer.sequence


async def test_a_claim_of_newer_messages_prevents_confirming(street: Street) -> None:
    bea = await street.join("Bea")
    bea.member.require_confirmation()
    bea.service.shell.core.own_feed.claims[generate_identity(bytes(32)).id] = 1000
    await confirm(bea)
    assert "checked your newest" in await try_to_sign(bea.service)


@pytest.mark.parametrize("is_passed_on", [False, True])
async def test_a_message_that_arrives_while_confirming_is_not_confirmed(
    street: Street, open_peer: Any, monkeypatch: pytest.MonkeyPatch, is_passed_on: bool
) -> None:
    bea = await street.join("Bea")
    (newer,) = await write_elsewhere(street, bea, open_peer)
    if not is_passed_on:
        cut_links(monkeypatch)
        await street.restart()
        await street.until(lambda: bea.member.service)
    lift_guard = members.lift_guard

    async def receive_and_lift(service: Service, request: Any) -> bool:
        await street.service.context.ingest([newer], verifies_all=True)
        if is_passed_on:
            await street.until(lambda: service.store.log.received(newer.author) == newer.sequence)
        return await lift_guard(service, request)

    bea.member.require_confirmation()
    monkeypatch.setattr(members, "lift_guard", receive_and_lift)
    await confirm(bea)
    assert "checked your newest" in await try_to_sign(bea.service)


async def test_nobody_has_left_before_the_host_has_their_messages(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    cut_links(monkeypatch)
    monkeypatch.setattr(limits, "HANDOVER_S_MAX", 0)
    await street.restart()
    await street.until(lambda: bea.member.service)
    await bea.service.publish([POST])
    bea.member.move_out()
    await street.until(lambda: bea.member.fault or bea.member.record.state == "left")
    assert bea.member.record.state == "leaving"


async def test_a_late_message_does_not_delete_an_unconfirmed_member(
    street: Street, open_peer: Any
) -> None:
    bea = await street.join("Bea")
    earlier = await write_elsewhere(street, bea, open_peer)
    bea.member.require_confirmation()
    await bea.move_out()
    await street.service.context.ingest(earlier, verifies_all=True)
    await street.host.check()
    assert [member.name for member in await street.ask(api.ListMembers())] == ["Bea"]


async def test_a_member_who_lacks_minutes_neither_signs_nor_confirms(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    cem = (await street.join("Cem")).member.record.feed
    with monkeypatch.context() as patch:
        cut_links(patch)
        patch.setattr(limits, "MINUTES_S_MAX", 0)
        await street.restart()
        await street.until(lambda: bea.member.service)
        await street.ask(RemoveForGood(street.circle, [cem], anyway=True))
        assert "have not arrived" in await try_to_sign(bea.service)
        bea.member.require_confirmation()
        assert "have not arrived" in await confirm(bea)
        assert bea.member.record.is_unconfirmed
        bea.member.change(is_unconfirmed=False)
    # This message waits for the connection, and its key was chosen before the removal arrived.
    assert "has just changed" in await try_to_sign(bea.service)
    assert await try_to_sign(bea.service) == "signed"
