"""The definition of the social app: what it adds to the peer and to the web app.

``later("module:name")`` stands for an object that is imported when it is first used, so that
loading the app does not load all its pages and methods.
"""

from collections import ChainMap
from collections.abc import Mapping

from lichen.apps.social.holds import hold_posts
from lichen.apps.social.search.view import PrivateSearchView, SearchView
from lichen.apps.social.view import ChannelsView, ThreadsView, VotesView
from lichen.feed.canonical import JsonValue
from lichen.feed.foreign import BOOK, SHORT_POST
from lichen.feed.moves import ANSWER, MOVE
from lichen.feed.revisions import DELETIONS, EDITS
from lichen.people.view import MovesView
from lichen.sdk import App, Kind, NavItem, later
from lichen.text.excerpts import first_line
from lichen.words import N_

_REVISION_TEMPLATE = "social/revising/kind.html"


def _title(content: Mapping[str, JsonValue]) -> str:
    """Return a one-line title for a message. A content warning is used instead of the text."""
    texts = map(content.get, ("contentWarning", "text", "name", "description"))
    return next((first_line(text) for text in texts if isinstance(text, str) and text), "")


def _book_title(content: Mapping[str, JsonValue]) -> str:
    """Return the title of a book, which has it in ``title`` and not in ``text``."""
    return _title({**content, "text": content.get("title")})


APP = App(
    name="social",
    package="lichen.apps.social",
    views=(ThreadsView(), ChannelsView(), VotesView(), SearchView(), MovesView()),
    private_views=(PrivateSearchView(),),
    # These pages may show private text, so browsers must not cache them.
    private_pages=("/search", "/message/{message}", "/message/{message}/menu"),
    newest_posts=later("lichen.apps.social.queries.timeline:newest_posts"),
    circle_part=later("lichen.apps.social.pages.circles:show_part"),
    activity=later("lichen.apps.social.moves:activity"),
    work=hold_posts,
    methods=ChainMap(
        later("lichen.apps.social.service:METHODS"),
        later("lichen.apps.social.people:METHODS"),
        later("lichen.apps.social.search.service:METHODS"),
        later("lichen.apps.social.home:METHODS"),
        later("lichen.apps.social.moves:METHODS"),
        later("lichen.apps.social.locations:METHODS"),
    ),
    pages=later("lichen.apps.social.pages:PAGES"),
    watches=later("lichen.apps.social.pages:WATCHES"),
    notices=later("lichen.apps.social.pages.tips:tip_notices"),
    # The entries of the navigation. The number is an entry's rank among those of all apps.
    places=(
        NavItem("/", N_("Home"), "home", 10),
        NavItem("/people", N_("People"), "people", 20),
        NavItem("/write", N_("Write"), "write", 30),
        NavItem("/channels", N_("Channels"), "channel", 91, within="/"),
    ),
    # How each type of message is shown: its label, a function for its title, and its template.
    kinds=(
        Kind("post", N_("Post"), _title),
        Kind("about", N_("Name and picture"), _title, "social/kind.html"),
        Kind("contact", N_("Follow or block"), _title, "social/kind.html"),
        Kind("vote", N_("Reaction"), _title, "social/kind.html"),
        Kind("channel", N_("Subscription"), _title, "social/kind.html"),
        Kind("pub", N_("Announcement of a server"), _title, "social/kind.html"),
        Kind("room/alias", N_("Web address on a server"), _title, "social/kind.html"),
        Kind("radio", N_("Radio"), _title, "social/kind.html"),
        Kind(MOVE, N_("New identity"), _title, "social/kind.html"),
        Kind(ANSWER, N_("New identity"), _title, "social/kind.html"),
        # These two types come from other Scuttlebutt programs; see ``feed/foreign.py``.
        Kind(SHORT_POST, N_("Post"), _title, "social/foreign.html", on_home=True),
        Kind(BOOK, N_("Book"), _book_title, "social/foreign.html", on_home=True),
        *(
            Kind(type_name, N_("Edit of a post"), lambda _: "", _REVISION_TEMPLATE)
            for type_name in EDITS
        ),
        *(
            Kind(type_name, N_("Deletion"), lambda _: "", _REVISION_TEMPLATE)
            for type_name in DELETIONS
        ),
    ),
)
