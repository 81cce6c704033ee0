"""The definition of the activity app."""

from lichen.sdk import App, NavItem, later
from lichen.words import N_

APP = App(
    name="activity",
    package="lichen.apps.activity",
    methods=later("lichen.apps.activity.service:METHODS"),
    pages=later("lichen.apps.activity.pages:PAGES"),
    private_pages=later("lichen.apps.activity.pages:PRIVATE_PAGES"),
    watches=later("lichen.apps.activity.pages:WATCHES"),
    message_part=later("lichen.apps.activity.menu:message_part"),
    work=later("lichen.apps.activity.work:run_outlets"),
    activity=later("lichen.sdk:share_items"),
    places=(NavItem("/activity", N_("Activity"), "bell", 12, watch="activity.unread"),),
)
