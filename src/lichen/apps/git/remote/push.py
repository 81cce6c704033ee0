"""A push on its way into the log."""

from collections.abc import Awaitable, Callable
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Refs
from lichen.apps.git.repos.mirror import Mirror
from lichen.feed.message import MsgId


class Push(msgspec.Struct):
    """A push. ``issues.pushing.before_push`` may change it before anything is published."""

    mirror: Mirror
    """The repository before the push."""
    path: Path
    """A repository with the old and the new objects."""
    refs: Refs
    """What is published. Refs that have this value already are left out afterwards."""
    requests: Refs = {}
    """What was pushed to ``refs/for/…``, by full name. It is published only through ``refs``."""
    options: dict[str, str] = {}
    """Push options; one without ``=`` has the empty text."""
    members: Content = {}
    """More members for the last update. A long list of ``issues`` is spread over several."""
    reported: dict[str, str] = {}
    """For a request: the ref that git reports in its place."""
    notes: list[str] = []
    """Phrases for the person who pushes."""
    afterwards: list[Callable[[], Awaitable[None]]] = []
    """Called once the updates are published, also if there were none."""
    published: list[MsgId] = []
    """The updates, in order."""
    is_proposal: bool = False
    """It does not move the refs by itself."""
