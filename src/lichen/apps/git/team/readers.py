"""Who has the key of a private repository. The functions are thread-safe."""

from lichen.apps.git.api import Reader, Role
from lichen.apps.git.content import Repo
from lichen.feed.message import FeedId
from lichen.sdk import Peer


def roles_of(peer: Peer, repo: Repo) -> dict[FeedId, Role]:
    """Return everybody who is known to have a key of a repository; nobody if it is public."""
    roles: dict[FeedId, Role] = {}
    removed: tuple[FeedId, ...] = ()
    if repo.group is None:
        roles = dict.fromkeys(map(FeedId, repo.recps), "reader")
    elif group := peer.groups.get(repo.group):
        circles = [e for e in peer.circles.in_group(group.id) if not peer.circles.is_continued(e)]
        members = {feed for each in circles for feed in each.remaining()}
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


def readers_of(peer: Peer, repo: Repo) -> list[Reader]:
    """Return ``roles_of`` as a list."""
    return [Reader(feed, role) for feed, role in roles_of(peer, repo).items()]


def can_write(peer: Peer, repo: Repo, feed: FeedId) -> bool:
    """Return whether somebody's new messages can be part of a repository."""
    role = roles_of(peer, repo).get(feed)
    return not repo.is_private or role in {"reader", "member", "former"}
