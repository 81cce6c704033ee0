"""The client for commands that need the web app of a running peer."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client


@asynccontextmanager
async def web_client(session: Session) -> AsyncIterator["Client"]:
    """Connect to the running peer. Raises ApiError unless it has a web app."""
    async with session.client() as client:
        if not client.is_live:
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("No peer is running here, so there is no page to open."),
                _("Start it: lichen start --open"),
            )
        manifest = await client.call("manifest")
        if not isinstance(manifest, dict) or "web" not in manifest:
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("The running peer has no web app."),
                _("Start it again without --no-web."),
            )
        yield client
