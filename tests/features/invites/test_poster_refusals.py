"""What a steward, a member who takes requests and a host refuse to do with a poster."""

import asyncio
import time
from collections.abc import AsyncIterator
from itertools import count
from typing import Any
from unittest.mock import AsyncMock, Mock

import orjson
import pytest
from hosts import own_browser
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.features.hosting.records import Terms, save_terms
from lichen.features.invites import join
from lichen.features.invites.pages import admission as admission_page
from lichen.features.invites.posters import admissions as entering
from lichen.features.invites.posters import helper
from lichen.features.invites.posters import service as posters
from lichen.features.invites.posters.admissions import Admissions, enter
from lichen.features.invites.posters.helper import Helper
from lichen.features.invites.posters.host import (
    enter_admitted,
    forward_hosted,
    offer_hosting,
    sign_request,
)
from lichen.feed.circles import MEMBERS_MAX, encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.invites import FriendLink, LinkedCircle, PeerAddress
from lichen.feed.posters import NOTE_CHARACTERS_MAX, SignedRequest, encode_forwarded
from lichen.feed.short_links import ShortLink
from lichen.gossip.events import FeedsSought
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.invites import websites
from lichen.node.invites.pending_circles import Admission, PendingCircle, admissions
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import Shell

pytestmark = [pytest.mark.slow, pytest.mark.anyio]
LINK = "https://ana.example/join/secret"
BEA, CY, DAN, HEIR = (generate_identity(bytes([n]) * 32) for n in range(1, 5))


class Lane:
    """A private circle with a poster, as its founder Ana sees it."""

    def __init__(self, ana: Service, key: Any) -> None:
        self.ana = ana
        self.id = key
        self.own = ana.keyring.id
        self.circles = ana.peer_for("").circles
        self.call: Any = OfflineClient(ana).call

    @property
    def circle(self) -> Any:
        return self.circles.get(self.id)

    def request(self, identity: Any, name: str = "Somebody") -> SignedRequest:
        return sign_request(identity, self.circle.poster.id, name, "")

    async def ask(self, request: SignedRequest, wants: str = "") -> Any:
        """Return the reply that a newcomer gets."""
        options = encode_forwarded(request, self.circle) | {"wants": wants}
        return orjson.loads(await Helper.of(self.ana).use(request.poster, request.feed, options))

    async def admit(self, *people: str) -> None:
        await self.call("poster.admit", self.id, [*people], {"shareHistory": True})

    async def record(self, **changes: Any) -> None:
        circle = await self.circles.find(self.id)
        await self.circles.publish(encode_entry(self.id, circle.last, changes), circle)
        await self.circles.folded()
        await Helper.of(self.ana).refresh()

    async def hand_over(self, **changes: Any) -> None:
        await self.record(add=[HEIR.id], steward=HEIR.id, **changes)

    async def block(self, feed: str) -> None:
        await self.ana.publish([{"type": "contact", "contact": feed, "blocking": True}])

    def pending(self) -> PendingCircle:
        return PendingCircle(
            self.id, self.own, self.circle.group, inviter=self.own, accepted_s=time.time()
        )


@pytest.fixture
async def lane(open_peer: Any) -> AsyncIterator[Lane]:
    async with open_peer("ana", listens=False) as ana:
        call: Any = OfflineClient(ana).call
        key = (await call("circles.create", {"name": "Lane", "private": True}))["id"]
        save_terms(ana.home.directory, Terms())
        await call("poster.make", key)
        yield Lane(ana, key)


# The steward


async def test_a_poster_cannot_last_for_years(lane: Lane) -> None:
    with pytest.raises(ApiError, match="lasts from 1 to"):
        await lane.call("poster.make", lane.id, {"days": 1000})


async def test_only_those_who_asked_or_agreed_are_chosen(lane: Lane) -> None:
    with pytest.raises(ApiError, match="has not asked"):
        await lane.admit(BEA.id)
    await lane.record(add=[BEA.id])
    with pytest.raises(ApiError, match="who have agreed"):
        await lane.call("poster.chooseDoors", lane.id, {"people": [BEA.id]})


