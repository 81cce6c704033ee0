"""The one-line summary of a ``gathering`` message."""

from lichen.apps.gatherings.content import title_of
from lichen.sdk.cli import Content, NameLookup, _


def gathering_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe the announcement of a gathering, with its title on a second line."""
    return (_("announces a gathering") + "\n" + title_of(content)).strip()
