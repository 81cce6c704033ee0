"""``bundle``: offline exchange of messages and blobs in a file.

One person writes a *clock* file, which lists how much they have of each feed. Their friend answers
with a *bundle* of the messages and blobs (attached files) that are lacking, which the first then
reads. The peer does the work (``offline/bundles.py``); these commands send the requests and print
the reports. Paths are made absolute, because a running peer has another working directory.

The docstrings of the commands are their help texts.
"""

from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import PERSON, Names, resolve_id
from lichen.cli.notices import warn_if_paused
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import short_id
from lichen.cli.words import WORDS, _
from lichen.features.offline import api

_file_argument = click.argument("file", type=click.Path(path_type=Path))
_force_option = click.option("--force", is_flag=True, help=_("Replace the file if it exists."))


@command("clock", examples=("lichen bundle clock /media/stick/mine.clock",))
@_file_argument
@_force_option
async def clock_command(session: Session, file: Path, force: bool) -> None:
    """Write a small file that tells a friend what you have and want.

    It names the feeds that you keep and the files that you lack, and contains no messages.
    """
    clock_file = await session.ask(api.MakeClock(absolute_path(file), force))
    session.out.value(clock_file, _("Your clock is in {path}").format(path=file))
    session.out.flush()
    session.out.info(_("Your friend continues with: lichen bundle create FILE --clock CLOCK"))


@command(
    "create",
    examples=(
        "lichen bundle create /media/stick/news.bundle --clock /media/stick/friend.clock",
        "lichen bundle create answer.bundle --clock news.bundle",
        "lichen bundle create first.bundle --for NAME --no-blobs",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID),
)
@_file_argument
@click.option(
    "--clock",
    type=click.Path(path_type=Path),
    help=_("The clock file of your friend, or a bundle that they made."),
)
@click.option(
    "--for",
    "friend",
    metavar="NAME",
    help=_("Without a clock file: include all that this person is likely to want."),
)
@click.option("--no-blobs", is_flag=True, help=_("Leave out pictures and other files."))
@_force_option
async def create_command(
    session: Session,
    file: Path,
    clock: Path | None,
    friend: str | None,
    no_blobs: bool,
    force: bool,
) -> None:
    """Write the messages and files that a friend lacks into a bundle.

    Feeds of people who block your friend are left out. Private messages stay encrypted; everything
    else can be read by whoever has the bundle. The file appears when it is complete.
    """
    out = session.out
    report = None
    async with session.client() as client:
        request = api.MakeBundle(
            path=absolute_path(file),
            clock=absolute_path(clock) if clock else None,
            recipient=await resolve_id(client, friend, PERSON) if friend else None,
            blobs=not no_blobs,
            force=force,
        )
        async for report in request.stream(client):
            if out.is_error_tty:
                out.progress(_written_summary(report))
        assert report is not None, "the stream ends with a report or with an error"
        names = Names(client)
        await names.learn([report.recipient])
    out.end_progress()
    heading = _("The bundle for {name} is in {path}").format(
        name=names.name(report.recipient), path=file
    )
    out.value(report, f"{heading}\n{_written_summary(report)}")
    out.flush()
    out.info(_("Your friend continues with: lichen bundle read FILE"))


@command(
    "read",
    examples=("lichen bundle read /media/stick/news.bundle",),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.PARTLY_DONE, Exit.INVALID),
)
@_file_argument
@click.option("--anyway", is_flag=True, help=_("Read it although it was made for somebody else."))
async def read_command(session: Session, file: Path, anyway: bool) -> int:
    """Verify the messages and files in a bundle, and keep those that you want.

    Your blocks and your number of steps apply, as with a connection. Of a bundle that is cut off,
    everything before the cut is kept. Reading a bundle twice does no harm.
    """
    out = session.out
    report = None
    async with session.client() as client:
        async for report in api.ReadBundle(absolute_path(file), anyway).stream(client):
            if report.done:
                _print_read_report(out, report)
            elif out.is_error_tty:
                out.progress(_read_summary(report))
    assert report is not None, "the stream ends with a report or with an error"
    warn_if_paused(out, report.paused)
    # Unwanted messages and files above the size limit are left out by the owner's own settings, so
    # they are no failure. For a file that is cut off, the stream has raised an error after its last
    # report.
    if not (report.gaps or report.refused or report.forks or report.blobs_refused):
        return Exit.DONE
    return Exit.PARTLY_DONE if report.has_valid_content else Exit.INVALID


def _print_read_report(out: Output, report: api.ReadReport) -> None:
    out.end_progress()
    out.value(report, _read_summary(report))
    out.flush()
    for line in _left_out_lines(report):
        out.info(line)
    for rejection in report.rejected:
        which_message = _("{author}, message {sequence}").format(
            author=short_id(rejection.author or ""), sequence=WORDS.number(rejection.sequence)
        )
        out.info(f"{which_message}: {_(rejection.reason)}")


def _left_out_lines(report: api.ReadReport) -> list[str]:
    """Return a line for each reason for which something in the bundle was not kept."""
    causes = (
        (
            report.unwanted,
            _(
                "Messages of people whom you block or who are too many steps away: {count}. "
                "To get them, follow their authors and read the bundle again. "
                "It was made by {maker}"
            ),
        ),
        (
            report.gaps,
            _(
                "Messages that need earlier ones which you lack: {count}. "
                "Read older bundles first, or give your friend a new clock file."
            ),
        ),
        (report.refused, _("Messages that were rejected: {count}.")),
        (report.forks, _("Feeds that turned out to be forked: {count}.")),
        (report.blobs_refused, _("Files whose content does not match their id: {count}.")),
        (
            report.blobs_too_large,
            _(
                "Files above your size limit: {count}. "
                "To get them, raise the setting blob_limit and read the bundle again."
            ),
        ),
    )
    return [
        template.format(count=WORDS.number(count), maker=report.maker)
        for count, template in causes
        if count
    ]


def _written_summary(report: api.WriteReport) -> str:
    return _("Messages: {messages}. Feeds: {feeds}. Files: {blobs}.").format(
        messages=WORDS.number(report.messages),
        feeds=WORDS.number(report.feeds),
        blobs=WORDS.number(report.blobs),
    )


def _read_summary(report: api.ReadReport) -> str:
    return _("New messages: {accepted}. Already here: {duplicates}. New files: {blobs}.").format(
        accepted=WORDS.number(report.accepted),
        duplicates=WORDS.number(report.duplicates),
        blobs=WORDS.number(report.blobs),
    )


bundle_command = command_group(
    "bundle",
    _("Carry messages to a friend in a file."),
    clock_command,
    create_command,
    read_command,
)
