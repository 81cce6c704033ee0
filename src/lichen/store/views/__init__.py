"""Views: tables folded from the log, which can be dropped and rebuilt at any time."""

from lichen.store.views.base import base_views
from lichen.store.views.rows import EarlyView, FoldRow, TypedView, View

__all__ = ["EarlyView", "FoldRow", "TypedView", "View", "base_views"]
