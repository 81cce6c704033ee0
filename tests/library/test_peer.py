"""An embedded peer, and the ways to connect to one."""

import asyncio
import os
import signal
import threading
from pathlib import Path

import pytest

from lichen import Peer, connect, library
from lichen.library import blocking
from lichen.node.logs import log
from lichen.node.runtime.home import Home
from lichen.system.permissions import is_exposed

pytestmark = pytest.mark.anyio
POST = {"type": "post", "text": "hello"}
KEY = bytes(range(32))


async def test_every_way_leads_to_the_peer(tmp_path: Path) -> None:
    async with Peer(tmp_path, network_key=KEY) as peer:
        socket = Home(tmp_path).socket
        for connection in (
            connect(tmp_path),
            connect(socket),
            connect(f"unix:{socket}~noauth"),
            connect(f' "{peer.address}"\n', secret=tmp_path / "secret", network_key=KEY),
        ):
            async with connection as ssb:
                assert (await ssb.publish(POST)).author == peer.id
        async with connect(peer.address, network_key=KEY) as stranger:
            assert [message.sequence async for message in stranger.feed(peer.id, after=2)] == [3, 4]
            with pytest.raises(library.MissingMethodError):
                await stranger.publish(POST)
            with pytest.raises(library.MissingMethodError, match=r"needs source\(\)") as caught:
                await stranger.call("createHistoryStream", {"id": peer.id})
            assert "source()" not in str(caught.value)
        with pytest.raises(library.ConnectError, match="network key"):
            await connect(peer.address).__aenter__()
        with pytest.raises(library.ConnectError, match="secret file"):
            await connect(peer.address, secret=tmp_path / "none").__aenter__()
    with pytest.raises(library.ConnectError, match="No server is running"):
        await connect(tmp_path).__aenter__()
    with pytest.raises(ValueError, match="empty"):
        await connect("").__aenter__()


async def test_key_of_another_server_gets_no_second_log(tmp_path: Path) -> None:
    for name in ("secret", "config"):
        (tmp_path / name).touch()
    with pytest.raises(library.StartError, match="fork"):
        await Peer(tmp_path).__aenter__()
    assert not (tmp_path / "log.db").exists()


async def test_folder_is_held_for_the_block_only(tmp_path: Path) -> None:
    peer = Peer(tmp_path)
    with pytest.raises(library.DisconnectedError, match="async with"):
        await peer.whoami()
    starting = asyncio.create_task(peer.__aenter__())
    await asyncio.sleep(0)
    starting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await starting
    async with peer:
        first = await peer.publish(POST)
        with pytest.raises(library.CallError):
            await peer.publish_many([POST, {"type": "x"}])
        with pytest.raises(library.StartError) as caught:
            await Peer(tmp_path).__aenter__()
        assert caught.value.name == "locked"
    async with peer:
        assert (await peer.publish(POST)).previous == first.key


async def test_process_stays_as_it_was(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], caplog: pytest.LogCaptureFixture
) -> None:
    handler = signal.getsignal(signal.SIGTERM)
    umask = os.umask(0o022)
    mask = os.umask(0o022)  # Windows retains only some of its bits
    async with Peer(tmp_path / "peer") as peer:
        await peer.add_blob(b"bytes")
        assert [str(path) for path in tmp_path.rglob("*") if is_exposed(path)] == []  # noqa: ASYNC240
        log.warning("trouble", count=2)
        assert signal.getsignal(signal.SIGTERM) == handler
    assert capsys.readouterr().out == ""
    assert "event=trouble" in caplog.text
    assert os.umask(umask) == mask


def test_blocking_peer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    before = set(threading.enumerate())
    with blocking.open_peer(tmp_path) as peer:
        keys = peer.publish_many([POST, POST])
        assert [message.key for message in peer.messages()] == keys
        live = peer.messages(live=True)
        assert next(live).key == keys[0]
        with pytest.raises(library.MissingMethodError):
            peer.call("none")
        assert peer.address.startswith("net:127.0.0.1:")
        with pytest.raises(RuntimeError, match="asynchronous"):
            peer.run(lambda inner: inner.follow(peer.whoami()))
        with monkeypatch.context() as forked:
            forked.setattr(peer, "_pid", 0)
            with pytest.raises(library.DisconnectedError, match="another process"):
                peer.whoami()
    with pytest.raises(library.DisconnectedError):
        next(live)
    with pytest.raises(library.ConnectError):
        blocking.connect(tmp_path).__enter__()
    assert set(threading.enumerate()) <= before
