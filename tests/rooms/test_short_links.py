"""Short friend links: the room stores them, and their maker confirms who uses them."""

from contextlib import AsyncExitStack
from functools import partial
from typing import Any

import pytest
from peers import PeerError
from running_peers import open_peer, umask, until

from lichen.api.client import OfflineClient
from lichen.features.invites import approvals, circle_links, friend_links, join
from lichen.features.invites.friend_links import FriendLinks
from lichen.features.reach.reach import Reach
from lichen.feed import short_links
from lichen.feed.invites import parse_invite
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.rooms import limits
from lichen.rooms.policy import Role
from lichen.rooms.relay import calls

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "umask", "until"]


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(approvals, "PAUSE_S_MIN", 0.05)
    monkeypatch.setattr(circle_links, "RETRY_S", 0.05)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


async def call(service: Service, method: str, *args: Any) -> Any:
    return await OfflineClient(service).call(method, *args)


async def invite(at: Any, host: Service, **options: Any) -> Any:
    at.db.members.add(host.keyring.id, Role("moderator"))
    await call(host, "lichen.join", at.site.address)
    return await call(host, "invite.friend", {"name": "Ana", **options})


def reaches(service: Service, state: str) -> Any:
    async def is_so() -> bool:
        return [request["state"] for request in await call(service, "invite.requests")] == [state]

    return is_so


@pytest.mark.parametrize("mode", ["community", "restricted"])
async def test_a_faster_stranger_gets_nothing(at: Any, peer: Any, until: Any, mode: str) -> None:
    at.db.settings.change({"mode": mode})
    async with peer("ana") as ana, peer("ben") as ben, peer("eve") as eve:
        group = await ana.groups.create()
        (circle,) = await ana.publish([{"type": "circle", "name": "Lane", "recps": [group.id]}])
        link = (await invite(at, ana, circle=circle.key, shareHistory=True))["short_link"]
        assert len(link) == len(at.site.url) + 37
        published = ana.store.log.count()
        stranger = await call(eve, "lichen.join", link, True)
        assert stranger["kind"] == "waiting"
        await call(ana, "invite.refuse", stranger["code"])
        await until(reaches(eve, "refused"))
        await call(eve, "lichen.join", link, True)

        code = (await call(ben, "lichen.join", link, True))["code"]
        assert (await call(ben, "lichen.join", link, True))["code"] == code
        rows = await call(ana, "invite.requests")
        assert [row["peer"] for row in rows if row["code"] == code] == [ben.keyring.id]
        assert (ana.store.log.count(), ben.store.log.count()) == (published, 0)
        await call(ana, "invite.confirm", code.replace("-", " "))
        await until(reaches(ben, "confirmed"))
        await until(reaches(eve, "refused"))
        circles = ben.peer_for("").circles
        await until(lambda: (state := circles.get(circle.key)) and ben.keyring.id in state.members)
        assert [bool(at.db.members.role(guest.keyring.id)) for guest in (ben, eve)] == [True, False]
        assert (ana.context.relation(eve.keyring.id), eve.store.log.count()) == (None, 0)
        with pytest.raises(ApiError, match="already used"):
            await call(eve, "lichen.join", link)


async def test_both_sides_restart_and_answer_while_apart(at: Any, peer: Any, until: Any) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        await ben.publish([{"type": "about", "about": ben.keyring.id, "name": "Ben"}])
        code = (await call(ben, "lichen.join", (await invite(at, ana))["short_link"]))["code"]
    async with peer("ana", listens=False) as ana:
        with pytest.raises(ApiError, match="No request"):
            await call(ana, "invite.confirm", f"{code}1")
        assert (await call(ana, "invite.confirm", code))["name"] == "Ben"
    async with peer("ben") as ben, peer("ana") as ana:
        await until(reaches(ben, "confirmed"))
        await until(lambda: ana.store.log.received(ben.keyring.id) == 2)


async def test_a_name_from_a_private_circle_is_not_sent_to_a_friend(at: Any, peer: Any) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        await call(ben, "circles.create", {"name": "Lane", "private": True})
        await call(ben, "circles.setProfile", {"circle": "Lane", "name": "Ben Okafor"})
        await call(ben, "lichen.join", (await invite(at, ana))["short_link"])
        assert [request["name"] for request in await call(ana, "invite.requests")] == [""]


async def test_a_guest_cannot_change_the_feed_after_seeing_the_nonce(at: Any, peer: Any) -> None:
    async with peer("ana") as ana:
        invitation = await invite(at, ana)
        links = FriendLinks.of(ana)
        key = links.issued[invitation["id"]].short.id
        await links.use(key, lab_feed_id(0), {"commitment": short_links.commitment_to("nonce")})
        with pytest.raises(ApiError, match="refused"):
            await links.use(key, lab_feed_id(1), {"nonce": "nonce"})


