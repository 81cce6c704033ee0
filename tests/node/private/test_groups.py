"""Private groups between real peers: creating, joining, publishing, leaving and restoring."""

import asyncio
import functools
from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.feed.boxes.answers import Decline
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId, RawMessage
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.private.groups import GroupInfo, Groups
from lichen.node.private.memberships import Memberships
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreClosed
from lichen.store.log import Stored
from lichen.store.schema import delete_database
from lichen.store.views.private import PRIVATE_FILE

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., Any]
Until = Callable[..., Any]
ADA, BOB, EVE, DAN = (generate_identity(bytes([number]) * 32) for number in range(1, 5))


def in_loop(test: Callable[..., Any]) -> Callable[..., None]:
    """Run a test in a loop of its own."""

    @functools.wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        asyncio.run(test(*args, **kwargs))

    return run


def follow(feed: FeedId) -> dict[str, Any]:
    return {"type": "contact", "contact": feed, "following": True}


def post(text: str) -> dict[str, Any]:
    return {"type": "post", "text": text}


def peer_of(service: Service) -> Peer:
    return service.peer_for("")


def texts(service: Service, *written: Stored) -> list[str | None]:
    """Return the texts of private messages as a peer reads them; None for what it cannot open."""
    opened = [peer_of(service).private.get(message.key) for message in written]
    return [None if message is None else str(message.content.get("text")) for message in opened]


def listed(service: Service) -> set[MsgId]:
    """Return the messages that the views of private.db have."""
    rows = peer_of(service).private.views.read("SELECT received_no FROM private_messages")
    return {message.key for message in service.store.log.at_numbers([number for (number,) in rows])}


async def befriend(first: Service, second: Service) -> None:
    for service in (first, second):
        service.shell.lift_guard()
    await first.publish([follow(second.keyring.id)])
    await second.publish([follow(first.keyring.id)])


@in_loop
async def test_a_group_is_written_to_by_all_its_members(
    open_peer: OpenPeer, link_up: Any, until: Until
) -> None:
    async with open_peer("ada", identity=ADA) as ada, open_peer("bob", identity=BOB) as bob:
        await befriend(ada, bob)
        group = await peer_of(ada).groups.create()
        assert group == GroupInfo(group.id, group.root, ADA.id, (ADA.id,))
        before = await peer_of(ada).groups.publish(post("before"), group.id)
        await peer_of(ada).groups.invite(group.id, [BOB.id], "come in")
        await link_up(ada, bob)
        [invitation] = await until(peer_of(bob).groups.invitations)
        assert (invitation.id, invitation.creator, invitation.invited_by) == (
            group.id, ADA.id, ADA.id,
        )  # fmt: skip
        assert invitation.text == "come in"
        assert peer_of(bob).groups.all() == []
        assert texts(bob, before) == [None]

        joined = await peer_of(bob).groups.accept(group.id)
        assert joined.invited_by == ADA.id
        assert peer_of(bob).groups.invitations() == []
        assert await until(lambda: texts(bob, before) == ["before"])
        answer = await peer_of(bob).groups.publish(post("hello"), group.id)
        assert await until(lambda: texts(ada, answer) == ["hello"])
        for service in (ada, bob):
            groups = await until(
                lambda service=service: (
                    len(peer_of(service).groups.all()[0].members) == 2
                    and peer_of(service).groups.all()
                )
            )
            assert groups[0].members == (ADA.id, BOB.id)


@in_loop
async def test_a_group_that_is_not_known_is_refused_with_a_reason(open_peer: OpenPeer) -> None:
    async with open_peer() as service:
        recps = ["%" + "A" * 43 + "=.cloaked"]
        client = OfflineClient(service)
        for call in (
            ("publish", post("hi") | {"recps": recps}),
            ("private.publish", post("hi"), recps),
        ):
            with pytest.raises(ApiError, match="You are not in the group") as caught:
                await client.call(*call)
            assert caught.value.slug == "not-found"
        assert service.store.log.last_no == 0


async def copy_own_feed(source: Service, target: Service) -> None:
    """Copy only the own feed to another peer with the same key."""
    feed = source.store.log.run(
        source.keyring.id, 1, source.store.log.received(source.keyring.id), 1 << 20
    )
    raw = [target.format.parse(message.data) for message in feed]
    result = await asyncio.wrap_future(
        target.store.ingest([message for message in raw if isinstance(message, RawMessage)])
    )
    assert result.count == len(feed)
    target.shell.ingested(result, None)


