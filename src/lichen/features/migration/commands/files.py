"""``import`` and ``export``: the log as a JSON file, or its public part as a database."""

import asyncio
import contextlib
import shutil
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

import click

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, absolute_path, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.files import atomic_file, refuse_existing
from lichen.cli.members import list_member, member, number_member, text_member, with_counts
from lichen.cli.notices import warn_if_paused
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import short_id
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.logs import log
from lichen.system import shell
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.api.client import Client

REFUSALS_SHOWN_MAX = 10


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
    found = [
        path if path == _STDIN else Path(absolute_path(path, must_exist=not path.is_dir()))
        for path in files
    ]
    named_home = session.named_home
    for folder in filter(Path.is_dir, found):
        from lichen.features.migration.commands.ssb_folder import prepare_import  # noqa: PLC0415 (slow)

        session = await prepare_import(session, folder)
    request: dict[str, JsonValue] = {"noViews": no_views, "verify": session.settings.verify}
    total = _Total()
    last: JsonValue = None
    async with session.client() as client:
        meter = _Meter(session.out)
        for number, path in enumerate(found, 1):
            waits = wait_audit and number == len(found)
            with _spooled(path) as there:
                asked = request | {"path": str(there), "waitAudit": waits}
                async for record in client.source("lichen.importFile", asked):
                    meter.show(record, str(path), total.counts["read"])
                    last = record
            total.add(last, str(path) if len(found) > 1 else "")
    code = _report_import(session.out, total, meter)
    warn_if_paused(session.out, last)
    if any(map(Path.is_dir, found)):
        start = shell.join(["lichen", "start", *named_home])
        session.out.info(_("Run: {command}").format(command=start))
    return code


async def import_news(session: Session, folder: Path) -> None:
    """Import new data from a JavaScript peer's folder. Writes nothing to standard output."""
    out, total, meter = session.out, _Total(), _Meter(session.out)
    last: JsonValue = None
    asked: JsonValue = {
        "path": str(folder),
        "onlyNew": True,
        "noViews": True,
        "verify": session.settings.verify,
    }
    async with session.client() as client:
        log.to_stderr("warning", is_json=out.is_json)
        async for last in client.source("lichen.importFile", asked):
            if not out.is_json and not member(last, "done"):
                meter.show(last, str(folder), 0)
    total.add(last, "")
    if total.counts["read"]:
        out.info(total.summary)
    for words in (*total.rejections[:REFUSALS_SHOWN_MAX], *total.notes):
        warn_or_log(out, words)


def warn_or_log(out: Output, words: str) -> None:
    """Print a warning; with ``--json``, log it instead."""
    if out.is_json:
        log.warning("moving", words=words)
    else:
        out.warning(words)


_STDIN = Path("-")


@contextlib.contextmanager
def _spooled(path: Path) -> Iterator[Path]:
    """Copy standard input to a temporary file, so that a running peer can read it."""
    if path != _STDIN:
        yield path
        return
    with tempfile.TemporaryDirectory(prefix="lichen-import-", ignore_cleanup_errors=True) as folder:
        spool = Path(folder, "input")
        with spool.open("wb") as file:
            shutil.copyfileobj(sys.stdin.buffer, file)
        yield spool


class _Total:
    """The totals of an import over all its files."""

    def __init__(self) -> None:
        names = ("read", "accepted", "duplicates", "refused", "cut", "forks")
        self.counts = dict.fromkeys((*names, "blobs", "damagedBlobs", "addresses", "skipped"), 0)
        self.unaudited = 0
        self.rejections: list[str] = []
        self.notes: list[str] = []
        self.is_damaged = False

    @property
    def summary(self) -> str:
        """Return the counts as text."""
        words = _("{read} read, {accepted} new, {duplicates} duplicates, {refused} rejected")
        for name, more in {
            "skipped": _("Messages in other formats or without their feed, left out: {skipped}"),
            "forks": _("Feeds that turned out to be forked: {count}.").format(count="{forks}"),
            "blobs": _("Blobs: {blobs}"),
            "damagedBlobs": _("Damaged blobs, left out: {damagedBlobs}"),
            "addresses": _("New addresses: {addresses}"),
        }.items():
            if self.counts[name]:
                words += f"\n{more}"
        return with_counts(words, {**self.counts})

    def add(self, last: JsonValue, file: str) -> None:
        """Add the last record of a file. ``file`` is its name if there are several."""
        for name in self.counts:
            self.counts[name] += int(number_member(last, name))
        self.unaudited = int(number_member(last, "unaudited"))
        place = f"{file}: " if file else ""
        self.rejections += [place + _refusal_words(each) for each in list_member(last, "rejected")]
        unreadable = list_member(last, "unreadable")
        self.is_damaged |= bool(unreadable or self.counts["damagedBlobs"])
        for each in unreadable[:REFUSALS_SHOWN_MAX]:
            words = _("{path}: bytes {from} to {to} are damaged or cut off, and were left out.")
            self.notes.append(with_counts(words, each, path=text_member(each, "file")))
        for each in list_member(last, "notes"):
            self.notes.append(WORDS.translate(parse_phrase(member(each, "phrase")) or ""))