async def test_a_number_that_two_requests_have_admits_nobody(lane: Lane) -> None:
    poster = lane.circle.poster.id
    first: dict[str, SignedRequest] = {}
    second: dict[str, SignedRequest] = {}
    for number in count():
        for identity, by_code in (BEA, first), (CY, second):
            request = sign_request(identity, poster, str(number), "")
            by_code[request.code] = request
        if same := first.keys() & second.keys():
            break
    code = same.pop()
    for by_code in first, second:
        await lane.ask(by_code[code])
    with pytest.raises(ApiError, match="Several requests"):
        await lane.admit(code)


async def test_a_full_circle_takes_and_admits_nobody(lane: Lane) -> None:
    await lane.ask(lane.request(BEA))
    others = [generate_identity(n.to_bytes(32)).id for n in range(1, MEMBERS_MAX)]
    for start in range(0, len(others), 50):
        await lane.record(add=others[start : start + 50])
    assert await lane.ask(lane.request(CY)) == {"state": "full"}
    with pytest.raises(ApiError, match="at most"):
        await lane.admit(BEA.id)


async def test_an_inner_circle_admits_nobody_after_a_change_of_key(lane: Lane) -> None:
    group = lane.circle.group
    (founding,) = await lane.ana.publish([{"type": "circle", "name": "Inner", "recps": [group]}])
    inner = Lane(lane.ana, founding.key)
    await inner.call("poster.make", inner.id)
    await inner.ask(inner.request(BEA))
    await lane.ask(lane.request(CY))
    await lane.admit(CY.id)
    await lane.record(remove=[CY.id], until={CY.id: 0})
    await lane.ana.groups.keys.change(group)
    with pytest.raises(ApiError, match="must first join"):
        await inner.admit(BEA.id)
    with pytest.raises(ApiError, match="must first join"):
        await inner.call("poster.make", inner.id)


