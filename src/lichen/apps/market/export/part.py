"""What the exports add to the app."""

from lichen.node.app import App
from lichen.node.later import later

PART = App(
    name="market",
    package="lichen.apps.market",
    methods=later("lichen.apps.market.export.service:METHODS"),
    pages=later("lichen.apps.market.export.pages:PAGES"),
)
