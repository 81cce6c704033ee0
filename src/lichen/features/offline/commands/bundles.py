"""``bundle``: offline exchange of messages and blobs in a file."""

from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.members import count_member, list_member, member, text_member, with_counts
from lichen.cli.notices import warn_if_paused
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import short_id
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

_LEFT_OUT = {
    "unwanted": _(
        "Messages of people whom you block or who are too many steps away: {count}. To get them, "
        "follow their authors and read the bundle again. It was made by {maker}"
    ),
    "gaps": _(
        "Messages that need earlier ones which you lack: {count}. Read older bundles first, or "
        "give your friend a new clock file."
    ),
    "refused": _("Messages that were rejected: {count}."),
    "forks": _("Feeds that turned out to be forked: {count}."),
    "blobsRefused": _("Files whose content does not match their id: {count}."),
    "blobsTooLarge": _(
        "Files above your size limit: {count}. To get them, raise the setting blob_limit and read "
        "the bundle again."
    ),
}
_PROBLEMS = ("gaps", "refused", "forks", "blobsRefused")

_file_argument = click.argument("file", type=click.Path(path_type=Path))
_force_option = click.option("--force", is_flag=True, help=_("Replace the file if it exists."))


@command("clock", examples=("lichen bundle clock /media/stick/mine.clock",))
@_file_argument
@_force_option
async def clock_command(session: Session, file: Path, force: bool) -> None:
    """Write a small file that tells a friend what you have and want.

    It names the feeds that you keep and the files that you lack, and contains no messages.
    """
    made = await session.call("lichen.makeClock", {"path": absolute_path(file), "force": force})
    session.out.value(made, _("Your clock is in {path}").format(path=file))
    session.out.flush()
    session.out.info(_("Your friend continues with: lichen bundle make FILE --clock CLOCK"))


@command(
    "make",
    examples=(
        "lichen bundle make /media/stick/news.bundle --clock /media/stick/friend.clock",
        "lichen bundle make answer.bundle --clock news.bundle",
        "lichen bundle make first.bundle --for NAME --no-blobs",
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
async def make_command(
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
    record: JsonValue = None
    async with session.client() as client:
        request: JsonValue = {
            "path": absolute_path(file),
            "clock": absolute_path(clock) if clock else None,
            "recipient": await resolve_id(client, friend, FEED) if friend else None,
            "blobs": not no_blobs,
            "force": force,
        }
        async for record in client.source("lichen.makeBundle", request):
            if out.is_error_tty:
                out.progress(_packed(record))
        names, recipient = Names(client), text_member(record, "recipient")
        await names.learn([recipient])
    out.end_progress()
    words = _("The bundle for {name} is in {path}").format(name=names.name(recipient), path=file)
    out.value(record, f"{words}\n{_packed(record)}")
    out.flush()
    out.info(_("Your friend continues with: lichen bundle read FILE"))


@command(
    "read",
    examples=("lichen bundle read /media/stick/news.bundle",),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.PARTLY_DONE, Exit.INVALID),
)
@_file_argument
@click.option("--force", is_flag=True, help=_("Read it although it was made for somebody else."))
async def read_command(session: Session, file: Path, force: bool) -> int:
    """Verify the messages and files in a bundle, and keep those that you want.

    Your blocks and your number of steps apply, as with a connection. Of a bundle that is cut off,
    everything before the cut is kept. Reading a bundle twice does no harm.
    """
    out = session.out
    record: JsonValue = None
    request: JsonValue = {"path": absolute_path(file), "force": force}
    async with session.client() as client:
        async for record in client.source("lichen.readBundle", request):
            if member(record, "done"):
                _report_read(out, record)
            elif out.is_error_tty:
                out.progress(_unpacked(record))
    warn_if_paused(out, record)
    if not any(member(record, name) for name in _PROBLEMS):
        return Exit.DONE
    is_partly = any(member(record, name) for name in ("accepted", "duplicates", "blobs"))
    return Exit.PARTLY_DONE if is_partly else Exit.INVALID


def _report_read(out: Output, record: JsonValue) -> None:
    out.end_progress()
    out.value(record, _unpacked(record))
    out.flush()
    for name, words in _LEFT_OUT.items():
        if member(record, name):
            out.info(words.format(count=count_member(record, name), maker=member(record, "maker")))
    for error in list_member(record, "rejected"):
        place = _("{author}, message {sequence}").format(
            author=short_id(text_member(error, "author")), sequence=count_member(error, "sequence")
        )
        out.info(f"{place}: {_(text_member(error, 'reason'))}")


def _packed(record: JsonValue) -> str:
    return with_counts(_("Messages: {messages}. Feeds: {feeds}. Files: {blobs}."), record)


def _unpacked(record: JsonValue) -> str:
    words = _("New messages: {accepted}. Already here: {duplicates}. New files: {blobs}.")
    return with_counts(words, record)


bundle_command = command_group(
    "bundle",
    _("Carry messages to a friend in a file."),
    clock_command,
    make_command,
    read_command,
)
