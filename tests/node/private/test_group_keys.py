"""Exclusions, silence and changes of a group's key, between peers whose feeds are copied."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, contextmanager
from typing import Any
from unittest.mock import patch as mocked

import apsw
import pytest

from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import FriendLinks
from lichen.feed.boxes.groups import Tips, encode_add_member, encode_for_group
from lichen.feed.boxes.later_keys import KEYS_PER_MESSAGE, LaterKey, encode_keys
from lichen.feed.boxes.opener import Opener
from lichen.feed.circles import encode_entry
from lichen.feed.formats.sealing import Letter
from lichen.feed.group_access import Rules, Visibility
from lichen.feed.identity import generate_identity
from lichen.feed.message import MsgId, RawMessage
from lichen.node.errors import ApiError
from lichen.node.private import new_keys
from lichen.node.private.boxes import decrypt, unseal
from lichen.node.private.group_keys import GroupKeys
from lichen.node.private.saved_groups import SavedGroup
from lichen.node.runtime.service import Service
from lichen.store.views import engine
from lichen.store.views import groups as tables
from lichen.store.views.access import ACCESS, AccessView, records_of
from lichen.store.views.cursors import Cursor
from lichen.store.views.engine import FoldEngine
from lichen.store.views.gate import Change, correction_for
from lichen.store.views.private import PRIVATE_FILE, PrivateReadersView, PrivateView

pytestmark = pytest.mark.slow


STRANGER = generate_identity(bytes([255]) * 32).id


async def settle(peer: Service) -> None:
    await peer.groups.folded()
    await peer.groups.memberships.caught_up()


async def copy(reader: Service, *authors: Service) -> None:
    for author in authors:
        feed = author.keyring.id
        log = author.store.log
        run = log.run(feed, reader.store.log.received(feed) + 1, log.received(feed), 1 << 24)
        parsed = (reader.format.parse(message.data) for message in run)
        await reader.context.ingest(
            [message for message in parsed if isinstance(message, RawMessage)]
        )
        await settle(reader)


def chat(peer: Service) -> set[str]:
    """Return the posts in the view of groups, whether or not ``private.get`` hides them."""
    sql = "SELECT received_no FROM groups_said WHERE type = 'post'"
    numbers: Any = [number for (number,) in peer.store.extra_views[PRIVATE_FILE].read(sql)]
    opened = (decrypt(peer.keyring, message) for message in peer.store.log.at_numbers(numbers))
    return {str(message.content.value["text"]) for message in opened if message}


class Street:
    """Ana's group and its circle."""

    def __init__(self, open_peer: Any, stack: AsyncExitStack) -> None:
        self.open_peer = open_peer
        self._stack = stack

    async def open(self, name: str, **more: Any) -> Service:
        opening = self.open_peer(name, listens=False, **more)
        peer: Service = await self._stack.enter_async_context(opening)
        peer.shell.lift_guard()
        return peer

    async def found(self) -> None:
        self.ana = await self.open("ana")
        self.group = (await self.ana.groups.create()).id
        self.circle = await self.write(self.ana, type="circle", name="Mill Lane")

    async def write(self, peer: Service, **content: Any) -> MsgId:
        return (await peer.groups.publish({"type": "post", **content}, self.group)).key

    async def force(self, peer: Service, **content: Any) -> MsgId:
        """Write under the first key, as a modified program would."""
        group = peer.groups.memberships.joined()[self.group].group
        data = encode_for_group({"type": "post", **content}, group, Tips(()))
        return (await peer.publish_sealed([Letter(data, [group.recipient])]))[0].key

    async def chatter(self, count: int) -> None:
        texts = [{"type": "post", "text": f"chatter {number}"} for number in range(count)]
        group = self.ana.groups.memberships.joined()[self.group].group
        key = await self.ana.groups.keys.recipient(group, ["post"])
        letters = [
            Letter(encode_for_group({**content}, group, Tips(())), [key]) for content in texts
        ]
        await self.ana.publish_sealed(letters)
        await settle(self.ana)

    async def enter(self, **changes: Any) -> None:
        circle = await self.ana.peer_for("").circles.find(self.circle)
        await self.write(self.ana, **encode_entry(circle.id, circle.last, changes))
        await settle(self.ana)

    async def applicant(self, name: str) -> Service:
        peer = await self.open(name)
        await self.ana.groups.invite(self.group, [peer.keyring.id])
        await copy(peer, self.ana)
        await peer.groups.accept(self.group)
        await self.write(peer, type="circle-member", circle=self.circle, joined=True, reads=3)
        await copy(self.ana, peer)
        return peer

    async def member(self, name: str) -> Service:
        peer = await self.applicant(name)
        await self.enter(add=[peer.keyring.id])
        return peer

    async def remove(self, peer: Service) -> None:
        people = [peer.keyring.id]
        groups = self.ana.groups
        await self.enter(remove=people, until=groups.keys.until(self.group, people))
        assert await groups.exclude(self.group, people)
        assert await groups.keys.change(self.group)
        assert not await groups.keys.change(self.group)


