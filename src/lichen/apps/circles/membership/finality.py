"""What the steward of a continued circle can no longer do, and need not. Thread-safe.

A circle is *continued* when its deputy has founded a new circle that takes its place. The old
steward can still write the old *minutes*, the record of members, but must neither hand over nor end
the deputy's office there. Lichen 0.3.0 goes by the present deputy, so its members would return to
the old circle. And an *heir*, a new steward of the old circle, would close questions that are
decided in the new one.

The one way back is to remove the deputy *for good* from a private circle, which *undoes* the
continuation. ``actions.record`` calls ``check_entries`` for all the entries that it writes.
"""

from collections.abc import Sequence

from lichen.apps.circles.content import Content
from lichen.apps.circles.membership import access
from lichen.apps.circles.membership.stewardship import is_undone, must_rejoin
from lichen.apps.circles.membership.wording import UNDONE
from lichen.feed.circles import feeds_in, until_in
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_, Phrase

CONTINUED = N_("A deputy has continued this circle, and that is final.")


def check_entries(peer: Peer, circle: Circle, entries: Sequence[Content]) -> None:
    """Raise ApiError if entries would give a continued circle a new steward or end its deputy."""
    later = peer.circles.community(circle).after(circle)
    if not later:
        return
    id_prefix = later[-1].id[:9]
    deputy = later[0].founder
    for entry in entries:
        if "steward" in entry:
            hint = N_(
                "It needs no heir: you can leave with {leave}. The new circle's steward can hand "
                "that over with {command}.",
                leave=f"lichen circle leave {id_prefix}",
                command=f"lichen circle hand-over {id_prefix} WHO",
            )
            raise ApiError("refused", CONTINUED, hint)
        # With ``until``, the removal is for good.
        if deputy in feeds_in(entry.get("remove")) and deputy not in until_in(entry):
            raise ApiError("refused", CONTINUED, _hint_against_deputy(peer, circle, later))
        if "deputy" in entry:
            command = f"lichen circle deputy {id_prefix} WHO"
            hint = N_("The new circle's steward names its deputy: {command}", command=command)
            raise ApiError("refused", CONTINUED, hint)


def check_not_undone(peer: Peer, circle: Circle | None) -> None:
    """Raise ApiError, which names the circle that holds again, if a continuation was undone."""
    if circle is not None and (old := peer.circles.reverted_to(circle)):
        # Somebody who has joined only the undone continuation has to ask to join the old circle.
        verb = "join" if must_rejoin(peer, circle) else "show"
        command = f"lichen circle {verb} {old.id[:9]}"
        raise ApiError("refused", UNDONE, N_("Next: {command}", command=command))


def needs_heir(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner must hand over before leaving a circle and its continuations.

    Only the steward of the latest one must, and only if other members remain.
    """
    if is_undone(peer, circle):
        return False
    latest = peer.circles.community(circle).latest
    others = [feed for feed in latest.remaining() if feed != peer.id]
    return latest.steward == peer.id and peer.id not in latest.leavers() and bool(others)


def departures(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who have left, and whom the steward should take off the minutes.

    A deputy who has continued the circle stays listed, since the entry would end their office.
    """
    leavers = circle.leavers()
    new = peer.circles.continuation(circle) if leavers else None
    return [feed for feed in leavers if new is None or feed != new.founder]


def _hint_against_deputy(peer: Peer, circle: Circle, later: Sequence[Circle]) -> Phrase:
    """Return what a steward can do instead of merely removing a deputy who has continued.

    ``later`` has the continuations, the first one first.
    """
    if access.removal_obstacle(peer, circle, [later[0].founder]) is None:
        command = f"lichen circle remove {circle.id[:9]} WHO --for-good"
        return N_("Only removing the deputy for good undoes it: {command}", command=command)
    # Only somebody who was in a circle can continue it.
    latest = next((new for new in reversed(later) if peer.id in new.ever_members), circle)
    command = f"lichen circle create NAME --continues {latest.id[:9]}"
    return N_("To go on without the deputy: {command}", command=command)
