"""How an app declares its commands, and the rendering of its messages in a terminal.

An app defines ``COMMANDS`` in ``PACKAGE/commands``, a module or a package. That module is imported
for every ``--help``, so it holds only texts and names. A command is imported when it runs.
"""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from lichen.feed.canonical import JsonValue


class Commands(NamedTuple):
    """The commands of an app, and the message types that it renders.

    Module names are relative to the package that holds this value, as after ``from .``.
    """

    sections: Mapping[str, Mapping[str, tuple[str, str]]] = {}
    """Maps the title of a help section to ``{command name: (module, line of help)}``.

    The module defines the command as ``NAME_command``, with ``_`` for each ``-``.
    """
    lines: Mapping[str, str] = {}
    """Maps a message type to the module that defines ``TYPE_line``, a ``LineRenderer``."""
    first: tuple[str, ...] = ()
    """Commands that are listed first in their section."""


class NameLookup(Protocol):
    """Looks up the display names of feeds."""

    def name(self, ref: str) -> str:
        """Return the feed's name and short id, or only the short id if it has no name."""
        ...


type Content = dict[str, JsonValue]
"""The content of a message, as a ``LineRenderer`` receives it."""
LineRenderer = Callable[[Content, str, NameLookup], str]
"""Renders a message, given its content, its author and a name lookup.

The first line says in a few words what the author did. Any further lines are shown below it as the
body. The content is untrusted, and control characters are removed from the result. Return an empty
string if the content is malformed.
"""
