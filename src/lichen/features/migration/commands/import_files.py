"""``import``: messages from files, or the whole folder of a JavaScript peer, such as ``~/.ssb``.

The peer reads each path itself (``migration/service.py``), and streams reports with that path's
counts so far. This module shows their progress, adds up the last report of each path, and chooses
the exit code. For a folder, ``ssb_folder.py`` first imports the secret key and the network's keys,
with which the data folder is then opened.

A signature that a later message covers may be verified after the import, by the *audit*. Until then
the message is *unaudited*. If the signature is invalid, the feed is *cut* before it. A *fork* is a
feed with two different messages at one position. *Blobs* are files such as pictures, and *views*
are the indexes that are built from messages.
"""

import contextlib
import shutil
import sys
import time
from collections.abc import AsyncIterator
from pathlib import Path

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, absolute_path, command
from lichen.cli.exits import Exit
from lichen.cli.notices import translated, warn_if_paused
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.spool import spool_file
from lichen.cli.terminal import short_id
from lichen.cli.words import WORDS, _, ngettext
from lichen.features.migration import api
from lichen.node.logs import log
from lichen.node.migration.findings import Rejection, UnreadableRange
from lichen.node.runtime.home import Home
from lichen.system import shell

SHOWN_MAX = 10
"""The most rejections, and the most unreadable ranges of a log, that are listed as text."""
_STDIN = Path("-")


@command(
    "import",
    examples=(
        "lichen import ~/.ssb",
        "lichen import messages.jsonl.gz",
        "lichen import --no-views --wait-audit backup-*.jsonl",
        "ssb-server log | lichen import -",
        "ssh pub lichen export | lichen import -",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.PARTLY_DONE, Exit.INVALID, Exit.WRONG_KEY),
    sets=(*settings.COMMON, settings.VERIFY),
)
@click.argument("files", type=click.Path(path_type=Path), nargs=-1, required=True)
@click.option("--no-views", is_flag=True, help=_("Index the messages later."))
@click.option("--wait-audit", is_flag=True, help=_("Wait until every signature is checked."))
async def import_command(
    session: Session, files: tuple[Path, ...], no_views: bool, wait_audit: bool
) -> int:
    """Import messages from files: check each one, and keep the valid ones.

    Messages are JSON, {key, value, timestamp} or the value alone: one per line, or as ssb-server
    log prints them, or in one list. Gzip is recognised, and - is standard input. Messages that you
    already have are counted as duplicates. With --json, each line of output is a progress record;
    the last one of each file has "done": true.

    The folder of ssb-server or another SSB app is imported whole: secret, messages, blobs,
    addresses and settings. It is only read. After an interruption, the same command continues.
    """
    # A running peer has another working directory. A missing file is refused before any is
    # imported.
    paths = [
        path if path == _STDIN else Path(absolute_path(path, must_exist=not path.is_dir()))
        for path in files
    ]
    # Taken now: the session from ``prepare_import`` has a ``--home`` even if the user gave none.
    named_home = session.named_home
    for folder in filter(Path.is_dir, paths):
        from lichen.features.migration.commands.ssb_folder import prepare_import  # noqa: PLC0415 (slow)

        session = await prepare_import(session, folder)
    total = _Total()
    async with session.client() as client:
        meter = _ProgressMeter(session.out)
        for number, path in enumerate(paths, 1):
            async with _spooled(path, session.home) as readable_path:
                request = api.ImportFile(
                    str(readable_path),
                    no_views=no_views,
                    # The audit covers the whole log, so one wait after the last path is enough.
                    wait_audit=wait_audit and number == len(paths),
                    verify=session.settings.verify,
                )
                async for report in request.stream(client):
                    meter.show(report, str(path), total.read)
            total.add(report, str(path) if len(paths) > 1 else "")
    if not session.out.is_json:
        _show_total(session.out, total, meter.elapsed_s)
    # ``report`` is the last one of the last path. A fork of the own feed, for example, pauses
    # publishing.
    warn_if_paused(session.out, report.paused)
    if any(map(Path.is_dir, paths)):
        start = shell.join(["lichen", "start", *named_home])
        session.out.info(_("Run: {command}").format(command=start))
    return total.exit_code


