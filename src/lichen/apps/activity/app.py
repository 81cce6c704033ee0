"""The definition of the activity app."""

from lichen.appkit.mentions import MentionsView
from lichen.sdk import ActivityItem, App, NavItem, Peer, later
from lichen.words import N_

_share_items = later("lichen.sdk:share_items")


async def _items_of_peer(peer: Peer, now_ms: float) -> list[ActivityItem]:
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
    activity=_items_of_peer,
    places=(NavItem("/activity", N_("Activity"), "bell", 12, watch="activity.unread"),),
)