def in_street(story: Callable[[Street], Awaitable[None]]) -> Callable[[Any], None]:
    async def run(open_peer: Any) -> None:
        async with AsyncExitStack() as stack:
            street = Street(open_peer, stack)
            await street.found()
            await story(street)

    def test(open_peer: Any) -> None:
        asyncio.run(run(open_peer))

    return test


@in_street
async def test_a_holder_of_the_key_cannot_lock_the_steward_out(street: Street) -> None:
    ana, mal = street.ana, await street.member("mal")
    await street.force(mal, type="group/exclude-member", excludes=[ana.keyring.id])
    await copy(ana, mal)
    await street.write(ana, text="still here")
    as_released = SavedGroup("", {ana.keyring.id: True})
    ana.groups.memberships.saved._groups = {street.group: as_released}
    await street.write(ana, text="and here")
    await mal.groups.leave(street.group)
    await copy(ana, mal)
    assert ana.groups.memberships.members(street.group) == (ana.keyring.id,)


@in_street
async def test_a_switch_is_signed_with_the_next_message_or_not_at_all(street: Street) -> None:
    ana, ben, mal = street.ana, await street.member("ben"), await street.member("mal")
    await street.remove(mal)
    await copy(ben, ana)
    signed = ben.store.log.received(ben.keyring.id)
    with pytest.raises(ApiError, match="characters too long"):
        await street.write(ben, text="long" * 3000)
    assert ben.store.log.received(ben.keyring.id) == signed

    post = {"type": "post", "text": "secret", "recps": [street.group]}
    first, second = await ben.publish(
        [post, lambda earlier: {"type": "post", "root": earlier[0].key}]
    )
    assert first.sequence == signed + 2
    assert first.key.encode() in second.content
    for peer in ana, mal:
        await copy(peer, ana, ben)
    assert (chat(ana), chat(mal)) == ({"secret"}, set())


@in_street
async def test_a_removed_person_is_neither_heard_nor_reads_on(street: Street) -> None:
    ana, ben, mal = street.ana, await street.member("ben"), await street.member("mal")
    await street.write(mal, text="early")
    await copy(ana, mal)
    await street.remove(mal)
    late = await street.write(mal, text="late")
    await street.write(ben, text="apart")
    await copy(ben, mal)
    assert "late" in chat(ben)
    assert ben.peer_for("").private.get(late)
    await copy(ben, ana)
    ben.shell.is_guarded = True
    with pytest.raises(ApiError):
        await ben.groups.keys.switch(street.group)
    ben.shell.is_guarded = False
    assert ben.groups.keys.status(street.group).is_switch_due
    await asyncio.gather(street.write(ben, text="secret"), ben.groups.keys.switch(street.group))
    await street.force(ben, text="under the old key")
    assert ana.groups.keys.status(street.group).unswitched == (ben.keyring.id,)
    for peer in ana, ben, mal:
        await copy(peer, ana, ben, mal)
        assert peer.peer_for("").private.get(late) is None
        assert unseal(peer.keyring, peer.store.log.with_keys([late])[late]) is None
    assert chat(ana) == chat(ben) == {"early", "apart", "secret"}
    assert chat(mal) == {"early", "apart"}
    assert ana.groups.keys.status(street.group).unswitched == ()
    assert ana.groups.keys.status(street.group).members == (ana.keyring.id, ben.keyring.id)

    await street.remove(ben)
    await street.write(ana, text="third key")
    new = await street.applicant("new")
    for peer in ana, new:
        assert new.keyring.id in (await peer.peer_for("").circles.find(street.circle)).applicants()
    with pytest.raises(ApiError, match="new key"):
        await street.write(new, text="too early")
    assert not await ana.groups.keys.send(street.group)
    await street.enter(add=[new.keyring.id])
    assert await ana.groups.keys.send(street.group)
    assert not await ana.groups.keys.send(street.group)
    await copy(new, mal, ben, ana)
    await street.write(new, text="hello")
    for peer in ana, ben, new:
        await copy(peer, new, ana)
    assert chat(new) == chat(ana) == {"early", "apart", "secret", "third key", "hello"}
    assert chat(ben) == {"early", "apart", "secret"}
    new.set_hops(0)
    assert mal.keyring.id in new.shell.core.wanted()
    assert mal.keyring.id not in new.groups.memberships.fetched


