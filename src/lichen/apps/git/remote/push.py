"""The state of a push while it is being published."""

from collections.abc import Awaitable, Callable
from pathlib import Path

import msgspec

from lichen.apps.git.content import Content, Refs
from lichen.apps.git.repos.mirror import Mirror
from lichen.feed.message import MsgId


class Push(msgspec.Struct):
    """A push. ``issues.push_hook.before_push`` may change it before anything is published."""

    mirror: Mirror
    """The repository before the push."""
    path: Path
    """A repository with the old and the new objects."""
    refs: Refs
    """The refs to publish. Those that already have their value are dropped later."""
    requests: Refs = {}
    """Refs pushed to ``refs/for/…``, by full name. They are published only through ``refs``."""
    options: dict[str, str] = {}
    """The push options. One without ``=`` has the value ""."""
    members: Content = {}
    """Extra members of the last update. A long list of ``issues`` is spread over several."""
    reported: dict[str, str] = {}
    """For each of ``requests``, the ref that git reports instead."""
    notes: list[str] = []
    """Phrases to show to the user."""
    callbacks: list[Callable[[], Awaitable[None]]] = []
    """Callbacks that run after the updates are published, even if there were none."""
    published: list[MsgId] = []
    """The updates, in order."""
    is_proposal: bool = False
    """The push does not move the refs by itself."""
