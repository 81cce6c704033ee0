"""The old computer's part of a move. After a failure or a kill, it continues where it was.

1. An ordinary backup proves that the disk and every member's folder can be used.
2. ``RETIRED_FILE`` is written. From then on no peer of this data folder signs or goes online.
3. The last backup is made, and the move's file is prepared beside it.
4. ``DISK_FILE`` settles on that disk. Only then is the file released, so there is never a second.
5. ``RETIRED_FILE`` notes that the move is finished.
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
"""Holds the marker of the folder that has the move's file."""
STOP_DELAY_S = 1.0
"""Time to answer, and for a browser to load the style sheets of the last page."""
_REPEAT = N_("Lichen has stopped for good here. To finish the move: lichen host move")


def obstacle(service: Service) -> ApiError | None:
    """Return why a move cannot begin, whatever the folder."""
    if service.home.is_retired:
        return None
    if not service.home.is_host:
        return ApiError("refused", N_("Hosting is off."), N_("See: lichen host start --help"))
    addresses = Host.of(service).addresses
    if not addresses.public.origin or addresses.local_host(addresses.public.origin):
        words = N_("Phones can follow you only if your site has a domain or a name from a room.")
        return ApiError("refused", words, N_("Get a public address first."))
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
            return await _save(service, folder)
        except ApiError as error:
            if not service.home.is_retired:
                raise
            both = Phrase("{first} {second}", {"first": error.hint, "second": _REPEAT})
            raise ApiError(error.slug, error.message, both if error.hint else _REPEAT) from error
        finally:
            if service.home.is_retired:
                asyncio.get_running_loop().call_later(STOP_DELAY_S, service.stop)


async def _try_backup(service: Service, folder: str | None) -> None:
    backups = Backups.of(service)
    await backups.choose(folder or None, None)
    task = backups.begin()
    await asyncio.wait([task])
    if task.cancelled():
        raise ApiError("failed", N_("The backup was stopped."))
    if error := task.result():
        raise error


async def _retire(service: Service) -> None:
    if not service.home.is_retired:
        service.gate.refuse_if_handing_over()
        _write(service, RETIRED_FILE, "")
        log.info("retired")
    await Host.of(service).close()
    await asyncio.to_thread(service.store.wait_published)


async def _save(service: Service, folder: str | None) -> HostMoved:
    ends = await _read_ends(service)
    schedule, path = await _back_up(service, folder)
    saved = SavedMembers(path, service.keyring)
    await asyncio.to_thread(_prepare, saved, service.home.directory, ends)
    _write(service, DISK_FILE, schedule.marker)
    return await _release(service, path)


async def _repeat(service: Service, folder: str | None) -> HostMoved:
    """Finish on the chosen disk, or put an ordinary backup on another, in case that one is lost."""
    marker = (service.home.directory / DISK_FILE).read_text("latin-1")
    schedule = Backups.of(service).schedule
    named = await asyncio.to_thread(parse_folder, folder or (schedule.folder if schedule else ""))
    if await asyncio.to_thread(backup_folder.read_marker, named) == marker:
        return await _release(service, named)
    # The new computer may keep its backups there.
    if not folder or SavedMembers(named, service.keyring).root.exists():
        words = N_("The last backup is made. A spare one needs an empty folder.")
        raise ApiError("refused", words)
    _, path = await _back_up(service, folder)
    _write(service, RETIRED_FILE, "moved\n")
    return HostMoved(str(path), is_spare=True)


async def _back_up(service: Service, folder: str | None) -> tuple[Schedule, Path]:
    backups = Backups.of(service)
    if folder:
        await backups.use_folder(folder)
    require_folder(service, None)
    schedule = backups.schedule
    assert schedule is not None, "it was just required"
    path = await asyncio.to_thread(backup_folder.locate, Path(schedule.folder), schedule.marker)
    with store_errors():
        await backups.make_last(schedule)
    return schedule, path


def _prepare(saved: SavedMembers, directory: Path, ends: dict[FeedId, int]) -> None:
    with store_errors(), copying_to(saved.root.parent):
        found = files.read_files(directory)
        move_file.prepare(
            saved, SavedMove(time.time(), ends, found, files.read_certificates(found))
        )


async def _release(service: Service, path: Path) -> HostMoved:
    with store_errors(), copying_to(path):
        await asyncio.to_thread(move_file.release, SavedMembers(path, service.keyring))
    _write(service, RETIRED_FILE, "moved\n")
    return HostMoved(str(path))


async def _read_ends(service: Service) -> dict[FeedId, int]:
    """Return the last sequence of the host, and of each member who could publish."""
    ends = {}
    if not (service.shell.is_guarded or service.store.pause):
        ends[service.keyring.id] = service.store.log.received(service.keyring.id)
    for folder in records.member_folders(service.home.directory):
        with suppress(ApiError), store_errors():  # the backup reports a damaged folder
            if not records.read_record(folder).is_unconfirmed:
                ends |= await _read_member_end(service, folder)
    return ends


async def _read_member_end(host: Service, folder: Path) -> dict[FeedId, int]:
    """Open a member's folder offline, since only that shows whether it is in doubt."""
    blobs = host.home.directory / FOLDER / "blobs"
    terms = Hosted(host.keyring.id, "", "", Host.of(host).terms.quota_bytes, blobs)
    member = member_service(host, folder, terms)
    await member.open()
    try:
        if member.gate.facts().is_in_doubt:
            return {}
        return {member.keyring.id: member.store.log.received(member.keyring.id)}
    finally:
        await member.close()


def _write(service: Service, name: str, text: str) -> None:
    with store_errors(), copying_to(service.home.directory):
        write_file(service.home.directory / name, text.encode("latin-1"))
