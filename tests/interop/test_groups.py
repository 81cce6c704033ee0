"""Private groups with ssb-tribes: each side creates one, invites the other, and both post.

Lichen runs in the process of the test here, so that groups are made as its apps make them.
"""

import asyncio
import functools
import json
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from peers import JsPeer
from scenes import MakePeer

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.identity import generate_identity
from lichen.node.interface.peer import Peer
from lichen.node.runtime.home import Home, Settings, make_private_directory, write_secret
from lichen.node.runtime.service import Service
from lichen.sdk import delete_private, edit_private, react_privately

pytestmark = pytest.mark.slow


WAIT_S_MAX = 60
ME = generate_identity(b"\7" * 32)


def in_loop(test: Callable[..., Any]) -> Callable[..., None]:
    """Run a test in a loop of its own."""

    @functools.wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        asyncio.run(test(*args, **kwargs))

    return run


@asynccontextmanager
async def open_lichen(directory: Path) -> AsyncIterator[Service]:
    """Run a peer of ours that may publish at once."""
    home = Home(directory)
    if not home.secret.exists():
        make_private_directory(directory)
        write_secret(home, ME)
    service = Service(
        home, Settings(port=0, host="127.0.0.1", has_lan=False), all_apps(), LOCAL_API
    )
    await service.open(is_online=True)
    try:
        await service.listen()
        service.shell.lift_guard()
        yield service
    finally:
        await service.close()


async def until(is_so: Callable[[], Any]) -> Any:
    """Poll a condition in a thread until it is true, and return its value."""
    deadline = time.monotonic() + WAIT_S_MAX
    while not (outcome := await asyncio.to_thread(is_so)):
        assert time.monotonic() < deadline, f"in vain: {is_so}"
        await asyncio.sleep(0.05)
    return outcome


async def meet(service: Service, other: JsPeer) -> Peer:
    """Let both follow each other and connect."""
    await asyncio.to_thread(other.follow, service.keyring.id)
    await service.publish([{"type": "contact", "contact": other.feed, "following": True}])
    assert service.listeners is not None
    await asyncio.to_thread(other.connect, service.listeners.addresses()[0])
    return service.peer_for("")


def post(text: str) -> dict[str, Any]:
    return {"type": "post", "text": text}


def read(peer: Peer, key: Any) -> str | None:
    """Return the text of a private message, None if it is not here or cannot be opened."""
    opened = peer.private.get(key)
    return None if opened is None else str(opened.content.get("text"))


async def talk(peer: Peer, other: JsPeer, group: str) -> None:
    """Let both write to a group, and read what the other wrote and changed."""
    their_key = await asyncio.to_thread(other.call, "publishTo", group, post("from JavaScript"))
    ours = await peer.groups.publish(post("from Lichen: Grüße"), group)
    await until(lambda: read(peer, their_key) == "from JavaScript")

    def is_read() -> bool:
        if other.received(peer.id) < ours.sequence:
            return False
        content = other.call("open", ours.key)
        return isinstance(content, dict) and content["text"] == "from Lichen: Grüße"

    await until(is_read)
    content = other.call("open", ours.key)
    assert content["recps"] == [group]
    vote = {"type": "vote", "vote": {"link": ours.key, "value": 1, "expression": "Like"}}
    await asyncio.to_thread(other.call, "publishTo", group, vote)
    await until(lambda: peer.private.reactions([ours.key]) == {ours.key: {"": [other.feed]}})
    changes: list[Any] = [
        await react_privately(peer, their_key, "🌱"),
        await edit_private(peer, ours.key, "changed"),
        await delete_private(peer, ours.key),
    ]
    await until(lambda: other.received(peer.id) == peer.log.received(peer.id))
    types = [other.call("open", change.message["key"])["type"] for change in changes]
    assert types == ["vote", "edit", "drop-content-request"]
    assert other.call("open", ours.key) == content
    assert set(other.call("members", group)) == {peer.id, other.feed}
    assert set((await until(lambda: peer.groups.get(group))).members) == {peer.id, other.feed}


@in_loop
async def test_a_javascript_peer_joins_a_group_of_ours(make_peer: MakePeer, tmp_path: Path) -> None:
    other = await asyncio.to_thread(make_peer, "tribes")
    async with open_lichen(tmp_path / "ours") as service:
        peer = await meet(service, other)
        group = await peer.groups.create(lambda _root: post("before you came"), [other.feed], "hi")
        await until(lambda: other.call("groups") == [group.id])
        await peer.groups.invite(group.id, [other.feed], "once more")
        await talk(peer, other, group.id)
        await asyncio.to_thread(other.call, "leave", group.id)
        await until(lambda: peer.groups.all()[0].members == (peer.id,))


@pytest.mark.main_path("interop")
@in_loop
async def test_we_join_a_group_of_a_javascript_peer(make_peer: MakePeer, tmp_path: Path) -> None:
    other = await asyncio.to_thread(make_peer, "tribes")
    async with open_lichen(tmp_path / "ours") as service:
        peer = await meet(service, other)
        group = await asyncio.to_thread(other.call, "createGroup")
        before = await asyncio.to_thread(other.call, "publishTo", group, post("before you came"))
        await asyncio.to_thread(other.call, "invite", group, [peer.id], "welcome")
        [invitation] = await until(peer.groups.invitations)
        assert (invitation.id, invitation.text) == (group, "welcome")
        assert read(peer, before) is None
        await peer.groups.accept(group)
        await until(lambda: read(peer, before) == "before you came")
        await talk(peer, other, group)
        await peer.groups.leave(group)
        await until(lambda: other.call("members", group) == [other.feed])


@in_loop
async def test_a_javascript_peer_finds_our_group_in_our_feed_alone(
    make_peer: MakePeer, tmp_path: Path
) -> None:
    async with open_lichen(tmp_path / "ours") as service:
        peer = service.peer_for("")
        group = await peer.groups.create()
        our_post = await peer.groups.publish(post("still here"), group.id)
        feed = service.store.log.run(peer.id, 1, our_post.sequence, 1 << 20)
        lines = [
            json.dumps({"key": message.key, "value": json.loads(message.data)}) for message in feed
        ]
    file = tmp_path / "feed.jsonl"
    home = tmp_path / "0-tribes"
    file.write_text("".join(f"{line}\n" for line in lines))
    make_private_directory(home)
    write_secret(Home(home), ME)
    restored = await asyncio.to_thread(make_peer, "tribes")
    assert restored.feed == ME.id
    await asyncio.to_thread(restored.load, file)
    await until(lambda: restored.call("groups") == [group.id])
    content = await until(
        lambda: isinstance(opened := restored.call("open", our_post.key), dict) and opened
    )
    assert content["text"] == "still here"
