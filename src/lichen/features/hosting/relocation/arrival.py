"""The new computer's part of a move: the step that follows the restore of a host's members.

It runs while the data folder is still marked as unfinished, so nothing signs before the move's file
is used up. After a kill, the repeated restore is an ordinary one. Everything blocks.
"""

import time
from contextlib import closing
from pathlib import Path

from lichen.features.hosting import records
from lichen.features.hosting.relocation import move_file
from lichen.features.hosting.relocation.files import FilesRestore
from lichen.features.hosting.saved import SavedMembers, SavedMove
from lichen.features.hosting.uptime import restore_uptime
from lichen.store.binding import LOG_FILE
from lichen.store.local import LOCAL_SCHEMA, reset_guard
from lichen.store.maintenance.backup import read_facts
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.maintenance.report import RestoredMove
from lichen.store.origin import adopt_restored
from lichen.store.schema import durable, open_for_writing
from lichen.words.words import DAY_S

MOVE_S_MAX = 7 * DAY_S
"""After that, members may have used their words elsewhere, or lost a phone."""


def complete_move(saved: SavedMembers, home: Path, to: Path) -> RestoredMove | None:
    """Bring the sessions back and lift the guards, if the backup is the last before a move.

    ``to`` holds the restored files, and is or becomes the data folder ``home``. Raises ApiError,
    ``StoreError`` or ``OSError``.
    """
    move = move_file.read(saved)
    result = _use_move(saved, move, home, to)
    restore_uptime(to, move.made_s if move and result and result.state == "moved" else None)
    return result


def _use_move(
    saved: SavedMembers, move: SavedMove | None, home: Path, to: Path
) -> RestoredMove | None:
    try:
        is_first = move_file.use_up(saved)
    except OSError:
        is_first = False
    if move is None or not is_first:
        if move_file.is_used(saved):
            return RestoredMove("used")
        return RestoredMove("read-only") if move else None
    if abs(time.time() - move.made_s) > MOVE_S_MAX:
        return RestoredMove("late")
    files = FilesRestore(move, home, to)
    files.run()
    unconfirmed = _confirm_members(saved, move, to)
    can_publish = _lift_guard(to, move)
    if can_publish and to == home:  # otherwise the peer opens the folder at once
        adopt_restored(to / LOCAL_FILE)
    return RestoredMove(
        "moved",
        can_publish,
        unconfirmed,
        tuple(sorted(files.certificates)),
        tuple(sorted(files.interfaces)),
        _left_behind(to),
    )


def _left_behind(to: Path) -> tuple[str, ...]:
    """Return the names of the members whose phones are not signed in at the main address."""
    names = []
    for folder in records.member_folders(to):
        record = records.read_record(folder)
        if records.needs_address(record, records.sessions_in(folder)):
            names.append(record.name)
    return tuple(sorted(names))


def _confirm_members(saved: SavedMembers, move: SavedMove, to: Path) -> int:
    """Give each member with a complete feed their own record back. Return how many must confirm."""
    unconfirmed = 0
    for place, member in saved.members().items():
        folder = records.members_folder(to) / place.name
        if member is None or not folder.is_dir():
            continue
        if _lift_guard(folder, move):
            adopt_restored(folder / LOCAL_FILE)  # from now on, a copy is noticed
            records.save_record(folder, member.record)
        elif member.record.state == "active":
            unconfirmed += 1
    return unconfirmed


def _lift_guard(folder: Path, move: SavedMove) -> bool:
    """Allow publishing if a restored feed ends where it did on the old computer."""
    if not (folder / LOG_FILE).exists():
        return False
    facts = read_facts(folder / LOG_FILE)
    if facts.feed is None or move.ends.get(facts.feed) != facts.own_sequence:
        return False
    with closing(open_for_writing(folder / LOCAL_FILE, LOCAL_SCHEMA)) as db, durable(db):
        reset_guard(db, is_guarded=False)
    return True
