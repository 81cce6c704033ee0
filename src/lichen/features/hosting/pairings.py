"""The codes with which a hosted member signs in another browser. They are kept in memory only.

A signed-in browser shows a code. The new browser sends that code, gets a cookie and shows four
digits. Once the member has typed those into the first browser, the cookie becomes a session. So
whoever has only seen the code gets nothing. ``site/pairing.py`` has the pages.
"""

import time
from typing import Literal

import msgspec

from lichen.features.devices.listener.pairing import Pairing
from lichen.features.hosting import limits
from lichen.features.hosting.member import Member

State = Literal["open", "added", "mismatch", "contested", "expired"]
"""An offer is open, or has ended in one of these ways:

    added       the digits were right, and the new browser is signed in
    mismatch    the digits were wrong
    contested   a second browser has sent the code, so the first may be somebody else's
    expired     the time is over, or the browser that shows the code is signed out
"""


class Offer(msgspec.Struct):
    """The code that one browser shows, at one address."""

    member: Member
    session: str
    """The id of that browser's session, with which the offer ends."""
    origin: str
    """The address of the host at which the code was made. It works at no other."""
    cookie: str
    """What the new browser gets for the code. It is worthless until the digits are confirmed."""
    pairing: Pairing
    outcome: State | None = None
    """The page sets it to "added" or "mismatch" once digits are typed. None before that."""
    mark: str = ""
    """The random cookie of the browser that has used the code.

    If the response is lost, that browser can send the code again without contesting it.
    """

    @property
    def state(self) -> State:
        """Whether the offer is open, or how it has ended."""
        if self.outcome:
            return self.outcome
        if self.pairing.is_contested:
            return "contested"
        is_signed_in = any(session.id == self.session for session in self.member.sessions.all())
        return "open" if is_signed_in and time.time() < self.pairing.until_s else "expired"


class Pairings:
    """The latest offer of each member."""

    def __init__(self) -> None:
        self._offers: dict[Member, Offer] = {}

    def begin(self, member: Member, session: str, origin: str, cookie: str) -> None:
        """Make a code, in place of the member's earlier one."""
        # Expired offers stay for a while, so that both browsers can say what has happened.
        oldest_s = time.time() - limits.PAIRING_KEPT_S
        self._offers = {
            offer.member: offer
            for offer in self._offers.values()
            if offer.pairing.until_s > oldest_s
        }
        self._offers[member] = Offer(member, session, origin, cookie, Pairing(time.time()))

    def cancel(self, offer: Offer) -> None:
        """Make a code void."""
        del self._offers[offer.member]

    def at(self, origin: str) -> list[Offer]:
        """Return the offers that were made at an address."""
        return [offer for offer in self._offers.values() if offer.origin == origin]

    def with_code(self, code: str, origin: str) -> Offer | None:
        """Return the open offer with a code at an address, or None.

        A wrong code counts as a guess against no offer, or a stranger could void those of a whole
        street. The site counts it against the sender's IP address.
        """
        matching = (offer for offer in self.at(origin) if offer.pairing.has_code(code))
        return next((offer for offer in matching if offer.state == "open"), None)
