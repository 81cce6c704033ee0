"""The definition of the bookmarks app."""

from lichen.apps.bookmarks.view import TYPE, TagsView
from lichen.sdk import App, Kind, NavItem, later
from lichen.words import N_

APP = App(
    name="bookmarks",
    package="lichen.apps.bookmarks",
    views=(TagsView(),),
    methods=later("lichen.apps.bookmarks.service:METHODS"),
    pages=later("lichen.apps.bookmarks.pages:PAGES"),
    private_pages=("/bookmarks",),
    message_part=later("lichen.apps.bookmarks.pages:message_part"),
    places=(NavItem("/bookmarks", N_("Bookmarks"), "bookmark", 93, within="/"),),
    kinds=(Kind(TYPE, N_("Tag"), lambda _content: "", "bookmarks/kind.html"),),
)
