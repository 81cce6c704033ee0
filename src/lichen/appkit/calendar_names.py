"""The names of months and weekdays in all languages, for apps that read dates themselves."""

from lichen.node.times.spelling import months, weekdays

__all__ = ["months", "weekdays"]
