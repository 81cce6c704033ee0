"""The delivery of own private messages, and the routes to their readers, between real peers."""

import asyncio
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.feed.identity import generate_identity
from lichen.feed.message import RawMessage
from lichen.gossip import effects, events
from lichen.node.runtime import receipts
from lichen.node.runtime.references import BATCH
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import Shell
from lichen.store.log import Log, Stored
from lichen.wire.events import OpenCall

pytestmark = pytest.mark.slow


POST: Any = {"type": "post", "text": "The ferry is late."}


async def say(who: Service, *readers: Service, **content: Any) -> Stored:
    """Publish a post, in private if it has readers."""
    recps = {"recps": [peer.keyring.id for peer in (who, *readers)]} if readers else {}
    return (await who.context.publish([POST | content | recps]))[0]


async def follow(who: Service, *others: Service, **state: bool) -> None:
    for other in others:
        contact = {"type": "contact", "contact": other.keyring.id}
        await who.publish([contact | (state or {"following": True})])
    who.set_hops(2)


async def carry(author: Service, *others: Service) -> None:
    """Copy a feed without a connection, so that there is no receipt."""
    feed = author.keyring.id
    log = author.store.log
    for other in others:
        run = log.run(feed, other.store.log.received(feed) + 1, log.received(feed), 2**30)
        await other.context.ingest(
            [RawMessage(feed, message.sequence, message.data) for message in run]
        )
    for peer in (author, *others):
        await folded(peer)


async def folded(peer: Service) -> None:
    names = [view.name for view in peer.store.views.progress()]
    await asyncio.wrap_future(peer.store.wait_folded(*names))


def state(peer: Service, message: Stored) -> str | None:
    delivery = peer.peer_for("").delivery(message.key)
    return delivery and delivery.state


def obstacle(peer: Service, reader: Service) -> str | None:
    return peer.peer_for("").unreachable([reader.keyring.id]).get(reader.keyring.id)


