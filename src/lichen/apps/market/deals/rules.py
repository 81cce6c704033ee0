"""Pure rules for the state of a deal, and for who can take which step.

A deal has two *parties*, the giver and the taker. One asks for it with an ``accept``, and the other
wrote the offer or need. Each message is a *step*, and its kind an *act*. The states are:

    asked       the offer's author has not agreed yet
    agreed      they have, and nobody reports a handover
    claimed     the giver has signed ``handover`` or the taker ``receipt``, but not both
    disputed    one party claims that, and only the other has cancelled
    lent        both have confirmed the handover of a loan
    returning   the borrower has signed ``return`` as well
    done        both have confirmed a gift or help, or the lender has signed ``returned`` and there
                is a handover or receipt
    cancelled   a party has cancelled, and nobody upholds a handover

Peers share no clock and receive messages in any order. So that they agree, the state depends only
on which steps exist. A thing changes hands when both parties say so; a loan ends when the lender
says so. A witness's ``seen``, thanks and due dates do not affect the state.

``queries.py`` reads the steps and calls ``settle``. ``stages.py`` simplifies the states in circles.
"""

import hashlib
from collections.abc import Iterable
from datetime import date

from msgspec import Struct

from lichen.apps.market.deals.content import ACTS, DealTerms
from lichen.feed.message import FeedId, MsgId

_POSSIBLE_ACTS = {
    "asked": ("agree", "cancel"),
    "agreed": ("handover", "receipt", "seen", "extend", "cancel"),
    "claimed": ("handover", "receipt", "returned", "seen", "extend", "cancel"),
    "disputed": ("handover", "receipt", "returned", "seen", "cancel"),
    "lent": ("return", "returned", "seen", "thanks", "extend"),
    "returning": ("returned", "seen", "thanks"),
    "done": ("seen", "thanks"),
    "cancelled": (),
}
"""The steps that are offered in each state. A received step counts even if it is not listed."""
_AWAITED_ACTS = {
    "asked": {"agree"},
    "claimed": {"handover", "receipt"},
    "disputed": {"cancel"},
    "returning": {"returned"},
}
"""The steps that somebody waits for in each state."""


class Step(Struct, frozen=True, rename="camel"):
    """One message of a deal. Its time is the author's claim, and is only displayed."""

    key: MsgId
    act: str
    author: FeedId
    sequence: int = 0
    """The message's position in its author's feed."""
    at_ms: float = 0
    text: str = ""
    due: date | None = None
    """The new due date that a lender grants or a borrower asks for."""


class Deal(Struct, frozen=True, rename="camel"):
    """A deal with the steps that count."""

    id: MsgId
    terms: DealTerms
    owner: FeedId
    """The party who wrote the offer or need, and whose agreement is asked for."""
    state: str
    """How far the deal has come.

    ``asked``, ``agreed``, ``claimed`` (one party reports the handover), ``disputed`` (and the other
    has cancelled), ``lent``, ``returning``, ``done`` or ``cancelled``.
    """
    steps: tuple[Step, ...]
    """The accept, and then the other steps ordered by their kind, not by their time."""
    is_public: bool = False
    due: date | None = None
    """The day of the terms, or the later one to which the lender has extended the loan."""

    def step(self, act: str) -> Step | None:
        """Return a step of this kind, if there is one."""
        return next((step for step in self.steps if step.act == act), None)

    def is_party(self, feed: FeedId) -> bool:
        """Return whether a feed is the giver or the taker."""
        return feed in {self.terms.giver, self.terms.taker}

    def other(self, feed: FeedId) -> FeedId:
        """Return the other party. For somebody who is no party, that is the giver."""
        return self.terms.taker if feed == self.terms.giver else self.terms.giver

    @property
    def is_over(self) -> bool:
        """Return whether the deal is completed or cancelled."""
        return self.state in {"done", "cancelled"}

    @property
    def requested_due(self) -> date | None:
        """Return the later due date that the borrower asks for, if any."""
        days = (step.due for step in self.steps if step.author == self.terms.taker)
        return next((day for day in days if day and self.due and day > self.due), None)

    @property
    def promise(self) -> str:
        """Return the mark with which the offer's author shows that it is promised in this deal.

        All readers of the offer see the mark. The deal's id would reveal who asked, so it is hashed
        with a salt that only the deal's readers know.
        """
        return hashlib.sha256(f"{self.id} {self.terms.salt}".encode()).hexdigest()[:32]