async def test_requests_are_bounded_and_end_with_the_link(at: Any, peer: Any) -> None:
    async with peer("ana") as ana, peer("ben") as ben:
        invitation, links = await invite(at, ana), FriendLinks.of(ana)
        key = links.issued[invitation["id"]].short.id

        async def ask(number: int) -> None:
            feed = lab_feed_id(number)
            nonce = str(number)
            await links.use(key, feed, {"commitment": short_links.commitment_to(nonce)})
            await links.use(key, feed, {"nonce": nonce, "name": "\x1b\ud800" + "x" * 999})

        await links.use(key, lab_feed_id(0), {})  # as an older version asks
        with pytest.raises(ApiError, match="refused"):
            await links.use(key, lab_feed_id(0), {"nonce": "without commitment"})
        for number in range(friend_links.REQUESTS_MAX):
            await ask(number)
        with pytest.raises(ApiError, match="Too many people"):
            await call(ben, "lichen.join", invitation["short_link"])
        await ana.publish([{"type": "contact", "contact": lab_feed_id(0), "blocking": True}])
        await ask(9)
        rows = await call(ana, "invite.requests")
        assert len(rows) == friend_links.REQUESTS_MAX
        assert all(len(row["name"]) <= 60 and row["name"].isprintable() for row in rows)

        await call(ana, "invite.refuse", rows[0]["code"])
        for number in range(friend_links.ATTEMPTS_MAX - friend_links.REQUESTS_MAX - 2):
            await links.use(key, lab_feed_id(1), {"commitment": f"guess {number}"})
        with pytest.raises(ApiError, match="too many"):
            await ask(10)
        assert (await call(ben, "lichen.join", invitation["link"]))["kind"] == "friend"
        assert await call(ana, "invite.requests") == []
        assert (await call(ana, "invite.list"))[0]["short_link"] == ""


async def test_the_long_form_is_the_fallback(
    at: Any, peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with peer("ana") as ana:
        monkeypatch.setattr(limits, "LINKS_PER_MEMBER_MAX", 1)
        first, over_quota = await invite(at, ana), await call(ana, "invite.friend")
        monkeypatch.undo()
        monkeypatch.delitem(calls.METHODS, ("room", "storeLink"))
        for invitation in (over_quota, await call(ana, "invite.friend")):
            assert (invitation["short_link"], invitation["link"][:4]) == ("", "ssb:")
        at.db.members.remove(ana.keyring.id)
        with pytest.raises(ApiError, match="not known here"):
            await call(ana, "invite.preview", first["short_link"])


async def test_the_page_and_the_room_reveal_nothing(at: Any, peer: Any) -> None:
    async with AsyncExitStack() as stack:
        ana = await stack.enter_async_context(peer("ana"))
        wary = await stack.enter_async_context(peer("wary", allows_loopback=False))
        browser = at.browser()
        before = (await browser.get(short_links.PATH)).text
        link = (await invite(at, ana, note="Harvest"))["short_link"]
        assert (await browser.get(link)).text == before
        assert "<script" not in before
        assert "Ask whoever invited you for a copy" in before
        assert "newer Lichen" in (await browser.get(short_links.PATH + "?encoding=json")).text
        short: Any = parse_invite(link)
        assert "Harvest" in short.unbox(at.db.links.box(short.key))
        for body in ("", "[]", '{"key":"x"}', f'{{"key":"{short.key}","id":"x"}}'):
            assert (await browser.post(short_links.PATH, content=body)).is_client_error
        with pytest.raises(ApiError, match="this computer") as refused:
            await call(wary, "lichen.join", link)
        assert "LICHEN_ALLOW_LOOPBACK" in refused.value.hint

        at.db.settings.change({"download": "[Here](https://get.example) <script>"})
        page = (await browser.get(link)).text
        assert 'href="https://get.example"' in page
        assert "<script" not in page
        stranger, member = await at.caller(None), await at.caller()
        with pytest.raises(PeerError, match="may not"):
            await stranger.ask("room.storeLink", "0" * 64, "AAAA", 1)
        for args in (("0" * 64, "A" * 5000, 1), ("0" * 64, "AAAA", 10**30), (1,)):
            with pytest.raises(PeerError, match="expected"):
                await member.ask("room.storeLink", *args)


async def test_the_room_does_not_learn_the_other_addresses(at: Any, peer: Any) -> None:
    async def addresses_in(text: str) -> list[str]:
        link: Any = await join.open_invite(ana, join.read_invite(text))
        return [address.partition(":")[0] for address in link.friend.address.split(";")]

    async with peer("ana") as ana:
        Reach.of(ana).addresses.offer(ana.addresses())
        invitation = await invite(at, ana)
        assert await addresses_in(invitation["link"]) == ["net", "tunnel"]
        assert await addresses_in(invitation["short_link"]) == ["tunnel"]
        invitation = await call(ana, "invite.friend", {"room": next(iter(ana.rooms.joined))})
        assert await addresses_in(invitation["link"]) == ["tunnel"]
        invitation = await call(ana, "invite.friend", {"direct": True})
        assert (await addresses_in(invitation["link"]), invitation["short_link"]) == (["net"], "")
