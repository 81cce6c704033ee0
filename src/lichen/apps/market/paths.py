"""The paths of the market's pages, and the message ids in those paths."""

from lichen.feed.message import MsgId
from lichen.sdk.web import message_of, segment_of

LOANS_PATH = "/market/loans"


def offer_path(offer_id: str) -> str:
    """Return the path of an offer or need."""
    return f"/market/offers/{segment_of(offer_id)}"


def circle_offers_path(circle: str) -> str:
    """Return the path of a circle's offers and needs."""
    return f"/market/circles/{segment_of(circle)}"


def deal_path(deal_id: str) -> str:
    """Return the path of a deal."""
    return f"/market/deals/{segment_of(deal_id)}"


def account_path(account_id: str) -> str:
    """Return the path of an account."""
    return f"/market/accounts/{segment_of(account_id)}"


def bill_path(share: str) -> str:
    """Return the path of a bill in an account, given the id of any of its shares."""
    return f"/market/bills/{segment_of(share)}"


def expenses_path(circle: str) -> str:
    """Return the path of a circle's expenses."""
    return f"{circle_offers_path(circle)}/expenses"


def expense_path(message: str) -> str:
    """Return the path of a bill in a circle's expenses, given any message about it."""
    return f"/market/expenses/{segment_of(message)}"


def parse_key(segment: str) -> MsgId | None:
    """Return the message id in a path segment, or None if it is malformed."""
    try:
        return message_of(segment)
    except ValueError:
        return None
