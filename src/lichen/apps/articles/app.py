"""The definition of the articles app."""

from lichen.apps.articles.content import TYPE, title_of
from lichen.sdk import App, Kind, NavItem, later
from lichen.words import N_

APP = App(
    name="articles",
    package="lichen.apps.articles",
    methods=later("lichen.apps.articles.service:METHODS"),
    pages=later("lichen.apps.articles.pages:PAGES"),
    watches=later("lichen.apps.articles.pages:WATCHES"),
    places=(NavItem("/articles", N_("Articles"), "write", 92, within="/"),),
    kinds=(
        Kind(
            TYPE,
            N_("Article"),
            title_of,
            "articles/kind.html",
            later("lichen.apps.articles.pages:path_of"),
            on_home=True,
        ),
    ),
)
