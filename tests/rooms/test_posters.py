"""Posters, with a real room and real peers."""

from functools import partial
from typing import Any

import orjson
import pytest
from running_peers import open_peer, umask, until

from lichen.api.client import OfflineClient
from lichen.features.invites import join
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.posters import applications
from lichen.features.invites.posters.helper import Helper
from lichen.feed import helper_proofs, posters
from lichen.feed.circles import encode_entry
from lichen.node.errors import ApiError
from lichen.node.invites import websites
from lichen.node.runtime import circle_feeds
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.people.mentions import resolve
from lichen.people.names import names_of
from lichen.people.suggestions import people_called, people_named
from lichen.rooms.policy import Role

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "umask", "until"]


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(applications, "RETRY_S", 600)  # only events may lead on
    monkeypatch.setattr(applications, "PAUSE_S_MAX", 1)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


async def call(service: Service, method: str, *args: Any) -> Any:
    return await OfflineClient(service).call(method, *args)


class Street:
    def __init__(self, at: Any, until: Any) -> None:
        self.at = at
        self.until = until

    async def found(self, ana: Service, *, is_private: bool = True) -> None:
        self.at.db.members.add(ana.keyring.id, Role("moderator"))
        await call(ana, "lichen.join", self.at.site.address)
        self.readers = {"recps": [(await ana.groups.create()).id]} if is_private else {}
        self.id = (await ana.publish([{"type": "circle", "name": "Lane", **self.readers}]))[0].key
        self.link = (await call(ana, "poster.make", "Lane"))["link"]

    def seen_by(self, service: Service) -> Any:
        return service.peer_for("").circles.get(self.id)

    async def say(self, service: Service) -> Any:
        return (await service.publish([{"type": "post", "text": "Hi", **self.readers}]))[0].key

    async def record(self, steward: Service, /, **changes: Any) -> None:
        circles = steward.peer_for("").circles
        circle = await circles.find(self.id)
        await circles.publish(encode_entry(self.id, circle.last, changes), circle)
        await circles.folded()

    async def ask(self, service: Service, name: str) -> Any:
        return await call(service, "poster.ask", self.link, {"name": name})

    async def admit(self, steward: Service, *people: str) -> None:
        await self.until(partial(call, steward, "poster.requests", self.id, {"withDeclined": True}))
        await call(steward, "poster.admit", self.id, [*people], {"shareHistory": True})

    async def let_in(self, steward: Service, service: Service, name: str) -> None:
        await self.admit(steward, (await self.ask(service, name))["code"])
        await self.until(lambda: not service.peer_for("").circles.pending())
        await self.until(lambda: self.seen_by(steward).has_joined(service.keyring.id))

    async def has_all(self, reader: Service, writer: Service) -> None:
        feed = writer.keyring.id
        await self.until(lambda: reader.store.log.received(feed) == writer.store.log.received(feed))

    async def is_listed(self, helper: Service) -> None:
        visitors = self.at.room.visitors
        await self.until(lambda: getattr(visitors.get(helper.keyring.id), "helper_proofs", None))


@pytest.fixture
def street(at: Any, until: Any) -> Street:
    return Street(at, until)


@pytest.mark.parametrize("mode", ["community", "restricted"])
async def test_newcomer_and_steward_never_meet(
    at: Any, street: Street, peer: Any, until: Any, mode: str
) -> None:
    at.db.settings.change({"mode": mode})
    async with peer("ben") as ben:
        async with peer("ana") as ana:
            await street.found(ana)
            history = await street.say(ana)
            await street.let_in(ana, ben, "Ben")
        await call(ben, "poster.offerDoor", "Lane")  # after the poster was printed
        await street.is_listed(ben)
        async with peer("bea") as bea:
            request, feed = await street.ask(bea, "Bea"), bea.keyring.id
            assert (request["state"], bea.store.log.count()) == ("steward", 0)
        async with peer("ana") as ana:
            await street.admit(ana, request["code"])
            await street.has_all(ben, ana)
    async with peer("ben") as ben, peer("bea") as bea:
        await until(lambda: bea.peer_for("").private.get(history))
        await until(lambda: street.seen_by(ben).has_joined(feed))
        face = (await ben.peer_for("").faces([feed]))[feed]
        assert (face.name, face.public_name) == ("Bea", None)
        assert await call(ben, "social.names", {"ids": [feed]}) == {feed: "Bea"}
        assert [person["id"] for person in await call(ben, "social.byName", "bea")] == [feed]
        reader = ben.peer_for("")
        assert [person.feed for person in people_named(reader, reader.id, "bea")] == [feed]
        assert people_called(reader, reader.id, "be") == [feed]
        assert people_called(reader, reader.id, "") == [feed, ana.keyring.id]
        assert not names_of(reader, reader.id, [feed], is_public=True)
        assert resolve(reader, reader.id, "@Bea", writers=[feed]).text == "@Bea"
        stored = ben.store.log.at_numbers([*range(1, ben.store.log.last_no + 1)])
        assert all(isinstance(orjson.loads(message.data)["content"], str) for message in stored)
        assert bool(at.db.members.role(feed)) == (mode == "community")
    async with peer("ana") as ana, peer("bea") as bea:
        await until(lambda: at.db.members.role(feed))
        await street.has_all(ana, bea)


