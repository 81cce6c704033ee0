"""An article in a few words."""

from lichen.apps.articles.content import title_of
from lichen.cli.app import Content, NameLookup
from lichen.cli.words import _


def blog_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Tell that it is an article, and below it the title."""
    return (_("article") + "\n" + title_of(content)).strip()
