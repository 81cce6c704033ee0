"""The app of private messages as the peer takes it: its view, its methods, its pages."""

from lichen.apps.private.begun import noting_begin
from lichen.apps.private.pages import PAGES, WATCHES
from lichen.apps.private.pages.paths import path_of_message
from lichen.apps.private.service import METHODS
from lichen.apps.private.view import ConversationsView
from lichen.node.app import App, Place
from lichen.node.facts import FactsView
from lichen.words import N_

APP = App(
    name="private",
    package="lichen.apps.private",
    private_views=(ConversationsView(), FactsView()),
    private_path=path_of_message,
    methods=METHODS,
    pages=PAGES,
    watches=WATCHES,
    work=noting_begin,
    places=(Place("/private", N_("Private"), "private", 15, watch="private.unread"),),
)
