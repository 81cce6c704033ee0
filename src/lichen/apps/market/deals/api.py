"""Requests and results of the methods for deals."""

from collections.abc import Sequence
from decimal import Decimal

from msgspec import Struct

from lichen.apps.market.accounts.api import Published
from lichen.apps.market.accounts.rules import Advice, Entry
from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.deals.stages import FINISH
from lichen.apps.market.deals.things import Thing
from lichen.apps.market.offers.content import Offer
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest


class Case(Struct, frozen=True, rename="camel"):
    """A deal from the owner's point of view, today."""

    deal: Deal
    offer: Offer | None
    """Null if it is not stored here."""
    section: str
    """``asked``, ``promises``, ``borrowed``, ``lent``, ``witnessed`` or ``past``."""
    acts: list[str]
    """The owner's possible steps, with ``release`` or ``restock`` if the offer is outdated."""
    warning: str
    """``unfit``, ``forked``, ``taken``, ``twice``, ``unmarked`` or empty."""
    is_turn: bool
    urgency: str
    """``soon``, ``overdue`` or empty."""
    is_new: bool
    """The other party has agreed, cancelled or extended since the owner last opened it."""
    is_request: bool = False
    """It is about no offer of the owner's, and only unknown people have taken steps in it."""
    stage: str = ""
    """How far a deal within a circle is, where nobody waits for a receipt; otherwise empty.

    ``asked``, ``taken`` (by somebody else), ``gone``, ``agreed``, ``reported`` (as finished by the
    taker), ``done`` or ``cancelled``.
    """
    is_other_replaced: bool = False
    """It is agreed and ``deal.state`` is not final, but the other party has a new identity.

    Their new key cannot take a step, so the owner's ``finish`` or ``cancel`` ends it for the owner.
    """

    @property
    def is_over(self) -> bool:
        """Return whether the deal is completed or cancelled, or the owner has ended it alone."""
        return self.deal.is_over or (self.is_other_replaced and self.section == "past")

    @property
    def offered_acts(self) -> list[str]:
        """Return ``acts``, after ``finish`` if the owner can end a deal outside circles alone.

        Released programs know ``finish`` in ``acts`` only together with a ``stage``.
        """
        is_left_alone = self.is_other_replaced and not (self.stage or self.is_over)
        # A dispute ends with ``cancel``.
        may_finish = is_left_alone and self.deal.state != "disputed"
        return [FINISH, *self.acts] if may_finish else self.acts

    @property
    def shown_acts(self) -> list[str]:
        """Return ``offered_acts``, without cancelling or extending what the owner has ended."""
        pointless = {"cancel", "extend"} if self.is_over else set()
        return [act for act in self.offered_acts if act not in pointless]

    @property
    def title(self) -> str:
        """Return the title of its offer, or its own if the offer is missing or deleted."""
        return (self.offer.title if self.offer else "") or self.deal.terms.title

    @property
    def is_plain(self) -> bool:
        """Return whether it has no terms to look at, so that one tap can agree to it."""
        terms = self.deal.terms
        offer = self.offer
        is_same = offer is not None and (terms.title, terms.price) == (offer.title, offer.price)
        return is_same and not (terms.quantity or terms.due or terms.witnesses)

    @property
    def is_waiting(self) -> bool:
        """Return whether it needs the owner's attention."""
        is_endangered = self.warning in {"twice", "forked"} and not self.is_over
        reasons = (self.is_turn, self.is_new, self.urgency, is_endangered)
        return self.section != "witnessed" and any(reasons)


class Payment(Entry, frozen=True, kw_only=True):
    """An account entry that pays for a deal."""

    corrected: Decimal
    """Its amount after confirmed corrections."""
    advice: Advice | None


class CaseWithPayments(Case, frozen=True, kw_only=True):
    """A deal with the entries that pay for it, except withdrawn ones."""

    payments: list[Payment]


class StepTaken(Struct, frozen=True):
    """A deal's id and its state after a step."""

    id: MsgId
    state: str
    already: bool
    """The step was taken before, so nothing was published."""


class AcceptOffer(Request[Published]):
    """Ask the author of an offer or need for a deal, and return the id of the deal.

    Refuses the owner's own offer, one that is not open, a second request, and blocked people.
    """

    METHOD = "market.accept"
    offer: str
    quantity: str | int = ""
    """As people type it; by default all that is left."""
    price: str | int | None = None
    """For this quantity; empty for none. The offer's price applies only to the whole quantity."""
    due: str = ""
    """The day on which a loan is returned, or anything else is handed over."""
    text: str = ""
    """A note of up to 500 characters."""
    witnesses: Sequence[FeedId] = ()
    """Up to five people who can read the deal and confirm the handover."""
    public: bool = False
    """Do not encrypt the deal. Refused for the offer of a circle."""
    language: str = "en"
    """The language in which amounts are typed."""
    recps: Json = None
    """Ignored, since the parties and witnesses are the readers. Refused with ``public``."""


class TakeStep(Request[StepTaken]):
    """Take a step in a deal, and update the marks of its offer.

    Refuses a step that is not among the ``acts`` of ``market.deal``, unless it was taken before.
    """

    METHOD = "market.step"
    id: str
    act: str
    """The type of the step without ``market/``, or ``release`` or ``restock``.

    Within a circle, ``finish`` says that a loan is back, or that anything else is handed over. It
    also ends any other undisputed deal that has ``isOtherReplaced``, though ``acts`` omits it.
    """
    text: str = ""
    """A note of up to 500 characters."""
    due: str = ""
    """The new day, for ``extend``. A lender who leaves it out grants the day that was asked for."""
    recps: Json = None
    """Ignored, since the readers of a deal are fixed. Refused if the step is public."""


class PayForDeal(Request[Entry]):
    """Enter the price of a deal in a shared account, or confirm the other party's entry."""

    METHOD = "market.pay"
    IS_PRIVATE = True
    id: str
    account: str | None = None
    """Required if several accounts can hold the price."""
    round: bool = False
    """Round a price that the account cannot hold exactly; otherwise it is refused."""


class GetDeal(Request[CaseWithPayments]):
    """Return a deal with its payments, and mark it as read.

    ``deal.due`` is the due date in force; ``deal.terms.due`` stays the first one.
    """

    METHOD = "market.deal"
    IS_PRIVATE = True
    id: str


class ListDeals(StreamRequest[Case]):
    """Stream the owner's deals, those that need attention first."""

    METHOD = "market.mine"
    IS_PRIVATE = True
    all: bool = False
    """Include the deals that are over."""


class GetThing(Request[Thing]):
    """Return the history of an offered thing and who has it, by the deals that are readable."""

    METHOD = "market.thing"
    IS_PRIVATE = True
    offer: str
