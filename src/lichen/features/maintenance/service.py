"""Maintenance of a data folder: check, repair, backup, restore, rebuild and disk usage.

The work on the files is in ``store/maintenance``, as blocking iterators of progress. This module
runs those in threads, and turns them into the records of ``api.py``.

The functions that take a ``Service`` are methods of an open peer, listed in ``METHODS``. ``check``,
``back_up`` and ``restore`` need only a folder, so commands can use them without a peer. A peer
checks and backs up *throttled*: it idles half the time, to leave room for its other work. It never
repairs, since that replaces files which it has open. It *steps aside* instead: it closes the folder
until ``lichen fsck --heal`` has released the repair lock.

The *log* has all stored messages, and *views* are the tables that are built (*folded*) from it.
*Blobs* are stored files. The *depths* of a check are quick, chain and full, which alone verifies
every signature.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping
from contextlib import aclosing, suppress
from pathlib import Path

from msgspec import UNSET
from msgspec.structs import asdict

from lichen.api.call import own_methods
from lichen.features.maintenance import api
from lichen.features.maintenance.backup_parts import restore_parts
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.classic import ClassicFormat
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.disk_usage import Space
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish, in_threads
from lichen.node.values import phrase_json
from lichen.store.binding import LOG_FILE, read_binding
from lichen.store.errors import DAMAGED, StoreError, StoreReadFailed
from lichen.store.lock import REPAIR_LOCK_FILE, is_locked
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.repair import Repair, settle_audit
from lichen.store.maintenance.report import Damage, Depth, Progress, Report
from lichen.store.maintenance.restore import Restore
from lichen.store.maintenance.walk import SLICE_ROWS
from lichen.store.verification.signatures import SignatureThreads
from lichen.version import __version__
from lichen.words import N_

THROTTLED_ROWS = 100
"""Messages that a throttled check reads at once: about 5 ms of work."""
REBUILD_REPORT_S = 0.2
"""The interval between progress records of a rebuild."""


async def fsck(service: Service, request: api.Fsck) -> AsyncIterator[api.FsckRecord]:
    """Check the peer's directory, and record any damage in its health. Raises ApiError."""
    if request.heal:
        raise ApiError(
            "refused",
            N_(
                "A running peer cannot repair its own data: it is still writing to the files "
                "that would be replaced."
            ),
            N_("It pauses for the command: lichen fsck --heal"),
        )
    _refuse_without_log(service.home.directory)
    formats = {service.format.name: service.format}
    async for record in check(service.home.directory, formats, request, is_throttled=True):
        # Status reports then show the damage, and a later repair need not have the peer check
        # again.
        if found_damage(record):
            service.store.health.note_error(StoreReadFailed(DAMAGED))
        yield record


def found_damage(record: api.FsckRecord) -> bool:
    """Return whether a record is the result of a check that found damage."""
    return isinstance(record, api.Checked) and bool(record.report.damages)


async def step_aside(service: Service, _request: api.StepAside) -> bool:
    """Close the data folder for a repair. Raises ApiError."""
    # The peer stays closed only while that lock is held.
    if not is_locked(service.home.directory, REPAIR_LOCK_FILE):
        raise ApiError("refused", N_("No program is about to repair this folder."))
    _refuse_without_log(service.home.directory)
    # Answer first: closing the peer ends the caller's connection.
    asyncio.get_running_loop().call_soon(service.stop_for_repair)
    return True


async def backup(service: Service, request: api.BackUp) -> AsyncIterator[Progress | api.BackedUp]:
    """Write a backup of the peer's directory. Raises ApiError."""
    _refuse_without_log(service.home.directory)
    async for record in back_up(service.home.directory, request, is_throttled=True):
        yield record


def _refuse_without_log(directory: Path) -> None:
    """Raise ApiError if the log file was deleted while the peer has it open.

    Checks and backups open the file by its name. Stepping aside would close it, and so lose it.
    """
    if not (directory / LOG_FILE).exists():
        raise ApiError(
            "damaged",
            N_("The log was deleted: there is no log.db in {path} any more.", path=directory),
            N_(
                "The running peer still has it. Before you stop it, save every message: lichen"
                " export FILE"
            ),
        )


