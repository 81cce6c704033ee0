"""The bookmarks app: what it declares to the peer. ``later`` imports a module on first use.

Bookmarks are private, and the peer stores them (``service.py``). Tags are public messages of their
own type, which ``TagsView`` indexes.
"""

from lichen.apps.bookmarks.view import TYPE, TagsView
from lichen.sdk import App, Kind, NavItem, later
from lichen.words import N_

APP = App(
    name="bookmarks",
    package="lichen.apps.bookmarks",
    views=(TagsView(),),
    methods=later("lichen.apps.bookmarks.service:METHODS"),
    pages=later("lichen.apps.bookmarks.pages:PAGES"),
    private_pages=("/bookmarks",),  # which browsers must not cache
    message_part=later("lichen.apps.bookmarks.pages:message_part"),
    places=(NavItem("/bookmarks", N_("Bookmarks"), "bookmark", rank=93, within="/"),),
    kinds=(Kind(TYPE, N_("Tag"), title=lambda _content: "", template="bookmarks/kind.html"),),
)
