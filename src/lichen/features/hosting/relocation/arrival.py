"""The new computer's part of a move: the step that follows the restore of a host's members.

A host runs the peers of its members. After an ordinary restore, all phones are signed out and every
feed is *guarded*: it signs nothing until it is confirmed, since the old computer may have written
more, and a second message at one position would fork it. In a planned move, the old computer stops
for good and adds the *move file* to its last backup (``departure.py``). That file has the sessions,
and says where each feed ends, so this step can lift the guards.

Only one restore may do that, so the file is used up first. The step runs while the data folder is
still marked as unfinished, so nothing signs before then. After a kill that follows the use, the
repeated restore is an ordinary one. Everything blocks.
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
"""The greatest age of a move file that still counts.

After that, members may have used their recovery words elsewhere, or lost a phone whose session
would come back.
"""


def complete_move(saved: SavedMembers, home: Path, to: Path) -> RestoredMove | None:
    """Bring the sessions back and lift the guards, if the backup is the last before a move.

    Return None if it is an ordinary backup. ``to`` holds the restored files, and is or becomes the
    data folder ``home``. Raises ApiError, ``StoreError`` or ``OSError``.
    """
    move = move_file.read(saved)
    result = _use_move(saved, move, home, to)
    # Polls wait for answers that members could not give while their host was absent. An ordinary
    # restore counts as such an absence, and a planned move does not.
    moved_s = move.made_s if move and result and result.state == "moved" else None
    restore_uptime(to, moved_s)
    return result


def _use_move(
    saved: SavedMembers, move: SavedMove | None, home: Path, to: Path
) -> RestoredMove | None:
    """Use the move file up, and apply ``move``, which is its content or None if it is unreadable.

    The result's state is ``moved``, or says why the restore stays an ordinary one.
    """
    try:
        is_first_use = move_file.use_up(saved)
    except OSError:  # a file that cannot be used up could be restored a second time
        is_first_use = False
    if move is None or not is_first_use:
        if move_file.is_used(saved):
            return RestoredMove("used")
        return RestoredMove("read-only") if move else None
    if abs(time.time() - move.made_s) > MOVE_S_MAX:
        return RestoredMove("late")
    files_restore = FilesRestore(move, home, to)
    files_restore.run()
    unconfirmed_count = _confirm_members(saved, move, to)
    can_publish = _lift_guard(to, move)
    # Adopting records the folder's location, by which a later copy of it is noticed. If ``to`` is
    # not the data folder yet, the running peer takes the files over and opens them at once.
    if can_publish and to == home:
        adopt_restored(to / LOCAL_FILE)
    return RestoredMove(
        state="moved",
        can_publish=can_publish,
        unconfirmed=unconfirmed_count,
        certificates=tuple(sorted(files_restore.certificates)),
        interfaces=tuple(sorted(files_restore.interfaces)),
        left_behind=_names_left_behind(to),
    )


def _names_left_behind(to: Path) -> tuple[str, ...]:
    """Return the names of the members whose phones are not signed in at the main address."""
    names = []
    for folder in records.member_folders(to):
        record = records.read_record(folder)
        if records.needs_address(record, records.sessions_in(folder)):
            names.append(record.name)
    return tuple(sorted(names))


def _confirm_members(saved: SavedMembers, move: SavedMove, to: Path) -> int:
    """Lift the guard of each member whose feed is complete. Return how many must still confirm.

    The restore has marked every member's record as unconfirmed. Saving the record from the backup
    takes that mark back.
    """
    unconfirmed_count = 0
    for saved_folder, member in saved.members().items():
        folder = records.members_folder(to) / saved_folder.name
        if member is None or not folder.is_dir():  # the key is damaged, or was not restored
            continue
        if _lift_guard(folder, move):
            adopt_restored(folder / LOCAL_FILE)  # from now on, a copy is noticed
            records.save_record(folder, member.record)
        elif member.record.state == "active":
            unconfirmed_count += 1
    return unconfirmed_count


def _lift_guard(folder: Path, move: SavedMove) -> bool:
    """Allow publishing if a restored feed ends where it did on the old computer.

    Return whether it does. ``move.ends`` lacks the feeds that could not publish there either.
    """
    if not (folder / LOG_FILE).exists():
        return False
    facts = read_facts(folder / LOG_FILE)
    if facts.feed is None or move.ends.get(facts.feed) != facts.own_sequence:
        return False
    with closing(open_for_writing(folder / LOCAL_FILE, LOCAL_SCHEMA)) as db, durable(db):
        reset_guard(db, is_guarded=False)
    return True
