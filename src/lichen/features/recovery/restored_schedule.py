"""Tells a restored schedule of automatic backups about the backup that it came from.

A backup copies the schedule before that has recorded it, so the copy names the backup before.
"""

from contextlib import closing
from pathlib import Path

import msgspec
from msgspec.structs import replace

from lichen.features.recovery.backup_folder import read_marker
from lichen.features.recovery.backups import SETTING, Schedule
from lichen.feed.message import FeedId
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.maintenance.encrypted import find_backups
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import durable, open_for_writing


def note_restored(backup: Path, directory: Path, own_id: FeedId) -> None:
    """Record a backup in the restored data folder, if it is from the schedule's folder. Blocks."""
    backups = [candidate for candidate in find_backups(backup) if candidate.path == backup]
    if not (backups and (directory / LOCAL_FILE).exists()):
        return
    with closing(open_for_writing(directory / LOCAL_FILE, LOCAL_SCHEMA)) as db:
        row = db.execute("SELECT value FROM settings WHERE name = ?", (SETTING,)).fetchone()
        try:
            schedule = msgspec.json.decode(row[0] if row else "null", type=Schedule)
        except msgspec.DecodeError:  # also if backups were off
            return
        if schedule.marker == read_marker(backup.parent):
            schedule = replace(schedule, restored=(own_id, backups[0].created_ms / 1000))
            text = msgspec.json.encode(schedule).decode()
            with durable(db):
                db.execute("REPLACE INTO settings VALUES(?,?)", (SETTING, text))
