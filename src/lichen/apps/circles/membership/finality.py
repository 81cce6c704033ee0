"""What the steward of a continued circle can no longer do, and need not. Thread-safe.

Lichen 0.3.0 goes by the present deputy. Its members would return to the old circle after an entry
that ends the deputy's office, and an heir there would close what is decided in the new one.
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
    key = later[-1].id[:9]
    deputy = later[0].founder
    for entry in entries:
        if "steward" in entry:
            hint = N_(
                "It needs no heir: you can leave with {leave}. The new circle's steward can hand "
                "that over with {command}.",
                leave=f"lichen circle leave {key}",
                command=f"lichen circle hand-over {key} WHO",
            )
            raise ApiError("refused", CONTINUED, hint)
        if deputy in feeds_in(entry.get("remove")) and deputy not in until_in(entry):
            raise ApiError("refused", CONTINUED, _way_out(peer, circle, later))
        if "deputy" in entry:
            command = f"lichen circle deputy {key} WHO"
            hint = N_("The new circle's steward names its deputy: {command}", command=command)
            raise ApiError("refused", CONTINUED, hint)


def check_not_undone(peer: Peer, circle: Circle | None) -> None:
    """Raise ApiError, which names the circle that holds again, if a continuation was undone."""
    if circle is not None and (old := peer.circles.reverted_to(circle)):
        verb = "join" if must_rejoin(peer, circle) else "show"
        command = f"lichen circle {verb} {old.id[:9]}"
        raise ApiError("refused", UNDONE, N_("Next: {command}", command=command))


def needs_heir(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner must hand over before leaving a circle and its continuations."""
    if is_undone(peer, circle):
        return False
    latest = peer.circles.community(circle).latest
    others = [feed for feed in latest.remaining() if feed != peer.id]
    return latest.steward == peer.id and peer.id not in latest.leavers() and bool(others)


def departures(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return whose leaving the steward records. A deputy who has continued keeps the office."""
    leavers = circle.leavers()
    new = peer.circles.continuation(circle) if leavers else None
    return [feed for feed in leavers if new is None or feed != new.founder]


def _way_out(peer: Peer, circle: Circle, later: Sequence[Circle]) -> Phrase:
    if access.removal_obstacle(peer, circle, [later[0].founder]) is None:
        command = f"lichen circle remove {circle.id[:9]} WHO --for-good"
        return N_("Only removing the deputy for good undoes it: {command}", command=command)
    # Only somebody who was in a circle can continue it.
    latest = next((new for new in reversed(later) if peer.id in new.ever_members), circle)
    command = f"lichen circle create NAME --continues {latest.id[:9]}"
    return N_("To go on without the deputy: {command}", command=command)
