"""The one-line form of an article in the terminal."""

from lichen.apps.articles.content import title_of
from lichen.sdk.cli import Content, NameLookup, _


def blog_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Return the word "article", and the title below it."""
    return (_("article") + "\n" + title_of(content)).strip()