@in_street
async def test_a_restored_peer_writes_nothing_until_it_has_its_key(street: Street) -> None:
    ana, ben = street.ana, await street.member("ben")
    await street.remove(await street.member("mal"))
    await copy(ben, ana)
    await street.write(ben, text="before")
    folder = {"name": "restored", "identity": ben.keyring.identity}
    async with street.open_peer(listens=False, **folder) as restored:
        await copy(restored, ben)
        restored.shell.lift_guard()
        with pytest.raises(ApiError, match="new key"):
            await street.write(restored, type="circle-member")
        unread = mocked.object(GroupKeys, "_is_fully_indexed", return_value=False)
        with unread, pytest.raises(ApiError, match="not indexed yet"):
            await street.write(restored, type="circle-member")
        await copy(restored, ana)
    async with street.open_peer(listens=False, **folder) as restored:
        await street.write(restored, text="restarted")
        await restored.peer_for("").storage.cut(ana.keyring.id, 1)
    restored = await street.open(**folder)
    await street.write(restored, text="without the steward's feed")
    await copy(ana, restored)
    await settle(restored)
    assert chat(ana) == chat(restored) == {"before", "restarted", "without the steward's feed"}


@in_street
async def test_views_that_were_folded_without_the_gate_are_corrected(street: Street) -> None:
    ana, mal = street.ana, await street.member("mal")
    await street.remove(mal)
    await street.write(ana, text="kept")
    await street.write(mal, text="late")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(AccessView, "judge", lambda *_: [])
        await copy(ana, mal)
    assert "late" in chat(ana)
    for names in [ACCESS], [view.name for view in ana.store.views.progress()]:
        await asyncio.wrap_future(ana.store.rebuild(names))
        await settle(ana)
        assert chat(ana) == {"kept"}


@in_street
async def test_many_people_and_keys_fit_into_messages(street: Street) -> None:
    ana = street.ana
    people = [generate_identity(bytes([number]) * 32).id for number in range(200)]
    for start in range(0, 200, 50):
        await street.enter(add=people[start : start + 50])
        await street.enter(remove=people[start : start + 50])
    await street.enter(remove=people[:1], until={people[0]: 0})
    await ana.groups.keys.change(street.group)
    removals = (await ana.peer_for("").circles.find(street.circle)).removals
    assert (len(removals.until), len(removals.keys)) == (200, 1)
    unnamed = [LaterKey(street.group, bytes([number]) * 32) for number in range(KEYS_PER_MESSAGE)]
    await ana.publish([*encode_keys(unnamed, people[:6], ana.keyring.id)])
    await settle(ana)
    assert (*ana.groups.memberships.later_keys(street.group),) == removals.keys


