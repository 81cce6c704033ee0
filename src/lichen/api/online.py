"""A peer that is online for one command: the running one, or one that is opened for the while."""

import asyncio
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager

import msgspec

from lichen.api.client import Client, OfflineClient, running_peer
from lichen.api.readonly_client import HOLDER_POLL_S
from lichen.api.sessions import LOCAL_API
from lichen.node.app import App
from lichen.node.errors import ApiError
from lichen.node.home import Home, Settings
from lichen.node.service import Service
from lichen.store.errors import DataDirLocked


@asynccontextmanager
async def online_client(
    home: Home, settings: Settings, apps: Sequence[App], patience_s: float
) -> AsyncIterator[Client]:
    """Yield a client of a peer that dials. Raises ApiError.

    A peer that is opened here cannot be dialled from other machines. Another command that holds
    the data directory is waited for, at most ``patience_s``.
    """
    chosen = msgspec.structs.replace(settings, host="127.0.0.1", port=0, has_lan=True)
    deadline = time.monotonic() + patience_s
    async with AsyncExitStack() as stack:
        client: Client | None
        while (client := await stack.enter_async_context(running_peer(home))) is None:
            service = Service(home, chosen, apps, LOCAL_API)
            try:
                await service.open(is_online=True)
            except ApiError as error:
                if not isinstance(error.__cause__, DataDirLocked) or time.monotonic() > deadline:
                    raise
                await asyncio.sleep(HOLDER_POLL_S)
            else:
                stack.push_async_callback(service.close)
                await service.listen()
                client = OfflineClient(service)
                break
        yield client