async def rebuild(service: Service, request: api.Rebuild) -> AsyncIterator[api.RebuildProgress]:
    """Rebuild views from the log. Raises ApiError."""
    store = service.store
    all_names = [progress.name for progress in store.views.progress()]
    names = request.views or all_names
    if any(name not in all_names for name in names):
        raise ApiError(
            "not-found",
            N_("There is no such view."),
            N_("Available: {names}.", names=", ".join(sorted(all_names))),
        )

    def rows() -> list[api.ViewRow]:
        return [
            api.ViewRow(**asdict(progress))
            for progress in store.views.progress()
            if progress.name in names
        ]

    # This only empties the views. The store then fills them in the background.
    await asyncio.wrap_future(store.rebuild(names))
    folded = asyncio.wrap_future(store.wait_folded(*names))
    while not folded.done():
        yield api.RebuildProgress(rows())
        await asyncio.wait({folded}, timeout=REBUILD_REPORT_S)
    # Raise the error, if the folding has failed.
    await folded
    yield api.RebuildProgress(rows(), done=True)


async def check(
    directory: Path,
    formats: Mapping[str, FeedFormat],
    request: api.Fsck,
    *,
    saves_audit: bool = False,
    is_throttled: bool = False,
) -> AsyncGenerator[Progress | api.Checked]:
    """Check a data folder, and repair it if the request says so. Yields the result last.

    Some signatures are stored unverified, and verified later by the *audit*. With ``saves_audit``,
    a full check records in the log that this is done. For that, or for a repair, the caller must
    hold the folder's lock.
    """
    # A repair acts on what the check has found, so that must miss nothing.
    depth = Depth.FULL if request.heal else _parse_depth(request.depth)
    # A throttled check verifies in one thread. None chooses the number of threads by the cores.
    threads = await asyncio.to_thread(SignatureThreads, 1 if is_throttled else None)
    try:
        folder_check = Check(
            directory,
            formats,
            threads,
            depth,
            has_blobs=(depth is Depth.FULL) if request.blobs is None else request.blobs,
            rows_max=THROTTLED_ROWS if is_throttled else SLICE_ROWS,
        )
        async for record in run_steps(folder_check.run(), is_throttled=is_throttled):
            yield record
        # ``settle_audit`` does nothing after a shallower check, and skips damaged feeds.
        if saves_audit:
            await asyncio.to_thread(settle_audit, directory, folder_check.report)
        healed = None
        if request.heal and not folder_check.report.is_whole:
            repair = Repair(directory, formats, threads)
            async for record in run_steps(repair.run(folder_check.report.damages)):
                yield record
            healed = repair.result
        # The report is that of the check before the repair.
        yield api.Checked(report=_check_report(folder_check.report), healed=healed)
    finally:
        await asyncio.to_thread(threads.close)


async def back_up(
    directory: Path, request: api.BackUp, *, is_throttled: bool = False
) -> AsyncGenerator[Progress | api.BackedUp]:
    """Write an unencrypted backup of a data folder, and yield the result last."""
    path = Path(request.path)
    # A running peer may have another working directory than its caller.
    if not path.is_absolute():
        raise ApiError("usage", N_("A backup needs the full path of its folder."))
    backup_task = Backup(
        directory,
        path,
        has_secret=request.with_secret,
        program=f"Lichen {__version__}",
        now_ms=time.time() * 1000,
    )
    async for record in run_steps(backup_task.run(), is_throttled=is_throttled):
        yield record
    yield api.BackedUp(path=request.path, manifest=backup_task.manifest)


async def restore(backup: Path | Restore, home: Home) -> AsyncIterator[Progress | api.Restored]:
    """Restore a backup into an empty data folder, and yield the result last. Raises ApiError.

    ``backup`` is the path of an unencrypted backup, or a ``Restore`` that the caller has prepared,
    such as that of an encrypted one.
    """
    with store_errors():
        work = backup if isinstance(backup, Restore) else Restore(backup, home.directory)
        # Also restore what features have added, such as a host's members, unless the caller has set
        # that up.
        work.restore_members = work.restore_members or restore_parts
        async for record in run_steps(work.run()):
            yield record
        yield restore_result(work, home)


