"""What a host and the neighbours do once a circle has declared a key stolen."""

import asyncio
import re

import pytest
from hosts import Phone, Street, text_of
from ports import reserve_port

from lichen.appkit.private_requests import WritePrivately
from lichen.apps.circles.api import RemoveForGood, Replace
from lichen.apps.circles.membership.actions import record
from lichen.features.hosting import api, records
from lichen.features.hosting.roster import Roster
from lichen.feed.message import FeedId
from lichen.feed.stolen_keys import stolen_in
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

STRANGER = FeedId(f"@{'A' * 43}=.ed25519")
REFUSED = "These words no longer work here"
WARNING = "Somebody else may have the old phone or key of Bea"


async def join(street: Street, name: str) -> Phone:
    phone = await street.join(name)
    await street.until(lambda: street.service.peer_for("").circles.of(phone.member.record.feed))
    return phone


async def replace(street: Street, old: Phone, *, is_stolen: bool = True) -> Phone:
    new = await street.phone()
    await new.sends(street.link, name="Bea", was_here="1")
    feeds = new.member.record.feed, old.member.record.feed
    await street.ask(Replace(street.circle, *feeds, for_good=is_stolen))
    await street.until(lambda: new.member.service and old.member.record.is_stolen == is_stolen)
    return new


@pytest.mark.usefixtures("networks")
async def test_nothing_that_the_old_phone_had_signs_in(street: Street) -> None:
    old = await join(street, "Bea")
    thief = await street.phone()
    words = await old.words()
    link = (await street.ask(api.SignInMember("Bea"))).link
    await old.reads("/account/pair/new")
    (code,) = re.findall(r'id="code" value="([^"]+)"', old.page.text)
    with reserve_port() as port:
        await street.ask(api.HostOnWifi(port=port))
        (ticket,) = re.findall(r'/on-wifi#([^"]+)', (await old.http.get("/-/offline")).text)
        async with old.http.stream("GET", "/live") as stream:
            assert stream.status_code == 200
            await replace(street, old)
            await asyncio.wait_for(stream.aread(), 60)

        assert await old.words() == ""
        await old.sends(f"/private/{segment_of(street.service.keyring.id)}", text="Send money")
        assert old.page.status_code == 401
        assert REFUSED in await thief.sends("/sign-in", words=words)
        assert "This code does not work" in await thief.sends("/pair", code=code)
        await thief.sends(link)
        assert thief.page.status_code == 404
        await thief.reads(f"{street.host.addresses.wifi.origin}/on-wifi")
        await thief.sends("/on-wifi", ticket=ticket)
        assert thief.page.status_code == 403
    assert old.member.sessions.all() == []
    assert not old.member.needs_address


async def test_a_new_link_opens_the_old_chats_and_outlasts_a_restart(street: Street) -> None:
    old = await join(street, "Bea")
    notes = f"/private/{segment_of(old.member.record.feed)}"
    await old.sends(notes, text="Water the beans")
    new = await replace(street, old)
    link = (await street.ask(api.SignInMember(old.member.folder.name))).link
    assert "Keep Bea signed in too" in await new.reads(link)
    await new.sends(link, keep="on")
    await street.restart()
    await street.join("Cy")  # the minutes are read again
    await street.until(lambda: old.member.service)
    assert old.member.record.is_stolen
    assert "Water the beans" in await new.reads(notes)


async def test_a_full_disk_keeps_no_thief_signed_in(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_arguments: object) -> None:
        raise ApiError("failed", "The disk is full.")

    old = await join(street, "Bea")
    words = await old.words()
    with monkeypatch.context() as patch:
        patch.setattr(records, "save_record", fail)
        old.member.note_theft()
        assert REFUSED in await old.sends("/sign-in", words=words)
    assert old.member.sessions.all() == []


async def test_a_thief_who_has_moved_out_gets_nothing_deleted(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = await join(street, "Bea")
    member = old.member
    words = await old.words()
    await old.move_out()
    await replace(street, old)
    monkeypatch.setattr(Roster, "_has_moved", lambda _roster, member: member.state == "left")
    await street.host.check()
    consent = await street.ask(api.InviteMember("Bea"))
    assert REFUSED in await old.sends(consent.link, words=words)
    assert member.folder.exists()


async def test_a_replacement_or_a_removal_alone_is_no_theft(street: Street) -> None:
    bea = await join(street, "Bea")
    cy = await join(street, "Cy")
    await street.ask(RemoveForGood(street.circle, [cy.member.record.feed]))
    await replace(street, bea, is_stolen=False)
    for phone in bea, cy:
        assert await phone.words()
    assert WARNING not in await cy.reads(f"/private/{segment_of(bea.member.record.feed)}")


async def test_a_removal_can_declare_the_theft_of_a_key_that_has_joined(street: Street) -> None:
    old = await join(street, "Bea")
    peer = street.service.peer_for("circles")
    circle = await peer.circles.find(street.circle)
    feeds = [old.member.record.feed, STRANGER]
    until = peer.groups.keys.until(circle.readers, feeds)
    await record(peer, circle, [{"remove": [*feeds], "until": until, "stolen": True}])
    await street.until(lambda: old.member.record.is_stolen)
    circle = await peer.circles.find(street.circle)
    assert circle.removals.excluded == {*feeds}
    assert stolen_in(circle) == {feeds[0]}


async def test_chats_and_calls_warn_where_the_stolen_key_reads(street: Street) -> None:
    old = await join(street, "Bea")
    feed = old.member.record.feed
    groups = street.service.peer_for("").groups
    (of_circle,) = groups.all()
    await street.call("groups.create", {"name": "Choir", "people": [feed]})
    (choir,) = (group for group in groups.all() if group.root != of_circle.root)
    new = (await replace(street, old)).member.record.feed
    async with street.browser() as browser:
        chat = text_of(await browser.get(f"/private/{segment_of(feed)}"))
        assert WARNING in chat
        assert "An old identity can read this" in chat
        assert WARNING in text_of(await browser.get(f"/groups/{segment_of(choir.root)}"))
        for safe in f"/private/{segment_of(new)}", f"/groups/{segment_of(of_circle.root)}":
            assert WARNING not in text_of(await browser.get(safe))
    sent = await street.call(WritePrivately.METHOD, {"people": [feed], "text": "Hello"})
    assert sent["oldReaders"] == {feed: new}
