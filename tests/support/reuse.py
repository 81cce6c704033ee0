"""Does once what each peer would repeat. Used on Linux at the small size, and in no real start."""

import hashlib
import os
import shutil
import sys
from collections.abc import Callable, Mapping
from functools import cache, lru_cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import apsw
from shared_templates import Templates
from starlette import routing

from lichen.apps import all_apps, installed
from lichen.feed import identity
from lichen.node.times import spelling
from lichen.people import confusables
from lichen.program.web_app import WEB_APP
from lichen.store import store
from lichen.store.schema import Readers, Schema, open_for_writing, page_bytes_at
from lichen.store.views.queries import LimitedViews
from lichen.store.views.tables import VIEWS_SCHEMA, Opener
from lichen.system import drives
from lichen.text import emoji, references
from lichen.web import rendering
from lichen.web.application import twin_path
from lichen.web.assets import Assets

FOLDER = "TESTS_REUSED"
"""The variable that names a folder for all processes of a run."""
NO_COPIES = "CREATE_ALL_VIEWS"
SOURCE = str(Path(rendering.__file__).parents[1])
UNCHANGING = (sys.prefix, sys.base_prefix, str(Path(SOURCE).parent), str(Path(__file__).parents[1]))
"""No test installs an app below these folders."""
SIGNATURES_MAX = 8_192
"""More than a test signs, except in a flood."""

_open_views = Opener.open
_open_reader = Readers._open
_refuse_foreign = LimitedViews._refuse_foreign
_allowed_queries: set[tuple[object, ...]] = set()
_has_apps = installed._has_apps
_mounts = drives._mounts


def install(*, keeps_signatures: bool = True) -> None:
    """Make the peers of this process reuse work. Signatures take memory, which tests may watch."""
    folder = Path(os.environ[FOLDER])
    rendering._COMPILED = Templates(rendering._Compiled(), str(folder))
    rendering.Assets = _assets
    routing.compile_path = cache(routing.compile_path)
    _copy_empty_databases(folder)
    LimitedViews._refuse_foreign = _refuse_foreign_once
    had_apps = cache(_has_apps)
    installed._has_apps = lambda at: had_apps(at) if at.startswith(UNCHANGING) else _has_apps(at)
    installed.installed_packages()
    drives._mounts = lambda: _mounts_in(drives.MOUNTS.read_bytes())
    if keeps_signatures:
        _keep_signatures()


def _copy_empty_databases(folder: Path) -> None:
    @cache
    def empty(*tables: object) -> Path:
        return folder / hashlib.sha256(repr(tables).encode()).hexdigest()

    def open_views(opener: Opener) -> apsw.Connection:
        views = [
            (cursor.view.name, cursor.view.version, cursor.view.schema)
            for cursor in opener._cursors
        ]
        page_bytes = page_bytes_at(opener._path, VIEWS_SCHEMA)
        return _open_copy(opener._path, empty(page_bytes, *views), lambda: _open_views(opener))

    def open_database(path: Path, schema: Schema) -> apsw.Connection:
        page_bytes = page_bytes_at(path, schema)
        return _open_copy(path, empty(page_bytes, schema), lambda: open_for_writing(path, schema))

    Opener.open = open_views
    store.open_for_writing = open_database


def _keep_signatures() -> None:
    """Make and verify each signature once: tests share authors, and peers get the same messages."""
    identity.crypto_sign = lru_cache(SIGNATURES_MAX)(identity.crypto_sign)
    verify = lru_cache(SIGNATURES_MAX)(identity.lib.crypto_sign_open)
    identity.lib = SimpleNamespace(crypto_sign_open=verify)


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


def _open_copy(path: Path, empty: Path, connect: Callable[[], apsw.Connection]) -> apsw.Connection:
    """Start a new database as a copy of ``empty``, which the first of its kind leaves behind."""
    if NO_COPIES in os.environ or path.exists() or Path(f"{path}-wal").exists():
        return connect()
    if empty.exists():
        path.touch(0o600)
        shutil.copyfile(empty, path)
        return connect()
    db = connect()
    partial = empty.with_name(os.urandom(8).hex())
    partial.write_bytes(db.serialize("main"))
    partial.replace(empty)
    return db


def _refuse_foreign_once(views: LimitedViews, sql: str, bindings: Any) -> None:
    """Check a query once for all peers that have the same views, and allow the same of them."""
    query = (sql, views._allowed, *views._engine.names)
    is_counted = Readers._open is not _open_reader  # a test watches the statements
    if is_counted or NO_COPIES in os.environ or query not in _allowed_queries:
        _refuse_foreign(views, sql, bindings)
        _allowed_queries.add(query)


def _assets(folders: Mapping[str, Path]) -> Assets:
    is_built_in = all(str(folder).startswith(SOURCE) for folder in folders.values())
    return _built_in_assets(*folders.items()) if is_built_in else Assets(folders)


@cache
def _built_in_assets(*folders: tuple[str, Path]) -> Assets:
    return Assets(dict(folders))


@cache
def _mounts_in(_table: bytes) -> list[drives.Mount]:
    return _mounts()
