"""The articles app: what it declares to the peer. ``later`` imports a module on first use."""

from lichen.apps.articles.content import TYPE, title_of
from lichen.sdk import App, Kind, NavItem, later
from lichen.words import N_

APP = App(
    name="articles",
    package="lichen.apps.articles",
    methods=later("lichen.apps.articles.service:METHODS"),
    pages=later("lichen.apps.articles.pages:PAGES"),
    watches=later("lichen.apps.articles.pages:WATCHES"),
    places=(NavItem("/articles", N_("Articles"), "write", rank=92, within="/"),),
    kinds=(
        Kind(
            type=TYPE,
            label=N_("Article"),
            title=title_of,
            template="articles/kind.html",
            path=later("lichen.apps.articles.pages:path_of"),
            on_home=True,
        ),
    ),
)
