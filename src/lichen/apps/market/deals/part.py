"""What deals add to the app."""

from lichen.apps.market.deals.view import DealsView
from lichen.apps.market.offers.content import title_of
from lichen.node.app import App, Kind
from lichen.node.later import later
from lichen.node.paths import segment_of
from lichen.words import N_


def deal_path(key: str) -> str:
    """Return the path of the page of a deal."""
    return f"/market/deals/{segment_of(key)}"


PART = App(
    name="market",
    package="lichen.apps.market",
    views=(DealsView(is_public=True),),
    private_views=(DealsView(is_public=False),),
    methods=later("lichen.apps.market.deals.service:METHODS"),
    pages=later("lichen.apps.market.deals.pages:PAGES"),
    watches=later("lichen.apps.market.deals.pages:WATCHES"),
    private_path=later("lichen.apps.market.deals.pages:path_of_message"),
    kinds=(Kind("market/accept", N_("Deal"), title_of, path=deal_path),),
)
