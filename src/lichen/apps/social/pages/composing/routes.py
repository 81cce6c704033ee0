"""The paths of this package."""

from lichen.apps.social.pages.composing.searching import search_typed
from lichen.apps.social.pages.composing.suggesting import suggest
from lichen.apps.social.pages.composing.undoing import save_wait, settle_held, show_held, show_wait
from lichen.node.page import Page

COMPOSING_PAGES = (
    Page("/write/held/{word}", show_held),
    Page("/write/held/{word}", settle_held, "POST"),
    Page("/settings/writing", show_wait),
    Page("/settings/writing", save_wait, "POST"),
    Page("/suggest", suggest, "POST"),
    Page("/search", search_typed, "POST"),
)
