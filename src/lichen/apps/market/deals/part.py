"""What deals add to the app."""

from lichen.apps.market.deals.view import DealsView
from lichen.node.app import App

PART = App(
    name="market",
    package="lichen.apps.market",
    views=(DealsView(is_public=True),),
    private_views=(DealsView(is_public=False),),
)
