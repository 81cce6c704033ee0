"""The peers of the demo. Each has its own folder, key and port; all share a new network key."""

import os
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

from lichen.api.client import OfflineClient
from lichen.api.requests.connections import Connect
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.demo import script
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.people.abouts import encode_follow, encode_profile
from lichen.web.frame import DEMO_SETTING

FILES_MIN = 1024
"""File descriptors that eight peers may need. The soft limit on macOS is 256."""

Peers = Mapping[str, Service]
"""By their names in the script."""


@asynccontextmanager
async def open_neighbourhood(folder: Path) -> AsyncIterator[Peers]:
    """Run the peers in an empty folder, and connect the friends. Raises ApiError."""
    settings = Settings(port=0, host="127.0.0.1", network_key=os.urandom(32), lan="off")
    apps = all_apps()
    peers = {
        name: Service(Home(folder / name.lower()), settings, apps, LOCAL_API)
        for name in (script.VISITOR, *script.NEIGHBOURS)
    }
    async with AsyncExitStack() as opened:
        for service in peers.values():
            await service.open(is_online=True)
            opened.push_async_callback(service.close)
            service.store.local.set_setting(DEMO_SETTING, True)
            await service.listen()
        for name in (script.VISITOR, script.HOST, *script.CIRCLES):  # stewards have duties
            await opened.enter_async_context(run_app_work(peers[name]))
        for name in peers:
            await _introduce(peers, name)
        await peers[script.VISITOR].peer_for("").public_network.switch(is_on=False)
        for one, other in script.FRIENDS:
            await connect(peers[one], peers[other])
        yield peers


async def connect(one: Service, other: Service) -> None:
    """Let one peer dial another. Raises ApiError."""
    assert other.listeners is not None, "it listens"
    await Connect(other.listeners.addresses()[0]).call(OfflineClient(one))


async def catch_up(reader: Service, authors: Iterable[Service]) -> None:
    """Wait until a peer has all messages of some others."""
    for each in authors:
        feed = each.keyring.id
        while reader.store.log.received(feed) < each.store.log.received(feed):
            await reader.hub.growth().wait()


async def _introduce(peers: Peers, name: str) -> None:
    about = script.NEIGHBOURS.get(name)
    description = f"{about} A scripted peer of the demo." if about else "You, in the demo."
    profile = encode_profile(
        peers[name].keyring.id, {"name": f"{name} (demo)", "description": description}
    )
    friends = [each for pair in script.FRIENDS if name in pair for each in pair if each != name]
    follows = [encode_follow(peers[each].keyring.id) for each in friends]
    await peers[name].publish([profile, *follows])
