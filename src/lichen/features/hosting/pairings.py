"""The codes with which members add a browser. They are kept in memory only."""

import time
from typing import Literal

import msgspec

from lichen.features.devices.listener.pairing import Pairing
from lichen.features.hosting import limits
from lichen.features.hosting.member import Member

State = Literal["open", "added", "mismatch", "contested", "expired"]


class Offer(msgspec.Struct):
    """The code that one browser shows, at one address."""

    member: Member
    session: str
    """The id of that browser's session, with which the offer ends."""
    origin: str
    cookie: str
    """What the new browser gets for the code. It is worthless until the digits are confirmed."""
    pairing: Pairing
    outcome: State | None = None
    mark: str = ""
    """That of the browser which has used the code."""

    @property
    def state(self) -> State:
        """Whether the offer is open, or how it has ended."""
        if self.outcome:
            return self.outcome
        if self.pairing.is_contested:
            return "contested"
        is_signed_in = any(each.id == self.session for each in self.member.sessions.all())
        return "open" if is_signed_in and time.time() < self.pairing.until_s else "expired"


class Pairings:
    """The latest offer of each member."""

    def __init__(self) -> None:
        self._offers: dict[Member, Offer] = {}

    def begin(self, member: Member, session: str, origin: str, cookie: str) -> None:
        """Make a code, in place of the member's earlier one."""
        oldest_s = time.time() - limits.PAIRING_KEPT_S
        self._offers = {
            each.member: each for each in self._offers.values() if each.pairing.until_s > oldest_s
        }
        self._offers[member] = Offer(member, session, origin, cookie, Pairing(time.time()))

    def cancel(self, offer: Offer) -> None:
        """Make a code void."""
        del self._offers[offer.member]

    def at(self, origin: str) -> list[Offer]:
        """Return the offers that were made at an address."""
        return [each for each in self._offers.values() if each.origin == origin]

    def with_code(self, code: str, origin: str) -> Offer | None:
        """Return the open offer with a code.

        A wrong code counts against no offer, or a stranger could void those of a whole street.
        The site counts it against the sender's address.
        """
        found = (each for each in self.at(origin) if each.pairing.has_code(code))
        return next((each for each in found if each.state == "open"), None)
