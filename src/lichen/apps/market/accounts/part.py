"""What accounts add to the market."""

from lichen.apps.market.accounts.view import AccountsView
from lichen.node.app import App
from lichen.node.later import later

PART = App(
    name="market",
    package="lichen.apps.market",
    private_views=(AccountsView(),),
    private_path=later("lichen.apps.market.accounts.pages:path_of_message"),
    methods=later("lichen.apps.market.accounts.service:METHODS"),
    pages=later("lichen.apps.market.accounts.pages:PAGES"),
    watches=later("lichen.apps.market.accounts.pages:WATCHES"),
)
