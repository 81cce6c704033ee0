"""What the commands of an app import."""

from lichen.sdk.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