def restore_result(work: Restore, home: Home) -> api.Restored:
    """Return the last record of a restore."""
    return api.Restored(
        backup=str(work.backup),
        directory=str(home.directory),
        secret=str(home.secret),
        manifest=work.manifest,
        blobs_damaged=work.blobs_damaged,
        blobs_missing=work.blobs_missing,
        # Friend links that were revoked, since they may have been used after the backup.
        links_closed=work.links_closed,
        members=work.members or UNSET,
        messages_unread=work.messages_unread,
        server=work.server or UNSET,
    )


def formats_of(directory: Path, settings: Settings) -> dict[str, FeedFormat]:
    """Return the feed formats with which to verify a folder's messages, by name.

    Another network than the main one may sign with an HMAC key. That comes from the settings, or
    else from the *binding*, the network's keys as the log has recorded them.
    """
    binding = None
    with suppress(StoreError):  # the log to be checked may be damaged
        binding = read_binding(directory)
    hmac_key = settings.hmac_key or (binding.hmac_key if binding is not None else None)
    return {"classic": ClassicFormat(hmac_key)}


def _parse_depth(name: str) -> Depth:
    for depth in Depth:
        if name == depth.name.lower():
            return depth
    raise ApiError("usage", N_("A check must be quick, chain or full."))


def _check_report(report: Report) -> api.CheckReport:
    return api.CheckReport(
        depth=report.depth.name.lower(),
        messages=report.messages,
        feeds=report.feeds,
        signatures=report.signatures,
        forks=report.forks,
        blobs=report.blobs,
        damages=[_damage_row(damage) for damage in report.damages],
        omitted=report.omitted,
    )


def _damage_row(damage: Damage) -> api.DamageRow:
    # A damaged database may hold values of any type, which would make the whole report unreadable.
    feed = damage.feed if isinstance(damage.feed, str) else None
    sequence = damage.sequence if isinstance(damage.sequence, int) else None
    return api.DamageRow(
        place=damage.place,
        feed=feed,
        sequence=sequence or None,
        blob=damage.blob,
        words=str(damage.words),
        phrase=phrase_json(damage.words),
    )


async def run_steps(
    work: Iterator[Progress], *, is_throttled: bool = False
) -> AsyncIterator[Progress]:
    """Run a task's steps in threads and yield its progress. Throttled, it idles half the time."""
    async with aclosing(in_threads(work, is_throttled=is_throttled)) as steps:
        async for progress in steps:
            yield progress


async def disk_usage(service: Service, request: api.GetDiskUsage) -> api.DiskUsage:
    """Return the disk usage and the largest feeds. Raises ApiError."""
    if request.limit < 1:
        raise ApiError("usage", N_("The number of feeds must be a whole number above 0."))
    # A ``Peer`` is the running peer as one app (an extension) sees it. The name "" is for no app.
    storage = service.peer_for("").storage
    feeds = await storage.largest(request.limit)
    return api.DiskUsage(
        size=storage.disk_bytes(),
        unused_bytes=storage.unused_bytes(),
        feed_limit=storage.limit.bytes_max,
        limited_feeds=list(storage.limit.feeds()),
        feeds=feeds,
    )


async def limit_feeds(service: Service, request: api.LimitFeeds) -> int:
    """Set the limit per feed if one is given, and return it. Raises ApiError."""
    limit = service.peer_for("").storage.limit
    if request.size is not None:
        await limit.change(request.size)
    return limit.bytes_max


async def compact(service: Service, _request: api.Compact) -> Space:
    """Compact the databases, even if the caller leaves. Raises ApiError."""
    return await finish(service.peer_for("").storage.compact())


METHODS = own_methods(fsck, step_aside, backup, rebuild, disk_usage, limit_feeds, compact)
