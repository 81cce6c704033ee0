"""Declares the app for private conversations, which also draws the list of all chats.

The peer reads ``APP`` when it starts. ``later`` imports a module on first use, which keeps the
start fast; ``App`` describes each hook.
"""

from lichen.apps.private.cutoff import record_first_use
from lichen.apps.private.view import ConversationsView
from lichen.sdk import App, FactsView, NavItem, later
from lichen.words import N_

APP = App(
    name="private",
    package="lichen.apps.private",
    # ``FactsView`` indexes the owner's private key-value data, which are notes to oneself.
    private_views=(ConversationsView(), FactsView()),
    private_path=later("lichen.apps.private.pages.paths:path_of_message"),
    methods=later("lichen.apps.private.service:METHODS"),
    pages=later("lichen.apps.private.pages:PAGES"),
    watches=later("lichen.apps.private.pages:WATCHES"),
    work=record_first_use,
    activity=later("lichen.apps.private.news:items"),
    ties=later("lichen.apps.private.pages.paths:ties_with"),
    kept_pages=later("lichen.apps.private.pages.kept:paths"),
    places=(NavItem("/private", N_("Chats"), "private", 15, watch="private.unread"),),
)
