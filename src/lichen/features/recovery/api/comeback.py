"""The request that reports what of an identity has come back, and its result.

After a restore or an import of a key, publishing waits until other peers have returned the own
feed, since a message on an outdated feed would fork it. ``progress.py`` and ``unheard.py`` compute
these results. A field that is ``UNSET`` is absent from the JSON, and a ``Hidden`` struct shows no
fields in logs.
"""

from msgspec import UNSET, UnsetType

from lichen.api.requests import Number, Record
from lichen.features.recovery.api import PrivateRequest
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId


class NewestMessage(Record, Hidden, frozen=True):
    """The newest own message that is here."""

    key: MsgId
    timestamp: Number
    """The time that it claims, in milliseconds since 1970."""
    text: str
    """The beginning of its text, if it has one."""
    kind: str
    """What it is, in English words; for an uncommon message, its type."""
    is_private: bool | UnsetType = UNSET
    """True if it is encrypted, and absent otherwise."""


class Unheard(Record, Hidden, frozen=True):
    """Where own messages may be that are missing here, and that the owner does not know of."""

    computers: dict[FeedId, str]
    """The circles' other computers that have not been heard from: their owners' ids and names."""
    is_alone: bool
    """No other computer that has any of the own feed has been heard from."""
    has_duties: bool
    """The peer may have published by itself: for a role of the owner, or as an earlier release."""
    once_hosted: tuple[FeedId, ...] = ()
    """Those in ``computers`` who were last hosted on this computer, but have no account here."""
    may_have_admitted: bool = False
    """The owner is the steward of a private circle, and is not hosted.

    The circle's list of computers is in their own feed, and so lacks whoever the missing messages
    have admitted.
    """


class IdentityStatus(Record, frozen=True):
    """What of the own identity has come back."""

    id: FeedId
    is_guarded: bool
    """Publishing waits until peers confirm that the newest own message is here."""
    is_unknown: bool
    """At least two peers were asked, and no own message came. The key may be a wrong one."""
    asked: list[FeedId]
    """The peers that have answered, and whose part of the own feed has arrived."""
    unaware: list[FeedId]
    """The connected peers that do not keep the own feed."""
    pubs: dict[FeedId, str]
    """The addresses of the joined pubs that are not connected."""
    sequence: int
    """The number of own messages."""
    newest: NewestMessage | None
    """Null if no own message is here."""
    follows: int
    """The number of people whom the owner follows."""
    circles: int
    """The number of circles that the owner is in, or has asked to join."""
    private: int
    """The number of messages that could be decrypted: of chats, circles and private settings."""
    blobs: int
    """How many of the ``blobsNamed`` are here."""
    blobs_named: int
    """The number of blobs that the latest own messages name."""
    holders: list[FeedId]
    """While ``isGuarded``, the peers that have the newest message and nothing newer."""
    unheard: Unheard | UnsetType = UNSET
    """Only with ``private``, and while publishing waits for peers or for the owner."""


class GetIdentityStatus(PrivateRequest[IdentityStatus]):
    """Return what of the own identity has come back, and request its missing blobs.

    The newest message is decrypted only with ``private``, and only while publishing waits for
    peers or for the owner's confirmation.
    """

    METHOD = "lichen.identityStatus"
