"""The moderation app as the peer takes it: its methods and its pages."""

from lichen.apps.moderation.pages import PAGES
from lichen.apps.moderation.service import METHODS
from lichen.node.app import App

APP = App(
    name="moderation",
    package="lichen.apps.moderation",
    methods=METHODS,
    pages=PAGES,
    private_pages=tuple(page.path for page in PAGES),
)
