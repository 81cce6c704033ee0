"""Who has the key of a private repository. The functions are thread-safe.

A private repository is encrypted either to a fixed list of people (``recps``), or to the private
*group* of a circle. Leaving the circle takes no key away: only a *removal for good* changes the
group's key. So the people who can read are not just the circle's members, and each has a role:

    reader    is on the fixed list
    member    is in the circle, and has the group's key
    former    is not in the circle, but still has the key
    host      runs the peer of one of the above, and so has their key
    removed   was removed for good, and reads only what was written before

The People tab and ``lichen git who`` show these roles, and ``actions.py`` checks new maintainers
with ``can_write``. "The user" is the person whose key this peer holds.
"""

from lichen.appkit.own_circles import followed_community
from lichen.appkit.successors import replaced_keys
from lichen.apps.git.api import Reader, Role
from lichen.apps.git.content import Repo
from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer


def roles_of(peer: Peer, repo: Repo) -> dict[FeedId, Role]:
    """Return the role of everybody who is known to have a key of a repository.

    It is empty for a public repository, and for a group that this peer does not know.
    """
    roles: dict[FeedId, Role] = {}
    removed: tuple[FeedId, ...] = ()
    if repo.group is None:
        roles = dict.fromkeys(map(FeedId, repo.recps), "reader")
    elif group := peer.groups.get(repo.group):
        circles = peer.circles.in_group(group.id)
        members = _members_of(peer, circles)
        # In a group without a circle, all of the group's own members count as members.
        present = members.intersection(group.members) if circles else {*group.members}
        # Members first. ``group.readers`` are those who have the newest key, and ``keyless`` the
        # rest.
        for feed in sorted(group.readers, key=lambda feed: feed not in present):
            roles[feed] = "member" if feed in present else "former"
        removed = group.keyless
    hosts = peer.hosts() if roles else {}
    # A host who has the key in their own right keeps that role. Hosts come before the removed,
    # since a removed host still reads with the hosted person's key.
    for host in [hosts[feed] for feed in roles if feed in hosts]:
        roles.setdefault(host, "host")
    for feed in removed:
        roles.setdefault(feed, "removed")
    return roles


def _members_of(peer: Peer, circles: list[Circle]) -> set[FeedId]:
    """Return who is in the circles of one group now.

    A group has several circles if one was *continued*: carried on as a new circle, by its deputy or
    by any member. A *community* is a circle with its deputies' continuations.

    An ordinary member's continuation has a say only if the user has joined it. It then decides who
    has left, but cannot replace a key that the original still lists.
    """
    circle_ids = {circle.id for circle in circles}
    members: set[FeedId] = set()
    for circle in circles:
        community = peer.circles.community(circle)
        # This is a member's continuation. ``followed_community`` finds it from the original.
        if any(origin.id in circle_ids for origin in community.origins):
            continue
        followed = followed_community(peer, circle)
        # The continuation drops only those who have left it or were removed. A member of the
        # original whose key it has replaced, or whom it has never listed, stays.
        only_in_original = (
            key
            for key in community.here()
            if key in followed.replaced or followed.member(key).standing == "stranger"
        )
        members.update(followed.here(), only_in_original)
    return members


def retired_keys(peer: Peer, group_id: str) -> set[FeedId]:
    """Return the keys that have left a group, were removed for good, or were replaced in a circle.

    A steward can declare that a member's new key replaces an old one. That is only the steward's
    word, so use this only for advice. The pushes of these keys still count.
    """
    group = peer.groups.get(group_id)
    if group is None:
        return set()
    circles = [circle for circle in peer.circles.latest() if circle.group == group_id]
    replaced = replaced_keys(peer, circles)
    # The user's own key is left out: whoever reads the advice with it has not lost it.
    return {*group.former, *group.keyless, *(replaced.keys() - {peer.id})}


def readers_of(peer: Peer, repo: Repo) -> list[Reader]:
    """Return ``roles_of`` as a list."""
    return [Reader(feed, role) for feed, role in roles_of(peer, repo).items()]


def can_write(peer: Peer, repo: Repo, feed: FeedId) -> bool:
    """Return whether somebody's new messages can be part of a repository.

    In a private one they need the present key in their own right, which a host does not have.
    """
    role = roles_of(peer, repo).get(feed)
    return not repo.is_private or role in {"reader", "member", "former"}
