"""The owner's earlier keys, whose answers the present one must not add to. Thread-safe.

Nobody else can tell that two members are one person, so the person's own peer refuses.
"""

from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Circle, Peer, network_of
from lichen.words import N_


def earlier_keys(peer: Peer, *circles: Circle | None) -> set[FeedId]:
    """Return the keys from which the owner has moved, or whose place they have in some circles."""
    network = network_of(peer, peer.id)
    found = {old for old in network.successors if network.latest(old) == peer.id}
    for circle in filter(None, circles):
        found.update(peer.circles.community(circle).own_earlier)
    return found.union(peer.private.own_ids) - {peer.id}


def check_counted_once(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if an earlier key of the owner is still a member, and has answered a poll."""
    if tally.circle is None:
        return
    earlier = earlier_keys(peer, tally.circle).intersection(tally.circle.members)
    if any(each.author in earlier and each.is_personal for each in tally.latest.answers):
        words = N_("The answer of your old identity counts here, and each person counts once.")
        hint = N_("Ask the steward to admit you in place of your old identity.")
        # A replacement in a deputy's continuation does not reach the old circle.
        raise ApiError("refused", words, "" if peer.circles.is_continued(tally.circle) else hint)
