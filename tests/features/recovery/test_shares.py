"""Giving shares, and the drill, between peers whose messages are carried by hand."""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from typing import Any

import pytest
from keepers import FRIENDS, OWNER, befriend, carry, unguard

from lichen.api.client import OfflineClient
from lichen.features.recovery import shares
from lichen.features.recovery.share_messages import (
    Drill,
    choose_threshold,
    encode_letter,
    make_shares,
    open_share,
    prove,
)
from lichen.feed.moves import encode_move
from lichen.node.errors import ApiError
from lichen.node.runtime.apps import due_duties
from lichen.node.runtime.automatic import automatic

pytestmark = pytest.mark.slow


Play = Callable[[Callable[..., Awaitable[None]]], None]
ADA = FRIENDS[0].id
BEN = FRIENDS[1].id


@pytest.fixture
def play(open_peer: Any) -> Play:
    """Run a scene with the owner and two friends, who have just been given shares."""

    async def run(scene: Callable[..., Awaitable[None]]) -> None:
        async with AsyncExitStack() as stack:
            peers = [
                await stack.enter_async_context(open_peer(str(n), identity=identity, listens=False))
                for n, identity in enumerate((OWNER, *FRIENDS[:2]))
            ]
            await unguard(*peers)
            await befriend(*peers)
            await peers[0].publish(make_shares(OWNER, [ADA, BEN], 2))
            await carry(*peers)
            await scene(*peers)

    return lambda scene: asyncio.run(run(scene))


async def read(service: Any) -> Any:
    return await shares.read_shares(service.context, service.peer_for(""))


async def states(service: Any) -> list[str]:
    return [keeper.state for keeper in (await read(service)).given.keepers]


async def drill(service: Any) -> Any:
    answer: Any = await OfflineClient(service).call("lichen.drill")
    return answer["asked"]


async def answers(service: Any) -> int:
    """Let a peer answer, and return how many messages that took."""
    before = service.store.log.received(service.keyring.id)
    await shares.answer_drills(service.context, service.peer_for(""))
    return int(service.store.log.received(service.keyring.id) - before)


async def notices(service: Any) -> list[str]:
    return [message.author for message in await shares.share_items(service.peer_for(""), 0)]


def test_the_choice_of_friends_is_checked() -> None:
    ids = [friend.id for friend in FRIENDS]
    assert [choose_threshold(ids[:count], ids, None) for count in (2, 3, 4, 5)] == [2, 2, 3, 3]
    for keepers, wanted in (ids[:1], None), (ids, 1), (ids, 6), ([*ids, OWNER.id], 2), (ids * 3, 2):
        with pytest.raises(ApiError):
            choose_threshold(keepers, ids, wanted)


