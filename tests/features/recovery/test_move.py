"""A move takes over what was previewed, once, and keeps private what was private."""

import asyncio
import time
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.invites.friend_links import FriendLinks
from lichen.features.recovery.api.move import PreviewMove
from lichen.features.recovery.move import preview_move
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedState
from lichen.feed.moves import Move, parse_move
from lichen.node.errors import ApiError
from lichen.node.recovery import move_state
from lichen.store.errors import StoreWriteFailed
from lichen.store.local import Local
from lichen.store.log import LogWriter

pytestmark = pytest.mark.slow


ANA, BO, CY, DI = (generate_identity(bytes([number]) * 32).id for number in range(1, 5))
CANARIES = ("Secret name", "secretword", "Secret reason", "Secret group", CY, DI)


def follow(feed: str, **more: Any) -> dict[str, Any]:
    return {"type": "contact", "contact": feed, "following": True, "blocking": False, **more}


async def move(call: Any, **choices: Any) -> Any:
    preview = await call("lichen.previewMove", choices)
    seen = {name: preview[name] for name in ("sequence", "digest")}
    return await call("lichen.move", choices | seen)


def public(site: Any) -> list[Any]:
    return [content for content in site.own_messages() if isinstance(content, dict) and content]


@pytest.mark.main_path("recovery")
def test_everything_is_taken_over_and_private_things_stay_private(visit: Any) -> None:
    async def scene(site: Any) -> None:
        old, image = site.own, {"link": await site.service.blobs.add(b"picture"), "size": 7}
        await site.call("social.setProfile", {"name": "First", "description": "Gone"})
        await site.call("social.setProfile", {"name": "Mia", "description": None, "image": image})
        block = {"type": "contact", "contact": BO, "following": False, "blocking": True}
        await site.service.publish([follow(ANA), follow(CY), {**block, "reason": "Spam"}])
        hidden = {**block, "contact": CY, "reason": "Secret reason", "recps": [old]}
        await site.service.publish([hidden, follow(DI, recps=[old]), follow(old)])
        for channel, is_on in ("moss", True), ("left", True), ("left", False):
            await site.call("social.subscribe", {"channel": channel, "subscribed": is_on})
        await site.call("social.setName", {"id": BO, "name": "Bo"})
        await site.call("social.setPrivateName", {"id": ANA, "name": "Secret name"})
        await site.call("moderation.mute", {"word": "secretword"})
        posts = await site.service.publish([{"type": "post", "text": "hello"}] * 30)
        await site.call("bookmarks.set", {"id": posts[0].key})
        await site.call("groups.create", {"name": "Secret group"})
        await site.call("circles.create", {"name": "Choir"})
        last = site.service.store.log.received(old)
        directory = site.service.home.directory

        result = await move(site.call)
        staged = b"".join(file.read_bytes() for file in (directory / "next-identity").iterdir())
        await site.reopen()

        new = site.own
        peer = site.service.peer_for("")
        claim, *rest = public(site)
        assert parse_move(new, claim) == Move(old, result["new"], is_signed=True)
        assert rest == [
            {"type": "about", "about": new, "name": "Mia"},
            {"type": "about", "about": new, "image": image},
            follow(ANA),
            {**block, "reason": "Spam"},
            {"type": "channel", "channel": "moss", "subscribed": True},
            {"type": "about", "about": BO, "name": "Bo"},
        ]
        assert peer.relations() == {ANA: 1, BO: -1, CY: -1, DI: 1}
        await site.receive()
        assert peer.private_names() == {ANA: "Secret name"}
        assert list(peer.private.facts.all("moderation-word")) == ["secretword"]
        assert peer.private.facts.get("lichen-earlier-keys", "")
        await site.call("bookmarks.set", {"id": posts[1].key})
        order = peer.private.facts.all("bookmark")
        assert order[posts[0].key] < order[posts[1].key]
        assert site.service.store.log.received(old) == last
        assert (await site.call("lichen.lastMove"))["tasks"] == []
        tasks = (await site.call("lichen.lastMove", {"private": True}))["tasks"]
        assert sorted(task["name"] for task in tasks) == ["Choir", "Secret group"]
        stored = staged + b"".join(file.read_bytes() for file in directory.glob("local.db*"))
        assert [canary for canary in CANARIES if canary.encode() in stored] == []

    visit(scene)