@in_street
async def test_what_a_removed_person_writes_makes_nobody_read_again(street: Street) -> None:
    ana, mal = street.ana, await street.member("mal")
    await street.remove(mal)
    views = ana.store.extra_views[PRIVATE_FILE]
    circles = ana.peer_for("").circles
    circle, count = await circles.find(street.circle), len(records_of(views.read, street.group))
    rewinds = views.rewinds("groups_said")
    group = mal.groups.memberships.joined()[street.group].group
    adding = encode_add_member(group, [STRANGER], Tips(()), "")
    await mal.publish_sealed([Letter(adding, [group.recipient])])
    for kind in ("circle-member", "group/switch", "post") * 3:
        await street.force(mal, type=kind, circle=street.circle, key="unknown")
    with mocked.object(tables, "people_of", side_effect=AssertionError("reads all invitations")):
        await copy(ana, mal)
        assert ana.groups.memberships.members(street.group) == (ana.keyring.id,)
    assert views.rewinds("groups_said") == rewinds
    assert len(records_of(views.read, street.group)) == count + 1
    assert await circles.find(street.circle) is circle


def test_a_correction_has_few_intervals_and_spares_direct_messages() -> None:
    changes = [
        Change(no, "post", Visibility.VOID, Visibility.SHOWN, False) for no in range(1, 3000, 2)
    ]
    correction = correction_for(Cursor(PrivateView()), changes)
    assert correction is not None
    assert len(correction.again) == 2
    hidden = Change(1, "post", Visibility.SHOWN, Visibility.SILENCED, False)
    assert correction_for(Cursor(PrivateReadersView()), [hidden]) is None


@in_street
async def test_a_correction_is_repeated_after_a_full_disk(street: Street) -> None:
    ana, ben, mal = street.ana, await street.member("ben"), await street.member("mal")
    await street.write(ana, text="kept")
    await street.remove(mal)
    await street.write(mal, text="late")
    await copy(ben, mal)
    commit = FoldEngine._show_visibilities
    errors = [apsw.FullError("full")]

    def fail_once(folding: FoldEngine) -> None:
        if errors:
            raise errors.pop()
        commit(folding)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine, "RETRY_S", 0.01)
        patch.setattr(FoldEngine, "_show_visibilities", fail_once)
        await copy(ben, ana)
    assert not errors
    assert chat(ben) == {"kept"}


@in_street
async def test_invitations_that_would_lead_nowhere_are_refused(street: Street) -> None:
    ana, ben, mal = street.ana, await street.member("ben"), await street.member("mal")
    link = await FriendLinks.of(mal).add(bytes(32), "link", "", 1, circle=street.circle)
    await street.enter(deputy=ben.keyring.id)
    await street.remove(mal)
    await copy(mal, ana)
    with pytest.raises(ApiError, match="revoked"):
        await FriendLinks.of(mal).use(link.id, STRANGER)

    await copy(ben, ana)
    new = await street.write(ben, type="circle", continues=street.circle, add=[ana.keyring.id])
    with pytest.raises(ApiError, match="Send them a link"):
        await ben.groups.invite(street.group, [STRANGER])
    for circle in street.circle, new:
        assert (await CircleLinks.of(ben).describe(circle)).id == new
    await copy(ana, ben)
    with pytest.raises(ApiError, match="Only the steward"):
        await CircleLinks.of(ana).describe(new)


@contextmanager
def work_on_posts() -> Iterator[list[str]]:
    """List each decryption of a post, each judgement of one, and each vain trial of a new key."""
    work: list[str] = []

    def counting(owner: object, name: str, counts: Callable[..., object]) -> Any:
        real = getattr(owner, name)

        def call(*args: Any) -> Any:
            result = real(*args)
            if counts(result, *args):
                work.append(name)
            return result

        return mocked.object(owner, name, call)

    with (
        counting(
            Opener, "open", lambda opened, *_: opened and opened.content.value["type"] == "post"
        ),
        counting(Rules, "visibility", lambda *args: args[-1] == "post"),
        counting(new_keys, "unbox2", lambda unboxed, *_: unboxed is None),
    ):
        yield work


async def rebuild(peer: Service, *names: str) -> None:
    await asyncio.wrap_future(peer.store.rebuild(names))
    await asyncio.wrap_future(peer.store.wait_folded(*names))
    await settle(peer)


