"""The moderation app: what it declares to the peer. ``later`` imports a module on first use.

It has no tables of its own: the peer stores mutes and blocks, and applies them for all apps.
"""

from lichen.sdk import App, later

APP = App(
    name="moderation",
    package="lichen.apps.moderation",
    methods=later("lichen.apps.moderation.service:METHODS"),
    pages=later("lichen.apps.moderation.pages:PAGES"),
    private_pages=later("lichen.apps.moderation.pages:PATHS"),  # which browsers must not cache
)
