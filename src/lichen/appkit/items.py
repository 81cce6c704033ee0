"""What apps need of an *item*, a form that a browser's outbox sends until it is confirmed."""

from lichen.node.items import NotYetError, OvertakenError, pending_item

__all__ = ["NotYetError", "OvertakenError", "pending_item"]
