"""The paths of the market's pages."""

from lichen.feed.message import MsgId
from lichen.sdk.web import message_of, segment_of


def offer_path(key: str) -> str:
    """Return the path of an offer or need."""
    return f"/market/offers/{segment_of(key)}"


def deal_path(key: str) -> str:
    """Return the path of a deal."""
    return f"/market/deals/{segment_of(key)}"


def account_path(key: str) -> str:
    """Return the path of an account."""
    return f"/market/accounts/{segment_of(key)}"


def parse_key(segment: str) -> MsgId | None:
    """Return the message id in a path segment, or None if it is malformed."""
    try:
        return message_of(segment)
    except ValueError:
        return None
