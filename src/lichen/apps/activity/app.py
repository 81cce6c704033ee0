"""The activity app as the peer takes it: its methods, its pages, the hook."""

from lichen.apps.activity.hook import running_hook
from lichen.apps.activity.pages import PAGES, PRIVATE_PAGES, WATCHES
from lichen.apps.activity.service import METHODS
from lichen.node.app import App, Place
from lichen.words import N_

APP = App(
    name="activity",
    package="lichen.apps.activity",
    methods=METHODS,
    pages=PAGES,
    private_pages=PRIVATE_PAGES,
    watches=WATCHES,
    work=running_hook,
    places=(Place("/activity", N_("Activity"), "bell", 12, watch="activity.unread"),),
)
