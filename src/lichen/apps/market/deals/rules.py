"""Pure rules for the state of a deal, and for who can take which step.

The state depends only on which steps exist, not on their order or on a clock. A thing changes hands
when both parties say so; a loan ends when the lender says so. Witnesses and due dates do not affect
the state.
"""

import hashlib
from collections.abc import Iterable
from datetime import date

from msgspec import Struct

from lichen.apps.market.deals.content import ACTS, DealTerms
from lichen.feed.message import FeedId, MsgId

_NEXT = {
    "asked": ("agree", "cancel"),
    "agreed": ("handover", "receipt", "seen", "extend", "cancel"),
    "claimed": ("handover", "receipt", "returned", "seen", "extend", "cancel"),
    "disputed": ("handover", "receipt", "returned", "seen", "cancel"),
    "lent": ("return", "returned", "seen", "thanks", "extend"),
    "returning": ("returned", "seen", "thanks"),
    "done": ("seen", "thanks"),
    "cancelled": (),
}
_AWAITED = {
    "asked": {"agree"},
    "claimed": {"handover", "receipt"},
    "disputed": {"cancel"},
    "returning": {"returned"},
}


class Step(Struct, frozen=True, rename="camel"):
    """One message of a deal. Its time is the author's claim, and is only displayed."""

    key: MsgId
    act: str
    author: FeedId
    sequence: int = 0
    at_ms: float = 0
    text: str = ""
    due: date | None = None
    """The new due date that a lender grants or a borrower asks for."""


class Deal(Struct, frozen=True, rename="camel"):
    """A deal with the steps that count. ``owner`` wrote the offer or the need."""

    id: MsgId
    terms: DealTerms
    owner: FeedId
    state: str
    steps: tuple[Step, ...]
    is_public: bool = False
    due: date | None = None
    """The day of the terms, or the later one to which the lender has extended the loan."""

    def step(self, act: str) -> Step | None:
        """Return a step of this kind, if there is one."""
        return next((each for each in self.steps if each.act == act), None)

    def is_party(self, feed: FeedId) -> bool:
        """Return whether a feed is the giver or the taker."""
        return feed in {self.terms.giver, self.terms.taker}

    def other(self, feed: FeedId) -> FeedId:
        """Return the other party."""
        return self.terms.taker if feed == self.terms.giver else self.terms.giver

    @property
    def is_over(self) -> bool:
        """Return whether the deal is completed or cancelled."""
        return self.state in {"done", "cancelled"}

    @property
    def wish(self) -> date | None:
        """Return the later due date that the borrower asks for, if any."""
        days = (step.due for step in self.steps if step.author == self.terms.taker)
        return next((day for day in days if day and self.due and day > self.due), None)

    @property
    def promise(self) -> str:
        """Return the text that marks it in public. The deal's id would reveal who asked."""
        return hashlib.sha256(f"{self.id} {self.terms.salt}".encode()).hexdigest()[:32]


def settle(
    accept: Step, terms: DealTerms, steps: Iterable[Step], *, is_public: bool = False
) -> Deal:
    """Build a deal from its steps.

    For each kind of step and each person allowed to take it, the first counts; for ``extend``, the
    last.
    """
    owner = terms.taker if accept.author == terms.giver else terms.giver
    first: dict[tuple[int, FeedId], Step] = {}
    for step in sorted(steps, key=lambda each: each.sequence * (-1 if each.act == "extend" else 1)):
        if step.author in _who_may(step.act, terms, owner):
            first.setdefault((ACTS.index(step.act), step.author), step)
    counted = (accept, *(first[place] for place in sorted(first)))
    days = [terms.due, *(step.due for step in counted if step.author == terms.giver)]
    due = max(filter(None, days), default=None)
    return Deal(accept.key, terms, owner, _state(terms, counted), counted, is_public, due)


def acts_of(deal: Deal, feed: FeedId) -> list[str]:
    """Return the steps that a person can take now."""
    taken = {step.act for step in deal.steps if step.author == feed} - {"extend"}
    possible = (act for act in _NEXT[deal.state] if act not in taken)
    return [act for act in possible if feed in _who_may(act, deal.terms, deal.owner)]


def is_turn(deal: Deal, feed: FeedId) -> bool:
    """Return whether the other party is waiting for this person's answer."""
    return not _AWAITED.get(deal.state, set()).isdisjoint(acts_of(deal, feed))


def _who_may(act: str, terms: DealTerms, owner: FeedId) -> tuple[FeedId, ...]:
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


def _state(terms: DealTerms, steps: tuple[Step, ...]) -> str:
    acts = {step.act for step in steps}
    if "agree" not in acts:
        return "cancelled" if "cancel" in acts else "asked"
    if "returned" in acts and not acts.isdisjoint({"handover", "receipt"}):
        return "done"
    if {"handover", "receipt"} <= acts:
        if terms.mode != "lend":
            return "done"
        return "returning" if "return" in acts else "lent"
    claiming = {step.author for step in steps if step.act in {"handover", "receipt"}}
    if cancelling := {step.author for step in steps if step.act == "cancel"}:
        return "disputed" if claiming - cancelling else "cancelled"
    return "claimed" if claiming else "agreed"