async def test_no_entry_is_written_before_the_minutes_are_indexed(
    lane: Lane, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(type(lane.circles), "has_feed", lambda *_: False)
    with pytest.raises(ApiError, match="not indexed yet"):
        await lane.call("poster.revoke", lane.id)


async def test_keys_go_only_to_present_members_who_are_not_blocked(lane: Lane) -> None:
    names = {identity.id: "Somebody" for identity in (BEA, CY, DAN)}
    await lane.record(add=[*names], names=names)
    await lane.record(remove=[BEA.id])
    await lane.block(CY.id)
    await Helper.of(lane.ana).take_steps()
    await lane.ana.groups.memberships.caught_up()
    assert set(lane.ana.groups.all()[0].members) == {lane.own, DAN.id}


async def test_declines_and_the_page_of_requests_are_limited(
    lane: Lane, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(posters, "DECLINED_MAX", 1)
    monkeypatch.setattr(admission_page, "SHOWN_MAX", 1)
    for identity in BEA, CY:
        await lane.ask(lane.request(identity))
        await lane.call("poster.decline", lane.id, [identity.id])
    await lane.ask(lane.request(DAN))
    assert {request["feed"] for request in await lane.call("poster.requests", lane.id)} == {
        BEA.id,
        DAN.id,
    }
    await offer_hosting(lane.ana, lane.id, LINK)
    path = f"/circles/{segment_of(lane.id)}"
    lane.ana.home.socket.parent.mkdir(exist_ok=True)
    async with own_browser(lane.ana) as browser:
        assert (await browser.get(f"{path}/requests")).text.count('name="person-') == 1
        code = await browser.get(f"{path}/poster/code.svg")
        assert (code.status_code, code.headers["cache-control"]) == (200, "no-store")
        await lane.hand_over()
        assert (await browser.get(f"{path}/requests")).url.path == path


async def test_an_heir_gets_no_declined_request_and_none_of_an_earlier_poster(lane: Lane) -> None:
    await lane.ask(lane.request(BEA))
    await lane.call("poster.make", lane.id)
    for identity in CY, DAN:
        await lane.ask(lane.request(identity))
    await lane.call("poster.decline", lane.id, [CY.id])
    await lane.hand_over()
    await Helper.of(lane.ana).take_steps()
    await lane.circles.folded()
    sent = [letter for letter in lane.circles.forwarded(lane.circle) if HEIR.id in letter.readers]
    assert [letter.content["signature"] for letter in sent] == [lane.request(DAN).signature]


# Taking requests


async def test_a_stranger_learns_only_the_state(lane: Lane) -> None:
    assert await lane.ask(lane.request(BEA), "invite") == {"state": "waiting"}
    assert await lane.call("poster.requests", lane.id) == []
    assert await lane.ask(lane.request(BEA)) == {"state": "waiting"}


async def test_only_some_answers_are_held(
    lane: Lane, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(helper, "HOLD_S", 600)
    monkeypatch.setattr(helper, "HELD_MAX", 1)
    calls = [
        asyncio.create_task(lane.ask(lane.request(identity), "news")) for identity in (BEA, CY)
    ]
    await until(lambda: any(call.done() for call in calls))
    await lane.call("poster.decline", lane.id, [BEA.id, CY.id])
    assert {reply["state"] for reply in await asyncio.gather(*calls)} == {"waiting", "declined"}


async def test_a_known_peer_is_never_taken_for_a_poster(
    lane: Lane, author: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    stored = author(9)
    await lane.ana.context.ingest(stored.write(1), verifies_all=True)
    await lane.ana.publish([{"type": "contact", "contact": BEA.id, "following": True}])
    for key in stored.id, BEA.id, CY.id, DAN.id:
        await lane.record(poster={"id": key, "until": lane.circle.poster.until_ms, "token": ""})
    with monkeypatch.context() as patch:
        patch.setitem(lane.ana.rooms.joined, CY.id, None)
        expected = [Helper.of(lane.ana).expects(identity.id) for identity in (stored, BEA, CY, DAN)]
    assert expected == [False, False, False, True]


async def test_a_member_takes_requests_only_by_consent_and_declines_none(lane: Lane) -> None:
    await lane.hand_over()
    await lane.call("poster.offerDoor", lane.id, {"agrees": False})
    with pytest.raises(ApiError, match="refused"):
        await lane.ask(lane.request(BEA))
    await lane.call("poster.offerDoor", lane.id)
    await lane.block(CY.id)
    assert await lane.ask(lane.request(BEA)) == {"state": "waiting"}
    with pytest.raises(ApiError, match="cannot publish"):
        await lane.ask(lane.request(CY))


async def test_a_former_member_offers_and_forwards_nothing(lane: Lane) -> None:
    await offer_hosting(lane.ana, lane.id, LINK)
    request = lane.request(BEA)
    assert await forward_hosted(lane.ana, lane.id, request) == "waiting"
    await lane.hand_over(remove=[lane.own])
    before = lane.ana.store.log.count()
    assert await forward_hosted(lane.ana, lane.id, request) == "revoked"
    with pytest.raises(ApiError, match="cannot publish"):
        await Helper.of(lane.ana).take(lane.id, lane.request(CY))
    with pytest.raises(ApiError, match="Only a member"):
        await offer_hosting(lane.ana, lane.id, f"{LINK}2")
    with pytest.raises(ApiError, match="Only a member"):
        await lane.call("poster.offerDoor", lane.id)
    assert lane.ana.store.log.count() == before


async def test_a_poster_leads_a_volunteer_to_no_other_circle_or_private_address(
    lane: Lane, monkeypatch: pytest.MonkeyPatch
) -> None:
    short = ShortLink("https://room.test", "a" * 26)
    poster = {"id": BEA.id, "until": lane.circle.poster.until_ms, "token": ""}
    await lane.record(poster=poster | {"room": CY.id, "link": short.text})
    ask = AsyncMock()
    monkeypatch.setattr(join, "ask", ask)
    for host, circle, is_asked in (
        ("127.0.0.1", lane.id, False),
        (f"{'a' * 56}.onion", lane.circle.last, False),
        (f"{'a' * 56}.onion", lane.id, True),
    ):
        room = PeerAddress(f"net:{host}:8008~shs:{CY.id[1:45]}", CY.id)
        link = FriendLink(room, bytes(32), room, circle=LinkedCircle(circle, lane.own))
        monkeypatch.setattr(websites, "open_link", AsyncMock(return_value=link))
        await lane.call("poster.offerDoor", lane.id)
        assert ask.called == is_asked


async def test_a_newcomer_uses_up_one_invite_to_the_room(
    lane: Lane, monkeypatch: pytest.MonkeyPatch
) -> None:
    poster = {"id": DAN.id, "until": lane.circle.poster.until_ms, "token": "", "room": CY.id}
    await lane.record(poster=poster)
    await lane.ask(lane.request(BEA))
    await lane.admit(BEA.id)
    await lane.ana.circle_feeds.settle()
    await Helper.of(lane.ana).refresh()
    with monkeypatch.context() as patch:
        patch.setitem(lane.ana.rooms.joined, CY.id, Mock(id=CY.id))
        patch.setattr(type(lane.ana.rooms), "new_invite", AsyncMock(side_effect=["first", "next"]))
        replies = [await lane.ask(lane.request(BEA), "invite") for _ in range(2)]
    assert [reply["invite"] for reply in replies] == ["first", "first"]


# Hosts and their members


def test_a_hosted_request_has_a_short_note() -> None:
    note = sign_request(BEA, CY.id, "Bea", "one\n" * 1000).note
    assert note.isprintable()
    assert len(note) <= NOTE_CHARACTERS_MAX


async def test_a_host_does_not_agree_to_an_expired_poster(lane: Lane) -> None:
    await lane.record(poster={"id": BEA.id, "until": int(time.time() * 1000), "token": ""})
    await offer_hosting(lane.ana, lane.id, LINK)
    assert lane.circle.hosts[lane.own].poster != BEA.id


async def test_a_newcomer_enters_only_the_circle_that_was_agreed(
    lane: Lane, open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(ApiError, match="does not match"):
        await enter(lane.ana, replace(lane.pending(), group=None))
    async with open_peer("bea", listens=False) as bea:
        request = lane.request(bea.keyring.identity)
        await lane.ask(request)
        await enter_admitted(bea, lane.ana, lane.id, request)
        assert admissions(bea.context) == []

        await lane.admit(request.feed)
        log = lane.ana.store.log
        stored = log.run(lane.own, 1, log.received(lane.own), 10**6)
        await bea.context.ingest([bea.format.parse(e.data) for e in stored], verifies_all=True)
        await bea.groups.memberships.caught_up()
        assert bea.groups.invitations()
        assert not await enter(bea, replace(lane.pending(), creator=CY.id))
        assert bea.groups.all() == []

        delivered: list[object] = []
        deliver = Shell.deliver
        monkeypatch.setattr(Shell, "deliver", lambda *e: (delivered.append(e[1]), deliver(*e)))
        await enter_admitted(bea, lane.ana, lane.id, request)
        sought = [
            event
            for event in delivered
            if isinstance(event, FeedsSought) and lane.own in event.quotas
        ]
        assert {event.is_private for event in sought} == {True}


async def test_an_admission_ends_with_leaving_or_with_time(
    lane: Lane, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(entering, "RETRY_S", 0.01)
    await lane.hand_over()
    await lane.call("circles.leave", lane.id)
    await lane.circles.folded()
    before = lane.ana.store.log.count()
    for pending in lane.pending(), replace(lane.pending(), id=lane.circle.last, accepted_s=0):
        await Admissions.of(lane.ana).begin(Admission(pending, ()))
        await until(lambda: not admissions(lane.ana.context))
    assert lane.ana.store.log.count() == before
