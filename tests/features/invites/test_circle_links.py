"""A circle link takes its user into the circle, with one confirmation and nothing more."""

import asyncio
import json
import time
from functools import partial
from typing import Any

import pytest
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.features.invites import circle_links
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import REFUSALS, FriendLinks
from lichen.feed.circles import MEMBERS_MAX
from lichen.feed.invites import FriendLink, encode_friend_link, parse_invite
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime import loops
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.people.network import FOLLOWS
from lichen.sdk.testing import peers
from lichen.store.views.private import PRIVATE_FILE

pytestmark = pytest.mark.slow


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(circle_links, "RETRY_S", 0.05)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False, hops=1)


def circles(service: Service) -> Any:
    return service.peer_for("").circles


def members(service: Service, circle: Any) -> tuple[str, ...]:
    held_circle = circles(service).get(circle.id)
    return held_circle.members if held_circle else ()


def is_idle(service: Service) -> bool:
    return not CircleLinks.of(service)._loops.is_running


async def found(service: Service, *, is_private: bool = False) -> Any:
    content: Any = {"type": "circle", "name": "Mill Lane"}
    if is_private:
        content["recps"] = [(await service.groups.create()).id]
    (message,) = await service.publish([content])
    return await circles(service).find(message.key)


async def enter(service: Service, circle: Any, **changes: Any) -> None:
    last = (await circles(service).find(circle.id)).last
    await circles(service).publish({"type": "circle", "after": last, **changes}, circle)


async def contact(service: Service, other: Service, **flags: Any) -> None:
    await service.publish([{"type": "contact", "contact": other.keyring.id, **flags}])


async def make(service: Service, circle: Any, *, shares: bool = True, **more: str) -> Any:
    options = {"local": True, "circle": circle.id, "shareHistory": shares, **more}
    return await OfflineClient(service).call("invite.friend", options)


async def use(service: Service, link: str, *, joins: bool = True) -> None:
    await OfflineClient(service).call("lichen.join", link, joins)


def altered(link: str, **changes: Any) -> str:
    parsed = parse_invite(link)
    assert isinstance(parsed, FriendLink)
    assert parsed.circle is not None
    return encode_friend_link(replace(parsed, circle=replace(parsed.circle, **changes)))


@pytest.mark.main_path("invites")
@pytest.mark.parametrize("is_private", [False, True])
def test_the_steward_admits_once(peer: Any, until: Any, is_private: bool) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            circle = await found(ana, is_private=is_private)
            await use(cy, (await make(ana, circle))["link"])
            await until(lambda: cy.keyring.id in members(cy, circle))
            await until(lambda: not FriendLinks.of(ana).awaiting() and not circles(cy).pending())
            await until(lambda: is_idle(ana) and is_idle(cy))
            assert cy.public_network.is_on() != is_private

            await circles(cy).publish({"type": "circle-member", "joined": False}, circle)
            await until(lambda: circles(ana).get(circle.id).leavers())
            await enter(ana, circle, remove=[cy.keyring.id], left=True)
            await until(lambda: cy.keyring.id not in members(cy, circle))
            await use(cy, (await make(ana, circle, inPlaceOf=cy.keyring.id))["link"])
            await until(lambda: cy.keyring.id in members(cy, circle))

            await enter(ana, circle, remove=[cy.keyring.id])
            await until(lambda: cy.keyring.id not in members(cy, circle))
            await use(cy, (await make(ana, circle))["link"])
            await until(lambda: not FriendLinks.of(ana).awaiting())
            assert (await circles(ana).find(circle.id)).applicants() == [cy.keyring.id]

    asyncio.run(scene())


