"""Keeps the owner from answering a poll twice, with an earlier key and the present one.

Somebody who joins a circle again with a new key is a member twice, until the steward admits the new
key in place of the old. Nobody else can tell that two members are one person, so the person's own
peer refuses the second answer. Thread-safe.
"""

from lichen.appkit.own_circles import own_earlier_keys
from lichen.apps.circles.rules import Tally
from lichen.sdk import ApiError, Peer
from lichen.words import N_


def check_counted_once(peer: Peer, tally: Tally) -> None:
    """Raise ApiError if an earlier key of the owner is still a member, and has answered a poll."""
    if tally.circle is None:
        return
    earlier_members = own_earlier_keys(peer, [tally.circle]).intersection(tally.circle.members)
    if any(
        answer.author in earlier_members and answer.is_personal for answer in tally.latest.answers
    ):
        message = N_("The answer of your old identity counts here, and each person counts once.")
        hint = N_("Ask the steward to admit you in place of your old identity.")
        # The hint is of no use in a circle that a deputy has continued as a new one, since a
        # replacement there does not reach the old circle.
        raise ApiError("refused", message, "" if peer.circles.is_continued(tally.circle) else hint)
