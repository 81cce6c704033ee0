"""Watched downloads in miniature: two peers as processes, and the lab's observer on sockets."""

import asyncio
import os
import socket
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from lichen.feed.identity import generate_identity
from lichen.gossip import events
from lichen.gossip.effects import Send
from lichen.lab.failures.observers import Observer, Order
from lichen.node.runtime.home import network_key_default
from lichen.wire.connection import Connection
from lichen.wire.events import CallEnded, Command, Identified, Ready

IDENTITY = generate_identity(b"\7" * 32)
WAIT_S_MAX = 30.0


class Line:
    """The observer's connection to one process."""

    def __init__(self, observer: Observer, number: int, peer: Any, sock: socket.socket) -> None:
        self._observer = observer
        self._socket = sock
        self._number = events.ConnectionId(number)
        self._wire = Connection(
            identity=IDENTITY,
            network_key=network_key_default(),
            ephemeral_seed=os.urandom(32),
            remote=peer.id,
        )
        while not self._wire.is_ready:
            self._receive()
        self._handle(events.Connected(self._number, peer.id, True, peer.address, {}))

    def _handle(self, event: events.Event) -> list[Command]:
        commands = [
            output.command for output in self._observer.handle(event, 0) if isinstance(output, Send)
        ]
        for command in commands:
            self._wire.perform(command)
        return commands

    def _receive(self) -> list[Any]:
        self._socket.sendall(self._wire.data_to_send())
        data = self._socket.recv(1 << 16)
        assert data, "the peer has closed the connection"
        return [e for e in self._wire.receive_data(data) if not isinstance(e, Identified | Ready)]

    def ask(self) -> None:
        """Claim every file, ask about each, and record everything up to the last answer."""
        self._handle(Order(self._number, self._observer.files))
        last = self._handle(Order(self._number))[-1].call
        ended = set()
        while last not in ended:
            for event in self._receive():
                self._handle(events.FromPeer(self._number, event))
                if isinstance(event, CallEnded):
                    ended.add(event.call)


def test_an_observer_learns_what_somebody_reads_only_once_followed(
    tmp_path: Path, start: Callable[..., Any], open_calls: Any, until: Any
) -> None:
    author, reader = (start(name, "--no-web", "--no-pubs") for name in ("author", "reader"))

    async def run(sockets: ExitStack) -> None:
        async with open_calls("author") as writes, open_calls("reader") as reads:
            (tmp_path / "file").write_bytes(b"a picture")
            file = await writes.call("blobs.addFile", {"path": str(tmp_path / "file")})
            await writes.call("publish", {"type": "post", "text": f"[a picture]({file})"})
            follow = {"type": "contact", "following": True}
            await reads.call("publish", {**follow, "contact": author.id})

            feeds = {author.id, reader.id}
            observer = Observer([file], dict.fromkeys(feeds, feeds))
            lines = []
            for number, peer in enumerate((author, reader), 1):
                port = int(peer.address.partition("~")[0].rpartition(":")[2])
                sock = socket.create_connection(("127.0.0.1", port), WAIT_S_MAX)
                lines.append(Line(observer, number, peer, sockets.enter_context(sock)))

            def learnt() -> set[str]:
                for line in lines:
                    line.ask()
                return {person for person, blob in observer.seen() if blob == file}

            assert learnt() == {author.id}, "before"
            assert not await reads.call("blobs.want", file, {"nowait": True})
            assert learnt() == {author.id}, "while the file is wanted"
            await reads.call("conn.connect", author.address)
            assert await asyncio.wait_for(reads.call("blobs.want", file), WAIT_S_MAX)
            assert learnt() == {author.id}, "once it is stored"
            assert not observer.forwarded

            await reads.call("publish", {**follow, "contact": IDENTITY.id})
            await until(lambda: reader.id in learnt())

    with ExitStack() as sockets:
        asyncio.run(run(sockets))
