"""Edits, deletions and reactions in a private group count only in that group."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.groups import api
from lichen.node.errors import ApiError

Visit = Callable[[Any], None]


async def read(site: Any, group: str) -> list[Any]:
    threads = api.ListThreads(group).stream(OfflineClient(site.service))
    return [post async for thread in threads for post in thread.messages]


def test_changes_count_only_with_the_key_of_the_same_group(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2)
        peer = site.service.peer_for("")
        here = anna.group
        elsewhere = bert.group
        key = anna.say("heron")
        anna.say("crane", type="edit", original=key)
        anna.invite(site.own)
        bert.invite(site.own)
        like = {"type": "vote", "vote": {"link": key, "value": 1}}
        changes = (like, {"type": "drop-content-request", "hash": key})
        anna.group = elsewhere
        for change in changes:
            anna.say(**change)
        anna.group = bert.group = here
        for change in changes:
            bert.say(**change)
        await site.receive(anna.writer, bert.writer)
        for group in (here, elsewhere):  # the keys arrive after the messages
            await peer.groups.accept(group.id)
        await site.receive()
        (post,) = await read(site, here.id)
        assert (post.text, post.edited, post.reactions) == ("crane", True, {"": [bert.id]})
        assert await read(site, elsewhere.id) == []
        assert [listed["unread"] for listed in await site.call("groups.list")] == [1, 0]

        anna.say(**changes[1])
        whispered = anna.whisper(site.own, "It only names the group")
        await site.receive(anna.writer)
        last = (await site.call("groups.list"))[0]["last"]
        assert (last["text"], last["deleted"]) == ("", True)
        with pytest.raises(ApiError, match="not in this group"):
            await site.call("social.vote", {"id": whispered, "allowPrivate": True})

    visit(scene)


def test_own_changes_go_to_the_group_until_it_is_left(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        group = (await site.call("groups.create", {"name": "Kin"}))["id"]
        key = (await site.call("groups.write", {"group": group, "text": "heron"}))["message"]["key"]
        for method in ("social.edit", "social.vote"):
            done = await site.call(method, {"id": key, "text": "crane", "allowPrivate": True})
            assert site.service.peer_for("").private.get(done["message"]["key"]).group == group
        with pytest.raises(ApiError, match="too long"):
            await site.call("social.edit", {"id": key, "text": "x" * 8000, "dryRun": True})
        await site.call("groups.leave", {"group": group})
        count = len(site.own_messages())
        for method in ("social.edit", "social.vote", "social.delete"):
            with pytest.raises(ApiError, match="no longer in this group"):
                await site.call(method, {"id": key, "text": "stork", "allowPrivate": True})
        assert len(site.own_messages()) == count
        (post,) = await read(site, group)
        assert (post.text, post.reactions) == ("crane", {"": [site.own]})

    visit(scene)