def settle(
    accept: Step, terms: DealTerms, steps: Iterable[Step], *, is_public: bool = False
) -> Deal:
    """Build a deal from its accept and the steps that name it, which may be in any order.

    For each kind of step and each person allowed to take it, the first in their feed counts. For
    ``extend`` the last counts, since a loan can be extended again. Other steps are ignored.
    """
    owner = terms.taker if accept.author == terms.giver else terms.giver
    effective: dict[tuple[int, FeedId], Step] = {}
    for step in sorted(steps, key=_precedence):
        if step.author in _who_may(step.act, terms, owner):
            effective.setdefault((ACTS.index(step.act), step.author), step)
    counted = (accept, *(effective[act_and_author] for act_and_author in sorted(effective)))
    # Only the lender's ``extend`` moves the due date. The borrower's merely asks for that.
    days = [terms.due, *(step.due for step in counted if step.author == terms.giver)]
    due = max(filter(None, days), default=None)
    return Deal(
        id=accept.key,
        terms=terms,
        owner=owner,
        state=_state_of(terms, counted),
        steps=counted,
        is_public=is_public,
        due=due,
    )


def _precedence(step: Step) -> int:
    """Return a sort key by which an author's step that counts comes before its repetitions."""
    return -step.sequence if step.act == "extend" else step.sequence


def acts_of(deal: Deal, feed: FeedId) -> list[str]:
    """Return the steps that a person can take now. Only ``extend`` can be taken twice."""
    taken = {step.act for step in deal.steps if step.author == feed} - {"extend"}
    possible = (act for act in _POSSIBLE_ACTS[deal.state] if act not in taken)
    return [act for act in possible if feed in _who_may(act, deal.terms, deal.owner)]


def is_turn(deal: Deal, feed: FeedId) -> bool:
    """Return whether the other party is waiting for this person's answer."""
    return not _AWAITED_ACTS.get(deal.state, set()).isdisjoint(acts_of(deal, feed))


def _who_may(act: str, terms: DealTerms, owner: FeedId) -> tuple[FeedId, ...]:
    """Return whose step of a kind counts. ``owner`` wrote the offer or need."""
    is_loan = terms.mode == "lend"
    return {
        "agree": (owner,),
        "handover": (terms.giver,),
        "receipt": (terms.taker,),
        "extend": (terms.giver, terms.taker) if is_loan and terms.due else (),
        "return": (terms.taker,) if is_loan else (),
        "returned": (terms.giver,) if is_loan else (),
        "cancel": (terms.giver, terms.taker),
        "thanks": (terms.giver, terms.taker),
        "seen": terms.witnesses,
    }.get(act, ())


def _state_of(terms: DealTerms, steps: tuple[Step, ...]) -> str:
    acts = {step.act for step in steps}
    if "agree" not in acts:
        return "cancelled" if "cancel" in acts else "asked"
    # The lender needs no confirmation to end a loan, not even a disputed one.
    if "returned" in acts and not acts.isdisjoint({"handover", "receipt"}):
        return "done"
    # Once both have confirmed the handover, a cancellation has no effect.
    if {"handover", "receipt"} <= acts:
        if terms.mode != "lend":
            return "done"
        return "returning" if "return" in acts else "lent"
    claiming = {step.author for step in steps if step.act in {"handover", "receipt"}}
    if cancelling := {step.author for step in steps if step.act == "cancel"}:
        # Whoever cancels takes their own claim back.
        return "disputed" if claiming - cancelling else "cancelled"
    return "claimed" if claiming else "agreed"
