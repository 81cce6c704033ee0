"""What apps need to know of a form from a browser's outbox."""

from lichen.node.items import NotYetError, pending_item

__all__ = ["NotYetError", "pending_item"]
