"""The database files of a data folder: read-only access and structural checks."""

import os
from collections.abc import Mapping
from contextlib import closing, suppress
from pathlib import Path

import apsw
import msgspec

from lichen.store.binding import LOG_FILE
from lichen.store.errors import DAMAGED, RestoreUnfinished, reason_of
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.log import LOG_SCHEMA
from lichen.store.schema import Schema, connect, open_immutable, open_to_read, refuse_newer
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.tables import VIEWS_SCHEMA
from lichen.words import N_, phrase_of

LOCAL_FILE = "local.db"
VIEWS_FILE = "views.db"
SECRET_FILE = "secret"  # noqa: S105 (its name)
HOSTING_FOLDER = "hosting"
HOST_FOLDERS = (HOSTING_FOLDER, "devices")
"""The folders that the restore of a host can add.

Devices come only with the last backup before a move.
"""
RESTORING_FILE = "restoring"
"""Exists from before the first step of a restore until after its last."""
RESTORED_FILE = "restored"
"""The name that ``RESTORING_FILE`` gets when the restore is complete.

A pub learns from this file that its database may be an old copy.
"""
SCHEMAS: Mapping[str, Schema] = {
    LOG_FILE: LOG_SCHEMA,
    LOCAL_FILE: LOCAL_SCHEMA,
    VIEWS_FILE: VIEWS_SCHEMA,
    PRIVATE_FILE: msgspec.structs.replace(VIEWS_SCHEMA, name="private"),
}
ERRORS_REPORTED_MAX = 10
"""SQLite's messages reported for one file; more would not help."""


def open_for_inspection(path: Path) -> apsw.Connection:
    """Open a database read-only, even on read-only media.

    On such media, raises ``NotWritable`` if the file has a write-ahead log, which would be ignored.
    """
    db = connect(path)
    try:
        db.execute("SELECT count(*) FROM sqlite_schema").fetchall()
    except apsw.CantOpenError:
        # A file in WAL mode needs a second file next to it, which cannot be created here.
        db.close(True)
        return open_immutable(path)
    except apsw.ReadOnlyError:
        # A kill while the file was created leaves a journal, which only a writer can roll back.
        with suppress(apsw.Error):
            open_to_read(path).close()
    except apsw.Error:
        pass  # later reads will show what is wrong
    return db


def refuse_newer_files(directory: Path) -> None:
    """Raise ``NewerFormat`` if a later version wrote a file that cannot be rebuilt."""
    for name in (LOG_FILE, LOCAL_FILE):
        refuse_newer(directory / name, SCHEMAS[name])


def refuse_unfinished_restore(directory: Path) -> None:
    """Raise ``RestoreUnfinished`` if a restore into a directory has begun and not ended."""
    if os.path.exists(directory / RESTORING_FILE):  # noqa: PTH110 (Path.exists can raise)
        raise RestoreUnfinished(directory)


def structure_errors(path: Path, schema: Schema, *, is_quick: bool) -> list[str]:
    """Return the structural errors of one file; none if it is missing."""
    if not path.exists():
        return []
    try:
        with closing(open_for_inspection(path)) as db:
            application_id = db.pragma("application_id")
            version = db.pragma("user_version")
            if application_id != schema.application_id and path.stat().st_size > 0:
                return [N_("it is not a {name} file of this program", name=schema.name)]
            if schema.is_newer(version):
                return [N_("it was written by a newer version of this program")]
            if path.stat().st_size > 0 and _is_other(db, schema, version):
                return [phrase_of(DAMAGED)]
    except (apsw.Error, OSError, UnicodeDecodeError) as error:
        return [phrase_of(reason_of(error))]
    return integrity_errors(path, is_quick=is_quick)


def integrity_errors(path: Path, *, is_quick: bool) -> list[str]:
    """Return the errors that SQLite finds in a database, whatever its tables are."""
    check = "quick_check" if is_quick else "integrity_check"
    try:
        with closing(open_for_inspection(path)) as db:
            rows = db.execute(f"PRAGMA {check}({ERRORS_REPORTED_MAX})").fetchall()
    except (apsw.Error, OSError, UnicodeDecodeError) as error:
        return [phrase_of(reason_of(error))]
    messages = [" ".join(str(message).split()) for (message,) in rows]
    return [] if messages == ["ok"] else messages


def _is_other(db: apsw.Connection, schema: Schema, version: int) -> bool:
    """Return whether the columns differ from the format's, which SQLite does not check."""
    if not 0 < version <= schema.version:
        return True
    with closing(apsw.Connection(":memory:")) as reference:
        for step in schema.steps[:version]:
            reference.execute(step)
        wanted = _columns(reference)
        for step in schema.steps[version:]:
            reference.execute(step)
        return _columns(reference) & _columns(db) != wanted


def _columns(db: apsw.Connection) -> set[tuple[str, str]]:
    return set(
        db.execute(
            "SELECT m.name, c.name FROM sqlite_schema m, pragma_table_info(m.name) c"
            " WHERE m.type = 'table'"
        )
    )
