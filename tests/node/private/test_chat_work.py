"""Chat, reactions and votes cause none of the work that follows a change of membership."""

import asyncio
from collections import Counter
from pathlib import Path
from typing import Any

import pytest
from hosts import open_street

from lichen.apps.circles.view import duty_basis
from lichen.apps.market import replication
from lichen.feed.identity import generate_identity
from lichen.node.private.memberships import Memberships
from lichen.node.runtime.circle_feeds import CircleFeeds
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreClosed

pytestmark = [pytest.mark.slow, pytest.mark.anyio]
NEWCOMER, *PEOPLE = (generate_identity(bytes([number]) * 32).id for number in range(13))


@pytest.fixture
def readings(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Count how often the members of all groups, and those of all circles, are read."""
    counts: Counter[str] = Counter()

    def count(owner: type, method: str, name: str) -> None:
        read = getattr(owner, method)

        def counted(*args: object) -> object:
            counts[name] += 1
            return read(*args)

        monkeypatch.setattr(owner, method, counted)

    count(Memberships, "_feeds_to_fetch", "groups")
    count(CircleFeeds, "_read", "circles")
    return counts


async def settle(service: Service) -> None:
    """Wait until everything is folded, and then for the work that this causes."""
    memberships = service.groups.memberships
    assert await memberships.caught_up()
    await asyncio.wrap_future(service.store.rebuild([]))  # the writer has reported its commit
    memberships.refresh_if_changed()
    assert await memberships.caught_up()
    await asyncio.wrap_future(service.store.wait_folded())
    assert await service.circle_feeds.settle()


@pytest.mark.parametrize("size", [1, 12])
async def test_only_a_change_of_members_has_them_read_again(
    open_peer: Any, readings: Counter[str], monkeypatch: pytest.MonkeyPatch, size: int
) -> None:
    monkeypatch.setattr(replication, "REFRESH_S", float("inf"))
    async with open_peer("ada") as ada:
        group = await ada.groups.create(feeds=PEOPLE[:size])
        await settle(ada)
        accounts = replication._inputs_version(ada.peer_for("market"))
        readings.clear()
        for content in (
            {"type": "post", "text": "Hello"},
            {"type": "vote", "vote": {"link": group.root, "value": 1}},
            {"type": "position", "root": group.root},
        ):
            await ada.groups.publish(content, group.id)
            await settle(ada)
        assert not readings
        assert replication._inputs_version(ada.peer_for("market")) == accounts
        await ada.groups.invite(group.id, [NEWCOMER])
        await settle(ada)
        assert readings.keys() == {"groups", "circles"}
        assert NEWCOMER in ada.groups.memberships.fetched


async def test_the_chat_of_others_makes_no_duty_due(open_peer: Any) -> None:
    async with open_peer("ada") as ada, open_peer("bob") as bob:

        async def basis_after_sync() -> object:
            held = ada.store.log.since(0, 99)
            await bob.context.ingest([bob.format.chain_text(message.data) for message in held])
            await settle(bob)
            return duty_basis(bob.peer_for("circles"))

        group = await ada.groups.create(feeds=[bob.keyring.id])
        await basis_after_sync()
        await bob.groups.accept(group.id)
        basis = await basis_after_sync()
        post = await ada.groups.publish({"type": "post", "text": "Hello"}, group.id)
        await ada.groups.publish({"type": "vote", "vote": {"link": post.key, "value": 1}}, group.id)
        assert await basis_after_sync() == basis
        await ada.groups.publish({"type": "position", "root": group.root}, group.id)
        assert await basis_after_sync() != basis


async def test_chat_repeats_a_reading_that_has_failed(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_args: object) -> None:
        raise StoreClosed

    async with open_peer("ada") as ada:
        group = await ada.groups.create()
        with monkeypatch.context() as patch:
            patch.setattr(Memberships, "_feeds_to_fetch", fail)
            await ada.groups.invite(group.id, [NEWCOMER])
            await settle(ada)
        await ada.groups.publish({"type": "post", "text": "Hello"}, group.id)
        await until(lambda: NEWCOMER in ada.groups.memberships.fetched)


async def test_a_change_is_reported_again_once_the_log_is_indexed(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_peer("ada") as ada:
        with monkeypatch.context() as patch:
            patch.setattr(type(ada.peer_for("").circles), "is_complete", lambda _self: False)
            await ada.groups.create()
            await settle(ada)
            changed = ada.circle_feeds.next_change()
        await until(changed.is_set)


@pytest.mark.unix("Windows cannot host")
async def test_the_helper_of_a_poster_learns_of_the_end_of_a_block(
    open_peer: Any, until: Any, tmp_path: Path
) -> None:
    async with open_street(open_peer, until, tmp_path) as street:
        ana = street.service
        await ana.publish([{"type": "contact", "contact": NEWCOMER, "blocking": True}])
        await settle(ana)
        changed = ana.circle_feeds.next_change()
        await ana.publish([{"type": "contact", "contact": NEWCOMER, "blocking": False}])
        await until(changed.is_set)