@in_street
async def test_new_keys_and_rebuilt_polls_leave_the_chat_alone(street: Street) -> None:
    ana, ben = street.ana, await street.member("ben")
    await street.enter(remove=[STRANGER], until={STRANGER: 0})  # a run judges everything once
    await street.write(ana, type="poll")
    for size in 20, 100:
        await street.chatter(size)
        await copy(ben, ana)
        gone = generate_identity(bytes([size]) * 32).id
        with work_on_posts() as work:
            await street.enter(add=[gone])
            await street.enter(remove=[gone], until={gone: 0})
            assert await ana.groups.keys.change(street.group)
            second = await ana.groups.create(feeds=[ben.keyring.id])
            await copy(ben, ana)
            await ben.groups.accept(second.id)
            await ben.groups.keys.switch(street.group)
            await copy(ana, ben)
            await rebuild(ben, "polls_private")
        assert (work.count("open"), work.count("visibility")) == (0, 0)
        assert work.count("unbox2") < 20
        assert len(ben.store.extra_views[PRIVATE_FILE].read("SELECT 1 FROM polls_private")) == 1
        assert ben.groups.memberships.members(second.id) == (ana.keyring.id, ben.keyring.id)


@in_street
async def test_a_typed_view_is_rebuilt_with_or_without_the_gate(street: Street) -> None:
    ana = street.ana
    views = ana.store.extra_views[PRIVATE_FILE]
    post = await street.write(ana, text="first")
    await street.write(ana, type="tombstone", target=post)
    await settle(ana)
    tables = "private_revisions", "group_messages"
    before = [views.read(f"SELECT * FROM {table}") for table in tables]
    assert all(before)
    ana.store.hold_folding()
    for emptied in [], [ACCESS]:
        await asyncio.wrap_future(ana.store.rebuild(["private_revisions", *emptied]))
        await asyncio.wrap_future(ana.store.wait_folded("private_revisions"))
        assert [views.read(f"SELECT * FROM {table}") for table in tables] == before


@in_street
async def test_a_key_is_tried_on_what_its_copy_has_opened(street: Street) -> None:
    ana = street.ana
    await street.chatter(5)
    key = ana.groups.memberships.joined()[street.group].group.recipient
    every = [*range(1, ana.store.log.last_no + 1)]
    held: Any = {(street.group, ""): key, ("another group", "hash"): key}
    assert new_keys.find_opened(ana.store, held, {key}) == every
    with mocked.multiple(new_keys, EXACT_MAX=1, STRETCH_ROWS=3):
        assert new_keys.find_opened(ana.store, held, {key}) == [1, 2, *every[3::3]]


@in_street
async def test_rebuilt_groups_get_what_is_under_later_keys(street: Street) -> None:
    ana = street.ana
    late = generate_identity(bytes([254]) * 32).id
    async with street.open_peer("ben", listens=False) as ben:
        ben.shell.lift_guard()
        with mocked.object(street, "open", return_value=ben):
            await street.member("ben")
        await street.enter(remove=[STRANGER], until={STRANGER: 0})
        assert await ana.groups.keys.change(street.group)
        await ana.groups.invite(street.group, [late])
        await copy(ben, ana)
    with mocked.object(tables.GroupsView, "version", 0):
        ben = await street.open("ben", identity=ben.keyring.identity)
        await settle(ben)
    assert tables.additions_of(ben.store.extra_views[PRIVATE_FILE], street.group, late, 1)


@in_street
async def test_visibilities_are_corrected_when_a_deleted_feed_returns(street: Street) -> None:
    ana, ben, cy = street.ana, await street.member("ben"), await street.applicant("cy")
    await street.enter(remove=[STRANGER], until={STRANGER: 0})
    assert await ana.groups.keys.change(street.group)
    await street.write(cy, text="waiting")
    await copy(ben, ana, cy)
    assert not chat(ben)
    await ben.peer_for("").storage.cut(ana.keyring.id, 1)
    await street.enter(add=[cy.keyring.id])
    await copy(ben, ana)
    assert chat(ben) == {"waiting"}
