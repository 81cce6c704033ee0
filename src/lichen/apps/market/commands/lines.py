"""The summary of an offer or need in message listings, which ``COMMANDS`` finds by its name."""

from lichen.apps.market.offers.content import parse_offer
from lichen.sdk.cli import Content, NameLookup, _


def market_offer_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Return whether the author offers or needs something, and the title on a second line.

    The result is empty if the content is no valid offer.
    """
    terms = parse_offer(content)
    if terms is None:
        return ""
    action = _("offers something") if terms.side == "have" else _("needs something")
    return f"{action}\n{terms.title}"
