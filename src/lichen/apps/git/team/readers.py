"""Who has the key of a private repository. The functions are thread-safe."""

from lichen.appkit.own_circles import followed_community
from lichen.appkit.successors import replaced_keys
from lichen.apps.git.api import Reader, Role
from lichen.apps.git.content import Repo
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer


def roles_of(peer: Peer, repo: Repo) -> dict[FeedId, Role]:
    """Return everybody who is known to have a key of a repository; nobody if it is public."""
    roles: dict[FeedId, Role] = {}
    removed: tuple[FeedId, ...] = ()
    if repo.group is None:
        roles = dict.fromkeys(map(FeedId, repo.recps), "reader")
    elif group := peer.groups.get(repo.group):
        circles = peer.circles.in_group(group.id)
        members = _members_of(peer, circles)
        present = members.intersection(group.members) if circles else {*group.members}
        for feed in sorted(group.readers, key=lambda feed: feed not in present):
            roles[feed] = "member" if feed in present else "former"
        removed = group.keyless
    hosts = peer.hosts() if roles else {}
    for host in [hosts[feed] for feed in roles if feed in hosts]:
        roles.setdefault(host, "host")
    for feed in removed:
        roles.setdefault(feed, "removed")
    return roles


def _members_of(peer: Peer, circles: list[Circle]) -> set[FeedId]:
    """Return who is in the circles of one group now.

    A member's continuation has a say only if the owner has joined it. It then decides who has left,
    but cannot replace a key that the original still lists.
    """
    circle_ids = {circle.id for circle in circles}
    members: set[FeedId] = set()
    for circle in circles:
        community = peer.circles.community(circle)
        if any(origin.id in circle_ids for origin in community.origins):
            continue
        followed = followed_community(peer, circle)
        behind = (
            key
            for key in community.here()
            if key in followed.replaced or followed.member(key).standing == "stranger"
        )
        members.update(followed.here(), behind)
    return members


def retired_keys(peer: Peer, group_id: str) -> set[FeedId]:
    """Return the keys that have left a group for good, or that the owner's circle has replaced.

    A replacement is a steward's word, so use this only for advice. The pushes of these keys count.
    """
    group = peer.groups.get(group_id)
    if group is None:
        return set()
    circles = [circle for circle in peer.circles.latest() if circle.group == group_id]
    replaced = replaced_keys(peer, circles)
    # Whoever reads the advice with a replaced key has not lost that key.
    return {*group.former, *group.keyless, *(replaced.keys() - {peer.id})}


def readers_of(peer: Peer, repo: Repo) -> list[Reader]:
    """Return ``roles_of`` as a list."""
    return [Reader(feed, role) for feed, role in roles_of(peer, repo).items()]


def can_write(peer: Peer, repo: Repo, feed: FeedId) -> bool:
    """Return whether somebody's new messages can be part of a repository."""
    role = roles_of(peer, repo).get(feed)
    return not repo.is_private or role in {"reader", "member", "former"}
