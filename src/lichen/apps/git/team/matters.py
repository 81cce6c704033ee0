"""The repositories that somebody would leave without an owner in a circle."""

import asyncio

from lichen.apps.git.repos import queries
from lichen.sdk import FeedId, Peer
from lichen.words import N_, Phrase


async def open_in_group(peer: Peer, group: str) -> list[Phrase]:
    """Return a sentence for each of the owner's repositories in a group."""
    return await open_with_member(peer, group, peer.id)


async def open_with_member(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each repository in a group that a member owns."""
    await queries.folded(peer)
    owned = await asyncio.to_thread(queries.list_repos, peer, owner=feed)
    return [
        N_(
            "The repository “{name}” needs another owner first, or its team can never change "
            "again. Its owner can run: lichen git hand-over",
            name=repo.name,
        )
        for repo in owned
        if repo.group == group and repo.upstream is None
    ]
