"""Who can read a private circle, and whether somebody can be shut out of it. Thread-safe.

A private circle lives in a group, whose key encrypts its messages. Whoever has that key can read,
member or not. One group can hold several circles, and the first that the group's creator founds
there is the group's *own circle*. Only the own circle can remove somebody *for good*: their later
messages are hidden, and the group gets a new key that only members receive.

A *continuation* is a new circle that carries on an earlier one. If a deputy has founded it,
removing that deputy for good *undoes* it. A *host* is somebody whose computer keeps the secret keys
of other members. The *owner* is the person who uses this peer.

This module only reads; ``removal.py`` publishes. A ``Note`` is a code with the people whom it
concerns, and ``wording.py`` has its sentence.
"""

from collections.abc import Collection

from lichen.appkit.successors import old_identities
from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
from lichen.sdk import Circle, KeyStatus, Peer


def key_status(peer: Peer, circle: Circle) -> KeyStatus | None:
    """Return the state of the group's key; None unless the circle is the group's own."""
    status = peer.groups.keys.status(circle.group) if circle.group else None
    return status if status is not None and status.circle == circle.id else None


def is_excluded(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner was removed for good from the group of a circle."""
    return circle.group is not None and peer.id in peer.groups.keys.status(circle.group).removed


def excluded_members(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who were removed for good in another circle of the group.

    The steward's peer removes them from this circle too. The steward is left out, because the
    minutes keep the steward a member until they hand over.
    """
    removed = peer.groups.keys.status(circle.group).removed if circle.group else frozenset()
    return [feed for feed in circle.members if feed in removed and feed != circle.steward]


def other_readers(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who has the newest key without being a member, except those removed for good.

    A change of key would shut these people out. The list is empty unless the circle is the group's
    own.
    """
    status = key_status(peer, circle)
    if status is None:
        return []
    # Everybody who was invited holds the first key, but a later one goes only to members.
    readers = circle.removals.keyed if status.has_changed else status.holders
    # ``status.members`` also has the members of a deputy's continuation, who get the next key.
    return sorted({*readers} - {*circle.members, *status.members, *status.removed})


def outside_readers(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who can read a private circle without being a member, to list them on its page.

    Unlike ``other_readers``, it works for any circle of a group, and includes members who have left
    although the minutes still list them.
    """
    group = peer.groups.get(circle.group) if circle.group else None
    members = {*circle.remaining()}
    return [feed for feed in group.readers if feed not in members] if group else []


def removal_obstacle(peer: Peer, circle: Circle, people: Collection[FeedId] = ()) -> Note | None:
    """Return why a circle does not offer removal for good, or None if it does.

    A new key shuts out everybody who is not a member. So there must be no *bystanders*: readers who
    were never in the circle nor invited to it, such as the relatives in a family's group.
    ``people`` are those to be removed. If that undoes a continuation, its people are no bystanders
    either, since they are meant to lose the key with it.
    """
    if circle.group is None:
        return Note("public")
    if key_status(peer, circle) is None:
        return Note("continued" if circle.continues else "shared-group")
    bystanders = other_readers(peer, circle)
    for served in (circle, *_continuations_undone_by(peer, circle, people)):
        others = (feed for feed in bystanders if feed not in served.ever_members)
        bystanders = [feed for feed in others if not peer.circles.was_invited(served, feed)]
    return Note("bystanders", bystanders) if bystanders else None


def _continuations_undone_by(
    peer: Peer, circle: Circle, people: Collection[FeedId]
) -> list[Circle]:
    """Return the continuations of a private circle that end if people are removed for good.

    It goes by the minutes, since it decides who may lose the key. ``peer.circles.community`` is
    only for showing and warning.
    """
    if not people:
        return []
    undone = []
    for later in peer.circles.in_group(circle.readers):
        # From ``later`` back to the first circle. Deputies have founded all but that one.
        line = [later, *later.predecessors(peer.circles.get, peer.id)]
        deputies = {continuation.founder for continuation in line[:-1]}
        if line[-1].id == circle.id and deputies.intersection(people):
            undone.append(later)
    return undone


def should_say_updated(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner must tell a circle that this peer can follow a change of key.

    A change of key, and an admission after one, wait until a person is in ``Circle.updated``. Peers
    get there with the field ``reads`` when they ask to join or found a circle. Lichen 0.2.0 did not
    send that field, so a peer that joined with it has to catch up after its update.
    """
    is_alone = {*circle.members, *circle.applicants()} == {peer.id}
    if circle.group is None or peer.id in circle.updated or is_alone:
        return False
    status = peer.groups.keys.status(circle.group)
    own_circle = peer.circles.get(status.circle or "")
    if own_circle is None or peer.id in own_circle.updated:
        return False
    # A change of key waits for the members of the own circle and of its continuations. Any other
    # circle of the group needs the statement only for admissions after a change.
    return circle.id == own_circle.id or circle.continues is not None or status.has_changed


def declined_unawares(circle: Circle) -> list[FeedId]:
    """Return the declined applicants who lack the key to read that they were declined.

    They do not know to ask again, so the steward can admit them without a new request.
    """
    keys = circle.removals.keys
    # Without the new key, the entry that announces it is the last one that a person can read.
    # Their request names that entry in ``after``.
    key_change_ids = [
        entry.statement.key
        for entry in circle.minutes
        if entry.statement.content.get("key") in keys
    ]
    return [
        feed
        for feed, request in circle.requests.items()
        if request.is_joined
        and request.is_refused
        and request.statement.content.get("after") in key_change_ids
        and feed not in circle.removals.keyed
        and feed not in circle.removals.excluded
    ]


def hosted_members(peer: Peer, circle: Circle) -> dict[FeedId, FeedId]:
    """Return the host of each hosted member."""
    hosts = peer.circles.hosts()
    return {feed: hosts[feed] for feed in circle.members if feed in hosts}


def host_notes(peer: Peer, circle: Circle, removed: Collection[FeedId]) -> list[Note]:
    """Return a note on those of the ``removed`` who host members, and can read with their keys."""
    hosts = {*hosted_members(peer, circle).values()}.intersection(removed)
    return [Note("host-reads", sorted(hosts))] if hosts else []


def key_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on how far a removal for good has come, and whom the new key holds up."""
    if circle.group is None:
        return []
    status = peer.groups.keys.status(circle.group)
    if peer.id in status.removed:
        return [Note("excluded")]
    if status.lacks_key:
        return [Note("lacks-key")]
    applicants = [feed for feed in circle.applicants() if feed not in status.removed]
    outdated = [feed for feed in applicants if not peer.circles.can_admit(circle, feed)]
    notes = [Note("must-update", outdated), *host_notes(peer, circle, status.removed)]
    own_circle = peer.circles.get(status.circle or "")
    if own_circle is not None and status.is_change_due:
        # Somebody was removed for good, but the key has not changed yet. It waits for members to
        # update Lichen, or else for the peer of the own circle's steward.
        notes.append(Note("still-reads", [*own_circle.removals.still_reading]))
        if status.awaited:
            notes.append(Note("awaited", [*status.awaited]))
        else:
            notes.append(Note("key-due", [own_circle.steward]))
    elif status.has_changed and circle.steward == peer.id:
        # Nobody is expected to fetch the key for an identity that its owner has given up.
        given_up = old_identities(peer, status.unreached, peer.circles.in_group(circle.group))
        notes.append(
            Note("not-switched", [feed for feed in status.unreached if feed not in given_up])
        )
    else:
        # Somebody may already write under a key that has not arrived here.
        notes.append(Note("others-ahead", peer.groups.keys.ahead(circle.group)))
    return [note for note in notes if note.people]
