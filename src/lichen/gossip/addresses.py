"""One entry of the address book: how its dials went, and how it is described to people."""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import Address
from lichen.gossip.limits import DIAL_S_MAX, NEXT_ADDRESS_S

Trial = Literal["new", "turn"] | None
"""Why a peer gets a place for a while unearned: it is the day's new one, or it is its turn."""


class AddressStatus(msgspec.Struct, frozen=True):
    """One known address. ``next_at`` is on the clock that ``Node.handle`` is given."""

    address: str
    peer: FeedId
    source: str
    """How the peer was met: ``address`` (a person typed it), ``lan``, ``room`` or ``invite``."""
    autoconnect: bool
    failures: int
    next_at: float | None
    """When it is dialled next; None while it is being dialled, is not needed or not wanted."""
    is_dialling: bool
    last_error: str | None
    """The reason why the last dial or the last connection failed; None once connected."""


class Entry:
    """One address: how it went, and when it is tried next."""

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
        """Decides between equals, so that not all peers choose the same neighbours."""
        self.failures = 0
        """Failed dials and lost connections since a steady one; saved, and shown to people."""
        self.misses = 0
        """Tries in a row that brought nothing new: they decide the wait."""
        self.unanswered = 0
        """Dials in a row that failed: they decide the order, also after waits were reset."""
        self.has_answered = False
        self.brought = 0
        """New messages of the last connection with the peer."""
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
        """A person asked for it in this run."""
        self.is_asked = False
        """A person waits for this peer."""
        self.is_dialling = False
        self.is_nearby = False
        """On the local network or in a room just now, and to be dialled unasked."""

    def begin(self, now: float) -> None:
        """Note that it is being dialled."""
        self.is_dialling = True
        self.overdue_at, self.next_at = now + NEXT_ADDRESS_S, now + DIAL_S_MAX

    def end_wait(self, now: float) -> None:
        """Make it due, unless it is being dialled."""
        if not self.is_dialling:
            self.next_at = min(self.next_at, now)

    def status(self, *, may_dial: bool) -> AddressStatus:
        """Describe the address for people."""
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
