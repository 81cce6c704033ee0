"""The scenario with real peers: a process and a data folder each, and a relay in every link."""

import asyncio
import json
import os
import random
import re
import sys
import time
from contextlib import AsyncExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any, cast

import msgspec
from figures import cpu_s

from lichen.api.client import open_client
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.canonical import JsonValue
from lichen.lab.world.formats import lab_identity
from lichen.node.runtime.home import Home, Settings, make_private_directory, write_secret
from lichen.node.runtime.service import Service
from twins import records, scenario
from twins.records import Record
from twins.relays import HOST, Relay, Uplink
from twins.scenario import PEERS, Phase, Scenario

IDLE_CORES_MAX = 0.1
"""Below this load of all peers together the scenario begins."""


class Processes:
    """A ``scenario.Network`` on loopback. Peers know only the addresses of relays."""

    def __init__(self, requests: asyncio.TaskGroup, clients: list[Any], ports: list[int]) -> None:
        self._requests = requests
        self._clients = clients
        self._factors = [1.0] * PEERS
        self._uplinks = [Uplink(scenario.UPLINK_BYTES_PER_S) for _ in range(PEERS)]
        self.relays = {
            (client, server): Relay(
                ports[server],
                (self._uplinks[client], self._uplinks[server]),
                partial(self._draw_delay_s, client, server, scenario.delay_s(client, server)),
            )
            for client, server in scenario.LINKS + scenario.NEWCOMER_LINKS
        }

    def _draw_delay_s(self, client: int, server: int, base_s: float) -> float:
        factor = max(self._factors[client], self._factors[server])
        return base_s * factor * (1 + scenario.JITTER * random.random())

    def now(self) -> float:
        return time.monotonic()

    def byte_count(self) -> int:
        return sum(uplink.byte_count for uplink in self._uplinks)

    def slow(self, peer: int, factor: float) -> None:
        self._factors[peer] = factor

    def cut(self, peer: int) -> None:
        for link, relay in self.relays.items():
            if peer in link:
                relay.cut()

    def reconnect(self) -> None:
        for relay in self.relays.values():
            relay.reconnect()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def connect(self, client: int, server: int) -> None:
        key = lab_identity(server).id.removeprefix("@").removesuffix(".ed25519")
        address = f"net:{HOST}:{self.relays[client, server].port}~shs:{key}"
        self._requests.create_task(self._clients[client].call("conn.connect", address))

    async def publish(self, peer: int, content: dict[str, object]) -> None:
        await self._clients[peer].call("publish", content)

    async def held(self, peer: int) -> int:
        return int((await self._clients[peer].call("status"))["messages"])


async def play(folder: Path) -> tuple[list[Phase], list[Record]]:
    """Start the peers in an empty folder, play the scenario, and stop them."""
    homes = [Home(folder / f"p{peer}") for peer in range(PEERS)]
    for peer, home in enumerate(homes):
        await _fill(home, peer)
    async with AsyncExitStack() as stack:
        ports = [await _start(home, stack) for home in homes]
        clients = [
            await stack.enter_async_context(open_client(home, Settings(), all_apps()))
            for home in homes
        ]
        async with asyncio.TaskGroup() as requests:
            network = Processes(requests, clients, ports)
            for relay in network.relays.values():
                stack.push_async_callback(relay.aclose)
            await _until_idle()
            phases = await Scenario(network).play()
    return phases, [msgspec.json.decode(_record(home).read_bytes(), type=Record) for home in homes]


def _record(home: Home) -> Path:
    return home.directory.with_suffix(".json")


async def _fill(home: Home, peer: int) -> None:
    make_private_directory(home.directory)
    write_secret(home, lab_identity(peer, is_sealed=False))
    service = Service(home, Settings(), all_apps(), LOCAL_API)
    await service.open()
    try:
        service.shell.lift_guard()
        await service.publish(cast("list[JsonValue]", scenario.follows(peer)))
        if peer != scenario.NEWCOMER:
            archive = scenario.archive(is_sealed=False)
            await asyncio.wrap_future(service.shell.store.ingest(archive, verifies_all=True))
    finally:
        await service.close()


async def _start(home: Home, stack: AsyncExitStack) -> int:
    """Start a peer until the stack is closed; return its port."""
    errors = home.directory.with_suffix(".log")
    process = await asyncio.create_subprocess_exec(
        sys.executable,
        records.__file__,
        _record(home),
        "start",
        "--home",
        home.directory,
        "--json",
        "--host",
        HOST,
        "--port",
        "0",
        "--no-lan",
        "--no-web",
        stdout=asyncio.subprocess.PIPE,
        stderr=stack.enter_context(errors.open("wb")),
    )
    stack.push_async_callback(_stop, process)
    assert process.stdout is not None, "it is a pipe"
    line = await asyncio.wait_for(process.stdout.readline(), scenario.WAIT_S_MAX)
    if not line:
        raise RuntimeError(f"a peer did not start: {errors.read_text()}")
    return int(re.split("[:~]", json.loads(line)["addresses"][0])[2])


async def _stop(process: asyncio.subprocess.Process) -> None:
    with suppress(ProcessLookupError):
        process.terminate()
    await process.communicate()


async def _until_idle() -> None:
    """Wait until the peers have built the views of the archive: they share a few cores."""
    async with asyncio.timeout(scenario.WAIT_S_MAX):
        before = 0.0
        while (used := cpu_s(os.getpid())) - before > IDLE_CORES_MAX:
            before = used
            await asyncio.sleep(1)
