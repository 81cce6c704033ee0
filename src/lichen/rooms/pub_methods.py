"""The methods in which a pub differs from a peer, and how commands reach them.

A pub loads no apps, so it lacks ``block --remove``, and its bans live in its own database. Its
methods for deleting work the same whether the pub runs or a command has opened its folder.
"""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, closing
from functools import partial

from lichen.api.call import own_methods
from lichen.api.client import HOLDER_S_MAX, Client, OfflineClient, when_free
from lichen.api.requests.health import GetHealth, Health, Stop, Stopping
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import is_running, running_peer
from lichen.api.stop import DELAY_S
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.rooms.database import open_database
from lichen.rooms.deletion import Deletion
from lichen.rooms.pub import Pub
from lichen.rooms.pub_health import health_of_pub
from lichen.rooms.requests import Delete, Deleted, PreviewDelete
from lichen.rooms.reserve import release_reserve_if_needed


def add_methods(service: Service, pub: Pub) -> None:
    """Give a pub's peer the methods for deleting, and the pub's own ``health`` and ``stop``."""
    deletion = pub.deletion = Deletion(pub, service)

    async def get_health(_service: Service, request: GetHealth) -> Health:
        return await health_of_pub(service, pub, request)

    async def stop(_service: Service, _request: Stop) -> Stopping:
        asyncio.get_running_loop().call_later(DELAY_S, service.stop)
        return Stopping(os.getpid())

    async def preview_delete(_service: Service, request: PreviewDelete) -> Deleted:
        return await deletion.preview(request.id)

    async def delete(_service: Service, request: Delete) -> Deleted:
        return await deletion.delete(request.id)

    service.methods.update(own_methods(get_health, stop, preview_delete, delete))


@asynccontextmanager
async def open_pub_client(home: Home, settings: Settings) -> AsyncIterator[Client]:
    """Connect to the running pub, or open its folder without a network. Raises ApiError."""
    async with AsyncExitStack() as stack:
        if home.server_kind == "pub" and not await is_running(home):
            release_reserve_if_needed(home.directory)  # opening the store writes
        db = stack.enter_context(closing(open_database(home, "pub")))
        if running := await stack.enter_async_context(running_peer(home)):
            yield running
            return
        db.settings.site  # noqa: B018 (raises if no pub has run here, before an identity is made)
        service = Service(home, settings, (), LOCAL_API)
        await when_free(service.open, HOLDER_S_MAX, gives_up=partial(is_running, home))
        stack.push_async_callback(service.close)
        pub = Pub(db, service)
        await pub.aclose()  # it applies its database only for a deletion: a preview signs nothing
        add_methods(service, pub)
        yield OfflineClient(service)
