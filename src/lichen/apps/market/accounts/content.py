"""Encodes and parses the messages of accounts; docs/reference/messages.md describes them.

An account counts mutual credit. ``ACCOUNT`` proposes one, and ``LIMIT`` says how much its author
lets anybody owe there. ``ENTRY`` claims a payment from a *payer*, who got something, to a *payee*.
``ANSWER`` confirms, disputes or withdraws an entry. A *bill* has no message of its own: whoever
paid it writes an entry for each other person's *share*, with the same member ``bill``.

The actions encode, and ``view.py`` parses. Amounts are decimal strings in messages, and integer
thousandths once parsed, so that sums are exact. A message with an invalid number, unit or id is
ignored entirely, so that all peers agree.
"""

import re
from collections.abc import Collection
from decimal import Decimal
from functools import lru_cache
from hashlib import sha256

from lichen.apps.market.amounts import SCALE, encode_value, read_amount
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId

ACCOUNT = "market/account"
LIMIT = "market/account-limit"
ENTRY = "market/entry"
ANSWER = "market/entry-answer"
TYPES = frozenset({ACCOUNT, LIMIT, ENTRY, ANSWER})
LINE_CHARACTERS_MAX = 200
"""The longest name or note: one line of a statement."""
SHARES_MAX = 200
"""The most people among whom a bill is split: the largest circle."""
BILL_ID = re.compile(r"[A-Za-z0-9_-]{1,64}")
"""The form of a bill's id, which the bill's author chooses."""
_PEOPLE_DIGEST = re.compile(r"[0-9a-f]{16}")

Content = dict[str, JsonValue]


def parse_thousandths(content: Content, name: str) -> int | None:
    """Return the member ``name`` in thousandths; None if missing, invalid or negative.

    It is also None if the content has no valid ``unit``.
    """
    value = content.get(name)
    unit = content.get("unit")
    return _thousandths(value, unit) if isinstance(value, str) and isinstance(unit, str) else None


# The view parses each share's amount twice, and all shares of a bill have the same.
@lru_cache(64)
def _thousandths(value: str, unit: str) -> int | None:
    # ``is_signed`` lets zero pass, which is a valid limit or corrected total.
    amount = read_amount({"value": value, "unit": unit}, is_signed=True)
    return None if amount is None or amount.value < 0 else amount.thousandths


def parse_line(content: Content, name: str) -> str:
    """Return a name or note, cut to its greatest length; empty if it is missing or no text."""
    text = content.get(name)
    return text[:LINE_CHARACTERS_MAX] if isinstance(text, str) else ""


def parse_bill(content: Content, amount: int) -> tuple[str, int, int] | None:
    """Return the id, the total in thousandths and the number of shares of an entry's bill.

    ``amount`` is the entry's own, in thousandths. None if there is no valid bill, or if ``amount``
    is not an equal share of the total, rounded down. The entry is then an ordinary one, so that no
    page repeats figures that do not fit what its reader agrees to.
    """
    bill = content.get("bill")
    if not isinstance(bill, dict):
        return None
    bill_id = bill.get("id")
    shares = bill.get("shares")
    total = parse_thousandths({**bill, "unit": content.get("unit")}, "total")
    if not (isinstance(bill_id, str) and BILL_ID.fullmatch(bill_id) and total):
        return None
    # JSON's true is an int in Python.
    if isinstance(shares, bool) or not isinstance(shares, int) or not 0 < shares <= SHARES_MAX:
        return None
    # Rounding takes off less than one whole unit, which is ``SCALE`` thousandths.
    rounded_off = total // shares - amount
    return (bill_id, total, shares) if 0 <= rounded_off < SCALE else None


def people_digest(people: Collection[FeedId]) -> str:
    """Return a short hash of those who share a bill, whose ids would not fit into each share.

    It shows whether somebody's share was left out, and tells equal bills among different people
    apart.
    """
    return sha256(" ".join(sorted(people)).encode()).hexdigest()[:16]


def parse_people_digest(content: Content) -> str | None:
    """Return the ``people_digest`` of an entry's bill. Older versions write none."""
    bill = content.get("bill")
    digest = bill.get("people") if isinstance(bill, dict) else None
    return digest if isinstance(digest, str) and _PEOPLE_DIGEST.fullmatch(digest) else None


def encode_bill(bill_id: str, total: Decimal, shares: int, digest: str | None = None) -> Content:
    """Return the member ``bill``, which makes an entry a share. ``digest`` is ``people_digest``."""
    return _omit_empty(id=bill_id, total=encode_value(total), shares=shares, people=digest)


def encode_account(
    unit: str, limit: Decimal, name: str = "", typed: str = "", circle: MsgId | None = None
) -> Content:
    """Return the content that proposes an account, and sets its author's limit.

    ``typed`` is the unit of a number that is typed without one: "h" in an account that counts
    minutes. With ``circle``, only the members of that circle may take part.
    """
    value = encode_value(limit)
    return _omit_empty(
        type=ACCOUNT, unit=unit, limit=value, name=name, typedUnit=typed, circle=circle
    )


def encode_limit(account: MsgId, unit: str, limit: Decimal | None) -> Content:
    """Return the content that sets its author's limit, or with None declines or leaves."""
    value = None if limit is None else encode_value(limit)
    # A limit of None is written as null. A message without the member would be ignored.
    return {"type": LIMIT, "account": account, "unit": unit, "limit": value}


def encode_entry(
    account: MsgId, unit: str, payer: FeedId, payee: FeedId, amount: Decimal, **more: JsonValue
) -> Content:
    """Return the content that claims a payment.

    ``more`` has its optional members: ``note``, ``deal``, ``corrects``, ``total``, ``bill`` and
    ``repayment``.
    """
    value = encode_value(amount)
    return _omit_empty(
        type=ENTRY, account=account, unit=unit, payer=payer, payee=payee, amount=value, **more
    )


def encode_answer(
    account: MsgId, unit: str, entry: MsgId, confirms: bool, note: str = ""
) -> Content:
    """Return the content that confirms or disputes an entry, or by its author withdraws it."""
    return _omit_empty(
        type=ANSWER, account=account, unit=unit, entry=entry, confirms=confirms, note=note
    )


def _omit_empty(**members: JsonValue) -> Content:
    """Return the members that are neither None nor an empty text. False stays."""
    return {name: value for name, value in members.items() if value not in ("", None)}
