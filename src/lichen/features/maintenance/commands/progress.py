"""Shows the progress of a long task in a terminal: its count, rate and time left.

A task is a stream of progress records that ends with its result. With ``--json``, every record is
printed as a line instead. The commands for maintenance, restores, automatic backups and a host's
move share this display.
"""

import time
from collections.abc import AsyncIterator

from msgspec import Struct

from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.features.maintenance import api
from lichen.store.maintenance.report import Progress

RATE_S_MIN = 1.0
"""A rate is shown once it has been measured for this long."""
_STAGE_LABELS = {
    "structure": _("files"),
    "messages": _("messages"),
    "forks": _("forks"),
    "blobs": _("pictures"),
    "rescue": _("messages into a new log"),
    "local.db": _("settings and drafts"),
    "log.db": _("log"),
    "check": _("files of the backup"),
    "restore": _("files"),
    "encrypt": _("KiB encrypted"),
    "verify": _("KiB checked"),
    "members": _("members"),
    "journal": _("entries of the journal"),
    "decrypt": _("KiB decrypted"),
}
"""What each ``Progress.stage`` counts, also in restores. Others are shown by their name."""


async def watch_progress[Last: Struct](
    out: Output, records: AsyncIterator[Progress | api.SteppingAside | Last]
) -> Last:
    """Show the progress of a task, or its records with ``--json``, and return its result."""
    result = await show_progress(out, records)
    assert result is not None, "the task ends with its result or with an error"
    return result


async def show_progress[Last: Struct](
    out: Output, records: AsyncIterator[Progress | api.SteppingAside | Last]
) -> Last | None:
    """Like ``watch_progress``, for a task that may end without a result.

    ``lichen.importIdentity`` has none without a backup.
    """
    # The first call is always due. Using it up here means that a short task shows no progress.
    out.is_progress_due()
    result = None
    stage = ""
    stage_started_at = 0.0
    async for record in records:
        if out.is_json:
            out.line_of_json(record)
            out.flush()
        if isinstance(record, Progress):
            now = time.monotonic()
            # Each stage counts something else, so its rate is measured from its own start.
            if record.stage != stage:
                stage = record.stage
                stage_started_at = now
            if stage and not out.is_json and out.is_progress_due():
                out.progress(
                    format_progress(stage, record.count, record.total, now - stage_started_at)
                )
        elif isinstance(record, api.SteppingAside):
            out.info(_("Damage found. The peer pauses while it is repaired."))
        else:
            result = record
    out.end_progress()
    return result


def format_progress(stage: str, done: int, total: int, elapsed_s: float) -> str:
    """Return the progress of a stage as text: count, rate and time left."""
    progress = _("{what}: {done} of {total}").format(
        what=_STAGE_LABELS.get(stage, stage), done=WORDS.number(done), total=WORDS.number(total)
    )
    if elapsed_s < RATE_S_MIN or done == 0:
        return progress
    rate = done / elapsed_s
    return _("{progress}, {rate} per second, {left} left").format(
        progress=progress,
        rate=WORDS.number(round(rate)),
        left=WORDS.duration((total - done) / rate),
    )
