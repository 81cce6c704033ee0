"""``gathering new``, ``edit``, ``attend`` and ``decline``."""

from collections.abc import Callable
from pathlib import Path

import click

from lichen.apps.gatherings import times
from lichen.apps.gatherings.content import END, START, parse_fields
from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, resolve_id
from lichen.cli.output import Output
from lichen.cli.publishing import check_files, dry_run_option, encoding_option, read_stdin
from lichen.cli.session import Session, member, text_member
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.times import local_zone

PUBLISHES = (*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE)
_OPTIONS = (
    click.option("--start", metavar="TIME", help=_("Date and time, such as 2031-05-17 18:30.")),
    click.option("--end", metavar="TIME", help=_("Date and time, or a time alone such as 21:00.")),
    click.option(
        "--zone", metavar="NAME", help=_("Time zone of both, such as Europe/Lisbon or UTC+2.")
    ),
    click.option("--place", "location", metavar="TEXT", help=_("Where it takes place.")),
    click.option("--description", metavar="TEXT", help=_("Markdown; - reads standard input.")),
    click.option(
        "--picture",
        "image",
        metavar="FILE",
        help=_("It is made small. Location and camera data are removed."),
    ),
    click.option("--describe", "imageName", metavar="TEXT", help=_("What the picture shows.")),
    encoding_option,
    dry_run_option,
)


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the options for the details of a gathering."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


@command(
    "new",
    examples=(
        'lichen gathering new "Seed swap" --start "2031-05-17 18:30" --end 21:00 --place Library',
        'lichen gathering new Call --start "2031-06-01 9:00" --zone Asia/Tokyo --dry-run',
    ),
    exits=PUBLISHES,
)
@click.argument("title")
@detail_options
async def new_command(
    session: Session, encoding: str | None, is_dry_run: bool, **details: JsonValue
) -> None:
    """Announce a gathering and print its id. You are listed as attending.

    It needs --start. Without --zone, times are in the time zone of this computer. Everybody can
    read and change a gathering.
    """
    if details["start"] is None:
        raise usage_error(_("A gathering needs a start."), _('Add: --start "2031-05-17 18:30"'))
    # A running peer may have been started with another TZ.
    details["zone"] = details["zone"] or local_zone(is_needed=True).name
    await _write(session, "gatherings.create", details, is_dry_run, encoding)


@command(
    "edit",
    examples=(
        'lichen gathering edit %Kwa6Ey --start "2031-05-24 18:30"',
        'lichen gathering edit %Kwa6Ey --picture hall.jpg --describe "The reading room"',
    ),
    exits=PUBLISHES,
)
@click.argument("gathering", metavar="ID")
@click.option("--title", metavar="TEXT", help=_("The new title."))
@detail_options
async def edit_command(
    session: Session, gathering: str, encoding: str | None, is_dry_run: bool, **details: JsonValue
) -> None:
    """Change a gathering. Earlier versions stay public.

    An empty value removes the end, place, description or picture. Without --end the gathering keeps
    its length. Without --zone, times are in its time zone.
    """
    await _write(session, "gatherings.edit", {**details, "id": gathering}, is_dry_run, encoding)


@command("attend", examples=("lichen gathering attend %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@dry_run_option
async def attend_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say publicly that you will attend a gathering."""
    await _write(session, "gatherings.attend", {"id": gathering}, is_dry_run)


@command("decline", examples=("lichen gathering decline %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@dry_run_option
async def decline_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say publicly that you cannot attend a gathering."""
    await _write(session, "gatherings.attend", {"id": gathering, "attending": False}, is_dry_run)


def _find_file(name: str) -> str:
    """Return the path of a file as the peer finds it; nothing for no name. Raises ApiError."""
    if not name:
        return ""
    check_files([Path(name)], ())
    return str(Path(name).absolute())


def _tell_time(out: Output, contents: list[JsonValue]) -> None:
    """Say how a typed time was understood."""
    for fields in (dict(parse_fields(each)) for each in contents if isinstance(each, dict)):
        if start := fields.get(START):
            end_ms = fields[END].epoch_ms if END in fields else None
            out.info(f"{_('When')}: {times.tell_span(WORDS, start.epoch_ms, end_ms, start.text)}")


async def _write(
    session: Session,
    method: str,
    options: dict[str, JsonValue],
    is_dry_run: bool,
    encoding: str | None = None,
) -> None:
    """Call a method that publishes, and say what came of it."""
    asked, out = {**options, "dryRun": is_dry_run}, session.out
    picture = _find_file(text_member(options, "image"))
    if options.get("description") == "-":
        asked["description"] = read_stdin(encoding)
    async with session.client() as client:
        if "id" in options:
            asked["id"] = await resolve_id(client, text_member(options, "id"), MESSAGE)
        if picture:
            attached = await client.call("blobs.attach", {"path": picture})
            asked["image"] = member(attached, "link")
        written = await client.call(method, asked)
    contents = member(written, "contents")
    if not contents or not isinstance(contents, list):
        out.value(written, _("Nothing to change; nothing was published."))
    elif is_dry_run:
        out.value(written, "\n".join(map(encode_compact, contents)))
        _tell_time(out, contents)
        size = sum(len(encode_compact(content).encode()) for content in contents)
        words = _("{count} bytes of content, readable by everybody. Nothing was published.")
        out.info(words.format(count=WORDS.number(size)))
    else:
        key = text_member(written, "id")
        out.value(written, key)
        _tell_time(out, contents)
        out.info(_("Published. Show it: lichen gathering show {id}").format(id=key))