@pytest.mark.parametrize("is_private", [True, False])
async def test_a_steward_back_from_words_returns_to_the_posters_room(
    at: Any, street: Street, peer: Any, until: Any, is_private: bool
) -> None:
    async with peer("ben") as ben:
        async with peer("ana") as ana:
            await street.found(ana, is_private=is_private)
            await street.let_in(ana, ben, "Ben")
            await street.has_all(ben, ana)
        async with peer("back", identity=ana.keyring.identity) as back, peer("bea") as bea:
            await call(back, "conn.connect", ben.listeners.addresses()[0])
            await until(lambda: back.rooms.joined)
            if is_private:
                await street.is_listed(back)
            assert (await call(back, "poster.show", "Lane"))["link"] == street.link
            await call(back, "lichen.liftGuard")
            await street.say(back)
            await street.let_in(back, bea, "Bea")


async def test_an_heir_admits_after_a_change_of_key(
    at: Any, street: Street, peer: Any, until: Any
) -> None:
    async with peer("ben") as ben, peer("bea") as bea:
        async with peer("ana") as ana:
            await street.found(ana)
            group = street.readers["recps"][0]
            mal = stranger(ana, 1).id
            await knock(ana, street, 1)
            await street.admit(ana, mal)
            await street.record(ana, remove=[mal], until={mal: 0})
            await ana.groups.keys.change(group)
            assert ana.groups.keys.status(group).has_changed
            assert (await call(ana, "poster.show", "Lane"))["warning"] == "exposed"
            assert await knock(ana, street, 1) == "declined"
            history = await street.say(ana)
            await street.let_in(ana, ben, "Ben")
            await knock(ana, street, 2)
            await street.record(ana, steward=ben.keyring.id)
            await until(partial(call, ben, "poster.requests", street.id))
        await street.is_listed(ben)
        at.room.visitors[ben.keyring.id].abort("restart")
        await until(lambda: ben.keyring.id not in at.room.visitors)
        await street.is_listed(ben)
        await street.let_in(ben, bea, "Bea")
        await until(lambda: bea.peer_for("").private.get(history))
        answer = await street.say(bea)
        await until(lambda: ben.peer_for("").private.get(answer))
        assert not ben.peer_for("").relations()
        assert not bea.peer_for("").relations()


async def test_declined_admitted_and_removed_in_public(
    at: Any, street: Street, peer: Any, until: Any
) -> None:
    async with peer("ana") as ana, peer("bea") as bea:
        await street.found(ana, is_private=False)
        assert street.seen_by(ana).poster.link == street.seen_by(ana).poster.token == ""
        assert (await street.ask(ana, "Ana"))["state"] == "joined"
        await street.ask(bea, "Bae")
        await call(bea, "poster.cancel", "lane")
        assert not bea.rooms.joined
        code, pending = (await street.ask(bea, "Bea"))["code"], bea.peer_for("").circles.pending
        count = ana.store.log.count()
        await call(ana, "poster.decline", "Lane", [code])
        await until(lambda: pending()[0].refusal == "declined")
        assert (await call(ana, "poster.requests", "Lane"), ana.store.log.count()) == ([], count)
        await street.admit(ana, code)
        await until(lambda: not pending())
        assert (await call(bea, "poster.offerDoor", "Lane"))["obstacle"] == "unlisted"
        await street.has_all(ana, bea)
        assert (await call(ana, "poster.show", "Lane"))["warning"] == "new-doors"
        await street.record(ana, remove=[bea.keyring.id])
        assert await call(ana, "poster.requests", "Lane") == []
        await street.ask(bea, "Bea")
        assert [
            request["was_removed"] for request in await call(ana, "poster.requests", "Lane")
        ] == [True]
        await call(ana, "poster.revoke", "Lane")
        with pytest.raises(ApiError, match="no longer valid"):
            await street.ask(bea, "Somebody else")
        await street.let_in(ana, bea, "Bea")


