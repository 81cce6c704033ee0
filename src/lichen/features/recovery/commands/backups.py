"""``identity backups``: show, set, make and end automatic backups.

Automatic backups are encrypted, and go daily or weekly to a folder that the owner has chosen. The
commands only send requests (``api/backups.py``), to the running peer or else to the data folder,
which they open. A running peer makes the backups by its timer. Without one, ``lichen sync`` calls
``back_up_if_due``. A backup is *overdue* once it has been due for three more days.

With ``--json``, ``out.value`` prints its first argument instead of the text, and ``out.info`` and
``out.warning`` print nothing. Only ``out.alert`` warns scripts too.
"""

import time
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.api.requests.backups import BackupProblem, BackupStatus
from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.notices import words_and_remedy
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.commands.progress import watch_progress
from lichen.features.recovery.api import backups as api
from lichen.features.recovery.wording import last_backup, same_disk_warning
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

_EXITS = (*DATA_EXITS, Exit.NOT_FOUND)
_INTERVAL_LABELS = {"daily": _("Every day"), "weekly": _("Every week")}


def backup_status_lines(status: BackupStatus) -> Iterator[str]:
    """Yield sentences on when the last automatic backup succeeded, and what is wrong.

    ``lichen status`` prints them too.
    """
    if status.is_overdue:
        yield _("A backup is overdue.")
    if status.last_at:
        yield WORDS.translate(last_backup(status.last_at, time.time(), WORDS.moment))
    else:
        yield _("No automatic backup has been made yet.")
    if status.progress:
        yield _("Making the backup…")
    if status.problem:
        yield _problem_text(status.problem)


def _problem_text(problem: BackupProblem) -> str:
    return " ".join(words_and_remedy(problem)).strip()


def _show_status(out: Output, status: BackupStatus) -> None:
    if status.folder is None or status.every is None:
        out.value(status, _("Automatic backups are off."))
        out.flush()
        # While backups are off, a problem is what would prevent them, such as unchecked recovery
        # words.
        if status.problem:
            out.info(_problem_text(status.problem))
        out.info(_("To turn them on: lichen identity backups set FOLDER"))
        return
    schedule_line = f"{_INTERVAL_LABELS[status.every]}: {status.folder}"
    out.value(status, "\n".join([schedule_line, *backup_status_lines(status)]))
    out.flush()
    if status.is_same_disk:
        out.warning(WORDS.translate(same_disk_warning()))


@command(
    "show",
    examples=("lichen identity backups show", "lichen identity backups show --json | jq .lastAt"),
)
async def show_command(session: Session) -> None:
    """Show where automatic backups go, and when the last one succeeded."""
    _show_status(session.out, await session.ask(api.GetBackups()))


@command(
    "set",
    examples=(
        "lichen identity backups set /media/stick",
        "lichen identity backups set --every weekly",
    ),
    exits=_EXITS,
)
@click.argument("folder", required=False, type=click.Path(path_type=Path, readable=False))
@click.option(
    "--every", type=click.Choice([*_INTERVAL_LABELS]), help=_("How often; at first, daily.")
)
async def set_command(session: Session, folder: Path | None, every: str | None) -> None:
    """Have encrypted backups made in FOLDER, and make the first one.

    Only your recovery words open them, so check those first: lichen identity check. Later backups
    are made by the running peer, or by lichen sync.
    """
    # None keeps the present choice. A running peer has another working directory, and so needs an
    # absolute path.
    request = api.SetBackups(absolute_path(folder) if folder else None, every)
    async with session.client() as client:
        status = await request.call(client)
        # A new folder gets its first backup at once. A new interval alone starts none.
        if folder:
            await _back_up(session.out, client)
        else:
            _show_status(session.out, status)


@command("now", examples=("lichen identity backups now",), exits=_EXITS)
async def now_command(session: Session) -> None:
    """Make the next automatic backup now."""
    async with session.client() as client:
        await _back_up(session.out, client)


async def _back_up(out: Output, client: "Client") -> None:
    """Make a backup, and show its progress and then the new status."""
    status = await watch_progress(out, api.BackUpNow().stream(client))
    # With ``--json``, the status was already printed, as the last record.
    if not out.is_json:
        _show_status(out, status)


@command("off", examples=("lichen identity backups off",))
async def off_command(session: Session) -> None:
    """Turn automatic backups off. Those that exist stay."""
    _show_status(session.out, await session.ask(api.SetBackups(is_on=False)))


async def back_up_if_due(out: Output, client: "Client") -> None:
    """Make a backup if one is due, unless a peer is running, which does that itself.

    A failure is only a warning, so that it does not fail the ``lichen sync`` that calls this. A
    backup that is due but may not be made, or has no disk, is reported only once it is overdue.
    """
    if client.is_live:
        return
    try:
        # The records are progress reports, and last the status, even if no backup was due.
        async for record in api.BackUpNow(if_due=True).stream(client):
            if isinstance(record, BackupStatus):
                if record.is_overdue:
                    out.alert(" ".join(backup_status_lines(record)))
            # Only a terminal redraws the line. Anywhere else, each record would add a new one.
            elif out.is_error_tty:
                out.progress(_("Making the backup…"))
    except ApiError as error:
        out.alert(" ".join([_("The automatic backup failed."), *error.translate(WORDS)]))


COMMANDS: tuple[click.Command, ...] = (
    command_group(
        "backups",
        _("Have encrypted backups made automatically."),
        show_command,
        set_command,
        now_command,
        off_command,
        default="show",
    ),
)
