"""The first message of a gathering in a few words."""

from lichen.apps.gatherings.content import title_of
from lichen.cli.app import Content, NameLookup
from lichen.cli.words import _


def gathering_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Tell that somebody announces a gathering, and below it the title."""
    return (_("announces a gathering") + "\n" + title_of(content)).strip()
