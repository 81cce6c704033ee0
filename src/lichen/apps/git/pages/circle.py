"""The section of a circle's page that lists its repositories."""

import asyncio

from lichen.apps.git.repos import queries
from lichen.sdk import Peer
from lichen.sdk.web import Shown, digest_of


async def show_part(peer: Peer, group: str) -> Shown | None:
    """Show the repositories of a circle's group, if it has any."""
    repos = await asyncio.to_thread(queries.repos_in, peer, group)
    return (
        Shown("git/circle.html", {"repos": repos, "version": digest_of(repos)}) if repos else None
    )
