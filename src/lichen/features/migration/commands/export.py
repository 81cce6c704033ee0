"""``export``: the log as a JSON file, or its public part as a database.

The *log* has all stored messages, in order of receipt. The JSON export has them as they were
signed, so private ones stay encrypted, and ``lichen import`` can verify them. The database
(``sqlite_export.py``) is for queries, and cannot be imported.
"""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

import click

from lichen.cli.command import command, usage_error
from lichen.cli.files import atomic_file, refuse_existing
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.canonical import JsonValue, encode_compact

if TYPE_CHECKING:
    from lichen.api.client import Client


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
    if file == Path("-"):  # standard output
        file = None
    # SQLite writes to a file by its name, so the output can be neither piped nor compressed.
    if sqlite and (file is None or file.suffix == ".gz"):
        raise usage_error(
            _("--sqlite needs the name of a file that does not end in .gz."),
            "lichen export --sqlite public.db",
        )
    if file is None:
        async with session.client() as client:
            async for message in _exported_messages(client):
                # ``document`` writes the exact bytes to a pipe, and escapes controls on a terminal.
                session.out.document(encode_compact(message) + "\n")
        return
    # With ``--force``, the old file stays until the new one is complete, since ``atomic_file``
    # writes under a temporary name.
    if not force:
        refuse_existing(file, _("Choose another name, or replace it with --force."))
    with atomic_file(file, is_packed=file.suffix == ".gz") as opened:
        async with session.client() as client:
            write = _write_database if sqlite else _write_lines
            count = await write(client, opened)
    session.out.value(
        {"file": str(file), "written": count},
        ngettext(
            "{count} message written to {path}", "{count} messages written to {path}", count
        ).format(count=WORDS.number(count), path=file),
    )


async def _write_lines(client: "Client", file: BinaryIO) -> int:
    """Write each message as a line of JSON, and return how many there were."""
    count = 0
    async for message in _exported_messages(client):
        file.write((encode_compact(message) + "\n").encode("utf-8", "replace"))
        count += 1
        # Give the event loop a turn, in case reading the log never has to wait.
        if count % 1000 == 0:
            await asyncio.sleep(0)
    return count


async def _write_database(client: "Client", file: BinaryIO) -> int:
    """Fill the empty temporary ``file`` with the database; return its number of messages."""
    from lichen.features.migration.sqlite_export import write_database  # noqa: PLC0415 (not for --help)

    # Not ``_exported_messages``: the database has a column for ``audited``. ``write_database``
    # leaves out the private messages, and opens the file again by its temporary name.
    messages = client.source("createLogStream", {"keys": True, "values": True})
    return await write_database(Path(file.name), messages)


async def _exported_messages(client: "Client") -> AsyncIterator[JsonValue]:
    """Yield the whole log, without the member ``audited``.

    That only says that this peer has not verified a message's signature yet.
    """
    async for message in client.source("createLogStream", {"keys": True, "values": True}):
        if isinstance(message, dict):
            message.pop("audited", None)
        yield message
