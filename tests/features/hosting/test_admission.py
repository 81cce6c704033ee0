"""Who gets a seat, a link or a session, and for how long."""

import asyncio
import time
from typing import Any
from unittest.mock import AsyncMock

import pytest
from hosts import Phone, Street

from lichen.apps.circles.api import RemoveForGood
from lichen.features.hosting import admission, api, limits, records
from lichen.features.hosting.site import entrance
from lichen.features.hosting.site.attempts import Attempts
from lichen.features.recovery.words import words_of
from lichen.feed import posters
from lichen.feed.identity import Identity, generate_identity
from lichen.gossip.events import HostingChanged
from lichen.node.errors import ApiError
from lichen.node.runtime.shell import Shell
from lichen.words.words import DAY_S

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
ONCE = "a" * 16
DAN = generate_identity(bytes([4]) * 32)


async def ask_to_join(street: Street, name: str, **form: str) -> Phone:
    phone = await street.phone()
    await phone.sends(street.link, name=name, **form)
    return phone


async def decline(street: Street, phone: Phone) -> None:
    await street.call("poster.decline", street.circle, [phone.member.record.feed])
    await street.until(lambda: phone.member.record.ask and phone.member.record.ask.is_refused)


async def move_here(street: Street, link: str, identity: Identity) -> str:
    return await (await street.phone()).sends(link, words=" ".join(words_of(identity)))


async def names(street: Street) -> list[str]:
    return [member.name for member in await street.ask(api.ListMembers())]


