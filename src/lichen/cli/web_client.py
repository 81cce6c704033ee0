"""The client for commands that need the web app of a running peer."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.system import shell

if TYPE_CHECKING:
    from lichen.api.client import Client


@asynccontextmanager
async def web_client(session: Session) -> "AsyncIterator[Client]":
    """Connect to the running peer. Raises ApiError unless it has a web app."""
    async with session.client() as client:
        if session.home.server_kind == "pub" and not (client.is_live and await has_web_app(client)):
            admin = shell.join(["lichen", *session.named_home, "pub", "admin"])
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("This is the folder of a pub, which has no web app."),
                _("Open the admin page: {command}").format(command=admin),
            )
        if not client.is_live:
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("No peer is running here, so there is no page to open."),
                _("Start it: lichen start --open"),
            )
        if not await has_web_app(client):
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("The running peer has no web app."),
                _("Start it again without --no-web."),
            )
        yield client


async def has_web_app(client: "Client") -> bool:
    """Return whether a peer serves the web app now. Raises ApiError."""
    manifest = await client.call("manifest")
    return isinstance(manifest, dict) and "web" in manifest
