"""Maintenance of a data directory: check, repair, backup, restore, rebuild and disk usage.

A running peer does this work throttled. ``maintenance_client`` does it on a directory that is not
in use. Long tasks yield progress records, and then their result with ``done`` set.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Mapping
from contextlib import aclosing, suppress
from pathlib import Path

import msgspec

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.classic import ClassicFormat
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.app import Item, Method, answer, source
from lichen.node.runtime.home import Home, Settings
from lichen.node.tasks import in_threads
from lichen.node.values import finish, phrase_json, to_json
from lichen.store.binding import LOG_FILE, read_binding
from lichen.store.errors import DAMAGED, StoreError, StoreReadFailed
from lichen.store.lock import REPAIR_LOCK_FILE, is_locked
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.repair import Repair, settle_audit
from lichen.store.maintenance.report import Depth, Progress, Report
from lichen.store.maintenance.restore import Restore
from lichen.store.verification.signatures import SignatureThreads
from lichen.version import __version__
from lichen.words import N_

THROTTLED_ROWS = 100
"""Messages that a throttled check reads at once: about 5 ms of work."""
REBUILD_REPORT_S = 0.2
"""The interval between progress records of a rebuild."""
LISTED_DEFAULT = 20
"""How many of the largest feeds ``lichen.storage`` lists."""

Records = AsyncGenerator[JsonValue, None]


async def fsck(call: OwnCall) -> AsyncIterator[Item]:
    """Check the data directory. Takes ``{depth, blobs}``.

    ``depth`` is ``quick``, ``chain`` (the default) or ``full``; ``blobs`` says whether to check
    blobs. Streams ``{stage, count, total}``, and last ``{done, report}``. Refuses ``heal``.
    """
    options = call.options()
    if options.get("heal"):
        raise ApiError(
            "refused",
            N_(
                "A running peer cannot repair its own data: it is still writing to the files "
                "that would be replaced."
            ),
            N_("It pauses for the command: lichen fsck --heal"),
        )
    service = call.service
    _refuse_without_log(service.home.directory)
    formats = {service.format.name: service.format}
    async for record in check(service.home.directory, formats, options, is_throttled=True):
        if found_damage(record):
            service.store.health.note_error(StoreReadFailed(DAMAGED))
        yield record


def found_damage(record: JsonValue) -> bool:
    """Return whether a record is the result of a check that found damage."""
    report = record.get("report") if isinstance(record, dict) else None
    return isinstance(report, dict) and bool(report.get("damages"))


async def stop_for_repair(call: OwnCall) -> JsonValue:
    """Close the data directory while ``lichen fsck --heal`` repairs it. Returns true.

    Refused unless a program holds the repair lock. The peer reopens the directory when that lock is
    released, which the system also does if the program dies.
    """
    if not is_locked(call.service.home.directory, REPAIR_LOCK_FILE):
        raise ApiError("refused", N_("No program is about to repair this directory."))
    _refuse_without_log(call.service.home.directory)
    # Answer first: closing the peer ends the caller's connection.
    asyncio.get_running_loop().call_soon(call.service.stop_for_repair)
    return True


async def backup(call: OwnCall) -> AsyncIterator[Item]:
    """Write a backup. Takes ``{path, withSecret}``, with the absolute path of a folder.

    Streams ``{stage, count, total}``, and last ``{done, path, manifest}``.
    """
    _refuse_without_log(call.service.home.directory)
    async for record in back_up(call.service.home.directory, call.options(), is_throttled=True):
        yield record


def _refuse_without_log(directory: Path) -> None:
    """Raise ApiError if the log file was deleted while the peer has it open."""
    if not (directory / LOG_FILE).exists():
        raise ApiError(
            "damaged",
            N_("The log was deleted: there is no log.db in {path} any more.", path=directory),
            N_(
                "The running peer still has it. Before you stop it, save every message: lichen"
                " export FILE"
            ),
        )


async def rebuild(call: OwnCall) -> AsyncIterator[Item]:
    """Rebuild the views named in ``{views}``, by default all of them, from the log.

    Streams ``{views}`` with the progress of each; the last record has ``done``.
    """
    store = call.service.store
    known = [progress.name for progress in store.views.progress()]
    wanted = call.options().get("views") or known
    if not isinstance(wanted, list) or any(name not in known for name in wanted):
        raise ApiError(
            "not-found",
            N_("There is no such view."),
            N_("Available: {names}.", names=", ".join(sorted(known))),
        )
    names = [str(name) for name in wanted]

    def progress() -> JsonValue:
        return [to_json(each) for each in store.views.progress() if each.name in names]

    await asyncio.wrap_future(store.rebuild(names))
    folded = asyncio.wrap_future(store.wait_folded(*names))
    while not folded.done():
        yield {"views": progress()}
        await asyncio.wait({folded}, timeout=REBUILD_REPORT_S)
    await folded
    yield {"views": progress(), "done": True}


async def check(
    directory: Path,
    formats: Mapping[str, FeedFormat],
    options: Mapping[str, JsonValue],
    *,
    repairs: bool = False,
    saves_audit: bool = False,
    is_throttled: bool = False,
) -> Records:
    """Check a directory with the options ``{depth, blobs}``; with ``repairs`` also repair it.

    ``saves_audit`` records in the log which signatures were checked; the caller must hold its lock.
    """
    depth = Depth.FULL if repairs else _depth(options.get("depth", "chain"))
    blobs = options.get("blobs")
    threads = await asyncio.to_thread(SignatureThreads, 1 if is_throttled else None)
    try:
        work = Check(
            directory,
            formats,
            threads,
            depth,
            has_blobs=blobs if isinstance(blobs, bool) else depth is Depth.FULL,
            **({"rows_max": THROTTLED_ROWS} if is_throttled else {}),
        )
        async for record in run_steps(work.run(), is_throttled=is_throttled):
            yield record
        if saves_audit:
            await asyncio.to_thread(settle_audit, directory, work.report)
        healed: JsonValue = None
        if repairs and not work.report.is_whole:
            heal = Repair(directory, formats, threads)
            async for record in run_steps(heal.run(work.report.damages)):
                yield record
            healed = to_json(heal.result)
        yield {"done": True, "report": _report_json(work.report), "healed": healed}
    finally:
        await asyncio.to_thread(threads.close)


async def back_up(
    directory: Path, options: Mapping[str, JsonValue], *, is_throttled: bool = False
) -> Records:
    """Write a backup of a directory with the options ``{path, withSecret}``."""
    path = options.get("path")
    if not isinstance(path, str) or not Path(path).is_absolute():
        raise ApiError("usage", N_("A backup needs the full path of its folder."))
    work = Backup(
        directory,
        Path(path),
        has_secret=bool(options.get("withSecret")),
        program=f"Lichen {__version__}",
        now_ms=time.time() * 1000,
    )
    async for record in run_steps(work.run(), is_throttled=is_throttled):
        yield record
    yield {"done": True, "path": path, "manifest": to_json(work.manifest)}


async def restore(backup: Path | Restore, home: Home) -> Records:
    """Restore a plain backup into an empty data directory, or carry out a planned restore."""
    with store_errors():
        work = backup if isinstance(backup, Restore) else Restore(backup, home.directory)
        async for record in run_steps(work.run()):
            yield record
        yield restore_result(work, home)


def restore_result(work: Restore, home: Home) -> dict[str, JsonValue]:
    """Return the last record of a restore."""
    return {
        "done": True,
        "backup": str(work.backup),
        "directory": str(home.directory),
        "secret": str(home.secret),
        "manifest": to_json(work.manifest),
        "blobsDamaged": work.blobs_damaged,
        "blobsMissing": work.blobs_missing,
        "linksClosed": work.links_closed,
    }


def formats_of(directory: Path, settings: Settings) -> dict[str, FeedFormat]:
    """Return the feed formats of the network that a directory belongs to."""
    bound = None
    with suppress(StoreError):  # the log to be checked may be damaged
        bound = read_binding(directory)
    hmac_key = settings.hmac_key or (bound.hmac_key if bound is not None else None)
    return {"classic": ClassicFormat(hmac_key)}


def _depth(word: JsonValue) -> Depth:
    for depth in Depth:
        if word == depth.name.lower():
            return depth
    raise ApiError("usage", N_("A check must be quick, chain or full."))


def _report_json(report: Report) -> JsonValue:
    return {
        **msgspec.structs.asdict(report),
        "depth": report.depth.name.lower(),
        "damages": [
            {
                "place": damage.place,
                "feed": damage.feed,
                "sequence": damage.sequence or None,
                "blob": damage.blob,
                "words": str(damage.words),
                "phrase": phrase_json(damage.words),
            }
            for damage in report.damages
        ],
    }


async def run_steps(work: Iterator[Progress], *, is_throttled: bool = False) -> Records:
    """Run a task's steps in threads and yield its progress. Throttled, it idles half the time."""
    async with aclosing(in_threads(work, is_throttled=is_throttled)) as steps:
        async for progress in steps:
            yield to_json(progress)