async def import_new_data(session: Session, folder: Path) -> None:
    """Import what a JavaScript peer's folder has gained, before ``lichen start`` runs.

    Writes nothing to standard output. The views are left to the peer that starts next.
    """
    out = session.out
    total = _Total()
    meter = _ProgressMeter(session.out)
    request = api.ImportFile(
        str(folder), no_views=True, verify=session.settings.verify, only_new=True
    )
    async with session.client() as client:
        # Opening the client has set the logging up as text. ``warn_or_log`` needs JSON with
        # ``--json``.
        log.to_stderr("warning", is_json=out.is_json)
        async for report in request.stream(client):
            # With ``--json``, the meter would write to standard output.
            if not out.is_json and not report.done:
                meter.show(report, str(folder), 0)
    total.add(report, "")
    if total.read:
        out.info(total.summary)
    for warning in (*total.rejections[:SHOWN_MAX], *total.notes):
        warn_or_log(out, warning)


def warn_or_log(out: Output, words: str) -> None:
    """Print a warning. With ``--json``, which hides warnings, log it to standard error instead."""
    if out.is_json:
        log.warning("moving", words=words)
    else:
        out.warning(words)


@contextlib.asynccontextmanager
async def _spooled(path: Path, home: Home) -> AsyncIterator[Path]:
    """Yield a path that a running peer can read: for ``-``, a temporary copy of standard input."""
    if path != _STDIN:
        yield path
        return
    async with spool_file(home) as spool:
        with spool.open("wb") as file:
            shutil.copyfileobj(sys.stdin.buffer, file)
        yield spool


class _Total(msgspec.Struct):
    """The totals of an import over all its files. The counts are those of ``api.FolderReport``."""

    read: int = 0
    accepted: int = 0
    duplicates: int = 0
    refused: int = 0
    cut: int = 0
    forks: int = 0
    unaudited: int = 0
    skipped: int = 0
    blobs: int = 0
    damaged_blobs: int = 0
    addresses: int = 0
    unreadable: int = 0
    """How many damaged ranges of old logs were reported."""
    rejections: list[str] = []
    """A translated line for each listed rejection. ``refused`` also counts the unlisted ones."""
    notes: list[str] = []
    """The translated warnings."""

    def add(self, report: api.ImportReport, file: str) -> None:
        """Add the last report of a file. ``file`` is its name if there are several."""
        self.read += report.read
        self.accepted += report.accepted
        self.duplicates += report.duplicates
        self.refused += report.refused
        self.cut += report.cut
        self.forks += report.forks
        self.unaudited = report.unaudited  # it counts the whole log
        prefix = f"{file}: " if file else ""
        self.rejections += [prefix + _rejection_text(rejection) for rejection in report.rejected]
        if isinstance(report, api.FolderReport):
            self.skipped += report.skipped
            self.blobs += report.blobs
            self.damaged_blobs += report.damaged_blobs
            self.addresses += report.addresses
            self.unreadable += len(report.unreadable)
            self.notes += [
                _unreadable_text(byte_range) for byte_range in report.unreadable[:SHOWN_MAX]
            ]
            self.notes += [translated(note.phrase, note.words) for note in report.notes]

    @property
    def summary(self) -> str:
        """Return the counts as text."""
        number = WORDS.number
        lines = [
            _("{read} read, {accepted} new, {duplicates} duplicates, {refused} rejected").format(
                read=number(self.read),
                accepted=number(self.accepted),
                duplicates=number(self.duplicates),
                refused=number(self.refused),
            )
        ]
        if self.skipped:
            template = _("Messages in other formats or without their feed, left out: {skipped}")
            lines.append(template.format(skipped=number(self.skipped)))
        if self.forks:
            template = _("Feeds that turned out to be forked: {count}.")
            lines.append(template.format(count=number(self.forks)))
        if self.blobs:
            lines.append(_("Blobs: {blobs}").format(blobs=number(self.blobs)))
        if self.damaged_blobs:
            template = _("Damaged blobs, left out: {damagedBlobs}")
            lines.append(template.format(damagedBlobs=number(self.damaged_blobs)))
        if self.addresses:
            lines.append(_("New addresses: {addresses}").format(addresses=number(self.addresses)))
        return "\n".join(lines)

    @property
    def exit_code(self) -> Exit:
        """Return ``DONE`` without problems, else ``PARTLY_DONE`` if any message was valid.

        Otherwise the input is ``INVALID``. Skipped messages are no problem.
        """
        has_problems = (
            self.refused or self.cut or self.forks or self.unreadable or self.damaged_blobs
        )
        if not has_problems:
            return Exit.DONE
        return Exit.PARTLY_DONE if self.accepted or self.duplicates else Exit.INVALID


