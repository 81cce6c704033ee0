"""The definition of the activity app, which lists and notifies of what concerns the owner.

``later`` imports a module on first use, so that the peer starts sooner and uses less memory.
"""

from lichen.appkit.mentions import MentionsView
from lichen.sdk import ActivityItem, App, NavItem, Peer, later
from lichen.words import N_

_share_items = later("lichen.sdk:share_items")


async def _shares_and_alerts(peer: Peer, now_ms: float) -> list[ActivityItem]:
    """Return the items for Activity that come from the peer itself, which is no app.

    They tell of the shares of friends' keys that the owner keeps, and of the peer's own faults.
    """
    return [*await _share_items(peer, now_ms), *peer.alerts()]


APP = App(
    name="activity",
    package="lichen.apps.activity",
    private_views=(MentionsView(),),
    methods=later("lichen.apps.activity.service:METHODS"),
    pages=later("lichen.apps.activity.pages:PAGES"),
    private_pages=later("lichen.apps.activity.pages:PRIVATE_PAGES"),
    watches=later("lichen.apps.activity.pages:WATCHES"),
    message_part=later("lichen.apps.activity.menu:message_part"),
    work=later("lichen.apps.activity.work:run_outlets"),
    activity=_shares_and_alerts,
    places=(NavItem("/activity", N_("Activity"), "bell", 12, watch="activity.unread"),),
)
