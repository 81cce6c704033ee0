"""``blob add``, ``get``, ``want``, ``has``: pictures and other files, named by their hash."""

import asyncio
import sys
from contextlib import suppress
from pathlib import Path

import click

from lichen.api.requests.blobs import AddFile, BlobQuota, PinBlob
from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.files import atomic_file, refuse_existing
from lichen.cli.session import Session
from lichen.cli.spool import spool_file
from lichen.cli.words import WORDS, _
from lichen.feed.message import BlobId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_blob_id

STDIN = "-"
STDIN_BYTES_MAX = 128 << 20
"""The most that is read from standard input. Every blob is smaller."""
PATIENCE_S = 30.0


@command(
    "add",
    examples=(
        "lichen blob add lichen.jpg",
        "convert lichen.png -resize 800x jpg:- | lichen blob add -",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("file", type=click.Path(allow_dash=True))
async def add_command(session: Session, file: str) -> None:
    """Store a file as a blob and print its id.

    Peers that follow you fetch it as soon as they are connected. Use - as FILE for standard input.
    A blob must be smaller than 5 MiB, unless the setting blob_limit is higher.
    """
    if file != STDIN:
        await _add(session, Path(file))
        return
    async with spool_file(session.home) as path:
        path.write_bytes(sys.stdin.buffer.read(STDIN_BYTES_MAX))
        await _add(session, path)


async def _add(session: Session, file: Path) -> None:
    path = absolute_path(file, must_exist=True)
    async with session.client() as client:
        blob = await AddFile(path).call(client)
        size = await client.call("blobs.size", blob)
    session.out.value({"id": blob, "size": size}, blob)


@command(
    "get",
    examples=(
        "lichen blob get '&47DE…=.sha256' -o lichen.jpg",
        "lichen blob get '&47DE…=.sha256' | file -",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("blob", metavar="ID")
@click.option(
    "-o",
    "--output",
    type=click.Path(path_type=Path),
    help=_("Write to this file, which must not exist yet, instead of standard output."),
)
async def get_command(session: Session, blob: str, output: Path | None) -> None:
    """Write a blob that is available here to standard output or to a file.

    With --json, the blob goes to the file given with --output, and its name and size are printed.
    """
    blob_id = _parse_blob(blob)
    if output is None and session.out.is_json:
        raise usage_error(
            _("Bytes cannot be written as JSON."),
            _("Use --output to specify where to write the blob."),
        )
    if output is not None:
        refuse_existing(output, _("Choose another name."))
    async with session.client() as client:
        pieces = client.binary("blobs.get", blob_id)
        if output is None:
            async for piece in pieces:
                session.out.document(piece)
            return
        with atomic_file(output) as file:
            size = sum([file.write(piece) async for piece in pieces])
    session.out.value(
        {"id": blob_id, "file": str(output), "size": size},
        _("{size} bytes written to {path}").format(size=WORDS.number(size), path=output),
    )


@command(
    "want",
    examples=(
        "lichen blob want '&47DE…=.sha256'",
        "lichen blob want --wait 0 '&47DE…=.sha256'",
    ),
    exits=(*DATA_EXITS, Exit.UNREACHABLE),
)
@click.argument("blob", metavar="ID")
@click.option(
    "--wait",
    "wait_s",
    type=click.FloatRange(min=0),
    help=_("Seconds to wait; 0: request it without waiting."),
)
async def want_command(session: Session, blob: str, wait_s: float | None) -> int:
    """Ask peers for a blob and wait until it arrives.

    Without --wait, it gives up 30 seconds after the last byte of the blob.

    The running peer keeps asking after this command has ended, until it is stopped.
    """
    blob_id = _parse_blob(blob)
    async with session.client() as client:
        is_here = bool(await client.call("blobs.want", blob_id, {"nowait": True}))
        if not is_here and wait_s is None:
            is_here = bool(await client.call("blobs.want", blob_id, {"patience": PATIENCE_S}))
        elif not is_here and wait_s:
            with suppress(TimeoutError):
                is_here = bool(await asyncio.wait_for(client.call("blobs.want", blob_id), wait_s))
    message = (
        _("The blob is available here.") if is_here else _("Requested; it has not arrived yet.")
    )
    session.out.value({"id": blob_id, "isHere": is_here}, message)
    return Exit.DONE if is_here or wait_s == 0 else Exit.UNREACHABLE


@command(
    "has",
    examples=("lichen blob has '&47DE…=.sha256' && echo here",),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("blob", metavar="ID")
async def has_command(session: Session, blob: str) -> int:
    """Check whether a blob is available here; the exit code tells, too."""
    blob_id = _parse_blob(blob)
    size = await session.call("blobs.size", blob_id)
    is_here = isinstance(size, int)
    message = _("The blob is not available here.")
    if isinstance(size, int):
        message = _("{size} bytes").format(size=WORDS.number(size))
    session.out.value({"id": blob_id, "isHere": is_here, "size": size}, message)
    return Exit.DONE if is_here else Exit.NOT_FOUND


@command(
    "pin",
    examples=("lichen blob pin '&47DE…=.sha256'", "lichen blob pin --end '&47DE…=.sha256'"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("blob", metavar="ID")
@click.option("--end", "is_end", is_flag=True, help=_("Pin it no longer."))
async def pin_command(session: Session, blob: str, is_end: bool) -> None:
    """Never delete a blob to make room for others."""
    blob_id = _parse_blob(blob)
    is_pinned = await session.ask(PinBlob(blob_id, is_pinned=not is_end))
    message = _("The blob is pinned.") if is_pinned else _("The blob is no longer pinned.")
    session.out.value({"id": blob_id, "isPinned": is_pinned}, message)


@command(
    "room",
    examples=("lichen blob room", "lichen blob room --quota 10"),
)
@click.option(
    "--quota",
    metavar="GB",
    type=click.FloatRange(min=0.1, max=10_000),
    help=_("Let blobs use at most so many gigabytes."),
)
async def room_command(session: Session, quota: float | None) -> None:
    """Show how much room blobs take, and change how much they may take.

    When it is full, blobs of the people farthest from you are deleted first. Your own and pinned
    ones are never deleted, nor are private ones that you opened or got from people you follow.
    """
    usage = await session.ask(BlobQuota(None if quota is None else int(quota * 10**9)))
    kinds = {
        "own": _("Yours"),
        "pinned": _("Pinned"),
        "private": _("In private messages"),
        "followed": _("Of people you follow"),
        "near": _("Of people they follow"),
        "others": _("Others"),
    }
    lines = [
        _("{taken} of {quota} taken").format(
            taken=WORDS.size(usage.total),
            quota=WORDS.size(usage.quota),
        )
    ]
    for kind, label in kinds.items():
        if (used := usage.kinds.get(kind)) and used.size:
            lines.append(f"  {label}: {WORDS.size(used.size)}")
    session.out.value(usage, "\n".join(lines))


def _parse_blob(text: str) -> BlobId:
    """Parse a blob id, a link with ``?unbox=`` or an ``ssb:`` URI."""
    typed = clean_pasted(text)
    if not is_blob_id(typed):
        raise usage_error(
            _("{text} is not the id of a blob.").format(text=typed[:80]),
            _("Expected format: &…=.sha256, in quotes in a shell."),
        )
    return typed


blob_command = command_group(
    "blob",
    _("Store, fetch and read files."),
    add_command,
    get_command,
    want_command,
    has_command,
    pin_command,
    room_command,
)
