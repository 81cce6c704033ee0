"""``fsck``, ``rebuild`` and ``backup``: maintenance of the data folder.

The *log* has all stored messages. *Views* are tables that are built from it, so they can be rebuilt
and need no backup. *Blobs* are stored files, which the output calls pictures. ``fsck`` and
``backup`` use the clients of ``maintenance/client.py``, which do not open the folder as a store,
since that would need intact files.

Each task is a stream of progress records that ends with its result. With ``--json``, every record
is printed as a line, so the commands print no result of their own. ``progress.py`` has the display.
"""

import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, usage_error
from lichen.cli.config import config_path
from lichen.cli.exits import Exit
from lichen.cli.notices import GUARD_WAITS
from lichen.cli.output import Output
from lichen.cli.session import Session, log_to_stderr
from lichen.cli.words import WORDS, _
from lichen.features.maintenance import api
from lichen.features.maintenance.commands.progress import (
    format_progress,
    watch_progress,
)
from lichen.store.maintenance.report import RepairResult
from lichen.store.server_files import ROOM_FILE
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.features.maintenance.client import MaintenanceClient


SHOWN_MAX = 20
"""The most problems, and the most shortened feeds, that are listed as text."""

_PLACE_LABELS = {
    "log": _("log.db"),
    "local": _("local.db"),
    "views": _("views.db"),
    "private": _("private.db"),
    "feed": _("feed"),
    "fork": _("fork"),
    "blob": _("picture"),
}
"""The label for each ``DamageRow.place``."""


@asynccontextmanager
async def _maintenance_client(
    session: Session, *, repairs: bool = False, backs_up: bool = False
) -> "AsyncIterator[MaintenanceClient]":
    """Yield a client for maintenance methods, which work without opening the stores."""
    from lichen.features.maintenance.client import (  # noqa: PLC0415 (not for --help)
        RepairClient,
        open_maintenance,
    )

    # ``session.client`` would set up the logging, but is not used here.
    log_to_stderr("warning")
    async with (
        open_maintenance(
            session.home, session.settings, repairs=repairs, backs_up=backs_up
        ) as client,
        # This warns if the running peer is outdated, and needs a restart.
        session.checking(client.peer if isinstance(client, RepairClient) else client),
    ):
        yield client


@command(
    "fsck",
    examples=(
        "lichen fsck",
        "lichen fsck --full                   # every signature and every picture, too",
        "lichen fsck --heal                   # a running peer steps aside for it",
        "lichen fsck --json | tail -n 1 | jq .report.damages",
    ),
    exits=(*DATA_EXITS, Exit.PARTLY_DONE, Exit.NO_IDENTITY),
)
@click.option(
    "--quick",
    "depth",
    flag_value="quick",
    help=_("Check only the files, and for gaps; takes seconds."),
)
@click.option(
    "--full", "depth", flag_value="full", help=_("Also check every signature and picture.")
)
@click.option(
    "--blobs/--no-blobs", default=None, help=_("Read every picture; the default with --full.")
)
@click.option(
    "--heal", is_flag=True, help=_("Keep valid data and set the rest aside; includes a full check.")
)
async def fsck_command(session: Session, depth: str | None, blobs: bool | None, heal: bool) -> int:
    """Check the data on disk: files, text, id and position of every message, signatures, forks.

    Works while the peer is running, without disturbing it, and while it is stopped. With --heal, a
    damaged feed is cut off before its first damaged message, and peers send the rest again; what
    was removed is kept in the folder "damaged", together with the old log. If anything is damaged,
    a running peer pauses while it is repaired, and resumes by itself.

    Exit code 0: everything is intact, or was repaired without loss; 14: something is damaged; 3:
    repaired, and messages were set aside.
    """
    # A repair makes a full check even without ``--full``. Only an explicit ``--quick`` contradicts
    # that.
    if heal and depth == "quick":
        raise usage_error(_("Repairing requires a full check."), "lichen fsck --heal")
    out = session.out
    # "chain" lies between the two flags: every message's text and id, but only each feed's newest
    # signature. With ``blobs`` None, only a full check reads the pictures.
    request = api.Fsck(depth or "chain", blobs, heal)
    async with _maintenance_client(session, repairs=heal) as client:
        checked = await watch_progress(out, request.stream(client))
    report = checked.report
    healed = checked.healed
    if not out.is_json:
        _show_report(out, report)
        if healed is not None:
            _show_healed(out, healed)
        # ``is_peer_back`` is ``UNSET`` if no peer had to pause.
        if checked.is_peer_back is True:
            out.info(_("The peer is running again."))
        elif checked.is_peer_back is False:
            out.warning(_("The peer has not resumed. Start it: lichen start"))
    # The report describes the folder before any repair.
    if not report.damages:
        return Exit.DONE
    if healed is None:
        out.info(_("To repair it: lichen fsck --heal"))
        return Exit.DAMAGED
    # Messages that were set aside, or could not be read, are missing until peers send them again.
    return Exit.PARTLY_DONE if healed.aside or healed.unread else Exit.DONE


