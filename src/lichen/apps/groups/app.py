"""The app of private groups as the peer takes it: its view, its methods, its pages."""

from lichen.apps.groups.pages import PAGES, WATCHES
from lichen.apps.groups.pages.shared import path_of_message
from lichen.apps.groups.service import METHODS
from lichen.apps.groups.view import GroupsView
from lichen.node.app import App, Place
from lichen.words import N_

APP = App(
    name="groups",
    package="lichen.apps.groups",
    private_views=(GroupsView(),),
    private_path=path_of_message,
    methods=METHODS,
    pages=PAGES,
    watches=WATCHES,
    places=(Place("/groups", N_("Groups"), "groups:groups", 16, watch="groups.unread"),),
)
