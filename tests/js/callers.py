"""A bare connection, on which tests and benchmarks of servers make calls one by one."""

import asyncio
import json
import os
from collections import defaultdict
from collections.abc import Callable
from typing import Any, Self

from peers import CALL_S_MAX, PeerError

from lichen.feed.addresses import parse_net_address
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId
from lichen.feed.rooms import encode_signature
from lichen.node.net.links import Link
from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.keyring import Keyring
from lichen.wire.events import (
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    Command,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
    SendItems,
)


class Caller:
    """Records the events that it receives, by call number."""

    def __init__(self, identity: Identity | None = None) -> None:
        self.identity = identity or generate_identity(os.urandom(32))
        self.id = self.identity.id
        self.items: defaultdict[int, list[bytes]] = defaultdict(list)
        self.ended: dict[int, str | None] = {}
        self.calls: list[CallReceived] = []
        self._is_ready = False
        self._changed = asyncio.Event()
        self._last_call = 0

    async def connect(self, address: str) -> Self:
        """Dial; raises ``PeerError`` if the server refuses."""
        net_address = parse_net_address(address)
        connection = Keyring(self.identity, network_key_default()).open_connection(net_address.key)
        self.link = Link(self, connection, is_client=True)
        loop = asyncio.get_running_loop()
        await loop.create_connection(lambda: self.link, net_address.host, net_address.port)
        await self.until(lambda: self._is_ready)
        return self

    async def until(self, claim: Callable[[], object]) -> None:
        """Wait until a condition on the received events holds."""
        async with asyncio.timeout(CALL_S_MAX):
            while not claim():
                if self.link.is_lost:
                    raise PeerError("disconnected")
                self._changed.clear()
                await self._changed.wait()

    async def disconnected(self) -> None:
        """Wait until the connection has ended and its socket is closed."""
        await self.until(lambda: self.link.is_lost)

    def sign(self, claim: bytes) -> str:
        return encode_signature(self.identity.sign(claim))

    def perform(self, command: Command) -> None:
        self.link.perform(command)
        self.link.flush()

    def open(self, name: str, kind: str, *args: object) -> int:
        self._last_call += 1
        path = tuple(name.split("."))
        text = json.dumps(args).encode()
        self.perform(OpenCall(self._last_call, path, text, CallKind(kind)))
        return self._last_call

    def send(self, call: int, *items: bytes) -> None:
        self.perform(SendItems(call, BodyType.BINARY, items))

    async def take(self, call: int) -> bytes:
        """Return the next item or the answer; raises ``PeerError`` at the end of the call."""
        await self.until(lambda: self.items[call] or call in self.ended)
        if not self.items[call]:
            raise PeerError(self.ended[call])
        return self.items[call].pop(0)

    async def ask(self, name: str, *args: object, kind: str = "async") -> Any:
        return json.loads(await self.take(self.open(name, kind, *args)))

    async def called(self, name: str) -> CallReceived:
        """Return the next call of this name."""
        while True:
            await self.until(lambda: self.calls)
            if ".".join((call := self.calls.pop(0)).name) == name:
                return call

    async def tunnel_to(self, target: Caller) -> tuple[int, int]:
        """Return the numbers of a new tunnel, here and at the target."""
        near = self.open("tunnel.connect", "duplex", {"target": target.id})
        return near, (await target.called("tunnel.connect")).call

    def identified(self, link: Link, peer: FeedId) -> bool:
        link.allow_calls(1000)
        return True

    def ready(self, link: Link) -> None:
        self._is_ready = True
        self._changed.set()

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        match event:
            case CallReceived():
                self.calls.append(event)
            case ItemsReceived():
                self.items[event.call] += event.items
            case AnswerReceived():
                self.items[event.call].append(event.body)
            case CallEnded():
                self.ended[event.call] = event.error
        self._changed.set()

    def drained(self, link: Link) -> None:
        self._changed.set()

    def lost(self, link: Link, reason: str) -> None:
        self._changed.set()
