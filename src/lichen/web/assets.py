"""Static files: those of this room and of each app, under paths that change when any of them does.

They refer to each other, so one digest is in all paths; browsers may keep what they found for ever.
"""

import hashlib
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from markupsafe import Markup

STYLES = "styles.css"
"""An app's style sheet; every page links it, for messages of its types are on any."""
DIRECTED = frozenset({"back", "reply", "thread", "undo"})
"""Icons that always point along the direction of reading."""


class Assets:
    """All static files of one peer, by name: ``FILE`` is this room's, ``APP/FILE`` an app's."""

    def __init__(self, folders: Mapping[str, Path]) -> None:
        self._files = {
            file.name if app == "web" else f"{app}/{file.name}": file
            for app, folder in folders.items()
            if folder.is_dir()
            for file in sorted(folder.iterdir())
            if file.is_file()
        }
        digest = hashlib.sha256()
        for name, file in self._files.items():
            digest.update(name.encode() + b"\0" + file.read_bytes())
        self._digest = digest.hexdigest()[:12]
        self.icon = cache(self._icon)
        self.styles = [self.path(name) for name in self._files if name.endswith(f"/{STYLES}")]
        """The paths of the apps' style sheets."""

    def path(self, name: str) -> str:
        """Return the path of a static file."""
        return f"/static/{self._digest}/{name}"

    def find(self, digest: str, file: str) -> Path | None:
        """Return the file that such a path means; None if there is none, or it is another now."""
        return self._files.get(file) if digest == self._digest else None

    def _icon(self, name: str, *, flip: bool = False) -> Markup:
        """Return an icon, ``NAME`` or an app's ``APP:NAME``; the words beside it say what it means.

        ``flip``: it points the other way where one reads from right to left.
        """
        app, _, picture = name.rpartition(":")
        file = self.path(f"{app}/icons.svg" if app else "icons.svg")
        kind = "icon flip" if flip or name in DIRECTED else "icon"
        return Markup('<svg class="{}" aria-hidden="true"><use href="{}#i-{}"/></svg>').format(
            kind, file, picture
        )