@pytest.mark.main_path("recovery")
def test_a_drill_confirms_those_who_answer(play: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(owner: Any, ada: Any, ben: Any) -> None:
        assert (await states(owner), await notices(ada)) == (["unchecked"] * 2, [OWNER.id])
        assert (await drill(owner), await drill(owner)) == ([ADA, BEN], [])
        await carry(owner, ada, ben)
        assert (await answers(ada), await answers(ada)) == (1, 0)
        await carry(owner, ada)
        assert await states(owner) == ["confirmed", "asked"]
        assert (await read(owner)).given.describe().startswith("Too few")
        ben.shell.is_guarded = True
        assert not await shares.answer_drills(ben.context, ben.peer_for(""))
        ben.shell.is_guarded = False
        assert await answers(ben) == 1
        await carry(owner, ben)
        assert (await read(owner)).given.describe().startswith("Enough")
        assert await drill(owner) == []

        monkeypatch.setattr(shares, "DRILL_PAUSE_S", -1)
        assert await drill(owner) == [ADA, BEN]
        given_shares = (await read(owner)).given
        assert given_shares.confirmed == 0, "an old answer does not count for a new question"
        assert all(keeper.answered_at for keeper in given_shares.keepers)

        await owner.publish(make_shares(OWNER, [BEN, ADA], 2))
        await carry(owner, ada)
        keepers = (await read(owner)).given.keepers
        assert [(keeper.id, keeper.answered_at) for keeper in keepers] == [(BEN, None), (ADA, None)]
        assert (len((await read(ada)).kept[0].boxes), await notices(ada)) == (2, [OWNER.id])

    play(scene)


def test_a_proof_needs_the_share_and_is_only_for_its_owner(play: Play) -> None:
    async def scene(owner: Any, ada: Any, ben: Any) -> None:
        await drill(owner)
        last = owner.store.log.at(OWNER.id, owner.store.log.received(OWNER.id))
        adas = (await read(ada)).kept[0].boxes[0]
        clear = str(open_share(ada.keyring, OWNER.id, adas))
        await ben.publish([encode_letter(prove(clear, last.key), BEN, OWNER.id)])
        await befriend(ben, ada)
        # Ben asks about the owner's share, and then about a copy that he calls his own.
        key = (await read(owner)).given.keepers[0].share
        copy = {**owner.peer_for("").private.get(key).content, "recps": [ADA, BEN]}
        for share_key in (key, (await ben.publish([copy]))[0].key):
            await ben.publish([encode_letter(Drill(share_key), BEN, ADA)])
            await carry(ben, ada)
            assert await answers(ada) == 0
        await carry(owner, ben)
        assert await states(owner) == ["asked", "failed"]

    play(scene)


def test_answers_are_bounded(play: Play, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(owner: Any, ada: Any, _ben: Any) -> None:
        question = Drill((await read(owner)).given.keepers[0].share)
        counts = []
        for _ in range(5):
            await owner.publish([encode_letter(question, OWNER.id, ADA)] * 3)
            await carry(owner, ada)
            counts.append(await answers(ada))
        assert counts == [1, 1, 1, 0, 0]
        later = time.time() + 8 * 86_400
        monkeypatch.setattr(time, "time", lambda: later)
        assert await answers(ada) == 1

    play(scene)


def test_strangers_blocks_and_malformed_messages_cause_nothing(play: Play) -> None:
    async def scene(owner: Any, ada: Any, ben: Any) -> None:
        await drill(owner)
        (share, _) = await ben.publish(make_shares(FRIENDS[1], [ADA, OWNER.id], 2))
        await ben.publish([encode_letter(Drill(share.key), BEN, ADA)])
        junk = {"threshold": "2", "share": 1, "signature": [], "recps": [BEN, OWNER.id]}
        await ben.publish([{**junk, "type": f"recovery-{kind}"} for kind in ("share", "proof")])
        await ada.publish([{"type": "contact", "contact": OWNER.id, "blocking": True}])
        await carry(owner, ada, ben)
        assert (await notices(ada), (await read(ada)).kept, await answers(ada)) == ([], [], 0)
        assert await states(owner) == ["blocked", "asked"]

    play(scene)


def test_moves_are_noticed_on_both_sides(play: Play) -> None:
    async def scene(owner: Any, ada: Any, ben: Any) -> None:
        await ben.publish([encode_move(FRIENDS[0], BEN), encode_move(OWNER, BEN)])
        await carry(owner, ada, ben)
        assert await states(owner) == ["moved", "unchecked"]
        assert await drill(owner) == [BEN]
        assert (await read(ada)).kept[0].has_moved

    play(scene)


def test_no_method_shows_a_share_and_none_can_be_deleted(play: Play) -> None:
    async def scene(owner: Any, ada: Any, _ben: Any) -> None:
        key = (await read(owner)).given.keepers[0].share
        for kind, more in ("edit", {"text": "x"}), ("delete", {}):
            with pytest.raises(ApiError, match="only posts"):
                await OfflineClient(owner).call(f"social.{kind}", {"id": key, **more})
        clear = str(open_share(ada.keyring, OWNER.id, (await read(ada)).kept[0].boxes[0]))
        value = " ".join(clear.split()[4:7])
        for service in owner, ada:
            call = OfflineClient(service).call
            seen = [await call("lichen.shares"), await call("get", {"id": key, "private": True})]
            assert "verifier" in json.dumps(seen)
            assert value not in json.dumps(seen)
            files = [path for path in service.home.directory.rglob("*") if path.is_file()]
            assert not any(value.encode() in file.read_bytes() for file in files)

    play(scene)


def test_a_friend_who_came_back_has_the_share_and_answers_once(play: Play, open_peer: Any) -> None:
    async def scene(owner: Any, ada: Any, _ben: Any) -> None:
        await drill(owner)
        await carry(owner, ada)
        await answers(ada)
        async with open_peer("again", identity=FRIENDS[0], listens=False) as again:
            await carry(again, ada, owner)
            await unguard(again)
            assert ((await read(again)).kept, await answers(again)) == ((await read(ada)).kept, 0)

    play(scene)


def test_a_drill_is_listed_and_not_answered_until_the_keeper_confirms(play: Play) -> None:
    async def scene(owner: Any, ada: Any, _ben: Any) -> None:
        await drill(owner)
        await carry(owner, ada)
        ada.shell.automatic.hold()
        with automatic():
            assert await answers(ada) == 0
            assert [duty.path for duty in await due_duties(ada)] == ["/recovery/shares#kept"]
            await unguard(ada)
            assert (await answers(ada), await due_duties(ada)) == (1, [])

    play(scene)
