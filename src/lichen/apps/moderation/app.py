"""The definition of the moderation app."""

from lichen.sdk import App, later

APP = App(
    name="moderation",
    package="lichen.apps.moderation",
    methods=later("lichen.apps.moderation.service:METHODS"),
    pages=later("lichen.apps.moderation.pages:PAGES"),
    private_pages=later("lichen.apps.moderation.pages:PATHS"),
)
