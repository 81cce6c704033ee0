"""``identity backups``: show, set, make and end automatic backups."""

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.members import member, number_member, text_member
from lichen.cli.notices import phrase_member
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.commands.maintenance import watch_progress
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

_EXITS = (*DATA_EXITS, Exit.NOT_FOUND)
_EVERY = {"daily": _("Every day"), "weekly": _("Every week")}


def backup_words(status: JsonValue) -> Iterator[str]:
    """Yield when the last automatic backup succeeded, and what is wrong."""
    if member(status, "isOverdue"):
        yield _("A backup is overdue.")
    if last_s := number_member(status, "lastAt"):
        yield _("Last automatic backup: {time}.").format(time=WORDS.moment(last_s))
    else:
        yield _("No automatic backup has been made yet.")
    if member(status, "progress"):
        yield _("Making the backup…")
    if problem := member(status, "problem"):
        yield _problem_words(problem)


def _problem_words(problem: JsonValue) -> str:
    return f"{phrase_member(problem, 'words')} {phrase_member(problem, 'remedy')}".strip()


def _show(out: Output, status: JsonValue) -> None:
    if not (folder := text_member(status, "folder")):
        out.value(status, _("Automatic backups are off."))
        out.flush()
        if problem := member(status, "problem"):
            out.info(_problem_words(problem))
        out.info(_("To turn them on: lichen identity backups set FOLDER"))
        return
    where = f"{_EVERY[text_member(status, 'every')]}: {folder}"
    out.value(status, "\n".join([where, *backup_words(status)]))
    out.flush()
    if member(status, "isSameDisk"):
        out.warning(_("This folder is on the same disk as your data, and would be lost with it."))


@command(
    "show",
    examples=("lichen identity backups show", "lichen identity backups show --json | jq .lastAt"),
)
async def show_command(session: Session) -> None:
    """Show where automatic backups go, and when the last one succeeded."""
    _show(session.out, await session.call("lichen.backups"))


@command(
    "set",
    examples=(
        "lichen identity backups set /media/stick",
        "lichen identity backups set --every weekly",
    ),
    exits=_EXITS,
)
@click.argument("folder", required=False, type=click.Path(path_type=Path, readable=False))
@click.option("--every", type=click.Choice([*_EVERY]), help=_("How often; at first, daily."))
async def set_command(session: Session, folder: Path | None, every: str | None) -> None:
    """Have encrypted backups made in FOLDER, and make the first one.

    Only your recovery words open them, so check those first: lichen identity check. Later backups
    are made by the running peer, or by lichen sync.
    """
    chosen: JsonValue = {"folder": absolute_path(folder) if folder else None, "every": every}
    async with session.client() as client:
        status = await client.call("lichen.setBackups", chosen)
        if folder:
            await _back_up(session.out, client)
        else:
            _show(session.out, status)


@command("now", examples=("lichen identity backups now",), exits=_EXITS)
async def now_command(session: Session) -> None:
    """Make the next automatic backup now."""
    async with session.client() as client:
        await _back_up(session.out, client)


async def _back_up(out: Output, client: "Client") -> None:
    last = await watch_progress(out, client.source("lichen.backUpNow"))
    if not out.is_json:
        _show(out, last)


@command("off", examples=("lichen identity backups off",))
async def off_command(session: Session) -> None:
    """Turn automatic backups off. Those that exist stay."""
    _show(session.out, await session.call("lichen.setBackups", False))


async def back_up_if_due(out: Output, client: "Client") -> None:
    """Make a due backup if no peer runs that would. A failure is only a warning."""
    if client.is_live:
        return
    try:
        async for status in client.source("lichen.backUpNow", {"ifDue": True}):
            if member(status, "isOverdue"):
                out.alert(" ".join(backup_words(status)))
            elif out.is_error_tty and not member(status, "done"):
                out.progress(_("Making the backup…"))
    except ApiError as error:
        out.alert(" ".join([_("The automatic backup failed."), *error.translate(WORDS)]))


COMMANDS: tuple[click.Command, ...] = (
    command_group(
        "backups",
        _("Have encrypted backups made automatically."),
        *(show_command, set_command, now_command, off_command),
        default="show",
    ),
)
