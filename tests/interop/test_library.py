"""The same program against Lichen and against real JavaScript servers."""

import asyncio
import os
from contextlib import closing
from pathlib import Path

import pytest
from accounts import Account
from scenes import MakePeer

from lichen import Peer, connect
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.feed.refs import blob_id_from_bytes, msg_id_from_bytes
from lichen.library import CallError, Client, MissingMethodError, NotFoundError, blocking
from lichen.library.values import parse_message

pytestmark = pytest.mark.slow


POST = {"type": "post", "text": "Grüße 🌿"}


async def use_messages(ssb: Client) -> None:
    own, root = await ssb.whoami(), await ssb.publish(POST)
    assert (root.author, root.content, root.is_private) == (own, POST, False)
    assert await ssb.get(root.key) == root
    vote = {"type": "vote", "vote": {"link": root.key, "value": 1}}
    keys = await ssb.publish_many([vote, {**POST, "root": root.key}])
    for stream, expected in (
        (ssb.messages(after_ms=root.received_ms), keys),
        (ssb.messages("post"), [root.key, keys[1]]),
        (ssb.messages("post", reverse=True, limit=1), keys[1:]),
        (ssb.feed(own, after=1, limit=1), keys[:1]),
        (ssb.links(root.key, rel="vote"), keys[:1]),
    ):
        assert [message.key async for message in stream] == expected
    async with ssb.messages("post", after_ms=root.received_ms, live=True) as live:
        assert (await anext(live)).key == keys[1]
        assert (await ssb.publish(POST)).key == (await anext(live)).key
    async with ssb.feed(own, after=3, live=True) as live:
        assert (await anext(live)).sequence == 4
        assert (await ssb.publish(POST)).key == (await anext(live)).key
    key = (await ssb.publish({**POST, "recps": [own]})).key
    sealed, opened = await ssb.get(key), await ssb.get(key, private=True)
    assert (sealed.is_private, sealed.content) == (True, {})
    assert (opened.is_private, opened.content["text"]) == (True, POST["text"])
    assert await ssb.messages(reverse=True, limit=1).collect() == [sealed]
    assert await ssb.messages(reverse=True, limit=1, private=True).collect() == [opened]
    assert (await ssb.messages("post").collect())[-1] == sealed
    assert (await ssb.messages("post", private=True).collect())[-1] == opened


async def use_the_rest(ssb: Client) -> None:
    assert (await ssb.manifest())["blobs.add"] == "sink"
    for data in (b"", os.urandom(1 << 17), os.urandom(100_000)):
        assert await ssb.get_blob(await ssb.add_blob(data)) == data
    async with ssb.duplex("gossip.ping", {"timeout": 60_000}, timeout_s=60) as ping:
        await ping.send(1)
        assert isinstance(await anext(ping), int | float)
    with pytest.raises(NotFoundError):
        await ssb.get(msg_id_from_bytes(bytes(32)))
    with pytest.raises(NotFoundError):
        await ssb.get_blob(blob_id_from_bytes(bytes(32)))
    with pytest.raises(MissingMethodError):
        await ssb.source("no.such").collect()
    with pytest.raises(CallError, match="type"):
        await ssb.publish({"type": "x"})


def test_lichen(tmp_path: Path) -> None:
    with blocking.open_peer(tmp_path) as peer:
        peer.run(use_messages)
        peer.run(use_the_rest)


@pytest.mark.needs("js-programs")
def test_ssb_server(tmp_path: Path) -> None:
    async def scene(folder: Path) -> None:
        while not (folder / "socket").exists():  # noqa: ASYNC110
            await asyncio.sleep(0.05)
        async with connect(folder) as ssb:
            await use_messages(ssb)
        (folder / "socket").unlink()  # now by TCP
        async with connect(folder) as ssb, Peer(tmp_path / "lichen") as peer:
            await use_the_rest(ssb)
            unfollowed = await peer.publish({"type": "note"})
            await ssb.call("add", unfollowed.value)
            assert [message.key async for message in ssb.feed(peer.id)] == [unfollowed.key]
            own, last = await ssb.whoami(), await ssb.publish(POST)
            request = {"id": own, "seq": last.sequence + 1, "live": True, "keys": False}
            async with ssb.source("createHistoryStream", request) as bare:  # as other keys get it
                assert (await ssb.publish(POST)).key == parse_message(await anext(bare)).key
            await peer.follow(await ssb.whoami())
            await ssb.dial(peer.address)
            assert (await anext(peer.messages("post", live=True))).content == POST

    secret = encode_secret_file(generate_identity(os.urandom(32)))
    with closing(Account(tmp_path, secret)) as account:
        account.start_ssb_server()
        asyncio.run(scene(account.folder))


def test_stranger_reads_from_ssb_db2(make_peer: MakePeer) -> None:
    server = make_peer("modern")
    server.publish(POST)
    blob = server.add_blob(bytes(1 << 16))
    with blocking.connect(server.address) as ssb:
        assert next(ssb.feed(server.feed)).content == POST
        assert ssb.has_blob(blob)
        assert ssb.get_blob(blob) == bytes(1 << 16)
        with pytest.raises(MissingMethodError):
            ssb.publish(POST)
