"""How a steward and a newcomer agree on six digits that neither can choose.

Anybody on a Wi-Fi can fake a steward's open invitation to a circle, or claim a newcomer's name. So
both people compare six digits before the steward admits the newcomer. The digits are a hash of both
feed ids and a random nonce from each side. ``newcomer.py`` calls, and ``steward.py`` answers:

    newcomer   sends a hash of its nonce, the commitment
    steward    answers with its own nonce and the circle: an ``Offer``
    newcomer   reveals its nonce, and signs the request together with the digits
    newcomer   repeats that call until the steward has decided

Each side is bound to its nonce before it sees the other. Somebody in the middle has to do this with
each side, and gets the same digits from both once in a million attempts.
"""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.invites import LinkedCircle
from lichen.node.invites.pending_circles import Refusal


class Offer(Hidden, frozen=True, omit_defaults=True):
    """The answer to a commitment: a nonce and the circle, or a refusal."""

    nonce: str = ""
    circle: LinkedCircle | None = None
    refusal: Refusal | None = None
    """``revoked`` if the invitation has ended, or ``full`` after too many commitments."""