async def storage(call: OwnCall) -> JsonValue:
    """Return disk usage: ``{bytes, unusedBytes, feedLimit, limitedFeeds, feeds}``.

    ``feeds`` has ``{id, messages, bytes, isLimited, isBlocked}`` of the ``{limit}`` largest (20).
    """
    store, count = call.peer.storage, call.options().get("limit", LISTED_DEFAULT)
    if type(count) is not int or count < 1:
        raise ApiError("usage", N_("The number of feeds must be a whole number above 0."))
    feeds = await store.largest(count)
    return {
        "bytes": store.disk_bytes(),
        "unusedBytes": store.unused_bytes(),
        "feedLimit": store.limit.bytes_max,
        "limitedFeeds": [*store.limit.feeds()],
        "feeds": to_json(feeds),
    }


async def feed_limit(call: OwnCall) -> JsonValue:
    """Return the limit per feed in bytes. A number sets it first; 0 means no limit."""
    limit = call.peer.storage.limit
    if call.arg() is not None:
        await limit.change(call.arg())
    return limit.bytes_max


async def compact(call: OwnCall) -> JsonValue:
    """Release unused space in the databases. Returns ``{bytesBefore, bytesAfter, unusedBytes}``."""
    return to_json(await finish(call.peer.storage.compact()))


METHODS: dict[str, Method] = {
    "lichen.fsck": source(fsck),
    "lichen.stepAside": answer(stop_for_repair),
    "lichen.backup": source(backup),
    "lichen.rebuild": source(rebuild),
    "lichen.storage": answer(storage),
    "lichen.feedLimit": answer(feed_limit, reads="without arguments"),
    "lichen.compact": answer(compact),
}
