"""The section of a circle's page that lists its repositories."""

import asyncio

from lichen.apps.git.repos import queries
from lichen.sdk import Peer
from lichen.sdk.web import Shown, digest_of


async def show_part(peer: Peer, group: str) -> Shown | None:
    """Show the repositories that a private circle's ``group`` can read; None if there are none.

    ``app.py`` calls it for the circle's page, which refreshes itself when ``version`` changes.
    """
    repos = await asyncio.to_thread(queries.repos_in, peer, group)
    if not repos:
        return None
    return Shown("git/circle.html", {"repos": repos, "version": digest_of(repos)})
