"""The market as the peer takes it: the sum of its parts."""

from lichen.apps.market.accounts.part import PART as ACCOUNTS
from lichen.apps.market.deals.part import PART as DEALS
from lichen.apps.market.export.part import PART as EXPORT
from lichen.apps.market.offers.part import PART as OFFERS
from lichen.node.app import App, Place
from lichen.node.later import later
from lichen.node.page import Visit, Watch
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened
from lichen.words import N_

PARTS = (OFFERS, DEALS, ACCOUNTS, EXPORT)


def _private_path(peer: Peer, opened: Opened) -> str | None:
    paths = (part.private_path(peer, opened) for part in PARTS if part.private_path)
    return next(filter(None, paths), None)


async def _count_waiting(visit: Visit) -> int:
    """Add up what waits for the owner: the answers of the watches named ``….waiting``."""
    watches = (each for part in PARTS for each in part.watches if each.name.endswith(".waiting"))
    counts = [await each.function(visit) for each in watches]
    return sum(count for count in counts if isinstance(count, int))


_WAITING = Watch("market.waiting", _count_waiting)

APP = App(
    name="market",
    package="lichen.apps.market",
    views=tuple(view for part in PARTS for view in part.views),
    private_views=tuple(view for part in PARTS for view in part.private_views),
    methods=later(lambda: {name: each for part in PARTS for name, each in part.methods.items()}),
    pages=later(lambda: tuple(page for part in PARTS for page in part.pages)),
    # Named one by one, so that a public token still reads the twins of offers.
    private_pages=later(lambda: tuple(page.path for part in PARTS for page in part.pages)),
    private_path=_private_path,
    ties=later("lichen.apps.market.ties:ties_with"),
    watches=later(lambda: (_WAITING, *(watch for part in PARTS for watch in part.watches))),
    places=(Place("/market", N_("Market"), "basket", 36, watch=_WAITING.name),),
    work=later("lichen.apps.market.accounts.keeping:keeping_feeds"),
    on_sync=later("lichen.apps.market.accounts.keeping:keep_feeds"),
    open_in_group=later("lichen.apps.market.accounts.gaps:open_in_group"),
    kinds=tuple(kind for part in PARTS for kind in part.kinds),
)
