"""How a steward and a newcomer agree on six digits that neither can choose.

    newcomer   sends a hash of its nonce, the commitment
    steward    answers with its own nonce and the circle: an ``Offer``
    newcomer   reveals its nonce, and signs the request together with the digits
    newcomer   repeats that call until the steward has decided

Somebody in the middle has to do this with each side, and gets the same digits from both once in a
million attempts.
"""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.invites import LinkedCircle
from lichen.node.invites.pending_circles import Refusal


class Offer(Hidden, frozen=True, omit_defaults=True):
    """The answer to a commitment: a nonce and the circle, or a refusal."""

    nonce: str = ""
    circle: LinkedCircle | None = None
    refusal: Refusal | None = None
