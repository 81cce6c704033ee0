"""The local API on a port, as on Windows."""

import asyncio
import shutil
from pathlib import Path

import pytest

import lichen
from lichen.api.socket_client import SocketClient, is_running, running_peer
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.net import local
from lichen.node.runtime.home import Home, load_identity
from lichen.system import sockets

pytestmark = pytest.mark.slow


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Home:
    monkeypatch.setattr(sockets, "HAS_UNIX_SOCKETS", False)
    return Home(tmp_path / "Zoë's data")


def peer_in(home: Home) -> lichen.Peer:
    return lichen.Peer(home.directory, host="127.0.0.1", port=0)


def test_commands_and_programs_of_the_owner_get_in(home: Home) -> None:
    async def scene() -> None:
        async with peer_in(home), running_peer(home) as client:
            own = {"id": load_identity(home).id}
            assert await client.call("whoami") == own
            async with lichen.connect(home.directory) as program:
                assert await program.call("whoami") == own
        assert not home.socket.exists()

    asyncio.run(scene())


@pytest.mark.parametrize("has_handshake", [True, False])
def test_nobody_else_gets_in(has_handshake: bool, home: Home) -> None:
    async def scene() -> None:
        async with peer_in(home):
            stranger = local._handshake(home, generate_identity(b"\1" * 32), load_identity(home).id)
            client = SocketClient(stranger if has_handshake else None)
            await local.find_dial(home.socket)[1](lambda: client.link)
            await client.settled.wait()
            with pytest.raises(ApiError) as raised:
                await client.call("publish", {"type": "post", "text": "x" * 64})
            assert raised.value.slug == "unreachable"

    asyncio.run(scene())


def test_a_copy_of_the_folder_does_not_reach_the_original(home: Home, tmp_path: Path) -> None:
    async def scene() -> None:
        async with peer_in(home):
            copy = Home(tmp_path / "copy")
            shutil.copytree(home.socket.parent, copy.socket.parent)
            shutil.copy(home.secret, copy.secret)
            assert (await is_running(copy), await is_running(home)) == (False, True)

    asyncio.run(scene())


@pytest.mark.parametrize("left", [b"", b"1\n", b"99999\n", b"\xff"])
def test_the_file_of_a_dead_peer_is_replaced(left: bytes, home: Home) -> None:
    async def scene() -> None:
        async with peer_in(home):
            pass
        home.socket.write_bytes(left)
        assert not await is_running(home)
        async with peer_in(home):
            assert await is_running(home)

    asyncio.run(scene())