def _show_report(out: Output, report: api.CheckReport) -> None:
    for damage in report.damages[:SHOWN_MAX]:
        out.text(_describe_damage(damage))
    # The report itself lists only so many, and counts the rest in ``omitted``.
    unlisted_count = len(report.damages) - SHOWN_MAX + report.omitted
    if unlisted_count > 0:
        out.text(_("and {count} more problems").format(count=WORDS.number(unlisted_count)))
    summary = _(
        "Checked: messages {messages}, feeds {feeds}, signatures {signatures}, forks {forks}, "
        "pictures {blobs}"
    ).format(
        messages=WORDS.number(report.messages),
        feeds=WORDS.number(report.feeds),
        signatures=WORDS.number(report.signatures),
        forks=WORDS.number(report.forks),
        blobs=WORDS.number(report.blobs),
    )
    out.text(summary)
    if not report.damages:
        out.info(_("No damage found."))


def _describe_damage(damage: api.DamageRow) -> str:
    # ``phrase`` is the translatable form of the English ``words``, or null.
    problem = WORDS.translate(parse_phrase(damage.phrase) or damage.words)
    place = _PLACE_LABELS.get(damage.place, "")
    if damage.feed and damage.sequence:
        return _("{place} {feed}, from message {sequence} on: {words}").format(
            place=place, feed=damage.feed, sequence=damage.sequence, words=problem
        )
    subject = damage.feed or damage.blob or ""
    return f"{place} {subject}".strip() + f": {problem}"


def _show_healed(out: Output, healed: RepairResult) -> None:
    for cut in healed.cuts[:SHOWN_MAX]:
        template = _("{feed} now ends before message {sequence}; peers send the rest again.")
        out.text(template.format(feed=cut.feed, sequence=cut.sequence))
    # The log was replaced only if it was damaged itself, rather than just a view or a picture.
    if healed.is_log_new:
        counts = _("{kept} messages kept, {aside} set aside, {unread} could not be read.").format(
            kept=WORDS.number(healed.messages),
            aside=WORDS.number(healed.aside),
            unread=WORDS.number(healed.unread),
        )
        out.text(counts)
    if healed.are_views_dropped:
        out.info(_("The peer rebuilds the views."))
    if healed.kept:
        out.warning(_("Removed data is kept in {path}").format(path=healed.kept))
    # Own messages may be missing, and publishing without them would split (fork) the feed. So it
    # waits until peers were asked for them.
    if healed.is_guarded:
        out.warning(GUARD_WAITS)


@command(
    "rebuild",
    examples=("lichen rebuild", "lichen rebuild contacts"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("views", nargs=-1, metavar="[VIEW]...")
async def rebuild_command(session: Session, views: tuple[str, ...]) -> None:
    """Rebuild views from the log: the tables that pages and searches use.

    Rebuilds all of them if none is named. Nothing is lost, and a running peer keeps running.
    """
    async with session.client() as client:
        started_at = time.monotonic()
        async for record in api.Rebuild(views).stream(client):
            if session.out.is_json:
                session.out.line_of_json(record)
                session.out.flush()
            elif not record.done and session.out.is_progress_due():
                done, total = _slowest_view_counts(record)
                elapsed_s = time.monotonic() - started_at
                session.out.progress(format_progress("messages", done, total, elapsed_s))
    session.out.info(_("The views are up to date."))


def _slowest_view_counts(progress: api.RebuildProgress) -> tuple[int, int]:
    """Return the processed and the total messages of the view that is furthest behind."""
    return min(((view.folded, view.total) for view in progress.views), default=(0, 0))


@command(
    "backup",
    examples=(
        "lichen backup /media/stick/lichen-2026-11-26",
        "lichen backup ~/safe/lichen --with-secret    # the copy can write as you",
        "lichen backup /var/backups/room-2026-11-26 --with-secret --home /var/lib/lichen-room",
    ),
    exits=(*DATA_EXITS, Exit.NO_IDENTITY),
)
@click.argument("dest", type=click.Path(path_type=Path))
@click.option("--with-secret", is_flag=True, help=_("Copy your secret key, too. Keep it safe."))
async def backup_command(session: Session, dest: Path, with_secret: bool) -> None:
    """Copy log, drafts, settings and pictures to a new folder, even while the peer is running.

    The copy is a consistent snapshot, is checked, and has a manifest with counts and hashes. Views
    are left out because they can be rebuilt. Your secret key is copied only with --with-secret.

    The backup of a room or a pub also has its members, bans, invites and settings.
    """
    out = session.out
    request = api.BackUp(absolute_path(dest), with_secret)
    async with _maintenance_client(session, backs_up=True) as client:
        manifest = (await watch_progress(out, request.stream(client))).manifest
    if out.is_json:
        return
    summary = _("In {path}: messages {messages}, feeds {feeds}, pictures {blobs}").format(
        path=dest,
        messages=WORDS.number(manifest.messages),
        feeds=WORDS.number(manifest.feeds),
        blobs=WORDS.number(manifest.blobs),
    )
    # A room only relays connections, and has no messages to count.
    if ROOM_FILE in manifest.files:
        summary = _("The room is backed up in {path}").format(path=dest)
    out.text(summary)
    if (config := config_path(session.home.directory)).exists():
        out.info(_("The config file is not in it. Keep a copy: {path}").format(path=config))
    # A host runs the peers of others, each in a data folder of its own.
    if session.home.is_host:
        out.warning(
            _("The members that you host are not in it. Only automatic backups include them.")
        )
    if with_secret:
        out.info(_("Your secret key is in it: whoever can read this backup can write as you."))
    else:
        template = _("Your secret key is not in it. Keep a copy elsewhere: {path}")
        out.info(template.format(path=session.home.secret))
