"""The repositories that somebody would leave without an owner in a circle.

A circle's repositories are encrypted to its private *group*. Only a repository's owner can change
its maintainers or hand it over, and nobody can take over from an owner who has left the group. The
others can then only fork it.

The two public functions are hooks of the app, which list *open matters*: things that are not
settled. ``open_in_group`` is asked before the user leaves a group, and ``open_with_member`` before
a member is removed for good. An empty list means that there is nothing to warn of.
"""

import asyncio

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.git.repos import queries
from lichen.apps.git.team.readers import retired_keys
from lichen.sdk import FeedId, Peer
from lichen.words import N_, Phrase


async def open_in_group(peer: Peer, group: str) -> list[Phrase]:
    """Return a sentence for each repository in a group that one of the user's keys owns.

    A hand-over must be signed by the owning key, so for an earlier identity the advice is to fork.
    """
    await peer.circles.folded()
    earlier_keys = await asyncio.to_thread(_own_earlier_keys, peer, group)
    of_earlier_keys = [
        N_(
            "The repository “{name}” belongs to your earlier identity, without which its team "
            "cannot change. To go on with it, those who stay can run: lichen git fork",
            name=name,
        )
        for key in earlier_keys
        for name in await _owned_names(peer, group, key)
    ]
    return [*map(_needs_hand_over, await _owned_names(peer, group, peer.id)), *of_earlier_keys]


async def open_with_member(peer: Peer, group: str, feed: FeedId) -> list[Phrase]:
    """Return a sentence for each repository in a group that a member owns."""
    names = await _owned_names(peer, group, feed)
    # An owner who has left the group, or whose key was replaced, cannot be asked for a hand-over.
    if not names or feed not in await asyncio.to_thread(retired_keys, peer, group):
        return [*map(_needs_hand_over, names)]
    return [
        N_(
            "The owner of the repository “{name}” has left, or has a new identity. To go on with "
            "it, run: lichen git fork",
            name=name,
        )
        for name in names
    ]


def _needs_hand_over(name: str) -> Phrase:
    return N_(
        "The repository “{name}” needs another owner first, or its team can never change "
        "again. Its owner can run: lichen git hand-over",
        name=name,
    )


def _own_earlier_keys(peer: Peer, group: str) -> list[FeedId]:
    """Return the keys from which the user has moved, or whose place a circle has given them."""
    circles = (circle for circle in peer.circles.current() if circle.group == group)
    return sorted(own_earlier_keys(peer, circles))


async def _owned_names(peer: Peer, group: str, feed: FeedId) -> list[str]:
    """Return the names of the repositories that a key owns in a group, without forks."""
    # Wait for the indexes to catch up with the log.
    await queries.folded(peer)
    owned = await asyncio.to_thread(queries.list_repos, peer, owner=feed)
    return [repo.name for repo in owned if repo.group == group and repo.upstream is None]
