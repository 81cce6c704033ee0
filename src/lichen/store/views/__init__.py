"""Views: tables folded from the log, which can be dropped and rebuilt at any time."""

from lichen.store.views.base import base_views
from lichen.store.views.rows import FoldRow, View

__all__ = ["FoldRow", "View", "base_views"]
