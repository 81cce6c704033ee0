"""Requests and results of the API methods for deals, which ``service.py`` implements.

A deal begins when somebody *accepts* an offer or need, which only asks for it. It binds both once
the offer's author agrees. The *giver* hands something over to the *taker*, and both confirm that
with *steps*. An *act* is the kind of a step. A *mark* tells an offer's readers that it is promised,
without saying to whom. *The owner* is the person whose key this peer holds.

``queries.cases_of`` builds each ``Case``, for pages and commands too. The docstrings of the classes
and fields go into the API reference.
"""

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
    """The list that shows it.

    ``asked`` (not agreed yet), ``promises`` (agreed), ``borrowed``, ``lent``, ``witnessed`` or
    ``past``.
    """
    acts: list[str]
    """The steps that the owner can take.

    If the owner's offer is outdated, ``release`` removes its mark as promised, and ``restock``
    publishes how much of it is left.
    """
    warning: str
    """Why to be careful, or empty.

    ``unfit``: the deal does not match its offer. ``forked``: the feed of the offer's author has
    split into two versions. ``taken``: the offer is promised to somebody else. ``twice``: it is
    promised in this deal and in another. ``unmarked``: its author has not marked it as promised.
    """
    is_turn: bool
    """The other party waits for the owner's step, or the owner's offer is outdated."""
    urgency: str
    """``soon`` if it is due today or tomorrow, ``overdue``, or empty."""
    is_new: bool
    """The other party has agreed, cancelled or extended since the owner last opened it."""
    is_request: bool = False
    """The deal is about no offer of the owner's, and only unknown people have acted in it."""
    stage: str = ""
    """How far a deal within a circle is, where nobody waits for a receipt; otherwise empty.

    ``asked``, ``taken`` (by somebody else), ``gone`` (the offer is closed or unlisted), ``agreed``,
    ``reported`` (as finished by the taker), ``done`` or ``cancelled``.
    """
    is_other_replaced: bool = False
    """The deal is agreed and ``deal.state`` is not final, but the other party has a new identity.

    Their new key cannot take a step, so the owner's ``finish`` or ``cancel`` ends it for the owner.
    """

    @property
    def is_over(self) -> bool:
        """Return whether the deal is completed or cancelled, or the owner has ended it alone."""
        return self.deal.is_over or (self.is_other_replaced and self.section == "past")

    @property
    def offered_acts(self) -> list[str]:
        """Return ``acts``, with ``finish`` if the owner can end a deal outside circles alone.

        Programs written for released versions expect ``finish`` in ``acts`` only together with a
        ``stage``, so it is added here and not in the field.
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
        """Return whether the request is simple enough for one tap to agree to it.

        It has its offer's title and price, and no quantity, due date or witnesses.
        """
        terms = self.deal.terms
        offer = self.offer
        repeats_offer = offer is not None and (terms.title, terms.price) == (
            offer.title,
            offer.price,
        )
        return repeats_offer and not (terms.quantity or terms.due or terms.witnesses)

    @property
    def is_waiting(self) -> bool:
        """Return whether the deal needs the owner's attention. One that they witness does not."""
        is_endangered = self.warning in {"twice", "forked"} and not self.is_over
        reasons = (self.is_turn, self.is_new, self.urgency, is_endangered)
        return self.section != "witnessed" and any(reasons)


class Payment(Entry, frozen=True, kw_only=True):
    """An account entry that pays for a deal."""

    corrected: Decimal
    """The entry's amount after confirmed corrections."""
    advice: Advice | None
    """The entry's conflict with another, such as a second payment of the same price; or null."""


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
    """The price for this quantity; empty for no payment.

    By default it is the offer's price, which applies only to the whole quantity.
    """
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
