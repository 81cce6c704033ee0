"""The app of bookmarks and tags as the peer takes it."""

from lichen.apps.bookmarks.pages import PAGES, message_part
from lichen.apps.bookmarks.service import METHODS
from lichen.apps.bookmarks.view import TYPE, TagsView
from lichen.node.app import App, Kind
from lichen.words import N_

APP = App(
    name="bookmarks",
    package="lichen.apps.bookmarks",
    views=(TagsView(),),
    methods=METHODS,
    pages=PAGES,
    private_pages=("/bookmarks",),
    message_part=message_part,
    kinds=(Kind(TYPE, N_("Tag"), lambda _content: "", "bookmarks/kind.html"),),
)
