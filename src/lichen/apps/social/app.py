"""The social app as the peer takes it: its views, its methods, its pages, its types of messages."""

from collections import ChainMap
from collections.abc import Mapping

from lichen.apps.social.holds import UNDO_METHODS, hold_posts
from lichen.apps.social.rules import first_words
from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.apps.social.view import ChannelsView, ThreadsView, VotesView
from lichen.feed.canonical import JsonValue
from lichen.node.app import App, Kind, Place
from lichen.node.later import later
from lichen.words import N_


def _title(content: Mapping[str, JsonValue]) -> str:
    """Return the first words of what is said; where the author asks for care, that alone."""
    said = map(content.get, ("contentWarning", "text", "name", "description"))
    return next((first_words(text) for text in said if isinstance(text, str) and text), "")


APP = App(
    name="social",
    package="lichen.apps.social",
    views=(ThreadsView(), ChannelsView(), VotesView(), SearchView()),
    private_views=(PrivateSearchView(),),
    private_pages=("/search", "/message/{message}"),
    newest_posts=later("lichen.apps.social.queries.atom:newest_posts"),
    work=hold_posts,
    methods=ChainMap(
        later("lichen.apps.social.service:METHODS"),
        later("lichen.apps.social.people:PEOPLE_METHODS"),
        later("lichen.apps.social.search.service:SEARCH_METHODS"),
        later("lichen.apps.social.home:HOME_METHODS"),
        UNDO_METHODS,
    ),
    pages=later("lichen.apps.social.pages:PAGES"),
    watches=later("lichen.apps.social.pages:WATCHES"),
    places=(
        Place("/", N_("Home"), "home", 10),
        Place("/people", N_("People"), "people", 20),
        Place("/write", N_("Write"), "write", 30),
    ),
    kinds=(
        Kind("post", N_("Post"), _title),
        Kind("about", N_("Name and picture"), _title, "social/kind.html"),
        Kind("contact", N_("Follow or block"), _title, "social/kind.html"),
        Kind("vote", N_("Reaction"), _title, "social/kind.html"),
        Kind("channel", N_("Subscription"), _title, "social/kind.html"),
        Kind("pub", N_("Announcement of a pub"), _title, "social/kind.html"),
        Kind("room/alias", N_("Alias in a room"), _title, "social/kind.html"),
        Kind("edit", N_("Edit of a post"), lambda _: "", "social/revising/kind.html"),
        Kind("drop-content-request", N_("Deletion"), lambda _: "", "social/revising/kind.html"),
    ),
)
SOCIAL_APP = APP
"""Its name in the first release."""
