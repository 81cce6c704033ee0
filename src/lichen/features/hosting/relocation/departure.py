"""The old computer's part of a move. After a failure or a kill, it continues where it was.

A host runs the peers of its members. To move, it makes a last backup with a *move file*
(``move_file.py``), whose restore may sign at once and keeps phones signed in (``arrival.py``). Two
computers that sign with one key fork its feed. So this computer must have stopped for good before
the file exists, and only one such file may ever be released.

1. An ordinary backup proves that the disk and every member's folder can be used.
2. ``RETIRED_FILE`` is written. From then on no peer of this data folder signs or goes online.
3. The last backup is made, and the move file is prepared beside it, under a name that no restore
   reads.
4. ``DISK_FILE`` records which disk that is. Only then is the file released, so that a repeat cannot
   release another on a second disk.
5. ``RETIRED_FILE`` notes that the move is finished.

Throughout, ``folder`` is where the backup goes. None or "" means the folder of the automatic
backups, whose settings are the ``Schedule``.
"""

import asyncio
import time
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import FOLDER, records
from lichen.features.hosting.api import HostMoved
from lichen.features.hosting.host import Host
from lichen.features.hosting.member import member_service
from lichen.features.hosting.relocation import files, move_file
from lichen.features.hosting.saved import SavedMembers, SavedMove
from lichen.features.maintenance.folders import parse_folder
from lichen.features.recovery import backup_folder
from lichen.features.recovery.backups import Backups, Schedule
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, store_errors
from lichen.node.logs import log
from lichen.node.runtime.home import RETIRED_FILE, Hosted
from lichen.node.runtime.service import Service
from lichen.store.maintenance.manifest import copying_to
from lichen.system.files import write_file
from lichen.words import N_, Phrase

DISK_FILE = f"{FOLDER}/move-disk"
"""Holds the marker of the backup folder that has the move file.

A marker is the text by which a backup folder is recognised, wherever its disk is mounted.
"""
STOP_DELAY_S = 1.0
"""How long the peer runs on after a move.

That is time to answer, and for a browser to load the style sheets of the last page.
"""
_REPEAT_HINT = N_("Lichen has stopped for good here. To finish the move: lichen host move")


def obstacle(service: Service) -> ApiError | None:
    """Return why a move cannot begin, whatever the folder; None if it can."""
    if service.home.is_retired:  # the move has begun, and has to be finished
        return None
    if not service.home.is_host:
        return ApiError("refused", N_("Hosting is off."), N_("See: lichen host start --help"))
    addresses = Host.of(service).addresses
    # A private IP address stays behind with this computer.
    if not addresses.public.origin or addresses.local_host(addresses.public.origin):
        message = N_("Phones can follow you only if your site has a domain or a name from a room.")
        return ApiError("refused", message, N_("Get a public address first."))
    # The hold is an open question to the owner, such as whether this host runs elsewhere too.
    return Host.of(service).hold.problem or Backups.of(service).obstacle()


def require_folder(service: Service, folder: str | None) -> None:
    """Raise ApiError if no folder is named, and automatic backups have none either."""
    if not folder and Backups.of(service).schedule is None:
        raise ApiError("usage", N_("Choose a folder for the backup, on a disk that you can carry."))


async def depart(service: Service, folder: str | None) -> HostMoved:
    """Retire the data folder, make its last backup, and stop the peer. Raises ApiError."""
    async with service.lock("hosting"):
        if error := obstacle(service):
            raise error
        require_folder(service, folder)
        if (service.home.directory / DISK_FILE).exists():
            return await _repeat(service, folder)
        if not service.home.is_retired:
            await _try_backup(service, folder)
        try:
            await _retire(service)
            return await _make_last_backup(service, folder)
        except ApiError as error:
            if not service.home.is_retired:
                raise
            # There is no way back now, so the owner has to learn how to finish.
            hint: str = _REPEAT_HINT
            if error.hint:
                hint = Phrase("{first} {second}", {"first": error.hint, "second": _REPEAT_HINT})
            raise ApiError(error.slug, error.message, hint) from error
        finally:
            if service.home.is_retired:
                asyncio.get_running_loop().call_later(STOP_DELAY_S, service.stop)


async def _try_backup(service: Service, folder: str | None) -> None:
    """Make an ordinary backup, while a failure still leaves the host running. Raises ApiError."""
    backups = Backups.of(service)
    await backups.choose(folder or None, None)
    task = backups.begin()
    await asyncio.wait([task])
    if task.cancelled():
        raise ApiError("failed", N_("The backup was stopped."))
    if error := task.result():
        raise error


