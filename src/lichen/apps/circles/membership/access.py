"""Who can read a private circle, and whether somebody can be shut out of it. Thread-safe."""

from collections.abc import Collection

from lichen.appkit.successors import old_identities
from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
from lichen.sdk import Circle, KeyStatus, Peer


def key_status(peer: Peer, circle: Circle) -> KeyStatus | None:
    """Return the state of the group's key, if the circle is the group's own."""
    status = peer.groups.keys.status(circle.group) if circle.group else None
    return status if status is not None and status.circle == circle.id else None


def is_excluded(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner was removed for good from the group of a circle."""
    return circle.group is not None and peer.id in peer.groups.keys.status(circle.group).removed


def excluded_members(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who were removed for good in another circle of the group."""
    removed = peer.groups.keys.status(circle.group).removed if circle.group else frozenset()
    return [feed for feed in circle.members if feed in removed and feed != circle.steward]


def other_readers(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who has the newest key without being a member, except those removed for good."""
    status = key_status(peer, circle)
    if status is None:
        return []
    readers = circle.removals.keyed if status.has_changed else status.holders
    return sorted({*readers} - {*circle.members, *status.members, *status.removed})


def outside_readers(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who can read a private circle without being a member, also in a shared group."""
    info = peer.groups.get(circle.group) if circle.group else None
    members = {*circle.remaining()}
    return [feed for feed in info.readers if feed not in members] if info else []


def removal_obstacle(peer: Peer, circle: Circle, people: Collection[FeedId] = ()) -> Note | None:
    """Return why a circle does not offer removal for good, or None if it does.

    A new key shuts out everybody who is not a member, so the group must serve only this circle.
    It may also serve the continuations that end if ``people`` are removed.
    """
    if circle.group is None:
        return Note("public")
    if key_status(peer, circle) is None:
        return Note("continued" if circle.continues else "shared-group")
    bystanders = other_readers(peer, circle)
    for served in (circle, *_undone_by(peer, circle, people)):
        others = (feed for feed in bystanders if feed not in served.ever_members)
        bystanders = [feed for feed in others if not peer.circles.was_invited(served, feed)]
    return Note("bystanders", bystanders) if bystanders else None


def _undone_by(peer: Peer, circle: Circle, people: Collection[FeedId]) -> list[Circle]:
    """Return the continuations of a private circle that end if people are removed for good.

    It goes by the minutes and not by ``community``, since it decides who may lose the key.
    """
    undone = []
    for later in peer.circles.in_group(circle.readers) if people else ():
        line = [later, *later.predecessors(peer.circles.get, peer.id)]
        founders = {new.founder for new in line[:-1]}
        if line[-1].id == circle.id and founders.intersection(people):
            undone.append(later)
    return undone


def should_say_updated(peer: Peer, circle: Circle) -> bool:
    """Return whether a change of key, or an admission after one, could wait for the owner.

    That is so only after an update from 0.2.0, whose requests and foundings came without ``reads``.
    """
    is_alone = {*circle.members, *circle.applicants()} == {peer.id}
    if circle.group is None or peer.id in circle.updated or is_alone:
        return False
    status = peer.groups.keys.status(circle.group)
    own_circle = peer.circles.get(status.circle or "")
    if own_circle is None or peer.id in own_circle.updated:
        return False
    return circle.id == own_circle.id or circle.continues is not None or status.has_changed


def declined_unawares(circle: Circle) -> list[FeedId]:
    """Return who was declined under a key that they lack, so that they cannot ask again."""
    keys = circle.removals.keys
    changes = [e.statement.key for e in circle.minutes if e.statement.content.get("key") in keys]
    return [
        feed
        for feed, request in circle.requests.items()
        if request.is_joined
        and request.is_refused
        and request.statement.content.get("after") in changes
        and feed not in circle.removals.keyed
        and feed not in circle.removals.excluded
    ]


def hosted_members(peer: Peer, circle: Circle) -> dict[FeedId, FeedId]:
    """Return the host of each hosted member."""
    hosts = peer.circles.hosts()
    return {feed: hosts[feed] for feed in circle.members if feed in hosts}


def host_notes(peer: Peer, circle: Circle, removed: Collection[FeedId]) -> list[Note]:
    """Return a note if some people host members, and so cannot be shut out."""
    hosts = {*hosted_members(peer, circle).values()}.intersection(removed)
    return [Note("host-reads", sorted(hosts))] if hosts else []


def key_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return how far a removal for good has come."""
    if circle.group is None:
        return []
    status = peer.groups.keys.status(circle.group)
    if peer.id in status.removed:
        return [Note("excluded")]
    if status.lacks_key:
        return [Note("lacks-key")]
    asking = [feed for feed in circle.applicants() if feed not in status.removed]
    outdated = [feed for feed in asking if not peer.circles.can_admit(circle, feed)]
    notes = [Note("must-update", outdated), *host_notes(peer, circle, status.removed)]
    own_circle = peer.circles.get(status.circle or "")
    if own_circle is not None and status.is_change_due:
        notes.append(Note("still-reads", [*own_circle.removals.still_reading]))
        if status.awaited:
            notes.append(Note("awaited", [*status.awaited]))
        else:
            notes.append(Note("key-due", [own_circle.steward]))
    elif status.has_changed and circle.steward == peer.id:
        # Nobody is expected to fetch the key for an identity that its owner has given up.
        old = old_identities(peer, status.unreached, peer.circles.in_group(circle.group))
        notes.append(Note("not-switched", [feed for feed in status.unreached if feed not in old]))
    else:
        notes.append(Note("others-ahead", peer.groups.keys.ahead(circle.group)))
    return [each for each in notes if each.people]