def test_a_restart_names_a_newcomer_to_the_steward_once(
    peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    admit = CircleLinks._admit
    lengths = []

    async def admit_and_fail_once(links: CircleLinks, *arguments: Any) -> None:
        await admit(links, *arguments)
        lengths.append(links._links._own_length())
        if len(lengths) == 1:
            raise OSError

    async def scene() -> None:
        async with peer("ben") as ben, peer("cy") as cy:
            async with peer("ana") as ana:
                circle = await found(ana)
                await use(ben, (await make(ana, circle))["link"])
                await until(lambda: ben.keyring.id in members(ben, circle))
            monkeypatch.setattr(loops, "PAUSE_S_MIN", 0.01)
            monkeypatch.setattr(CircleLinks, "_admit", admit_and_fail_once)
            await use(cy, (await make(ben, circle))["link"])
            await until(lambda: len(lengths) == 2)
            assert lengths[0] == lengths[1]
            assert circles(ben).get(circle.id).invited == {cy.keyring.id}

    asyncio.run(scene())


def test_the_invitation_of_a_used_link_asks_for_no_answer(
    peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(CircleLinks, "_has_key", lambda *_: False)

    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            circle = await found(ana, is_private=True)
            await use(cy, (await make(ana, circle))["link"])
            await until(lambda: cy.groups.invitations(with_declined=True))
            assert not cy.groups.invitations()
            await CircleLinks.of(cy).forget(circle.id)
            assert cy.groups.invitations()

    asyncio.run(scene())


@pytest.mark.parametrize("is_private", [False, True])
def test_a_member_invites_while_the_steward_is_away(
    peer: Any, until: Any, link_up: Any, is_private: bool
) -> None:
    async def scene() -> None:
        async with peer("ben") as ben, peer("cy") as cy:
            async with peer("ana") as ana:
                circle, steward = await found(ana, is_private=is_private), ana.keyring.id
                await use(ben, (await make(ana, circle))["link"])
                await until(lambda: ben.keyring.id in members(ben, circle))
            private = {"type": "contact", "contact": steward, "following": True}
            await cy.peer_for("").private.publish(private, ())
            await use(cy, (await make(ben, circle))["link"])
            await until(lambda: not FriendLinks.of(ben).awaiting())
            assert (await circles(ben).find(circle.id)).applicants() == [cy.keyring.id]
            assert ben.shell.core.graph.value(cy.keyring.id, steward) == FOLLOWS
            own = ben.store.log.run(ben.keyring.id, 1, 99, 1 << 20)
            assert sum(b'"invited"' in message.data for message in own) == (not is_private)
            async with peer("ana") as ana:
                await link_up(ana, ben)
                await until(lambda: circles(ana).get(circle.id).applicants() == [cy.keyring.id])

    asyncio.run(scene())


@pytest.mark.parametrize("is_read_meanwhile", [False, True])
def test_a_circle_appears_when_a_new_key_opens_it(
    peer: Any, until: Any, is_read_meanwhile: bool
) -> None:
    async def scene() -> None:
        async with peer("ana") as ana:
            store, group = ana.store, await ana.groups.create()
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(Keyring, "unseal", lambda *_: None)
                (first,) = await ana.publish([{"type": "circle", "name": "A", "recps": [group.id]}])
                await until(circles(ana).is_complete)
                assert circles(ana).get(first.key) is None

            def read(_db: object) -> None:
                """Read as another thread may, in the middle of the writer's transaction."""
                if is_read_meanwhile:
                    circles(ana).get(first.key)

            await asyncio.wrap_future(store.read_again(PRIVATE_FILE, [store.log.last_no], read))
            await until(circles(ana).is_complete)
            assert circles(ana).get(first.key).name == "A"

    asyncio.run(scene())


def test_both_sides_resume_after_restarts(
    peer: Any, until: Any, link_up: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        with monkeypatch.context() as patch:
            patch.setattr(CircleLinks, "_resume", lambda _self: None)
            async with peer("ana") as ana, peer("cy") as cy:
                circle = await found(ana, is_private=True)
                await use(cy, (await make(ana, circle))["link"])
        async with peer("cy") as cy:
            (pending,) = circles(cy).pending()
            assert (pending.awaits, pending.inviter) == ("key", circle.founder)
            async with peer("ana") as ana:
                await link_up(cy, ana)
                await until(lambda: cy.keyring.id in members(cy, circle))

    asyncio.run(scene())


@pytest.mark.parametrize("reason", ["revoked", "blocked", "left", "late"])
def test_the_inviter_stops_waiting(
    peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch, reason: str
) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            circle = await found(ana, is_private=True)
            invite = await make(ana, circle)
            await FriendLinks.of(ana).use(invite["id"], cy.keyring.id)
            assert FriendLinks.of(ana).awaiting()
            if reason == "revoked":
                await OfflineClient(ana).call("invite.revoke", invite["id"])
            elif reason == "blocked":
                await contact(ana, cy, blocking=True)
            elif reason == "left":
                await circles(ana).publish({"type": "circle-member", "joined": False}, circle)
            else:
                later_s = invite["expires_s"] + circle_links.AWAITED_S_MAX + 1
                monkeypatch.setattr(time, "time", lambda: later_s)
            await until(lambda: not FriendLinks.of(ana).awaiting())
            await ana.groups.folded()
            assert ana.groups.get(circle.group).members == (ana.keyring.id,)

    asyncio.run(scene())


def test_links_end_when_a_deputy_continues(peer: Any, until: Any, link_up: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            circle = await found(ana)
            used, unused = [(await make(ana, circle))["id"] for _ in range(2)]
            await FriendLinks.of(ana).use(used, lab_feed_id(1))
            await enter(ana, circle, add=[cy.keyring.id], deputy=cy.keyring.id)
            await cy.publish([{"type": "circle", "name": "Mill Lane", "continues": circle.id}])
            await contact(ana, cy, following=True)
            await link_up(cy, ana)
            await until(lambda: not FriendLinks.of(ana).awaiting())
            with pytest.raises(ApiError, match=REFUSALS["revoked"]):
                await FriendLinks.of(ana).use(unused, lab_feed_id(2))
            with pytest.raises(ApiError, match="deputy has continued"):
                await make(ana, circle)

    asyncio.run(scene())


def test_without_agreement_it_is_a_friend_link(peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            link = (await make(ana, await found(ana, is_private=True)))["link"]
            await use(cy, altered(link, creator=lab_feed_id(7)), joins=False)
            await until(cy.groups.invitations)
            assert cy.store.log.received(cy.keyring.id) == 1
            assert not circles(cy).pending()

    asyncio.run(scene())


def test_who_cannot_make_a_link(peer: Any, until: Any, link_up: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            with pytest.raises(ApiError, match="ever written"):
                await make(ana, await found(ana, is_private=True), shares=False)
            circle = await found(ana)
            with pytest.raises(ApiError, match="no such circle"):
                await make(cy, circle)
            await contact(cy, ana, following=True)
            await link_up(cy, ana)
            await until(lambda: members(cy, circle))
            with pytest.raises(ApiError, match="Only a member"):
                await make(cy, circle)
            for first in (0, MEMBERS_MAX // 2):
                await enter(ana, circle, add=[lab_feed_id(first + n) for n in range(100)])
            with pytest.raises(ApiError, match="at most"):
                await make(ana, circle)
            assert not FriendLinks.of(ana).issued

    asyncio.run(scene())


def test_a_link_that_lies(peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy:
            public, private = await found(ana), await found(ana, is_private=True)
            link, blocked = (await make(ana, private))["link"], lab_feed_id(7)
            await cy.publish([{"type": "contact", "contact": blocked, "blocking": True}])
            with pytest.raises(ApiError, match="whom you block"):
                await use(cy, altered(link, creator=blocked))
            assert cy.store.log.received(cy.keyring.id) == 1

            other = await ana.groups.create(feeds=[cy.keyring.id])
            await use(cy, altered(link, id=public.id))
            await until(lambda: CircleLinks.of(cy).faults)
            assert "does not match" in CircleLinks.of(cy).faults[public.id].message
            assert circles(cy).joined() == []
            assert [invitation.id for invitation in cy.groups.invitations()] == [other.id]

    asyncio.run(scene())


def test_commands_and_pages_ask_first(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    monkeypatch.setattr(CircleLinks, "_resume", lambda _self: None)
    with peers() as (ana, cy):
        group: Any = ana.call("groups.create", {"name": "Street"})
        circle = ana.publish({"type": "circle", "name": "<b>Mill", "recps": [group["id"]]}).key
        form = {"place": "local", "days": "7"}
        segment = segment_of(circle)
        assert ana.get("/network/invite?circle=nonsense").status == 404
        assert "ever written" in ana.get(f"/network/invite?circle={segment}").text
        assert ana.post("/network/invite", form | {"circle": segment}).status == 400
        created = ana.run(
            "invite", "create", "--local", "--circle", "<b>mill", "--share-history", "--json"
        )
        link = json.loads(created.stdout)["link"]

        refused = cy.run("join", link)
        assert "private circle “<b>Mill”" in refused.stderr
        assert "--yes" in refused.stderr
        confirmation = cy.post(
            "/network/connect", {"address": altered(link, creator=lab_feed_id(7))}
        ).text
        assert "&lt;b&gt;Mill" in confirmation
        assert f"/people/{segment_of(lab_feed_id(7))}" in confirmation
        assert (
            "Works once"
            in ana.get(f"/network/invite/{segment_of(json.loads(created.stdout)['id'])}").text
        )

        assert cy.run("join", link, "--yes").returncode == 0
        waiting = f"/network/connect?circle={segment}"
        assert "Waiting for the circle" in cy.get(waiting).text
        cy.post("/network/connect", {"circle": segment})
        assert cy.get(waiting).path == "/circles"


def test_a_link_in_place_of_a_member_admits_nobody_besides_them(peer: Any, until: Any) -> None:
    async def scene() -> None:
        async with peer("ana") as ana, peer("cy") as cy, run_app_work(ana):
            circle = await found(ana, is_private=True)
            options = {"local": True, "circle": circle.id, "shareHistory": True}
            old = lab_feed_id(1)
            options["inPlaceOf"] = old
            with pytest.raises(ApiError, match="never been in the circle"):
                await OfflineClient(ana).call("invite.friend", options)
            await enter(ana, circle, add=[old])
            await use(cy, (await OfflineClient(ana).call("invite.friend", options))["link"])
            await until(lambda: cy.keyring.id in members(cy, circle))
            assert circles(cy).get(circle.id).replaced == {old: cy.keyring.id}
            await until(lambda: not FriendLinks.of(ana).awaiting())

    asyncio.run(scene())
