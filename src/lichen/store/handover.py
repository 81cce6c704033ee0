"""Binding a data folder to another identity, in steps that can be repeated after a crash.

The new secret, and a restored backup if there is one, are staged in ``next-identity``. Its
file ``handover.json`` is written last and commits the change. Whoever opens the store next carries
it out, before any database is open, and removes that file last.
"""

import os
from collections.abc import Mapping
from contextlib import closing
from itertools import product
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from lichen.feed.message import FeedId
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs, written_folder
from lichen.store.errors import Unreadable, opening
from lichen.store.local import BEEPS_BY_DEFAULT, LOCAL_SCHEMA, reset_guard
from lichen.store.log import LOG_SCHEMA
from lichen.store.maintenance.files import HOST_FOLDERS, LOCAL_FILE, SECRET_FILE, VIEWS_FILE
from lichen.store.schema import delete_database, durable, open_for_writing
from lichen.store.views.private import PRIVATE_FILE
from lichen.system.files import (
    flush_folder,
    flush_folders,
    make_folder,
    new_file,
    remove_file,
    remove_folder,
    replace_file,
)
from lichen.words import phrase_of

INCOMING_FOLDER = "next-identity"
SHARE_REQUEST_FILE = "share-request.json"
"""A request for friends' shares with their answers. It ends with any change of identity."""
_COMMIT_FILE = "handover.json"


class Handover(msgspec.Struct, frozen=True):
    """A change of identity."""

    feed: FeedId
    is_guarded: bool
    """Whether publishing waits for the feed, because its key may have been used elsewhere."""
    old_secret: str | None
    """The name under which the old secret file is kept; None to delete it."""
    settings: Mapping[str, Any]
    """Written to local.db; None deletes a setting."""


def stage_handover(directory: Path, handover: Handover, secret: bytes | None) -> None:
    """Commit a change durably. The caller holds the directory's lock. Raises ``OSError``."""
    incoming = directory / INCOMING_FOLDER
    make_folder(incoming)
    # Without a backup's local.db the present one stays, whose default was the old identity's.
    if not (incoming / LOCAL_FILE).exists():
        handover = replace(handover, settings={BEEPS_BY_DEFAULT: None, **handover.settings})
    scratch = incoming / f"{_COMMIT_FILE}.new"
    for path, data in ((incoming / SECRET_FILE, secret), (scratch, msgspec.json.encode(handover))):
        remove_file(path)
        if data is not None:
            with new_file(path, 0o400) as file:
                file.write(data)
    flush_folder(incoming)
    replace_file(scratch, incoming / _COMMIT_FILE)
    flush_folder(incoming)


def is_staged(directory: Path) -> bool:
    """Return whether a change is committed and not yet finished."""
    return os.path.exists(directory / INCOMING_FOLDER / _COMMIT_FILE)  # noqa: PTH110 (never raises)


def discard_incoming(directory: Path) -> None:
    """Delete what was staged for a change that is not committed."""
    if not is_staged(directory):
        remove_folder(directory / INCOMING_FOLDER)


def finish_handover(directory: Path) -> None:
    """Carry out a committed change. The caller holds the lock. Raises ``StoreError``."""
    if is_staged(directory):
        commit = directory / INCOMING_FOLDER / _COMMIT_FILE
        with opening(directory):
            try:
                handover = msgspec.json.decode(commit.read_bytes(), type=Handover)
            except ValueError as error:
                raise Unreadable(commit, phrase_of(str(error))) from error
            _take_backup(directory)
            _take_members(directory)
            _bind(directory, handover)
            _take_secret(directory, handover.old_secret)
            remove_file(directory / SHARE_REQUEST_FILE)
            remove_file(commit)
            flush_folder(commit.parent)
    discard_incoming(directory)


def _take_backup(directory: Path) -> None:
    incoming = directory / INCOMING_FOLDER
    blobs = written_folder(directory / BLOBS_FOLDER)
    if not (incoming / LOG_FILE).exists():
        return
    for _, path, _ in list(find_blobs(incoming / BLOBS_FOLDER)):
        to = blobs / path.relative_to(incoming / BLOBS_FOLDER)
        to.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        replace_file(path, to)
    delete_database(directory / VIEWS_FILE)
    for name in (LOCAL_FILE, LOG_FILE):
        if (incoming / name).exists():
            delete_database(directory / name)
            flush_folders(directory)  # an old write-ahead log must not meet the new file
            replace_file(incoming / name, directory / name)
    flush_folder(directory)


def _take_members(directory: Path) -> None:
    """Add the restored members, settings and devices of a host, replacing no existing file."""
    incoming = directory / INCOMING_FOLDER
    for name, pattern in product(HOST_FOLDERS, ("*/*", "*")):
        for path in sorted((incoming / name).glob(pattern)):
            if not (to := directory / path.relative_to(incoming)).exists():
                make_folder(to.parent)
                replace_file(path, to)
                flush_folder(to.parent)


def _bind(directory: Path, handover: Handover) -> None:
    # It holds what the old identity could decrypt, which differs for the new one.
    delete_database(directory / PRIVATE_FILE)
    with closing(open_for_writing(directory / LOCAL_FILE, LOCAL_SCHEMA)) as local, durable(local):
        reset_guard(local, is_guarded=handover.is_guarded)
        local.execute("UPDATE run SET generation = generation + 1")  # invalidates saved clocks
        for name, value in handover.settings.items():
            local.execute("DELETE FROM settings WHERE name = ?", (name,))
            if value is not None:
                text = msgspec.json.encode(value).decode()
                local.execute("INSERT INTO settings VALUES(?,?)", (name, text))
    with closing(open_for_writing(directory / LOG_FILE, LOG_SCHEMA)) as log, durable(log):
        log.execute("REPLACE INTO meta VALUES('own', ?)", (handover.feed.encode(),))


def _take_secret(directory: Path, old_name: str | None) -> None:
    new = directory / INCOMING_FOLDER / SECRET_FILE
    secret = directory / SECRET_FILE
    if new.exists():
        if old_name is not None and secret.exists():
            replace_file(secret, directory / old_name)
        replace_file(new, secret)
    flush_folder(directory)
