"""What offers and needs add to the app."""

from lichen.apps.market.offers.view import OffersView
from lichen.node.app import App
from lichen.node.paths import segment_of


def offer_path(key: str) -> str:
    """Return the path of the page of an offer or need."""
    return f"/market/offers/{segment_of(key)}"


PART = App(name="market", package="lichen.apps.market", views=(OffersView(),))