async def _retire(service: Service) -> None:
    """Stop signing for good, and close the site and the members' peers."""
    if not service.home.is_retired:
        # No move begins while the folder is about to get another identity.
        service.gate.refuse_if_handing_over()
        _write_state_file(service, RETIRED_FILE, "")
        log.info("retired")
    await Host.of(service).close()
    # A message that is being published has to be in the log before its end is read.
    await asyncio.to_thread(service.store.wait_published)


async def _make_last_backup(service: Service, folder: str | None) -> HostMoved:
    """Do steps 3 to 5."""
    ends = await _read_ends(service)
    schedule, path = await _back_up(service, folder)
    saved = SavedMembers(path, service.keyring)
    await asyncio.to_thread(_prepare_move_file, saved, service.home.directory, ends)
    _write_state_file(service, DISK_FILE, schedule.marker)
    return await _release_move_file(service, path)


async def _repeat(service: Service, folder: str | None) -> HostMoved:
    """Go on after step 4: release the file on the recorded disk, if that is the one asked for.

    Another folder gets an ordinary backup as a spare, in case that disk is lost. Raises ApiError.
    """
    marker = (service.home.directory / DISK_FILE).read_text("latin-1")
    schedule = Backups.of(service).schedule
    requested_path = await asyncio.to_thread(
        parse_folder, folder or (schedule.folder if schedule else "")
    )
    if await asyncio.to_thread(backup_folder.read_marker, requested_path) == marker:
        return await _release_move_file(service, requested_path)
    # A spare needs a folder that the owner names, and that has no backups of this host: the new
    # computer may keep its own there.
    if not folder or SavedMembers(requested_path, service.keyring).root.exists():
        message = N_("The last backup is made. A spare one needs an empty folder.")
        raise ApiError("refused", message)
    _, path = await _back_up(service, folder)
    _write_state_file(service, RETIRED_FILE, "moved\n")
    return HostMoved(str(path), is_spare=True)


async def _back_up(service: Service, folder: str | None) -> tuple[Schedule, Path]:
    """Back up the retired data folder. Return the schedule, and where its folder is now."""
    backups = Backups.of(service)
    if folder:
        await backups.use_folder(folder)
    require_folder(service, None)
    schedule = backups.schedule
    assert schedule is not None, "it was just required"
    path = await asyncio.to_thread(backup_folder.locate, Path(schedule.folder), schedule.marker)
    with store_errors():
        await backups.make_final_backup(schedule)
    return schedule, path


def _prepare_move_file(saved: SavedMembers, directory: Path, ends: dict[FeedId, int]) -> None:
    """Write the move file under its unreleased name, with sessions and certificates. Blocks."""
    with store_errors(), copying_to(saved.root.parent):
        saved_files = files.read_files(directory)
        move_file.prepare(
            saved, SavedMove(time.time(), ends, saved_files, files.read_certificates(saved_files))
        )


async def _release_move_file(service: Service, path: Path) -> HostMoved:
    with store_errors(), copying_to(path):
        await asyncio.to_thread(move_file.release, SavedMembers(path, service.keyring))
    _write_state_file(service, RETIRED_FILE, "moved\n")
    return HostMoved(str(path))


async def _read_ends(service: Service) -> dict[FeedId, int]:
    """Return the last sequence of the host and of each member, if they could publish here.

    The new computer lets only these feeds publish at once. One that is left out, because it may
    lack own messages, has forked or is unreadable, has to be confirmed there.
    """
    ends = {}
    if not (service.shell.is_guarded or service.store.pause):
        ends[service.keyring.id] = service.store.log.received(service.keyring.id)
    for folder in records.member_folders(service.home.directory):
        with suppress(ApiError), store_errors():  # the backup reports a damaged folder
            if not records.read_record(folder).is_unconfirmed:
                ends |= await _read_member_end(service, folder)
    return ends


async def _read_member_end(host: Service, folder: Path) -> dict[FeedId, int]:
    """Return a member's last sequence by their feed, or nothing if the folder is in doubt.

    It is in doubt if it may lack own messages, as a copy may. Only opening it shows that, which is
    done without going online.
    """
    blobs = host.home.directory / FOLDER / "blobs"
    quota_bytes = Host.of(host).terms.quota_bytes
    terms = Hosted(host.keyring.id, "", "", quota_bytes, blobs)  # no page shows the two names
    member = member_service(host, folder, terms)
    await member.open()
    try:
        if member.gate.facts().is_in_doubt:
            return {}
        return {member.keyring.id: member.store.log.received(member.keyring.id)}
    finally:
        await member.close()


def _write_state_file(service: Service, name: str, text: str) -> None:
    """Replace a file in the data folder durably. Raises ApiError."""
    with store_errors(), copying_to(service.home.directory):
        write_file(service.home.directory / name, text.encode("latin-1"))
