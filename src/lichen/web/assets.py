"""The static files of the web app and of all apps, under paths that change with their content.

A path is ``/static/DIGEST/NAME``, so browsers may cache a file forever. The files refer to each
other by relative paths, so all share one digest. It is computed once, from all of them.

Templates get paths and icons from ``Assets``, and ``application.py`` serves the files.
"""

import gzip
import hashlib
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from markupsafe import Markup

from lichen import features

STYLES = "styles.css"
"""An app's style sheet. Every page links it, since the app's messages can appear anywhere."""
DIRECTED = frozenset({"back", "reply", "thread", "undo"})
"""Icons that are mirrored in right-to-left languages."""
TEXT_SUFFIXES = frozenset({".css", ".js", ".svg", ".webmanifest"})
"""The files that are sent compressed. Pages are not, as their size could reveal private text."""


@cache
def compressed(file: Path, _digest: str) -> bytes:
    """Return a static file in gzip. All peers of a process share the result.

    ``_digest`` is only a part of the cache's key, so that a changed file is compressed again.
    """
    return gzip.compress(file.read_bytes(), mtime=0)


class Assets:
    """All static files by name: ``FILE`` is Lichen's own, ``APP/FILE`` an app's.

    ``folders`` has each app's static folder by the app's name. Lichen's own files are those of the
    app "web" and of the features, which are parts of the peer itself, such as invites.
    """

    def __init__(self, folders: Mapping[str, Path]) -> None:
        feature_folders = [("web", features.FOLDER / name / "static") for name in features.NAMES]
        self._files = {
            file.name if app == "web" else f"{app}/{file.name}": file
            for app, folder in [*folders.items(), *feature_folders]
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
        """Return the file for the two parts of a path, or None if it is unknown.

        An outdated digest also gives None, since a path must never stand for two contents.
        """
        return self._files.get(file) if digest == self._digest else None

    def _icon(self, name: str, *, flip: bool = False) -> Markup:
        """Return a decorative icon: ``NAME``, or an app's ``APP:NAME``.

        It refers to the symbol ``i-NAME`` in the ``icons.svg`` of Lichen or of that app. ``flip``
        mirrors it in right-to-left languages.
        """
        app, _, symbol = name.rpartition(":")
        file = self.path(f"{app}/icons.svg" if app else "icons.svg")
        classes = "icon flip" if flip or name in DIRECTED else "icon"
        return Markup('<svg class="{}" aria-hidden="true"><use href="{}#i-{}"/></svg>').format(
            classes, file, symbol
        )
