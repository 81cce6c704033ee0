"""The messages of accounts; docs/reference/messages.md describes them.

A message with an invalid number, unit or id is ignored entirely, so that all peers agree.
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
_PEOPLE_DIGEST = re.compile(r"[0-9a-f]{16}")

Content = dict[str, JsonValue]


def parse_thousandths(content: Content, name: str) -> int | None:
    """Return a non-negative amount in thousandths, or None if it is missing or invalid."""
    value = content.get(name)
    unit = content.get("unit")
    return _thousandths(value, unit) if isinstance(value, str) and isinstance(unit, str) else None


@lru_cache(64)
def _thousandths(value: str, unit: str) -> int | None:
    amount = read_amount({"value": value, "unit": unit}, is_signed=True)
    return None if amount is None or amount.value < 0 else amount.thousandths


def parse_line(content: Content, name: str) -> str:
    """Return a name or note, or an empty string."""
    text = content.get(name)
    return text[:LINE_CHARACTERS_MAX] if isinstance(text, str) else ""


def parse_bill(content: Content, amount: int) -> tuple[str, int, int] | None:
    """Return the id, the total in thousandths and the number of shares of an entry's bill.

    None unless ``amount`` is that share of the total, rounded down. The entry is then an ordinary
    one, so that no page repeats figures that do not fit what its reader agrees to.
    """
    bill = content.get("bill")
    if not isinstance(bill, dict):
        return None
    id_ = bill.get("id")
    shares = bill.get("shares")
    total = parse_thousandths({**bill, "unit": content.get("unit")}, "total")
    if not (isinstance(id_, str) and BILL_ID.fullmatch(id_) and total):
        return None
    if isinstance(shares, bool) or not isinstance(shares, int) or not 0 < shares <= SHARES_MAX:
        return None
    return (id_, total, shares) if 0 <= total // shares - amount < SCALE else None


def people_digest(people: Collection[FeedId]) -> str:
    """Return a short hash of those who share a bill, whose ids would not fit into each share."""
    return sha256(" ".join(sorted(people)).encode()).hexdigest()[:16]


def parse_people_digest(content: Content) -> str | None:
    """Return the ``people_digest`` of an entry's bill. Older versions write none."""
    bill = content.get("bill")
    digest = bill.get("people") if isinstance(bill, dict) else None
    return digest if isinstance(digest, str) and _PEOPLE_DIGEST.fullmatch(digest) else None


def encode_bill(id_: str, total: Decimal, shares: int, digest: str | None = None) -> Content:
    """Return the member ``bill``, which makes an entry a share. ``digest`` is ``people_digest``."""
    return _without_empty(id=id_, total=encode_value(total), shares=shares, people=digest)


def encode_account(
    unit: str, limit: Decimal, name: str = "", typed: str = "", circle: MsgId | None = None
) -> Content:
    """Return the content that proposes an account. ``typed`` is the unit of bare numbers."""
    value = encode_value(limit)
    return _without_empty(
        type=ACCOUNT, unit=unit, limit=value, name=name, typedUnit=typed, circle=circle
    )


def encode_limit(account: MsgId, unit: str, limit: Decimal | None) -> Content:
    """Return the content that sets its author's limit, or with None declines or leaves."""
    value = None if limit is None else encode_value(limit)
    return {"type": LIMIT, "account": account, "unit": unit, "limit": value}


def encode_entry(
    account: MsgId, unit: str, payer: FeedId, payee: FeedId, amount: Decimal, **more: JsonValue
) -> Content:
    """Return the content that claims a payment; ``more`` has its optional members."""
    value = encode_value(amount)
    return _without_empty(
        type=ENTRY, account=account, unit=unit, payer=payer, payee=payee, amount=value, **more
    )


def encode_answer(
    account: MsgId, unit: str, entry: MsgId, confirms: bool, note: str = ""
) -> Content:
    """Return the content that confirms or disputes an entry, or by its author withdraws it."""
    return _without_empty(
        type=ANSWER, account=account, unit=unit, entry=entry, confirms=confirms, note=note
    )


def _without_empty(**members: JsonValue) -> Content:
    return {name: value for name, value in members.items() if value not in ("", None)}