def test_only_the_previewed_state_is_published(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.service.publish([follow(ANA), follow(BO)])
        preview = await site.call("lichen.previewMove")
        await site.service.publish([follow(CY), follow(ANA, following=False)])
        choices = {"digest": preview["digest"], "claim": False}
        with pytest.raises(ApiError, match="changed since the preview"):
            await site.call("lichen.move", choices)
        choices["sequence"] = preview["sequence"]
        with pytest.raises(ApiError, match="no entry typo"):
            await site.call("lichen.move", {**choices, "without": ["typo"]})
        old = (await site.call("lichen.move", {**choices, "without": [BO]}))["old"]
        await site.reopen()
        assert public(site) == [follow(ANA)]
        for _ in range(2):
            assert (await site.call("lichen.claimMove"))["isClaimed"]
        assert [parse_move(site.own, content) for content in public(site)[1:]] == [
            Move(old, site.own, is_signed=True)
        ]
        log = site.service.store.log
        await site.call("social.delete", {"id": log.at(site.own, log.received(site.own)).key})
        assert not (await site.call("lichen.lastMove"))["isClaimed"]

    visit(scene)


def test_a_date_undoes_what_a_thief_wrote_even_if_later_messages_are_backdated(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        written = (
            (follow(ANA), 1000.0),
            (follow(ANA, following=False), 3000.0),
            (follow(BO), 1500.0),
        )
        for content, at_ms in written:
            (text,) = await service.groups.seal([content])
            await asyncio.wrap_future(
                service.store.publish([text], service.keyring.identity, at_ms)
            )
        old = (await move(site.call, asOfMs=2000, claim=False))["old"]
        await site.reopen()
        assert public(site) == [follow(ANA)]
        assert site.service.keyring.earlier == {old: 1}

    visit(scene)


def test_an_old_message_with_a_future_date_does_not_end_the_feed(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        future_ms = time.time() * 1000 + 3e9
        block = {"type": "contact", "contact": CY, "blocking": True, "recps": [site.own]}
        written = (
            (follow(ANA), future_ms),
            (follow(BO), future_ms + 1000),
            (block, 1500.0),
            (follow(ANA, following=False), future_ms),
            (follow(BO, following=False), 3000.0),
        )
        for content, at_ms in written:
            texts = await service.groups.seal([content])
            await asyncio.wrap_future(service.store.publish(texts, service.keyring.identity, at_ms))
        preview = await preview_move(service, PreviewMove(as_of_ms=2000))
        assert [(entry.kind, entry.subject) for entry in preview.entries] == [
            ("block", CY), ("follow", BO), ("follow", ANA),
        ]  # fmt: skip
        old = (await move(site.call, asOfMs=2000))["old"]
        await site.reopen()
        assert site.service.keyring.earlier == {old: 3}

    visit(scene)


def test_a_forked_and_guarded_feed_moves_and_its_settings_are_left_behind(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        local = site.service.store.local
        first, _ = await service.publish([follow(ANA), follow(BO)])
        await FriendLinks.of(service).add(bytes(32), "link", "", 7)
        service.shell.copies.save(ANA, 2)
        room = {"id": CY, "address": f"net:127.0.0.1:1~shs:{CY[1:-8]}", "aliases": {"me": "link"}}
        local.set_setting("rooms", [room])
        local.set_setting("mirror.choices", {"feeds": [DI], "is_daily": True})
        (service.home.directory / "onion.key").write_text("key")
        await asyncio.wrap_future(local.save_guard(is_guarded=True))
        identity = service.keyring.identity
        feed_state = FeedState(1, first.key)
        await service.context.ingest(
            [service.format.create(b'{"type":"post"}', identity, feed_state, 1)]
        )
        await site.reopen()
        assert site.service.store.pause.reason == "fork"

        assert [task["kind"] for task in (await move(site.call, private=True))["tasks"]] == ["room"]
        await site.reopen()
        service = site.service
        await site.call("publish", {"type": "post", "text": "Here again"})
        assert (FriendLinks.of(service).issued, service.shell.copies.count(1)) == ({}, 0)
        assert service.rooms.joined[CY].aliases == {}
        assert service.store.local.setting("mirror.choices") == {"feeds": [DI], "is_daily": False}
        assert not (service.home.directory / "onion.key").exists()

    visit(scene)


@pytest.mark.parametrize("step", [(LogWriter, "append"), (Local, "set_setting")])
def test_the_plan_is_published_once_after_a_failed_write(
    visit: Any, monkeypatch: pytest.MonkeyPatch, step: tuple[type, str]
) -> None:
    works = getattr(*step)

    def fail(self: object, first: object, *rest: object, **kwargs: object) -> Any:
        if isinstance(first, str) and first != move_state.PLAN:
            return works(self, first, *rest, **kwargs)
        raise StoreWriteFailed("disk full")

    async def stage(site: Any) -> None:
        await site.service.publish([follow(ANA)])
        await move(site.call, claim=False)

    async def check(site: Any) -> None:
        assert public(site) == [follow(ANA)]
        assert site.service.store.local.setting(move_state.PLAN) is None

    visit(stage)
    with monkeypatch.context() as patch:
        patch.setattr(*step, fail)
        with pytest.raises(ApiError, match="disk full"):
            visit(check)
    visit(check)


def test_an_entry_that_cannot_be_published_is_refused_before_the_key_changes(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for size in range(7900, 7700, -10):  # it fits only because the first message is shorter
            about = {"type": "about", "about": site.own, "description": "x" * size}
            try:
                await site.service.publish([about])
            except ApiError:
                continue
            break
        with pytest.raises(ApiError, match="description cannot be published"):
            await move(site.call)
        await move(site.call, without=["description"])

    visit(scene)


def test_thousands_of_follows_move(visit: Any) -> None:
    feeds = [generate_identity(number.to_bytes(32)).id for number in range(2000)]

    async def scene(site: Any) -> None:
        await site.service.publish([follow(feed) for feed in feeds])
        await move(site.call)
        await site.reopen()
        assert site.service.peer_for("").relations() == dict.fromkeys(feeds, 1)

    visit(scene)


def test_after_a_loss_the_old_feed_comes_from_a_friend_and_is_taken_over_once(
    open_peer: Any, link_up: Any, until: Any
) -> None:
    async def scene() -> None:
        async with open_peer("friend") as friend:
            async with open_peer("old") as lost:
                old = lost.keyring.id
                about = {"type": "about", "about": old, "name": "Old", "description": "Baker"}
                await lost.publish([about, follow(ANA), follow(BO), follow(CY, recps=[old])])
                await friend.publish([follow(old)])
                await link_up(lost, friend)
                await until(lambda: friend.store.log.received(old) == 4)
            async with open_peer("new") as new:
                call = OfflineClient(new).call
                await call("social.setProfile", {"name": "New"})
                await new.publish([follow(BO, following=False)])
                with pytest.raises(ApiError, match="not the id"):
                    await move(call, lost="Mia")
                with pytest.raises(ApiError, match="No message of your old identity"):
                    await move(call, lost=f" {old} ")
            async with open_peer("new") as new:  # it follows nobody who follows the old feed
                call = OfflineClient(new).call
                own = new.keyring.id
                await link_up(new, friend)
                await until(lambda: new.store.log.audited(old) == 4)
                for _ in range(2):
                    result = await move(call, lost=old)
                    assert new.store.log.received(own) == 2 + 4
                assert parse_move(own, result["claim"]) == Move(old, own, is_signed=False)
                assert new.peer_for("").relations() == {ANA: 1, BO: -2}
                assert await call("social.name", own) == "New"

    asyncio.run(scene())


def test_a_public_follow_stays_public_after_a_private_block_has_ended(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("social.follow", ANA)
        await site.call("moderation.block", {"id": ANA, "private": True})
        await site.call("moderation.unblock", {"id": ANA})
        (entry,) = (await site.call("lichen.previewMove", {}))["entries"]
        assert (entry["kind"], entry["subject"], entry["isPrivate"]) == ("follow", ANA, False)

    visit(scene)


def test_an_empty_object_is_not_taken_over(visit: Any) -> None:
    async def scene(site: Any) -> None:
        image = {"link": await site.service.blobs.add(b"picture")}
        about = {"type": "about", "about": site.own, "image": image | {"crop": {}}}
        await site.call("publish", about)
        await move(site.call)
        await site.reopen()
        assert public(site)[-1] == {"type": "about", "about": site.own, "image": image}

    visit(scene)
