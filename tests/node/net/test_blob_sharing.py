"""Which files a real peer serves to strangers, and which private files it retains."""

import asyncio
import os
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.feed.message import BlobId
from lichen.gossip.events import DisclosureChanged
from lichen.node.attachments.files import attach, share_files
from lichen.node.interface.page import Upload
from lichen.node.net import blob_quota
from lichen.node.net.blobs import ADDED, OPENED, SENT, SORTED
from lichen.node.private.memberships import Memberships
from lichen.node.runtime.service import Service
from lichen.store.schema import delete_database
from lichen.store.views.private import PRIVATE_FILE

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., AbstractAsyncContextManager[Service]]


async def follow(follower: Service, followed: Service, **more: bool) -> None:
    await follower.publish(
        [{"type": "contact", "contact": followed.keyring.id, "following": True, **more}]
    )


async def send(service: Service, to: Service | None = None, *, is_draft: bool = False) -> BlobId:
    """Write a message with a file, a public one if it is for nobody; return the blob."""
    peer = service.peer_for("")
    attachment = await attach(peer, Upload("a.txt", os.urandom(1000)), is_private=to is not None)
    if not is_draft:
        recps: dict[str, Any] = {} if to is None else {"recps": [peer.id, to.keyring.id]}
        await peer.publish([{"type": "post", "text": attachment.markdown(), **recps}])
        share_files(peer.blobs, attachment.markdown())
    return BlobId(attachment.link.partition("?")[0])


async def given(asker: Service, holder: Service, blobs: dict[str, BlobId]) -> set[str]:
    answers = await asker.shell.relays.ask(holder.keyring.id, ("blobs", "has"), [*blobs.values()])
    assert isinstance(answers, list)
    return {name for name, has in zip(blobs, answers, strict=True) if has}


def test_what_a_stranger_gets_in_this_run_and_the_next(
    open_peer: OpenPeer, link_up: Any, until: Any
) -> None:
    public = {"public", "added", "mirrored", "for the stranger"}

    async def run() -> None:
        async with open_peer("stranger") as stranger:

            async def gets(expected: set[str]) -> None:
                async def is_so() -> bool:
                    return await given(stranger, anna, blobs) == expected

                await until(is_so)

            async with open_peer("anna") as anna:
                await link_up(stranger, anna)
                blobs = {
                    "public": await send(anna),
                    "private": await send(anna, anna),
                    "for the stranger": await send(anna, stranger),
                    "draft": await send(anna, is_draft=True),
                    "added": await anna.blobs.add(b"added"),
                    "mirrored": anna.store.blobs.add(b"mirrored", 100),
                    "seen": anna.store.blobs.add(b"seen", 100),
                }
                anna.peer_for("test").replication.hold_blobs({blobs["mirrored"]})
                assert await given(stranger, anna, blobs) == public
                await stranger.blobs.wait(blobs["public"])
            async with open_peer("anna") as anna:
                await link_up(stranger, anna)
                await gets(public)
                await OfflineClient(anna).call("lichen.saveSetting", "tell_strangers", True)
                assert await given(stranger, anna, blobs) == set(blobs)
            async with open_peer("anna") as anna:
                await link_up(stranger, anna)
                assert await given(stranger, anna, blobs) == set(blobs)
                assert await OfflineClient(anna).call("lichen.tellStrangers", False) is False
                await gets(public)

    asyncio.run(run())


def test_files_reach_an_absent_friend_through_a_pub(
    open_peer: OpenPeer, link_up: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("pub") as pub, open_peer("bert") as bert:
            pub.shell.deliver(DisclosureChanged(offers_all=True))
            async with open_peer("anna") as anna:
                for member in (anna, bert):
                    await follow(pub, member)
                    await follow(member, pub)
                blobs = [await send(anna), await send(anna, bert)]
                await link_up(anna, pub)
                await until(lambda: all(map(pub.blobs.size, blobs)))
            await link_up(bert, pub)
            for blob in blobs:
                await bert.blobs.wait(blob)

    asyncio.run(run())


def test_unopened_private_files_of_people_one_does_not_follow_are_evicted(
    open_peer: OpenPeer, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(blob_quota, "OTHERS_SHARE", 0.0)

    async def run() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert, open_peer("far") as far:
            await follow(anna, bert)
            await follow(bert, far)
            own, friends = await send(anna, far), await send(bert, anna)
            opened, unopened = await send(far, anna), await send(far, anna)
            await link_up(anna, bert)
            await link_up(anna, far)
            await until(lambda: anna.store.log.received(far.keyring.id) == 2)
            await until(lambda: anna.store.log.received(bert.keyring.id) == 2)
            for blob in (friends, opened, unopened):
                await anna.blobs.wait(blob)
            await anna.peer_for("").private.folded()
            assert await anna.blobs.read(opened)
            await anna.blob_quota.change(1)
            assert set(anna.store.blobs.sizes()) == {own, friends, opened}
            await follow(anna, bert, following=False, blocking=True)
            await until(lambda: set(anna.store.blobs.sizes()) == {own, opened})

    asyncio.run(run())


def test_private_files_of_an_earlier_release_are_kept_and_not_given_away(
    open_peer: OpenPeer, link_up: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(blob_quota, "OTHERS_SHARE", 0.0)

    async def run() -> None:
        async with open_peer("far") as far:
            async with open_peer("anna") as anna:
                await follow(anna, far)
                await link_up(anna, far)
                earlier = await send(far, anna)
                await anna.blobs.wait(earlier)
                await until(lambda: anna.store.log.received(far.keyring.id) == 1)
                await follow(anna, far, following=False)
                blobs = {"private": await send(anna, anna), "added": await anna.blobs.add(b"x")}
                anna.blobs.set_mark(blobs["private"], ADDED)
                anna.store.local.set_setting(SORTED, None)
            async with open_peer("anna") as anna, open_peer("stranger") as stranger:
                await until(lambda: not anna.blobs.earlier)
                await link_up(stranger, anna)
                assert await given(stranger, anna, blobs) == {"added"}
                await anna.blob_quota.change(1)
                assert set(anna.store.blobs.sizes()) == {earlier, *blobs.values()}
                await anna.blobs.remove(earlier)
                assert anna.store.local.setting(OPENED + earlier) is None

    asyncio.run(run())


def test_files_of_an_earlier_release_are_not_sorted_before_old_group_messages_are_read(
    open_peer: OpenPeer, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    may_read = asyncio.Event()
    read_old = Memberships._refold_for_new_keys

    async def read_when_allowed(memberships: Memberships) -> None:
        await may_read.wait()
        await read_old(memberships)

    async def run() -> None:
        async with open_peer("anna") as anna:
            group = await anna.groups.create()
            blob = await anna.blobs.add(b"for the group")
            await anna.publish([{"type": "post", "text": blob, "recps": [group.id]}])
            anna.store.local.set_setting(SORTED, None)
        delete_database(anna.home.directory / PRIVATE_FILE)
        monkeypatch.setattr(Memberships, "_refold_for_new_keys", read_when_allowed)
        async with open_peer("anna") as anna:
            is_sorted_early = await anna.blob_quota.sort_earlier()
            may_read.set()
            await until(lambda: not anna.blobs.earlier)
            assert anna.blobs.mark(blob) == SENT
            assert not is_sorted_early

    asyncio.run(run())
