"""Keeping a data directory: checked, healed, copied away, put back, its views made anew.

The same work is done by a running peer for its own directory (the methods below, with pauses) and
by ``keeper`` for a command on a folder that nobody uses. Each is a stream of records: how far it
is, and last what came of it, with ``done`` set.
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
from lichen.node.app import Item, Method, answer, source
from lichen.node.errors import ApiError, store_errors
from lichen.node.home import Home, Settings
from lichen.node.offline.steps import in_threads
from lichen.node.values import phrase_json, to_json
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

GENTLE_ROWS = 100
"""Messages that a check beside a running peer reads at once: some 5 ms of work."""
REBUILD_TELL_S = 0.2
"""How often is told how far the views are."""

Records = AsyncGenerator[JsonValue, None]


async def fsck(call: OwnCall) -> AsyncIterator[Item]:
    """Check the data directory: ``{depth, blobs}``. Streams its progress, last its findings."""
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
    async for record in check(service.home.directory, formats, options, is_gentle=True):
        if needs_healing(record):
            service.store.faults.note_error(StoreReadFailed(DAMAGED))
        yield record


def needs_healing(record: JsonValue) -> bool:
    """Tell whether a record is of a check that has found damage."""
    report = record.get("report") if isinstance(record, dict) else None
    return isinstance(report, dict) and bool(report.get("damages"))


async def stop_for_repair(call: OwnCall) -> JsonValue:
    """Close the data directory for the program that calls, and open it again when that is done.

    The program holds ``REPAIR_LOCK_FILE`` meanwhile; should it die, the system releases it.
    """
    if not is_locked(call.service.home.directory, REPAIR_LOCK_FILE):
        raise ApiError("refused", N_("No program is about to repair this directory."))
    _refuse_without_log(call.service.home.directory)
    # Once the program has its answer: its connection ends with the peer.
    asyncio.get_running_loop().call_soon(call.service.stop_for_repair)
    return True


async def backup(call: OwnCall) -> AsyncIterator[Item]:
    """Make a backup: ``{path, withSecret}``. Streams its progress, last what is in it."""
    _refuse_without_log(call.service.home.directory)
    async for record in back_up(call.service.home.directory, call.options(), is_gentle=True):
        yield record


def _refuse_without_log(directory: Path) -> None:
    """Raise ApiError if the log was deleted under the peer, which has it until it ends."""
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
    """Make views anew from the log: ``{views}``, all if none is named. Streams their progress."""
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
        await asyncio.wait({folded}, timeout=REBUILD_TELL_S)
    await folded
    yield {"views": progress(), "done": True}


async def check(
    directory: Path,
    formats: Mapping[str, FeedFormat],
    options: Mapping[str, JsonValue],
    *,
    heals: bool = False,
    settles: bool = False,
    is_gentle: bool = False,
) -> Records:
    """Check a directory as ``{depth, blobs}`` says, and heal it if it is asked for.

    ``settles``: note in the log which signatures were checked; the caller holds its lock.
    """
    depth = Depth.FULL if heals else _depth(options.get("depth", "chain"))
    blobs = options.get("blobs")
    threads = await asyncio.to_thread(SignatureThreads, 1 if is_gentle else None)
    try:
        work = Check(
            directory,
            formats,
            threads,
            depth,
            has_blobs=blobs if isinstance(blobs, bool) else depth is Depth.FULL,
            **({"rows_max": GENTLE_ROWS} if is_gentle else {}),
        )
        async for record in _drive(work.run(), is_gentle=is_gentle):
            yield record
        if settles:
            await asyncio.to_thread(settle_audit, directory, work.report)
        healed: JsonValue = None
        if heals and not work.report.is_whole:
            heal = Repair(directory, formats, threads)
            async for record in _drive(heal.run(work.report.damages)):
                yield record
            healed = to_json(heal.result)
        yield {"done": True, "report": _report_json(work.report), "healed": healed}
    finally:
        await asyncio.to_thread(threads.close)


async def back_up(
    directory: Path, options: Mapping[str, JsonValue], *, is_gentle: bool = False
) -> Records:
    """Make a backup of a directory as ``{path, withSecret}`` says."""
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
    async for record in _drive(work.run(), is_gentle=is_gentle):
        yield record
    yield {"done": True, "path": path, "manifest": to_json(work.manifest)}


async def restore(backup: Path, home: Home) -> Records:
    """Put a backup back into an empty data directory."""
    with store_errors():
        work = Restore(backup, home.directory)
        async for record in _drive(work.run()):
            yield record
        yield {
            "done": True,
            "directory": str(home.directory),
            "secret": str(home.secret),
            "manifest": to_json(work.manifest),
            "blobsDamaged": work.blobs_damaged,
            "blobsMissing": work.blobs_missing,
        }


def formats_of(directory: Path, settings: Settings) -> dict[str, FeedFormat]:
    """Return the feed formats of the network that a directory belongs to."""
    bound = None
    with suppress(StoreError):  # a damaged log is what may have to be checked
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


async def _drive(work: Iterator[Progress], *, is_gentle: bool = False) -> Records:
    """Do a work in threads, step by step, and yield how far it is; gently: half of the time."""
    began = time.monotonic()
    async with aclosing(in_threads(work)) as steps:
        async for progress in steps:
            yield to_json(progress)
            if is_gentle:
                await asyncio.sleep(time.monotonic() - began)
                began = time.monotonic()


METHODS: dict[str, Method] = {
    "lichen.fsck": source(fsck),
    "lichen.stepAside": answer(stop_for_repair),
    "lichen.backup": source(backup),
    "lichen.rebuild": source(rebuild),
}