async def test_a_removed_member_keeps_the_chat_and_its_names(
    at: Any, street: Street, peer: Any, until: Any
) -> None:
    async with peer("ana") as ana, peer("bea") as bea:
        await street.found(ana)
        await street.let_in(ana, bea, "Bea")
        cy = stranger(ana, 1).id
        feed = bea.keyring.id
        await street.record(ana, add=[cy], names={cy: "Cy"}, remove=[feed])
        await until(lambda: not bea.peer_for("").circles.joined())
    async with peer("ana") as ana, peer("bea") as bea:
        for writer, reader in (ana, bea), (bea, ana):
            await until(partial(reader.peer_for("").private.get, await street.say(writer)))
        assert await call(bea, "social.names", {"ids": [cy]}) == {cy: "Cy"}
        with pytest.raises(ApiError, match="Only a member"):
            await call(bea, "poster.show", street.id)
        await street.record(ana, remove=[feed], until={feed: 0})
        await until(lambda: feed not in ana.circle_feeds.needs.fellows)


async def test_newcomers_learn_that_a_deputy_has_continued(
    at: Any, street: Street, peer: Any, until: Any
) -> None:
    async with peer("ben") as ben, peer("bea") as bea:
        async with peer("ana") as ana:
            await street.found(ana)
            await street.let_in(ana, ben, "Ben")
            await street.record(ana, deputy=ben.keyring.id)
            await street.has_all(ben, ana)
        await call(ben, "poster.offerDoor", "Lane")
        await street.is_listed(ben)
        assert (await street.ask(bea, "Bea"))["state"] == "steward"
        await ben.publish([{"type": "circle", "continues": street.id, **street.readers}])
        await until(lambda: bea.peer_for("").circles.pending()[0].refusal == "moved")
        with pytest.raises(ApiError, match="has moved"):
            await street.ask(bea, "Beatrice")
        assert (await call(ben, "poster.show", street.id))["link"] == ""


@pytest.mark.parametrize("is_private", [True, False])
async def test_somebody_leaves_returns_and_leaves(
    at: Any, street: Street, peer: Any, until: Any, *, is_private: bool
) -> None:
    async with peer("ana") as ana, peer("bea") as bea, run_app_work(ana):
        await street.found(ana, is_private=is_private)
        for _ in range(2):
            await street.ask(bea, "Bea")
            await call(bea, "poster.cancel", "Lane")
            await street.admit(ana, bea.keyring.id)
            assert bea.keyring.id in (await ana.peer_for("").circles.find("Lane")).remaining()
            await street.ask(bea, "Bea")
            await until(lambda: not bea.peer_for("").circles.pending())
            await until(lambda: street.seen_by(ana).has_joined(bea.keyring.id))
            await call(bea, "circles.leave", street.id)
            await until(lambda: bea.keyring.id not in street.seen_by(ana).members)


