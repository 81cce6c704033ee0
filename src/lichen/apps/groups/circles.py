"""The circles of a private group, and the one that the group was made for. Thread-safe.

A group is a set of people who share a key. A *circle* is a set of people who decide together, whose
steward records the members in its *minutes*. A private circle lives in a group, and one group can
hold several circles.

Starting a private circle normally creates a group of the same name. Pages show such a group as the
circle's chat, under the circle's current name. Any other group keeps its own name and pages,
whatever circles are founded in it. ``made_for`` tells the two kinds apart by the first names, so
renaming either one later changes nothing.

A deputy can replace the steward by founding a *continuation*: a new circle that takes the place of
the old one. A circle with its continuations is a ``Community``.
"""

from collections.abc import Sequence

from lichen.appkit.chat_hiding import circles_in_force, first_by
from lichen.appkit.own_circles import followed_community
from lichen.appkit.private_posts import blocked
from lichen.appkit.successors import second_keys
from lichen.apps.groups.content import parse_name
from lichen.feed.circles import NAME_CHARACTERS_MAX
from lichen.sdk import Circle, CircleState, FeedId, GroupInfo, MsgId, Peer, clean_line
from lichen.sdk.web import segment_of

NAMING_OFFSET = 2
"""How far after a group's root its first name is, in the creator's feed.

Creating a group publishes the root, the creator's membership and the name in one transaction.
"""


def circle_path(circle_id: MsgId) -> str:
    """Return the path of a circle."""
    return f"/circles/{segment_of(circle_id)}"


def name_of(circle: CircleState) -> str:
    """Return the name of a circle as one line."""
    return clean_line(circle.name, NAME_CHARACTERS_MAX)


def made_for(circles: Sequence[Circle], creator: FeedId, first_name: str) -> Circle | None:
    """Return the circle that a group was made for, among the circles of that group.

    That is the first circle of the group's creator, if it began with the group's ``first_name`` or
    the group began without a name. Otherwise return None.
    """
    first = first_by(circles, creator)
    if first and first_name in {"", name_of(first.minutes[0].state)}:
        return first
    return None


def circle_of(peer: Peer, info: GroupInfo) -> Circle | None:
    """Return the circle whose chat a group is, or None for a plain group.

    If the circle that the group was made for has been continued, return the latest continuation.
    """
    circles = circles_in_force(peer, info.id)
    first = made_for(circles, info.creator, _first_name(peer, info)) if circles else None
    return followed_community(peer, first).latest if first else None


def count_readers(peer: Peer, info: GroupInfo, circle: Circle | None) -> int:
    """Count the people who can read a group. ``circle`` is the result of ``circle_of``.

    A member whose key the circle has replaced counts once, even if both keys can read. If the owner
    has accepted that member's move, both count: somebody else may have the old key.
    """
    readers = {*info.readers}
    return len(readers.difference(second_keys(peer, readers, circle) if circle else ()))


def former_members(peer: Peer, info: GroupInfo, circle: Circle | None) -> list[FeedId]:
    """Return who can still read a group, although they have left it or its circle.

    Leaving or being removed takes no key away. ``circle`` is the result of ``circle_of``.
    """
    ex_members: set[FeedId] = set()
    if circle is not None:
        community = peer.circles.community(circle)
        ex_members.update(*(line_circle.ever_members for line_circle in community.line))
        ex_members.difference_update(community.here())
    return [feed for feed in info.readers if feed in ex_members or feed in info.former]


def is_founding(peer: Peer, info: GroupInfo, message_id: MsgId) -> bool:
    """Return whether a message founded the circle that its group was made for."""
    circles = peer.circles.in_group(info.id)
    # A shortcut for most messages, which spares looking up the group's first name.
    if all(circle.id != message_id for circle in circles):
        return False
    first = made_for(circles, info.creator, _first_name(peer, info))
    return first is not None and first.id == message_id


def _first_name(peer: Peer, info: GroupInfo) -> str:
    """Return the name that a group was created with; empty if it had none or that is missing."""
    root = peer.log.get(info.root)
    naming = peer.log.at(root.author, root.sequence + NAMING_OFFSET) if root else None
    opened = peer.private.get(naming.key) if naming else None
    return (parse_name(opened.content, info.id) or "") if opened else ""


def circles_in(peer: Peer, group_id: str) -> list[Circle]:
    """Return the circles of a group to link to, without those that a listed one continues.

    Undone continuations are left out too. So is a circle that a blocked person has founded, unless
    the owner has joined it.
    """
    blocks = blocked(peer)
    in_group = circles_in_force(peer, group_id)
    wanted = [
        circle for circle in in_group if circle.founder not in blocks or circle.has_joined(peer.id)
    ]
    wanted_ids = {circle.id for circle in wanted}
    return [
        circle
        for circle in wanted
        if wanted_ids.isdisjoint(later.id for later in peer.circles.community(circle).after(circle))
    ]