@in_loop
async def test_members_are_fetched_however_far_they_are_and_only_while_one_is_in(
    open_peer: OpenPeer, link_up: Any, until: Until
) -> None:
    async with (
        open_peer("ada", identity=ADA, hops=1) as ada,
        open_peer("dan", identity=DAN, hops=1) as dan,
    ):
        async with open_peer("bob", identity=BOB, hops=1) as bob:
            await befriend(ada, bob)
            await befriend(ada, dan)
            group = await peer_of(ada).groups.create()
            await peer_of(ada).groups.invite(group.id, [BOB.id, DAN.id])
            await link_up(ada, bob)
            await link_up(ada, dan)
            for service in (bob, dan):
                await until(peer_of(service).groups.invitations)
            await peer_of(dan).groups.accept(group.id)
            published = await peer_of(dan).groups.publish(post("dan is here"), group.id)
            await until(lambda: texts(ada, published) == ["dan is here"])
            assert not peer_of(bob).replicates(DAN.id)
            assert bob.store.log.received(DAN.id) == 0

            await peer_of(bob).groups.accept(group.id)
            assert await until(lambda: texts(bob, published) == ["dan is here"])
            assert peer_of(bob).replicates(DAN.id)

        async with open_peer("bob", identity=BOB, hops=1) as bob:
            assert await until(lambda: peer_of(bob).replicates(DAN.id))
            assert texts(bob, published) == ["dan is here"]
            await peer_of(bob).groups.leave(group.id)
            assert await until(lambda: not peer_of(bob).replicates(DAN.id))
            [left] = peer_of(bob).groups.all()
            assert left.is_left
            assert BOB.id not in left.members
            assert texts(bob, published) == ["dan is here"]
            with pytest.raises(ApiError, match="You are no longer in this group"):
                await peer_of(bob).groups.publish(post("one more thing"), group.id)
            with pytest.raises(ApiError, match="You are no longer in this group"):
                await peer_of(bob).groups.accept(group.id)
            await link_up(ada, bob)
            await until(lambda: BOB.id not in peer_of(ada).groups.all()[0].members)
            with pytest.raises(ApiError, match="Nobody can be added again"):
                await peer_of(ada).groups.invite(group.id, [BOB.id])


@in_loop
async def test_groups_are_there_again_with_the_own_feed_alone(
    open_peer: OpenPeer, link_up: Any, until: Until
) -> None:
    async with open_peer("ada", identity=ADA) as ada, open_peer("bob", identity=BOB) as bob:
        await befriend(ada, bob)
        group = await peer_of(ada).groups.create()
        other = await peer_of(ada).groups.create()
        for invited_group in (group, other):
            await peer_of(ada).groups.invite(invited_group.id, [BOB.id])
        await link_up(ada, bob)
        await until(lambda: len(peer_of(bob).groups.invitations()) == 2)
        await peer_of(bob).groups.accept(group.id)
        await peer_of(bob).groups.decline(other.id)
        assert peer_of(bob).groups.invitations() == []
        adas_post = await peer_of(ada).groups.publish(post("from ada"), group.id)
        bobs_post = await peer_of(bob).groups.publish(post("from bob"), group.id)
        for name, old, published in (("new-ada", ada, adas_post), ("new-bob", bob, bobs_post)):
            async with open_peer(name, identity=old.keyring._identity, listens=False) as new:
                await copy_own_feed(old, new)
                await until(lambda new=new: peer_of(new).groups.get(group.id))
                assert await until(
                    lambda new=new, published=published: None not in texts(new, published)
                )
                await until(lambda new=new: peer_of(new).replicates(ADA.id))
                assert peer_of(new).groups.get(group.id).creator == ADA.id
                if old is bob:
                    assert peer_of(new).groups.get(other.id) is None
                    history = peer_of(new).groups.memberships._own_contents.values()
                    assert {entry.group for entry in history if type(entry) is Decline} == {
                        other.id
                    }


@in_loop
async def test_a_newcomer_reads_what_was_written_before(
    open_peer: OpenPeer, link_up: Any, until: Until
) -> None:
    async with open_peer("ada", identity=ADA) as ada, open_peer("bob", identity=BOB) as bob:
        await befriend(ada, bob)
        group = await peer_of(ada).groups.create()
        published = [await peer_of(ada).groups.publish(post(f"{n}"), group.id) for n in range(5)]
        await link_up(ada, bob)
        await until(lambda: bob.store.log.received(ADA.id) == ada.store.log.received(ADA.id))
        await until(lambda: not bob.store.extra_views["private.db"].behind("private"))
        assert texts(bob, *published) == [None] * 5
        await peer_of(ada).groups.invite(group.id, [BOB.id])
        await until(peer_of(bob).groups.invitations)
        await peer_of(bob).groups.accept(group.id)
        await until(lambda: listed(bob) >= {message.key for message in published})
        assert texts(bob, *published) == [f"{n}" for n in range(5)]