def test_a_message_waits_passes_a_bystander_and_is_delivered(
    open_peer: Any, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("bert") as bert, open_peer("cleo") as cleo:
            async with open_peer("anna") as anna:
                await follow(bert, anna)
                await follow(cleo, anna)
                note, public = await say(anna, anna), await say(anna)
                sent = await say(anna, cleo)
                assert [state(anna, message) for message in (note, public, sent)] == [
                    None,
                    None,
                    "waiting",
                ]
                await link_up(anna, bert)
                await until(lambda: state(anna, sent) == "on-its-way")
                both = await say(anna, bert, cleo)
                await until(lambda: state(anna, both) == "on-its-way")
                delivery = anna.peer_for("").delivery(both.key)
                assert (delivery.reached, delivery.pending) == (
                    (bert.keyring.id,),
                    (cleo.keyring.id,),
                )
                await link_up(anna, cleo)
                await until(lambda: state(anna, sent) == state(anna, both) == "delivered")
                assert state(cleo, sent) is None
                assert anna.store.log.received(anna.keyring.id) == both.sequence
                assert cleo.store.log.received(cleo.keyring.id) == 1
            async with open_peer("anna", listens=False) as anna:
                assert state(anna, sent) == "delivered"

    asyncio.run(scene())


REFERENCES: dict[str, tuple[Callable[[str], dict[str, Any]], bool]] = {
    "reply": (lambda key: {"root": key, "branch": [key]}, True),
    "reaction": (lambda key: {"type": "vote", "vote": {"link": key, "value": 1}}, True),
    "quote": (lambda key: {"quote": key}, True),
    "root": (lambda key: {"root": key}, False),
    "mention": (lambda key: {"mentions": [{"link": key}]}, False),
}


@pytest.mark.parametrize("is_private", [True, False])
def test_only_a_reference_that_needs_the_message_proves_it(
    open_peer: Any, is_private: bool
) -> None:
    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert, open_peer("cleo") as cleo:
            await follow(cleo, anna)
            readers = [anna] if is_private else []
            for name, (refer, proves) in REFERENCES.items():
                sent = await say(anna, cleo)
                referenced = await say(anna, *([cleo] if is_private else []))
                later = await say(anna, cleo)
                await say(bert, *readers, branch=referenced.key)
                await carry(bert, anna)
                assert state(anna, sent) == "waiting", name
                await say(cleo, *readers, **refer(referenced.key))
                await carry(cleo, anna)
                assert (state(anna, sent) == "delivered") is proves, name
                assert state(anna, later) == "waiting", name

    asyncio.run(scene())


def test_a_public_reply_from_outside_the_hops_proves_nothing(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("cleo") as cleo:
            sent, public = await say(anna, cleo), await say(anna)
            await say(cleo, branch=public.key)
            await carry(cleo, anna)
            assert (state(anna, sent), obstacle(anna, cleo)) == ("waiting", "no-route")
            await say(cleo, anna, branch=sent.key)
            await carry(cleo, anna)
            assert (state(anna, sent), obstacle(anna, cleo)) == ("delivered", None)

    asyncio.run(scene())


def test_a_group_counts_its_members_and_is_a_route_to_those_who_wrote(
    open_peer: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert, open_peer("cleo") as cleo:
            group = (await anna.groups.create()).id
            alone = await anna.groups.publish(POST, group)
            assert state(anna, alone) is None
            await anna.groups.invite(group, [bert.keyring.id, cleo.keyring.id])
            await carry(anna, bert, cleo)
            await bert.groups.accept(group)
            await cleo.groups.accept(group)
            sent = await cleo.groups.publish(POST, group)
            await carry(cleo, bert)
            assert (state(cleo, sent), obstacle(anna, bert)) == ("waiting", "no-route")
            await bert.groups.publish(POST, group)
            await carry(bert, anna, cleo)
            delivery = cleo.peer_for("").delivery(sent.key)
            assert delivery.state == "on-its-way"
            assert (delivery.reached, delivery.pending) == ((bert.keyring.id,), (anna.keyring.id,))
            await carry(cleo, anna)
            await anna.context.publish([POST] * BATCH)  # her references are no longer recent
            await until(lambda: obstacle(anna, bert) is None)

    asyncio.run(scene())


def test_routes_follow_from_follows_blocks_and_receipts(open_peer: Any, link_up: Any) -> None:
    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("pub") as pub, open_peer("cleo") as cleo:

            async def after(who: Service, whom: Service, **contact: bool) -> str | None:
                await follow(who, whom, **contact)
                if who is not anna:
                    await carry(who, anna)
                return obstacle(anna, cleo)

            await link_up(anna, cleo)
            assert (obstacle(anna, anna), await after(anna, cleo)) == (None, "no-route")
            await cleo.shell.stop()
            assert await after(cleo, pub) == "no-route"
            assert await after(pub, anna) is None
            assert await after(pub, anna, following=False) == "no-route"
            anna.shell.copies.save(cleo.keyring.id, 1)
            assert obstacle(anna, cleo) is None
            assert await after(cleo, anna, following=False) == "no-route"
            assert await after(cleo, anna) is None
            assert await after(cleo, anna, blocking=True) == "blocks-you"
            assert await after(anna, cleo, blocking=True) == "you-block"

    asyncio.run(scene())


def test_strangers_cannot_evict_the_receipts_of_people_nearby(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene() -> None:
        monkeypatch.setattr(receipts, "PEERS_MAX", 2)
        async with open_peer("anna") as anna, open_peer("bert") as bert, open_peer("cleo") as cleo:
            await follow(anna, bert)
            await follow(bert, cleo)
            await carry(bert, anna)
            anna.set_hops(2)
            sent, later = await say(anna, bert, cleo), await say(anna)
            for friend in (bert, cleo):
                anna.shell.copies.save(friend.keyring.id, sent.sequence)
            for seed in range(20):
                anna.shell.copies.save(generate_identity(bytes([seed]) * 32).id, later.sequence)
            assert (state(anna, sent), anna.shell.copies.count(1)) == ("delivered", 3)

    asyncio.run(scene())


def test_a_receipt_does_not_count_for_what_is_written_after_a_loss(
    open_peer: Any, tmp_path: Path
) -> None:
    async def scene() -> None:
        async with open_peer("cleo") as cleo:
            async with open_peer("anna") as anna:
                backed_up = await say(anna, cleo)
            shutil.copy(tmp_path / "anna" / "log.db", tmp_path / "log.db")
            async with open_peer("anna") as anna:
                anna.shell.copies.save(cleo.keyring.id, (await say(anna, cleo)).sequence)
            shutil.copy(tmp_path / "log.db", tmp_path / "anna" / "log.db")
            async with open_peer("anna") as anna:
                await OfflineClient(anna).call("lichen.liftGuard")
                new = await say(anna, cleo, text="Another text in the same place.")
            async with open_peer("anna") as anna:
                assert (state(anna, backed_up), state(anna, new)) == ("delivered", "waiting")

    asyncio.run(scene())


def test_references_count_after_a_restore_in_any_order(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("cleo") as cleo:
            sent = await say(anna, cleo)
            await say(cleo, anna, branch=sent.key)
            async with open_peer("new", identity=anna.keyring.identity) as restored:
                await carry(cleo, restored)
                assert obstacle(restored, cleo) == "no-route"
                await carry(anna, restored)
                assert state(restored, sent) == "delivered"

    asyncio.run(scene())


def test_the_newest_messages_cost_the_same_in_a_long_conversation(
    open_peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    read: list[Stored] = []
    run = Log.run

    def counted(*args: Any) -> list[Stored]:
        read.extend(messages := run(*args))
        return messages

    async def cost(anna: Service, cleo: Service, length: int) -> list[int]:
        recps = [anna.keyring.id, cleo.keyring.id]
        page = (await anna.context.publish([POST | {"recps": recps}] * length))[-20:]
        await say(cleo)
        await carry(cleo, anna)
        costs = []
        for _round in range(2):
            read.clear()
            assert {state(anna, message) for message in page} == {"waiting"}
            costs.append(len(read))
        return costs

    async def scene() -> None:
        async with open_peer("anna") as anna, open_peer("cleo") as cleo:
            monkeypatch.setattr(Log, "run", counted)
            first = await say(anna, cleo)
            assert await cost(anna, cleo, 20) == await cost(anna, cleo, 3 * BATCH) == [20, 0]
            await say(cleo, anna, branch=(await say(anna, cleo)).key)
            await carry(cleo, anna)
            read.clear()
            assert (state(anna, first), len(read)) == ("delivered", BATCH)

    asyncio.run(scene())


def test_the_traffic_is_the_same_whoever_the_recipient_is(
    open_peer: Any, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The recipient is connected, a friend who is not, or a stranger."""
    identities = [generate_identity(bytes([seed]) * 32) for seed in range(5)]
    seen: set[object] = set()
    perform = Shell._perform
    deliver = Shell.deliver

    def performing(shell: Shell, effect: effects.Effect) -> None:
        if shell.keyring.id == identities[0].id:
            if isinstance(effect, effects.Send) and isinstance(effect.command, OpenCall):
                seen.add((effect.connection, effect.command.name, effect.command.args))
            elif isinstance(effect, effects.SendMessages | effects.Dial):
                seen.add(repr(effect))
        perform(shell, effect)

    def delivering(shell: Shell, event: events.Event) -> None:
        if shell.keyring.id == identities[0].id and not isinstance(event, events.Woke):
            seen.add(type(event))
        deliver(shell, event)

    async def traffic(recipient: int) -> set[object]:
        def opened(number: int) -> Any:
            return open_peer(f"{recipient}-{number}", identity=identities[number])

        async with opened(0) as anna, opened(1) as bert, opened(2) as cleo, opened(3) as dora:
            for service in (anna, bert, cleo, dora):
                await OfflineClient(service).call("lichen.liftGuard")
            await follow(anna, bert, cleo, dora)
            for other in (bert, cleo):
                await follow(other, anna)
                await link_up(anna, other)
            await until(lambda: anna.shell.copies.count(3) == 2 and anna.store.log.count() == 5)
            await until(lambda: bert.store.log.count() == cleo.store.log.count() == 5)
            seen.clear()
            peer = anna.peer_for("")
            reader = identities[recipient].id
            peer.unreachable([reader])
            sent = await peer.private.publish(POST, [reader])
            await until(lambda: peer.delivery(sent.key) and peer.copies(sent.sequence) == 2)
            return {*seen}

    monkeypatch.setattr(Shell, "_perform", performing)
    monkeypatch.setattr(Shell, "deliver", delivering)
    first, *others = (asyncio.run(traffic(recipient)) for recipient in (2, 3, 4))
    assert len([step for step in first if "SendMessages" in str(step)]) == 2
    assert others == [first, first]