def skip_days(days: float, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = time.time
    monkeypatch.setattr(time, "time", lambda: clock() + days * DAY_S)


async def test_a_form_that_is_sent_again_signs_in_only_soon_and_with_a_long_token(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def member_for(once: str) -> Any:
        return (await ask_to_join(street, "Bea", once=once)).member

    assert await member_for(ONCE[1:]) is not await member_for(ONCE[1:])
    deleted = await member_for(ONCE)
    assert await member_for(ONCE) is deleted
    await street.ask(api.DeleteMember(deleted.folder.name))
    deleted.note_words()
    late = await member_for(ONCE)
    assert not deleted.folder.exists()
    monkeypatch.setattr(entrance, "RESEND_S_MAX", 0)
    assert await member_for(ONCE) is not late


async def test_a_form_that_is_sent_again_does_not_sign_in_after_admission(street: Street) -> None:
    bea = await street.join("Bea", once=ONCE)
    assert (await ask_to_join(street, "Bea", once=ONCE)).member is not bea.member


async def test_forms_of_strangers_are_counted(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "ATTEMPTS_MAX", 2)
    phone = await street.phone()
    pages = [await phone.http.post("/sign-in", data={"words": "guess"}) for _ in range(3)]
    assert [page.status_code for page in pages] == [400, 400, 429]


def test_attempts_are_counted_by_network_and_period(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "ATTEMPTS_MAX", 1)
    monkeypatch.setattr(limits, "ADDRESSES_MAX", 2)
    attempts = Attempts()
    assert attempts.allows("2001:db8::1", 0)
    attempts.count("2001:db8::1")
    assert not attempts.allows("2001:db8::2", limits.ATTEMPTS_S - 1)
    assert attempts.allows("2001:db8:1::1", limits.ATTEMPTS_S - 1)
    assert attempts.allows("2001:db8::2", limits.ATTEMPTS_S)
    for address in "192.0.2.1", "192.0.2.2":
        attempts.count(address)
    assert attempts.allows("192.0.2.1", limits.ATTEMPTS_S), "a full table is emptied"


async def test_links_need_their_token_and_end(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    await ask_to_join(street, "Bea")
    phone = await street.phone()
    await street.ask(api.SignInMember("Bea"))
    replaced = (await street.ask(api.InviteMember("Dan"))).link
    link = (await street.ask(api.InviteMember("Dan"))).link
    for dead_link in f"/sign-in/{'0' * 32}", f"/move-here/{'0' * 32}", replaced:
        assert "does not work" in await phone.reads(dead_link), dead_link
    assert "I have done that" in await phone.reads(link)
    skip_days(8, monkeypatch)
    assert "does not work" in await phone.reads(link)


async def test_an_expired_or_full_poster_keeps_no_key(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    phone = await street.phone()
    monkeypatch.setattr(posters, "REQUESTS_MAX", 0)
    assert "no more requests" in await phone.sends(street.link, name="Bea")
    assert await names(street) == []
    skip_days(32, monkeypatch)
    assert "expired" in await phone.reads(street.link)
    assert (await street.call("poster.show", street.circle))["host_link"] == ""


async def test_a_declined_person_does_not_learn_the_next_poster(street: Street) -> None:
    bea = await ask_to_join(street, "Bea")
    await decline(street, bea)
    link = (await street.call("poster.make", street.circle))["host_link"]
    assert "declined" in await bea.reads("/wait")
    assert link.rpartition("/")[2] not in bea.page.text


async def test_a_removed_member_who_asks_again_is_told_of_the_removal(street: Street) -> None:
    bea = await street.join("Bea")
    await street.ask(RemoveForGood(street.circle, [bea.member.record.feed]))
    link = (await street.call("poster.make", street.circle))["host_link"]
    await bea.sends(link, name="Bea")
    page = await bea.reads("/wait")
    assert "has removed you" in page
    assert "declined" not in page


async def test_one_request_waits_at_a_time_and_fetches_no_feed(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await ask_to_join(street, "Bea")
    await street.call("circles.create", {"name": "Choir", "private": True})
    other = (await street.call("poster.make", "Choir"))["host_link"]
    assert "Wait until your other request" in await bea.sends(other, name="Bea")

    delivered: list[object] = []
    deliver = Shell.deliver
    monkeypatch.setattr(Shell, "deliver", lambda *args: (delivered.append(args[1]), deliver(*args)))
    await street.host.check()
    (change, *_) = (event for event in delivered if isinstance(event, HostingChanged))
    assert bea.member.record.feed not in change.peers


async def test_no_way_in_passes_the_last_seat(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    await street.ask(api.StartHosting(members_max=1))
    bea = await ask_to_join(street, "Bea")
    await decline(street, bea)
    await street.join("Cy")
    assert "no room for more" in await bea.sends(street.link, name="Beate")
    link = (await street.ask(api.InviteMember("Dan"))).link
    assert "no room for more" in await move_here(street, link, DAN)

    # A steward who reconsiders can cause either answer.
    for answer in "waiting", "admitted":
        forward = AsyncMock(return_value=answer)
        monkeypatch.setattr(admission, "forward_hosted", forward)
        await street.restart()
        await street.until(lambda forward=forward: forward.called)
        assert (await street.ask(api.ListMembers("Bea")))[0].state == "refused", answer


async def test_a_late_answer_does_not_undo_a_correction(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await ask_to_join(street, "Bae")
    began = asyncio.Event()
    may_answer = asyncio.Event()

    async def forward(_service: object, _circle: str, request: Any) -> str:
        if request.name == "Bae":
            began.set()
            await may_answer.wait()
        return "waiting"

    monkeypatch.setattr(admission, "forward_hosted", forward)
    await street.restart()
    await began.wait()
    await bea.sends(street.link, name="Bea")
    may_answer.set()
    assert "Bae" not in await bea.reads("/wait")


async def test_a_key_gets_no_second_folder(street: Street) -> None:
    bea = await street.join("Bea")
    identity = bea.member.identity()
    link = (await street.ask(api.InviteMember("Beate"))).link
    for used_identity in identity, street.service.keyring.identity:
        assert "already in use" in await move_here(street, link, used_identity)
    await bea.move_out()
    await move_here(street, link, identity)
    assert [member.state for member in await street.ask(api.ListMembers())] == ["unconfirmed"]


async def test_the_notice_of_the_end_closes_every_way_in(street: Street) -> None:
    await ask_to_join(street, "Bea")
    link = (await street.ask(api.InviteMember("Dan"))).link
    assert (await street.ask(api.EndHosting())).posters == ()
    assert "does not work" in await (await street.phone()).reads(link)
    for request in api.InviteMember("Dan"), api.HostPoster(street.circle):
        with pytest.raises(ApiError, match="announced the end"):
            await street.ask(request)
    assert (await street.call("poster.make", street.circle))["host_link"] == ""


async def test_only_old_refused_requests_are_deleted(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    await decline(street, await ask_to_join(street, "Bea"))
    await ask_to_join(street, "Cy")
    await street.host.check()
    assert await names(street) == ["Bea", "Cy"]
    monkeypatch.setattr(limits, "REFUSED_S_MAX", 0)
    await street.host.check()
    assert await names(street) == ["Cy"]


async def test_an_unclear_name_chooses_nobody(street: Street) -> None:
    bea = await ask_to_join(street, "Bea Old")
    await ask_to_join(street, "Bea Young")
    with pytest.raises(ApiError, match="Several members"):
        await street.ask(api.SignInMember("Bea"))
    with pytest.raises(ApiError, match=r"nobody with this name|Several members"):
        await street.ask(api.DeleteMember(bea.member.folder.name[:3]))


async def test_a_start_deletes_incomplete_folders_and_keeps_unreadable_ones(street: Street) -> None:
    folder = (await ask_to_join(street, "Bea")).member.folder
    incomplete = records.incomplete_folder(street.service.home.directory)
    incomplete.mkdir()
    await street.restart((folder / "member.json").unlink)
    assert not incomplete.exists()
    assert (await street.ask(api.EndHosting(0))).is_on
