"""Writes and parses the messages of a deal; see docs/reference/messages.md.

An *accept* asks the author of an offer or need for a deal. It contains all terms, and its id is the
id of the deal. Every other message is a *step* that refers to it, and an *act* is the kind of a
step. An accept with an invalid term is ignored, since nobody agrees to part of a deal.

The two *parties* are the giver and the taker. A *witness* can read the deal, and confirm its
handover with ``seen``. ``view.py`` indexes these messages, and ``rules.py`` computes their state.
"""

from collections.abc import Mapping
from datetime import date

from msgspec import Struct

from lichen.apps.market.amounts import Amount, encode_amount, read_amount
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.text.lines import clean_line
from lichen.text.pinned import parse_date, pinned_line

ACTS = (
    "accept", "agree", "handover", "receipt", "extend", "return", "returned", "cancel", "seen",
    "thanks",
)  # fmt: skip
"""The kinds of steps, in the order in which a deal lists them.

The giver signs ``handover`` and the taker ``receipt``. At the end of a loan, the borrower signs
``return`` and the lender ``returned``.
"""
TYPES = {f"market/{act}": act for act in ACTS}
"""The act of each message type."""
MODES = ("give", "lend", "help")
WITNESSES_MAX = 5
"""A private message has at most seven readers, and two of them are the parties."""
TEXT_CHARACTERS_MAX = 500
"""A note of this length, in any script, fits into an encrypted accept with all witnesses."""
DUE_YEARS = range(2000, 3000)
"""Years that every calendar program supports."""


class DealTerms(Struct, frozen=True):
    """What two people agree on. The taker pays the price, which is for the whole quantity."""

    offer: MsgId
    giver: FeedId
    taker: FeedId
    title: str
    mode: str
    """``give``, ``lend`` or ``help``. A sale is ``give`` with a price."""
    salt: str
    """Random, so that only readers of the deal can link it to its offer's mark as promised."""
    quantity: Amount | None = None
    price: Amount | None = None
    due: date | None = None
    """When a loan is due back, or anything else is handed over."""
    witnesses: tuple[FeedId, ...] = ()

    @property
    def people(self) -> tuple[FeedId, ...]:
        """Return the people whose steps count."""
        return (self.giver, self.taker, *self.witnesses)


def encode_accept(terms: DealTerms, text: str = "") -> dict[str, JsonValue]:
    """Return the content that asks for a deal, with the note ``text`` and no empty members."""
    content: dict[str, JsonValue] = {
        "type": "market/accept",
        "offer": terms.offer,
        "giver": terms.giver,
        "taker": terms.taker,
        "title": terms.title,
        "mode": terms.mode,
        "salt": terms.salt,
        "quantity": encode_amount(terms.quantity) if terms.quantity else None,
        "price": encode_amount(terms.price) if terms.price else None,
        "due": terms.due.isoformat() if terms.due else None,
        "witnesses": [*terms.witnesses],
        "text": text,
    }
    return {name: value for name, value in content.items() if value}


def encode_step(
    act: str, deal: MsgId, text: str = "", due: date | None = None
) -> dict[str, JsonValue]:
    """Return the content of a step after the accept; only ``extend`` has a due date."""
    optional = {"text": text, "due": due.isoformat() if due else ""}
    present = {name: value for name, value in optional.items() if value}
    return {"type": f"market/{act}", "deal": deal, **present}


def parse_terms(content: Mapping[str, JsonValue], author: FeedId) -> DealTerms | None:
    """Parse an accept, or return None if any term is invalid."""
    offer = content.get("offer")
    giver = content.get("giver")
    taker = content.get("taker")
    witnesses = content.get("witnesses", [])
    if not (is_msg_id(offer) and is_feed_id(giver) and is_feed_id(taker)):
        return None
    if not isinstance(witnesses, list) or len(witnesses) > WITNESSES_MAX:
        return None
    terms = DealTerms(
        offer=offer,
        giver=giver,
        taker=taker,
        title=line_in(content, "title"),
        mode=_pinned_line_in(content, "mode"),
        salt=_pinned_line_in(content, "salt"),
        quantity=read_amount(content.get("quantity")),
        price=read_amount(content.get("price")),
        due=parse_due(content.get("due")),
        witnesses=tuple(witness for witness in witnesses if is_feed_id(witness)),
    )
    is_valid = (
        author in {giver, taker}
        # Nobody is named twice, and no witness was dropped as malformed.
        and len(set(terms.people)) == 2 + len(witnesses)
        and terms.mode in MODES
        and _pinned_line_in(content, "title")
        # An optional term may be absent, but not unreadable.
        and all(getattr(terms, name) for name in ("quantity", "price", "due") if name in content)
    )
    return terms if is_valid else None


def parse_due(text: object) -> date | None:
    """Parse a date such as ``2031-05-17``. Return None if it is none, or outside ``DUE_YEARS``."""
    day = parse_date(text) if isinstance(text, str) else None
    return day if day and day.year in DUE_YEARS else None


def line_in(content: Mapping[str, JsonValue], name: str) -> str:
    """Return a member of a content as one line for display; empty if it is not a string."""
    text = content.get(name)
    return clean_line(text, TEXT_CHARACTERS_MAX) if isinstance(text, str) else ""


def _pinned_line_in(content: Mapping[str, JsonValue], name: str) -> str:
    """Return a member like ``line_in``, but the same in every version of Python.

    Newer versions can print more characters. Peers must not disagree because of that on whether a
    deal exists, or on its salt.
    """
    text = content.get(name)
    return pinned_line(text, TEXT_CHARACTERS_MAX) if isinstance(text, str) else ""
