"""Does once what each peer would repeat. Used on Linux at the small size, and in no real start."""

import hashlib
import os
import sys
from collections.abc import Mapping
from functools import cache
from pathlib import Path

import apsw
from jinja2 import FileSystemBytecodeCache
from jinja2.bccache import Bucket
from starlette import routing

from lichen.apps import all_apps, installed
from lichen.node.times import spelling
from lichen.people import confusables
from lichen.program.web_app import WEB_APP
from lichen.store.views.tables import Opener
from lichen.system import drives
from lichen.text import emoji, references
from lichen.web import rendering
from lichen.web.application import twin_path
from lichen.web.assets import Assets

FOLDER = "TESTS_REUSED"
"""The variable that names a folder for all processes of a run."""
NO_COPIES = "CREATE_ALL_VIEWS"
SOURCE = str(Path(rendering.__file__).parents[1])

_open_views = Opener.open
_has_apps, _mounts = installed._has_apps, drives._mounts


def install() -> None:
    """Make the peers of this process reuse work."""
    folder = Path(os.environ[FOLDER])
    rendering._COMPILED = _Templates(folder)
    rendering.Assets = _assets
    routing.compile_path = cache(routing.compile_path)
    Opener.open = lambda opener: _open_copy(opener, folder)
    known = {place: _has_apps(place) for place in sys.path if place.startswith(sys.prefix)}
    installed._has_apps = lambda place: known[place] if place in known else _has_apps(place)
    drives._mounts = lambda: _mounts_in(drives.MOUNTS.read_bytes())


def compile_routes() -> None:
    """Compile the paths of all pages, which is half of the start of a forked peer."""
    for app in (WEB_APP, *all_apps()):
        for page in app.pages:
            routing.compile_path(page.path)
            routing.compile_path(twin_path(page.path))


def fill_tables() -> None:
    """Build the constant tables that a process builds for its first name, text or date."""
    confusables._prototypes()
    emoji._spellings()
    references._references(True)
    references._references(False)
    spelling.months()


class _Templates(rendering._Compiled):
    """Compiled templates, which the processes share through files."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self._files = FileSystemBytecodeCache(str(folder))

    def load_bytecode(self, bucket: Bucket) -> None:
        super().load_bytecode(bucket)
        if bucket.code is None:
            self._files.load_bytecode(bucket)
            super().dump_bytecode(bucket)

    def dump_bytecode(self, bucket: Bucket) -> None:
        super().dump_bytecode(bucket)
        self._files.dump_bytecode(bucket)


def _open_copy(opener: Opener, folder: Path) -> apsw.Connection:
    """Start a new file of views as a copy of the first one that had the same views."""
    if NO_COPIES in os.environ or opener._path.exists() or Path(f"{opener._path}-wal").exists():
        return _open_views(opener)
    views = [(each.view.name, each.view.version, each.view.schema) for each in opener._cursors]
    empty = folder / hashlib.sha256(repr(views).encode()).hexdigest()
    if empty.exists():
        opener._path.touch(0o600)
        opener._path.write_bytes(empty.read_bytes())
        return _open_views(opener)
    db = _open_views(opener)
    partial = folder / os.urandom(8).hex()
    partial.write_bytes(db.serialize("main"))
    partial.replace(empty)
    return db


def _assets(folders: Mapping[str, Path]) -> Assets:
    is_built_in = all(str(folder).startswith(SOURCE) for folder in folders.values())
    return _built_in_assets(*folders.items()) if is_built_in else Assets(folders)


@cache
def _built_in_assets(*folders: tuple[str, Path]) -> Assets:
    return Assets(dict(folders))


@cache
def _mounts_in(_table: bytes) -> list[drives.Mount]:
    return _mounts()
