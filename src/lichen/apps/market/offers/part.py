"""What offers and needs add to the app."""

from lichen.apps.market.offers.content import OFFER, title_of
from lichen.apps.market.offers.view import OffersView
from lichen.node.app import App, Kind
from lichen.node.later import later
from lichen.node.paths import segment_of
from lichen.words import N_


def offer_path(key: str) -> str:
    """Return the path of the page of an offer or need."""
    return f"/market/offers/{segment_of(key)}"


PART = App(
    name="market",
    package="lichen.apps.market",
    views=(OffersView(),),
    methods=later("lichen.apps.market.offers.service:METHODS"),
    pages=later("lichen.apps.market.offers.pages:PAGES"),
    watches=later("lichen.apps.market.offers.pages:WATCHES"),
    kinds=(
        Kind(
            OFFER,
            N_("Offer or need"),
            title_of,
            "market/offers/kind.html",
            offer_path,
            on_home=True,
        ),
    ),
)
