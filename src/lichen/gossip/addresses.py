"""An entry of the address book, with its dial history and its status."""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import Address
from lichen.gossip.limits import DIAL_S_MAX, NEXT_ADDRESS_S

Trial = Literal["new", "turn"] | None
"""Why a peer gets a temporary slot: it is the day's new neighbour, or it is its turn."""


class AddressStatus(msgspec.Struct, frozen=True):
    """The status of an address. ``next_at`` is on the clock passed to ``Node.handle``."""

    address: str
    peer: FeedId
    source: str
    """Where the address came from: ``address`` (the user), ``lan``, ``room`` or ``invite``."""
    autoconnect: bool
    failures: int
    next_at: float | None
    """The time of the next dial; None if it is being dialled, not needed or not wanted."""
    is_dialling: bool
    last_error: str | None
    """The reason why the last dial or the last connection failed; None once connected."""


class Entry:
    """An address with its dial history and the time of the next attempt."""

    __slots__ = (
        "address",
        "autoconnect",
        "brought",
        "failures",
        "has_answered",
        "is_asked",
        "is_dialling",
        "is_nearby",
        "is_offered",
        "is_owed",
        "is_pinned",
        "last_error",
        "lot",
        "misses",
        "next_at",
        "overdue_at",
        "peer",
        "source",
        "trial",
        "unanswered",
    )

    def __init__(self, address: Address, next_at: float, lot: float = 0.0) -> None:
        self.address = address.address
        self.peer = address.peer
        self.autoconnect = address.autoconnect
        self.source = address.source
        self.lot = lot
        """A random tie-breaker, so that not all peers choose the same neighbours."""
        self.failures = 0
        """Failed dials and lost connections since a steady one; saved and shown to the user."""
        self.misses = 0
        """Consecutive attempts that brought nothing new; they determine the backoff."""
        self.unanswered = 0
        """Consecutive failed dials; they determine the order, even after a backoff reset."""
        self.has_answered = False
        self.brought = 0
        """New messages received on the last connection with the peer."""
        self.last_error: str | None = None
        self.next_at = next_at
        """When to dial; while dialling, when to give up."""
        self.overdue_at = next_at
        """While dialling, when to try another address as well."""
        self.trial: Trial = None
        self.is_owed = False
        """It gets the next turn: it has just come nearby, or its link broke after bringing news."""
        self.is_offered = False
        self.is_pinned = False
        """The user asked for it in this run."""
        self.is_asked = False
        """The user is waiting for this peer."""
        self.is_dialling = False
        self.is_nearby = False
        """Currently on the local network or in a room, and dialled automatically."""

    def begin(self, now: float) -> None:
        """Mark the address as being dialled."""
        self.is_dialling = True
        self.overdue_at, self.next_at = now + NEXT_ADDRESS_S, now + DIAL_S_MAX

    def end_wait(self, now: float) -> None:
        """Make it due, unless it is being dialled."""
        if not self.is_dialling:
            self.next_at = min(self.next_at, now)

    def status(self, *, may_dial: bool) -> AddressStatus:
        """Return the status of the address."""
        is_due = may_dial and not self.is_dialling
        return AddressStatus(
            address=self.address,
            peer=self.peer,
            source=self.source,
            autoconnect=self.autoconnect,
            failures=self.failures,
            next_at=self.next_at if is_due else None,
            is_dialling=self.is_dialling,
            last_error=self.last_error,
        )
