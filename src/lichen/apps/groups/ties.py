"""The groups that the owner shares with somebody."""

from lichen.apps.groups.pages.paths import path_of
from lichen.apps.groups.queries import groups_of
from lichen.feed.message import FeedId
from lichen.sdk import Peer, Tie
from lichen.words import N_


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the groups that a feed is in or has created, even if the owner has left them."""
    shared = [info for info in peer.groups.all() if feed in (info.creator, *info.members)]
    return [
        Tie(
            "group",
            N_("Group"),
            group.name,
            path_of(group.info.root),
            group.first_members,
            is_exempt=not group.info.is_left,
        )
        for group in groups_of(peer, shared)
    ]
