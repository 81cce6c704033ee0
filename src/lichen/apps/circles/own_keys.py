"""The owner's earlier keys, whose answers the present one must not add to. Thread-safe.

Nobody else can tell that two members are one person, so the person's own peer refuses.
"""

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError, Peer
from lichen.words import N_


def check_counted_once(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if an earlier key of the owner is still a member, and has answered a poll."""
    if tally.circle is None:
        return
    earlier = own_earlier_keys(peer, [tally.circle]).intersection(tally.circle.members)
    if any(each.author in earlier and each.is_personal for each in tally.latest.answers):
        words = N_("The answer of your old identity counts here, and each person counts once.")
        hint = N_("Ask the steward to admit you in place of your old identity.")
        # A replacement in a deputy's continuation does not reach the old circle.
        raise ApiError("refused", words, "" if peer.circles.is_continued(tally.circle) else hint)
