"""The circles of a group, and the one that the group was made for. Thread-safe.

A private circle gets a group of the same name. Pages show such a group as the circle's chat. Any
other group keeps its own name and pages, whatever circles are founded in it.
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
"""A new group's messages are its root, the creator's membership, and its name."""


def circle_path(key: MsgId) -> str:
    """Return the path of a circle."""
    return f"/circles/{segment_of(key)}"


def name_of(circle: CircleState) -> str:
    """Return the name of a circle as one line."""
    return clean_line(circle.name, NAME_CHARACTERS_MAX)


def made_for(circles: Sequence[Circle], creator: FeedId, first_name: str) -> Circle | None:
    """Return the creator's first circle, unless it began with another name than its group."""
    first = first_by(circles, creator)
    return first if first and first_name in {"", name_of(first.minutes[0].state)} else None


def circle_of(peer: Peer, info: GroupInfo) -> Circle | None:
    """Return the circle whose chat a group is."""
    circles = circles_in_force(peer, info.id)
    first = made_for(circles, info.creator, _first_name(peer, info)) if circles else None
    return followed_community(peer, first).latest if first else None


def count_readers(peer: Peer, info: GroupInfo, circle: Circle | None) -> int:
    """Count the people who can read a group. ``circle`` is the result of ``circle_of``."""
    readers = {*info.readers}
    return len(readers.difference(second_keys(peer, readers, circle) if circle else ()))


def former_members(peer: Peer, info: GroupInfo, circle: Circle | None) -> list[FeedId]:
    """Return who can still read a group, although they are no longer in it or in its circle."""
    gone: set[FeedId] = set()
    if circle is not None:
        community = peer.circles.community(circle)
        gone.update(*(listed.ever_members for listed in community.line))
        gone.difference_update(community.here())
    return [feed for feed in info.readers if feed in gone or feed in info.former]


def is_founding(peer: Peer, info: GroupInfo, key: MsgId) -> bool:
    """Return whether a message founded the circle that its group was made for."""
    circles = peer.circles.in_group(info.id)
    if all(each.id != key for each in circles):
        return False
    first = made_for(circles, info.creator, _first_name(peer, info))
    return first is not None and first.id == key


def _first_name(peer: Peer, info: GroupInfo) -> str:
    root = peer.log.get(info.root)
    naming = peer.log.at(root.author, root.sequence + NAMING_OFFSET) if root else None
    opened = peer.private.get(naming.key) if naming else None
    return (parse_name(opened.content, info.id) or "") if opened else ""


def circles_in(peer: Peer, group: str) -> list[Circle]:
    """Return the circles of a group, except those that a deputy continues.

    One that a blocked person has founded is left out, unless the owner has joined it.
    """
    blocks = blocked(peer)
    in_group = circles_in_force(peer, group)
    found = [each for each in in_group if each.founder not in blocks or each.has_joined(peer.id)]
    shown_ids = {circle.id for circle in found}
    return [
        circle
        for circle in found
        if shown_ids.isdisjoint(later.id for later in peer.circles.community(circle).after(circle))
    ]
