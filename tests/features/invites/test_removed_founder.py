"""A newcomer joins a circle whose founder was removed for good, and does not follow the founder."""

import asyncio
import json
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.appkit.invitations import AcceptCircle
from lichen.apps.circles import api
from lichen.apps.groups.invitations import invited_circle
from lichen.features.invites import circle_links
from lichen.lab.world.peers import lab_feed_id
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


@pytest.fixture
def peer(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(circle_links, "RETRY_S", 0.05)
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False, hops=1)


async def call(service: Service, name: str, *arguments: Any) -> Any:
    return await OfflineClient(service).call(name, *arguments)


def circle_at(service: Service, circle_id: str) -> Any:
    return service.peer_for("").circles.get(circle_id)


def is_member(service: Service, circle_id: str) -> bool:
    circle = circle_at(service, circle_id)
    return circle is not None and service.keyring.id in circle.members


async def join_by_link(newcomer: Service, inviter: Service, circle_id: str) -> None:
    options = {"local": True, "circle": circle_id, "shareHistory": True}
    link = (await call(inviter, "invite.friend", options))["link"]
    await call(newcomer, "lichen.join", link, True)


@pytest.mark.parametrize("is_blocked", [False, True], ids=["followed", "blocked by the steward"])
@pytest.mark.parametrize("way", ["link", "invitation"])
def test_a_newcomer_does_not_follow_a_removed_founder(
    peer: Any, until: Any, link_up: Any, way: str, is_blocked: bool
) -> None:
    async def remove_founder(ben: Service) -> tuple[str, str]:
        """Return the ids of the circle and of its founder."""
        async with peer("ana") as ana, run_app_work(ana):
            circle_id = (await api.Create("Mill Lane", private=True).call(OfflineClient(ana))).id
            await join_by_link(ben, ana, circle_id)
            await until(lambda: is_member(ben, circle_id))
            await api.HandOver(circle_id, ben.keyring.id).call(OfflineClient(ana))
            await until(lambda: circle_at(ben, circle_id).steward == ben.keyring.id)
            removal = {"circle": circle_id, "people": [ana.keyring.id]}
            await call(ben, "circles.removeForGood", removal)
            await until(lambda: circle_at(ben, circle_id).removals.keys)
            if is_blocked:
                await ben.publish(
                    [{"type": "contact", "contact": ana.keyring.id, "blocking": True}]
                )
        return circle_id, ana.keyring.id

    async def join_by_invitation(cy: Service, ben: Service, circle_id: str) -> None:
        await call(ben, "social.follow", cy.keyring.id)
        await call(cy, "social.follow", ben.keyring.id)
        await link_up(cy, ben)
        await until(lambda: ben.context.shell.core.graph.value(cy.keyring.id, ben.keyring.id))
        await api.Invite(circle_id, [cy.keyring.id]).call(OfflineClient(ben))
        (invitation,) = await until(cy.groups.invitations)
        invited = await until(lambda: invited_circle(cy.peer_for("groups"), invitation.message))
        assert invited.name == "Mill Lane"
        await AcceptCircle(invitation.id).call(OfflineClient(cy))

    async def scene() -> None:
        async with peer("ben") as ben, run_app_work(ben):
            circle_id, founder = await remove_founder(ben)
            async with peer("cy") as cy, run_app_work(cy):
                await (join_by_link if way == "link" else join_by_invitation)(cy, ben, circle_id)
                await until(lambda: is_member(cy, circle_id))
                circle = circle_at(cy, circle_id)
                assert cy.context.relation(founder) is None
                assert circle.removals == circle_at(ben, circle_id).removals
                assert circle.members == (ben.keyring.id, cy.keyring.id)

                content = {"type": "post", "text": "Welcome", "recps": [circle.group]}
                (welcome,) = await ben.publish([content])
                await until(lambda: cy.peer_for("groups").private.get(welcome.key))
                await until(lambda: founder not in cy.groups.memberships.fetched)

    asyncio.run(scene())


@pytest.mark.parametrize("is_followed", [False, True])
def test_only_somebody_who_is_followed_can_have_a_creator_fetched(
    peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch, is_followed: bool
) -> None:
    creator = lab_feed_id(1)

    async def scene() -> None:
        async with peer("ben") as ben, peer("cy") as cy:
            if is_followed:
                await call(cy, "social.follow", ben.keyring.id)
            monkeypatch.setattr(ben.groups.memberships, "removed_creator", lambda _group: creator)
            group = await ben.groups.create()
            await ben.groups.invite(group.id, [cy.keyring.id])
            for stored in ben.store.log.run(ben.keyring.id, 1, 3, 1 << 20):
                await call(cy, "add", json.loads(stored.data))
            await until(cy.groups.invitations)
            cy.groups.memberships.refresh()
            await cy.groups.memberships.caught_up()
            assert (creator in cy.groups.memberships._sought) == is_followed

    asyncio.run(scene())