class _ProgressMeter:
    """Shows the progress of an import: a throttled line, or records with ``--json``."""

    def __init__(self, out: Output) -> None:
        self._out = out
        self._started_at = time.monotonic()

    @property
    def elapsed_s(self) -> float:
        """Return the seconds since the start. It is never 0, since rates are divided by it."""
        return max(time.monotonic() - self._started_at, 1e-6)

    def show(self, report: api.ImportReport, file: str, earlier_count: int) -> None:
        """Show a report. ``earlier_count`` is how many messages were read from earlier files."""
        if self._out.is_json:
            self._out.line_of_json(msgspec.to_builtins(report) | {"file": file})
            self._out.flush()
        elif self._out.is_progress_due():
            self._out.progress(self._progress_text(report, earlier_count + report.read))

    def _progress_text(self, report: api.ImportReport, read: int) -> str:
        # ``unaudited`` is 0 until the reading is over. After that, only the audit makes progress.
        if report.unaudited:
            return _unaudited_text(report.unaudited)
        rate = WORDS.number(round(read / self.elapsed_s))
        text = _("{count} messages read, {rate}/s").format(count=WORDS.number(read), rate=rate)
        if not isinstance(report, api.FolderReport):
            return text
        if report.step == "blobs":
            text = _("Blobs: {blobs}").format(blobs=WORDS.number(report.blobs))
        return f"{text} ({WORDS.number(report.percent)}%)"


def _show_total(out: Output, total: _Total, elapsed_s: float) -> None:
    listed = total.rejections[:SHOWN_MAX]
    for rejection in listed:
        out.info(rejection)
    unlisted_count = total.refused - len(listed)
    if unlisted_count > 0:
        out.info(_("and {count} more rejected").format(count=WORDS.number(unlisted_count)))
    out.end_progress()
    out.text(total.summary)
    rate = WORDS.number(round(total.read / elapsed_s))
    out.info(_("{rate} messages per second").format(rate=rate))
    if total.cut:
        template = ngettext(
            "{count} feed was cut off before an invalid signature",
            "{count} feeds were cut off before an invalid signature",
            total.cut,
        )
        out.info(template.format(count=WORDS.number(total.cut)))
    elif total.unaudited:
        out.info(_unaudited_text(total.unaudited))
    for note in total.notes:
        out.warning(note)


def _unaudited_text(count: int) -> str:
    template = ngettext(
        "{count} signature is still to be checked",
        "{count} signatures are still to be checked",
        count,
    )
    return template.format(count=WORDS.number(count))


def _unreadable_text(unreadable: UnreadableRange) -> str:
    template = _("{path}: bytes {from} to {to} are damaged or cut off, and were left out.")
    start = WORDS.number(unreadable.start)
    end = WORDS.number(unreadable.end)
    return template.format_map({"path": unreadable.file, "from": start, "to": end})


def _rejection_text(rejection: Rejection) -> str:
    """Return why a message was rejected, with the best position that is known for it."""
    author = short_id(rejection.author or "")
    sequence = rejection.sequence or 0
    # In an old peer's log, the rest of a feed after an invalid message is reported as one range.
    if rejection.last:
        position = _(
            "{author}: messages {sequence} to {last} are left to other peers to send"
        ).format(author=author, sequence=WORDS.number(sequence), last=WORDS.number(rejection.last))
    # ``byte`` is the end of its record in an old peer's log, and ``line`` its line in a JSON file.
    elif rejection.byte:
        position = _("before byte {byte}").format(byte=WORDS.number(rejection.byte))
    elif rejection.line:
        position = _("line {line}").format(line=rejection.line)
    elif rejection.author:
        position = _("{author}, message {sequence}").format(author=author, sequence=sequence)
    else:
        position = short_id(rejection.key or "")
    return f"{position}: {_(rejection.reason)}"
