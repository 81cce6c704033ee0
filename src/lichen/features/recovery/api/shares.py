"""The requests and results that report on shares and check them.

The owner splits their secret key into a *set* of *shares*, and gives one to each *keeper*, a
friend. A *drill* asks the keepers whether they can still open theirs, and their peers answer with a
*proof*. ``shares.py`` computes these results. They have shares and keys only in sealed form, which
the commands open in their own process. A ``Hidden`` struct shows no fields in logs.
"""

from typing import Literal

from lichen.api.requests import Number, OwnRequest, Record
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.requests import Json
from lichen.words import N_

KeeperState = Literal["unchecked", "asked", "confirmed", "failed", "moved", "blocked"]


class Keeper(Record, frozen=True):
    """A friend who was given a share."""

    id: FeedId
    share: MsgId
    """The private message with the share."""
    state: KeeperState
    """``unchecked`` before a drill, ``asked`` until they answer, then ``confirmed`` or ``failed``.

    It is ``moved`` if they seem to have a new identity, and ``blocked`` if either side blocks the
    other.
    """
    answered_at: Number | None
    """The Unix time of their last proof, if it is valid."""
    is_due: bool
    """A drill would ask them now."""


class GivenShares(Record, frozen=True):
    """The newest set of shares that the owner has given."""

    threshold: int
    """How many of the shares give the key back."""
    given_at: Number
    """A Unix time."""
    keepers: list[Keeper]
    confirmed: int
    """The number of keepers in the state ``confirmed``."""

    def describe(self) -> str:
        """Return a phrase that says whether enough friends have answered."""
        counts = {"count": self.confirmed, "all": len(self.keepers), "needed": self.threshold}
        if self.confirmed >= self.threshold:
            return N_("Enough shares are confirmed: {count} of {all}, {needed} needed.", **counts)
        return N_("Too few shares are confirmed: {count} of {all}, {needed} needed.", **counts)


class KeptShares(Record, Hidden, frozen=True):
    """The shares that are kept here for somebody else."""

    owner: FeedId
    """The person whose key was split."""
    name: str
    """That person's public name."""
    boxes: list[str]
    """The sealed shares, newest first. Only the secret file opens them."""
    has_moved: bool
    """That person seems to have moved to a new identity, so a request may be an impostor's."""


class Shares(Record, Hidden, frozen=True):
    """The shares that the owner has given, and those that the owner keeps."""

    given: GivenShares | None
    """Null if the owner has given none."""
    kept: list[KeptShares]
    friends: list[FeedId]
    """The mutual follows, who can be given a share, except those whose move the owner accepted."""
    name: str
    """The owner's public name."""
    earlier_keys: Json
    """The sealed keys of the owner's earlier identities, to which shares may have been given.

    Only the secret file opens them.
    """


class DrillStarted(Record, frozen=True):
    """The keepers that a drill has asked."""

    asked: list[FeedId]


class GetShares(OwnRequest[Shares]):
    """Return the state of all shares."""

    METHOD = "lichen.shares"


class StartDrill(OwnRequest[DrillStarted]):
    """Ask the keepers with ``isDue`` to prove that they have their shares."""

    METHOD = "lichen.drill"
