"""Types and members of contents that come from Poncho Wonky and Oasis."""

from collections.abc import Mapping

POST_EDIT = "post-edit"
BOOK = "bookclub"
TOMBSTONE = "tombstone"
SHORT_POST = "feed"
FOREIGN_TYPES = frozenset({POST_EDIT, BOOK, TOMBSTONE, SHORT_POST})
"""An installed app may declare these too, and then replaces Lichen's way to show them."""


def is_meant_private(content: Mapping[str, object]) -> bool:
    """Return whether a content is marked private, as Oasis does without encrypting it."""
    return content.get("isPublic") in ("PRIVATE", "private")


def authors_of(content: Mapping[str, object]) -> list[str]:
    """Return the authors of a book, which are one text or a list."""
    authors = content.get("authors")
    names = authors if isinstance(authors, list) else [authors]
    return [name for name in names if isinstance(name, str) and name]
