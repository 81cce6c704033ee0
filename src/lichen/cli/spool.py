"""Standard input as a file, for the methods that take only a path."""

import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from lichen.api.socket_client import running_peer
from lichen.node.errors import ApiError
from lichen.node.interface.shared_paths import is_shared
from lichen.node.runtime.home import Home


@asynccontextmanager
async def spool_file(home: Home) -> AsyncIterator[Path]:
    """Yield the path for a temporary file that the peer of a data folder can read too."""
    has_own_tmp = False
    async with running_peer(home) as peer:
        with suppress(ApiError):  # a room cannot tell, and the command's own call says so
            has_own_tmp = peer is not None and not await is_shared(peer, tempfile.gettempdir())
    with tempfile.TemporaryDirectory(
        prefix="lichen-input-",
        dir=home.directory if has_own_tmp else None,
        ignore_cleanup_errors=True,
    ) as folder:
        yield Path(folder, "input")
