"""An offer or need in a few words."""

from lichen.apps.market.offers.content import parse_offer
from lichen.cli.app import Content, NameLookup
from lichen.cli.words import _


def market_offer_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Tell that somebody has or needs something, and below it the title."""
    terms = parse_offer(content)
    if terms is None:
        return ""
    does = _("offers something") if terms.side == "have" else _("needs something")
    return f"{does}\n{terms.title}"