class _Meter:
    """Shows the progress of an import: a throttled line, or records with ``--json``."""

    def __init__(self, out: Output) -> None:
        self._out = out
        self._started_at = time.monotonic()

    @property
    def elapsed_s(self) -> float:
        """Return the seconds since the start, never 0."""
        return max(time.monotonic() - self._started_at, 1e-6)

    def show(self, record: JsonValue, file: str, before: int) -> None:
        """Show a progress record. ``before`` counts the messages of earlier files."""
        if self._out.is_json:
            assert isinstance(record, dict), "the method sends records"
            self._out.line_of_json(record | {"file": file})
            self._out.flush()
        elif self._out.is_progress_due():
            read = before + int(number_member(record, "read"))
            unaudited = int(number_member(record, "unaudited"))
            if unaudited:
                self._out.progress(_unaudited_words(unaudited))
                return
            words = _("{count} messages read, {rate}/s")
            if member(record, "step") == "blobs":
                words = _("Blobs: {blobs}")
            if member(record, "step"):
                words += " ({percent}%)"
            rate = WORDS.number(round(read / self.elapsed_s))
            self._out.progress(with_counts(words, record, count=WORDS.number(read), rate=rate))


def _report_import(out: Output, total: _Total, meter: _Meter) -> int:
    read, refused, cut = total.counts["read"], total.counts["refused"], total.counts["cut"]
    if not out.is_json:
        shown = total.rejections[:REFUSALS_SHOWN_MAX]
        for refusal in shown:
            out.info(refusal)
        if refused > len(shown):
            out.info(
                _("and {count} more rejected").format(count=WORDS.number(refused - len(shown)))
            )
        out.end_progress()
        out.text(total.summary)
        out.info(
            _("{rate} messages per second").format(rate=WORDS.number(round(read / meter.elapsed_s)))
        )
        if cut:
            words = ngettext(
                "{count} feed was cut off before an invalid signature",
                "{count} feeds were cut off before an invalid signature",
                cut,
            )
            out.info(words.format(count=WORDS.number(cut)))
        elif total.unaudited:
            out.info(_unaudited_words(total.unaudited))
        for note in total.notes:
            out.warning(note)
    if not (refused or cut or total.counts["forks"] or total.is_damaged):
        return Exit.DONE
    is_partly = total.counts["accepted"] or total.counts["duplicates"]
    return Exit.PARTLY_DONE if is_partly else Exit.INVALID


def _unaudited_words(count: int) -> str:
    words = ngettext(
        "{count} signature is still to be checked",
        "{count} signatures are still to be checked",
        count,
    )
    return words.format(count=WORDS.number(count))


def _refusal_words(refusal: JsonValue) -> str:
    line = int(number_member(refusal, "line"))
    author = text_member(refusal, "author")
    key = text_member(refusal, "key")
    if member(refusal, "last"):
        words = _("{author}: messages {sequence} to {last} are left to other peers to send")
        place = with_counts(words, refusal, author=short_id(author))
    elif member(refusal, "byte"):
        place = with_counts(_("before byte {byte}"), refusal)
    elif line:
        place = _("line {line}").format(line=line)
    elif author:
        sequence = int(number_member(refusal, "sequence"))
        place = _("{author}, message {sequence}").format(author=short_id(author), sequence=sequence)
    else:
        place = short_id(key)
    return f"{place}: {_(text_member(refusal, 'reason'))}"


@command(
    "export",
    examples=(
        "lichen export backup.jsonl.gz",
        "lichen export | grep gathering",
        "lichen export --sqlite public.db",
    ),
)
@click.argument("file", type=click.Path(path_type=Path), required=False)
@click.option("--force", is_flag=True, help=_("Replace the file if it exists."))
@click.option(
    "--sqlite",
    is_flag=True,
    help=_("Write only public messages, as a SQLite database for Datasette and other programs."),
)
async def export_command(session: Session, file: Path | None, force: bool, sqlite: bool) -> None:
    """Export all messages in the order received, one {key, value, timestamp} per line.

    Without FILE, they are written to standard output. If the name ends in .gz, the file is
    compressed. The file appears when it is complete. lichen import and other programs can read it.
    """
    if sqlite and (file is None or file == _STDIN or file.suffix == ".gz"):
        raise usage_error(
            _("--sqlite needs the name of a file that does not end in .gz."),
            "lichen export --sqlite public.db",
        )
    if file is None:
        async with session.client() as client:
            async for item in _messages(client):
                session.out.document(encode_compact(item) + "\n")
        return
    if not force:
        refuse_existing(file, _("Choose another name, or replace it with --force."))
    with atomic_file(file, is_packed=file.suffix == ".gz") as opened:
        async with session.client() as client:
            count = await (_write_database if sqlite else _write_lines)(client, opened)
    session.out.value(
        {"file": str(file), "written": count},
        ngettext(
            "{count} message written to {path}", "{count} messages written to {path}", count
        ).format(count=WORDS.number(count), path=file),
    )


async def _write_lines(client: "Client", file: BinaryIO) -> int:
    count = 0
    async for item in _messages(client):
        file.write((encode_compact(item) + "\n").encode("utf-8", "replace"))
        count += 1
        if count % 1000 == 0:
            await asyncio.sleep(0)
    return count


async def _write_database(client: "Client", file: BinaryIO) -> int:
    from lichen.features.migration.sqlite_export import write_database  # noqa: PLC0415 (not for --help)

    messages = client.source("createLogStream", {"keys": True, "values": True})
    return await write_database(Path(file.name), messages)


async def _messages(client: "Client") -> AsyncIterator[JsonValue]:
    """Yield the whole log, without the local audit state."""
    async for item in client.source("createLogStream", {"keys": True, "values": True}):
        if isinstance(item, dict):
            item.pop("audited", None)
        yield item