@in_loop
async def test_whom_nobody_can_invite(open_peer: OpenPeer, link_up: Any, until: Until) -> None:
    async with open_peer("ada", identity=ADA) as ada, open_peer("bob", identity=BOB) as bob:
        await befriend(ada, bob)
        await ada.publish([{"type": "contact", "contact": EVE.id, "blocking": True}])
        groups = peer_of(ada).groups
        group = await groups.create()
        why = functools.partial(groups.why_not_invite, group.id)
        assert why(BOB.id) is None
        assert why(DAN.id) is None
        assert "already" in str(why(ADA.id))
        assert "block" in str(why(EVE.id))
        assert "allows no encryption" in str(why(FeedId("@" + "A" * 43 + "=.ed25519")))
        with pytest.raises(ApiError, match="1 to 15 people"):
            await groups.invite(group.id, [])
        with pytest.raises(ApiError, match="already"):
            await groups.invite(group.id, [BOB.id, ADA.id])
        await groups.invite(group.id, [BOB.id])
        assert why(BOB.id) is None, "an invitation can be sent again"
        with pytest.raises(ApiError, match="Nobody has invited you"):
            await groups.accept("%" + "A" * 43 + "=.cloaked")

        await link_up(ada, bob)
        await until(peer_of(bob).groups.invitations)
        await peer_of(bob).groups.accept(group.id)
        assert "does not follow" in str(peer_of(bob).groups.why_not_invite(group.id, DAN.id))
        with pytest.raises(ApiError, match="You have joined already"):
            await peer_of(bob).groups.decline(group.id)


@in_loop
async def test_a_crash_between_joining_and_reading_old_messages_loses_nothing(
    open_peer: OpenPeer, link_up: Any, until: Until, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_peer("ada", identity=ADA) as ada:
        async with open_peer("bob", identity=BOB) as bob:
            await befriend(ada, bob)
            group = await peer_of(ada).groups.create()
            published = await peer_of(ada).groups.publish(post("old"), group.id)
            await peer_of(ada).groups.invite(group.id, [BOB.id])
            await link_up(ada, bob)
            await until(peer_of(bob).groups.invitations)
            monkeypatch.setattr(Memberships, "_refold_for_new_keys", _crash)
            await peer_of(bob).groups.accept(group.id)
            assert published.key not in listed(bob)
        monkeypatch.undo()
        async with open_peer("bob", identity=BOB) as bob:
            await until(lambda: published.key in listed(bob))
            await asyncio.wrap_future(bob.store.rebuild(["private", "groups"]))
            await until(lambda: published.key in listed(bob))
            await until(lambda: peer_of(bob).groups.all()[0].members == (ADA.id, BOB.id))
        # A damaged file is replaced by an empty one.
        delete_database(bob.home.directory / PRIVATE_FILE)
        async with open_peer("bob", identity=BOB) as bob:
            await until(lambda: published.key in listed(bob))
            await until(lambda: peer_of(bob).groups.all()[0].members == (ADA.id, BOB.id))


@in_loop
async def test_a_crash_right_after_creating_a_group_leaves_all_of_it(
    open_peer: OpenPeer, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with open_peer("ada", identity=ADA) as ada:
        ada.shell.lift_guard()
        ada.store.hold_folding()
        monkeypatch.setattr(Groups, "_adopt", _crash)
        with pytest.raises(StoreClosed):
            await peer_of(ada).groups.create(lambda _root: post("Kin"), [BOB.id])
    monkeypatch.undo()
    async with open_peer("ada", identity=ADA) as ada:
        await peer_of(ada).groups.folded()
        assert peer_of(ada).groups.all()[0].members == (ADA.id, BOB.id)
        assert texts(ada, *ada.store.log.at_numbers([3])) == ["Kin"]


@in_loop
async def test_a_key_is_awaited_that_was_noted_but_not_yet_tried(open_peer: OpenPeer) -> None:
    async with open_peer("ada", identity=ADA) as ada:
        ada.shell.lift_guard()
        await peer_of(ada).groups.create(lambda _root: post("Kin"), [BOB.id])
        memberships = ada.groups.memberships
        await memberships.caught_up()
        ada.store.hold_folding()
        await asyncio.wrap_future(ada.store.read_again(PRIVATE_FILE, [1]))
        await memberships.wait_for_keys()
        assert memberships.private.views.behind() is None


async def _crash(*_args: object) -> None:
    raise StoreClosed