def hold_views_from_admission(steward: Service, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep an admission by friend link out of the steward's views until something waits for it."""
    admit = CircleLinks._admit

    async def hold_and_admit(*arguments: Any) -> None:
        steward.store.hold_folding()
        await admit(*arguments)

    monkeypatch.setattr(CircleLinks, "_admit", hold_and_admit)


async def test_a_member_from_outside_the_room_becomes_a_helper(
    at: Any, street: Street, peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(circle_feeds, "CHECK_S", 1)  # Ben offers before Ana's next check
    at.db.settings.change({"mode": "community"})
    async with peer("ben") as ben, peer("bea") as bea:
        async with peer("ana") as ana:
            await street.found(ana)
            hold_views_from_admission(ana, monkeypatch)
            terms = {"circle": street.id, "shareHistory": True, "local": True}
            link = (await call(ana, "invite.friend", terms))["link"]
            await call(ben, "lichen.join", link, {"joinsCircle": True})
            await until(lambda: (seen := street.seen_by(ben)) and ben.keyring.id in seen.members)
            await until(lambda: not ben.peer_for("").circles.pending())
            assert not ben.rooms.joined
            assert (await call(ben, "poster.offerDoor", "Lane"))["obstacle"] is None
            assert await call(ana, "poster.requests", "Lane") == []
        await street.is_listed(ben)
        assert (await street.ask(bea, "Bea"))["state"] == "steward"


async def test_a_deputy_makes_a_poster_after_a_change_of_key(
    at: Any, street: Street, peer: Any, until: Any
) -> None:
    async with peer("ben") as ben, peer("bea") as bea:
        async with peer("ana") as ana:
            await street.found(ana)
            mal = stranger(ana, 1).id
            await knock(ana, street, 1)
            await street.admit(ana, mal)
            await street.record(ana, remove=[mal], until={mal: 0})
            await ana.groups.keys.change(street.readers["recps"][0])
            history = await street.say(ana)
            await street.let_in(ana, ben, "Ben")
            await street.record(ana, deputy=ben.keyring.id)
            await until(lambda: street.seen_by(ben).deputy)
        await call(ben, "circles.continue", street.id)
        poster = await call(ben, "poster.make", "Lane")
        assert poster["circle"] != street.id
        street.id = poster["circle"]
        street.link = poster["link"]
        await street.let_in(ben, bea, "Bea")
        await until(lambda: bea.peer_for("").private.get(history))
        answer = await street.say(bea)
        await until(lambda: ben.peer_for("").private.get(answer))


async def test_a_room_cannot_add_a_helper(at: Any, street: Street, peer: Any) -> None:
    async with peer("ana") as ana:
        await street.found(ana)
        await street.is_listed(ana)
        own = ana.keyring.id
        other = stranger(ana, 1).id
        tag = helper_proofs.tag_of(street.seen_by(ana).poster.token)
        proof = at.room.helpers(tag)[own]
        at.room.doors = lambda _tag: {other: proof, at.site.id: [], "x": proof, own: proof}
        short: Any = join.read_invite(street.link)
        assert await websites.find_helpers(ana.http_client, short, own, tag) == [own]

        await street.record(ana, add=[other], steward=other)
        assert (await call(ana, "poster.show", "Lane"))["warning"] == "old-steward"


async def test_requests_outlast_a_full_and_a_removed_helper(
    at: Any, street: Street, peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(posters, "REQUESTS_MAX", 2)
    async with peer("ana") as ana, peer("ben") as ben, peer("cy") as cy:
        await street.found(ana)
        await street.let_in(ana, ben, "Ben")
        await street.let_in(ana, cy, "Cy")
        await call(ben, "poster.offerDoor", "Lane")
        await until(lambda: street.seen_by(ana).volunteers())
        await Helper.of(ana).refresh()
        row = await call(ana, "poster.show", "Lane")
        assert (row["state"], row["obstacle"], row["warning"]) == ("open", "full", "crowded")
        with pytest.raises(ApiError, match="cannot publish"):  # so the newcomer keeps trying
            await knock(ana, street, 1)
        seen = ana.store.log.received(ben.keyring.id)
        assert await knock(ben, street, 1) == "waiting"
        await until(partial(call, ana, "poster.requests", street.id))
        await street.record(ana, remove=[ben.keyring.id], until={ben.keyring.id: seen})
        assert await call(ana, "poster.requests", street.id)
        await street.record(ana, steward=cy.keyring.id)
        await until(partial(call, cy, "poster.requests", street.id))


def stranger(service: Service, number: int) -> Any:
    return service.keyring.for_invite(bytes([number]) * 32)


async def knock(helper: Service, street: Street, number: int, name: str = "Cy", **lies: Any) -> Any:
    key = street.seen_by(helper).posters[0].id
    signed = stranger(helper, number).sign_request(key, name, "😀" * posters.NOTE_CHARACTERS_MAX)
    options = posters.encode_forwarded(signed, street.seen_by(helper)) | lies
    return orjson.loads(await Helper.of(helper).use(key, signed.feed, options))["state"]


async def test_a_helper_bounds_and_checks_requests(
    at: Any, street: Street, peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(posters, "REQUESTS_MAX", 12)
    async with peer("ana") as ana:
        await street.found(ana)
        assert (await join.open_invite(ana, join.read_invite(street.link))).poster
        poster = street.seen_by(ana).poster
        with pytest.raises(ApiError, match="Update Lichen"):
            await Helper.of(ana).use(poster.id, stranger(ana, 1).id, {"commitment": "0"})
        for lies in {"note": "changed"}, {"note": "\ud800"}, {"note": []}, {"name": "x" * 61}:
            with pytest.raises(ApiError, match="refused"):
                await knock(ana, street, 1, **lies)
        ana.shell.automatic.hold()
        with pytest.raises(ApiError, match="cannot publish"):
            await knock(ana, street, 1)
        await ana.publish([{"type": "contact", "contact": stranger(ana, 99).id, "blocking": True}])
        assert await knock(ana, street, 99) == "declined"

        names = ["Cy", "\u202eCY\x1b", *["😀" * 60] * 11]
        states = [await knock(ana, street, *visitor) for visitor in [*enumerate(names), (0, "Cy")]]
        assert states == ["waiting"] * 12 + ["full", "waiting"]
        rows = await call(ana, "poster.requests", "Lane")
        assert [(e["name"], e["has_namesake"]) for e in rows[:2]] == [("Cy", True), ("CY", True)]
        ended = {"id": poster.id, "until": int(rows[0]["asked_s"] * 1000), "room": poster.room}
        await street.record(ana, poster=ended | {"token": ""})
        assert [await knock(ana, street, number) for number in (20, 0)] == ["expired", "waiting"]

        first, *others = [row["feed"] for row in rows]
        with pytest.raises(ApiError, match="ever written"):
            await call(ana, "poster.admit", "Lane", others)
        await street.admit(ana, *reversed(others))
        await street.admit(ana, *others)  # a double tap
    async with peer("ana", listens=False) as ana:  # stopped before the key was sent
        await street.record(ana, add=[first], names={first: "Cy"})
    async with peer("ana") as ana:
        await until(lambda: len(ana.groups.all()[0].members) == 13)
