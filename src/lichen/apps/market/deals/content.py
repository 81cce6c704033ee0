"""The messages of a deal; see docs/reference/messages.md.

The accept contains all terms, and its id is the id of the deal. Every other message is a step that
refers to it. An accept with an invalid term is ignored, since nobody agrees to part of a deal.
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
"""The kinds of steps, in the order in which they are listed."""
TYPES = {f"market/{act}": act for act in ACTS}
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
    salt: str
    """Random, so that only readers of the deal can link it to its public mark."""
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
    """Return the content that asks for a deal."""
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
    more = {"text": text, "due": due.isoformat() if due else ""}
    return {"type": f"market/{act}", "deal": deal, **{k: each for k, each in more.items() if each}}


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
        offer,
        giver,
        taker,
        line_in(content, "title"),
        _pinned_line_in(content, "mode"),
        _pinned_line_in(content, "salt"),
        read_amount(content.get("quantity")),
        read_amount(content.get("price")),
        parse_due(content.get("due")),
        tuple(each for each in witnesses if is_feed_id(each)),
    )
    is_valid = (
        author in {giver, taker}
        and len(set(terms.people)) == 2 + len(witnesses)
        and terms.mode in MODES
        and _pinned_line_in(content, "title")
        and all(getattr(terms, name) for name in ("quantity", "price", "due") if name in content)
    )
    return terms if is_valid else None


def parse_due(text: object) -> date | None:
    """Parse a date such as ``2031-05-17``, or return None."""
    day = parse_date(text) if isinstance(text, str) else None
    return day if day and day.year in DUE_YEARS else None


def line_in(content: Mapping[str, JsonValue], name: str) -> str:
    """Return a member as one line for display; empty if it is not a string."""
    text = content.get(name)
    return clean_line(text, TEXT_CHARACTERS_MAX) if isinstance(text, str) else ""


def _pinned_line_in(content: Mapping[str, JsonValue], name: str) -> str:
    text = content.get(name)
    return pinned_line(text, TEXT_CHARACTERS_MAX) if isinstance(text, str) else ""
