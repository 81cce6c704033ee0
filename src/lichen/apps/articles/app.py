"""The app of articles as the peer takes it: its methods, its pages, its type."""

from lichen.apps.articles.content import TYPE, title_of
from lichen.apps.articles.pages import PAGES, WATCHES, path_of
from lichen.apps.articles.service import METHODS
from lichen.node.app import App, Kind
from lichen.words import N_

APP = App(
    name="articles",
    package="lichen.apps.articles",
    methods=METHODS,
    pages=PAGES,
    watches=WATCHES,
    kinds=(Kind(TYPE, N_("Article"), title_of, "articles/kind.html", path_of),),
)
