"""The ``lichen gathering`` commands."""

import time
from collections.abc import Callable
from pathlib import Path

import click
from msgspec.structs import replace

from lichen.appkit.commands.pictures import attach_picture
from lichen.apps.gatherings import api, times
from lichen.apps.gatherings.content import END, START, parse_fields
from lichen.apps.gatherings.doubts import doubts_of
from lichen.feed.canonical import encode_compact
from lichen.sdk import cli, local_zone
from lichen.sdk.cli import WORDS, Names, Session, _, command

FINDS = (*cli.DATA_EXITS, cli.Exit.NOT_FOUND)
PUBLISHES = (*FINDS, cli.Exit.INVALID, cli.Exit.UNREACHABLE)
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
    click.option("--describe", "image_name", metavar="TEXT", help=_("What the picture shows.")),
    cli.encoding_option,
    cli.dry_run_option,
)


@command(
    "list",
    examples=("lichen gathering list", "lichen gathering list attending --json"),
    exits=FINDS,
)
@click.argument(
    "which",
    type=click.Choice(["upcoming", "attending", "past", "newest"], case_sensitive=False),
    default="upcoming",
)
@click.option("--after", metavar="ID", help=_("Continue the list after this gathering."))
@click.option("--circle", metavar="CIRCLE", help=_("Only those of this circle, by name or id."))
@cli.limit_option(50)
@cli.since_option
async def list_command(
    session: Session,
    since: cli.Since,
    which: str,
    after: str | None,
    circle: str | None,
    limit: int,
) -> None:
    """List gatherings, by default the upcoming ones.

    Times are in the time zone of this computer. Gatherings without a date are only in "newest".
    """
    async with session.client() as client:
        key = None if after is None else await cli.resolve_id(client, after, cli.MESSAGE)
        found = await since.page(client, api.List(which, limit, key, circle), field="startMs")
        await cli.warn_if_incomplete(session.out, client)
    _table(session.out, found)
    if not found:
        session.out.info(_("No gatherings in this list. Announce one: lichen gathering create"))
    elif len(found) == limit:
        more = _("There may be more: lichen gathering list {list} --after {id}")
        if since.ms is not None or circle is not None:
            more = _("There may be more. Add: --after {id}")
        session.out.info(more.format(list=which, id=found[-1].id))


@command("show", examples=("lichen gathering show %Kwa6Ey",), exits=FINDS)
@click.argument("gathering", metavar="ID")
async def show_command(session: Session, gathering: str) -> None:
    """Show a gathering and who attends."""
    async with session.client() as client:
        one = await api.Get(await cli.resolve_id(client, gathering, cli.MESSAGE)).call(client)
        names = Names(client, one.id if one.readers else None)
        await names.learn([one.host, *one.editors, *one.attendees, *one.said_yes, *one.recipients])
        description = await cli.render_text(one.description, names)
        await cli.warn_if_incomplete(session.out, client)
    span, local_span = (
        times.format_span(WORDS, one.start_ms, one.end_ms, zone)
        for zone in (one.zone, times.local_zone())
    )

    def name(feed: str) -> str:
        mark = f" [{_('their old identity')}]" if feed in one.old_identities else ""
        return names.name(feed) + mark

    facts = {
        _("Cancelled"): one.cancelled.reason if one.cancelled else "",
        _("When"): span,
        _("Your time"): "" if local_span == span else local_span,
        _("Where"): one.location,
        _("Circle"): one.circle_name or one.circle,
        _("Question"): one.poll,
        _("Organised by"): name(one.host),
        _("Changed by"): ", ".join(map(name, one.editors)),
        **_overridden(one),
        _("Sent to"): ", ".join(map(names.name, one.recipients)),
        _("Going"): ", ".join(map(name, [*one.attendees, *one.said_yes])),
        _("Not confirmed yet"): ", ".join(map(name, one.said_yes)),
        _("Picture"): one.image,
    }
    lines = [session.out.style(_title(one), "bold"), one.id]
    lines += [f"{label}: {cli.safe_line(fact)}" for label, fact in facts.items() if fact]
    if one.is_in_doubt(time.time() * 1000):
        lines.append(_("The organiser has left the circle, so this may not take place."))
    lines += ["", description]
    session.out.value(one, "\n".join(lines).rstrip())


@command(
    "reminders",
    examples=(
        "lichen gathering reminders",
        "lichen gathering reminders --before hour",
        "lichen gathering reminders --dismiss --json   # each reminder once, for scripts",
    ),
)
@click.option(
    "--before",
    type=click.Choice(["hour", "day", "week", "never"], case_sensitive=False),
    help=_("From now on, remind this long before the start; at first a day."),
)
@click.option("--dismiss", is_flag=True, help=_("Do not show these reminders again."))
async def reminders_command(session: Session, before: str | None, dismiss: bool) -> None:
    """List the gatherings you attend that start soon or have started."""
    async with session.client() as client:
        found = await api.Reminders(before, dismiss).call(client)
        await cli.warn_if_incomplete(session.out, client)
    _table(session.out, found)
    if not found:
        session.out.info(_("No reminder is due."))


@command(
    "calendar",
    examples=("lichen gathering calendar --attending", "lichen gathering calendar %Kwa6Ey"),
    exits=FINDS,
)
@click.argument("gathering", metavar="[ID]", required=False)
@click.option("--attending", is_flag=True, help=_("Only gatherings that you attend."))
async def calendar_command(session: Session, gathering: str | None, attending: bool) -> None:
    """Print gatherings as iCalendar; save them with > FILE.ics.

    Without ID: the upcoming ones and those of the last 30 days. Those you attend have an alarm.
    """
    async with session.client() as client:
        key = None if gathering is None else await cli.resolve_id(client, gathering, cli.MESSAGE)
        request = api.Calendar(key, attending, WORDS.language)
        text = "".join([piece async for piece in request.stream(client)])
        await cli.warn_if_incomplete(session.out, client)
    if session.out.is_json:
        session.out.line_of_json({"calendar": text})
    else:
        session.out.document(text)


def _overridden(one: api.GatheringWithAttendees) -> dict[str, str]:
    """Return the host's time and place where somebody else has changed them."""
    hosts = one.host_version
    facts = {}
    if hosts.start_ms and (hosts.start_ms, hosts.end_ms) != (one.start_ms, one.end_ms):
        span = times.format_span(WORDS, hosts.start_ms, hosts.end_ms, hosts.zone)
        facts[_("Time given by the organiser")] = span
    if hosts.location != one.location:
        facts[_("Place given by the organiser")] = hosts.location
    return facts


def _table(out: cli.Output, gatherings: list[api.Gathering]) -> None:
    if out.is_json:
        for each in gatherings:
            out.line_of_json(each)
    elif gatherings:
        zone = times.local_zone()
        answers = {True: _("yes"), False: _("no"), None: ""}
        rows = [
            (
                cli.short_id(each.id),
                times.encode_time(each.start_ms, zone).replace("T", " "),
                WORDS.number(each.going_count),
                answers[each.has_said_yes or each.is_attending],
                _title(each),
            )
            for each in gatherings
        ]
        out.table((_("ID"), _("START"), _("GOING"), _("YOU"), _("TITLE")), rows)


def _title(gathering: api.Gathering) -> str:
    title = cli.safe_line(gathering.title) or _("Untitled gathering")
    if gathering.cancelled:
        title = _("Cancelled: {title}").format(title=title)
    return f"[{_('Private')}] {title}" if gathering.readers else title


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the options for the details of a gathering."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


@command(
    "create",
    examples=(
        'lichen gathering create "Seed swap" --start "2031-05-17 18:30" --end 21:00 --place Hall',
        'lichen gathering create Call --start "2031-06-01 9:00" --zone Asia/Tokyo --dry-run',
        'lichen gathering create Supper --start "2031-05-17 19:00" --circle "Mill Lane"',
        "lichen gathering create --poll %Kwa6Ey --place Library",
    ),
    exits=PUBLISHES,
)
@click.argument("title", required=False)
@click.option(
    "--poll", metavar="ID", help=_("Take title, chosen date and readers from this question.")
)
@click.option("--circle", metavar="CIRCLE", help=_("Announce it in this circle, by name or id."))
@detail_options
async def create_command(
    session: Session, encoding: str | None, is_dry_run: bool, **details: str | None
) -> None:
    """Announce a gathering and print its id. You are listed as attending.

    It needs --poll, or a title and --start. Without --zone, times are in the time zone of the
    question or of this computer. Everybody can read and change a gathering; in a private circle,
    only the people in its group can.
    """
    if details["poll"] is None:
        if details["start"] is None:
            hint = _('Add: --start "2031-05-17 18:30"')
            raise cli.usage_error(_("A gathering needs a start."), hint)
        # A running peer may have been started with another TZ.
        details["zone"] = details["zone"] or local_zone(is_needed=True).name
    await _write(session, api.Create(dry_run=is_dry_run, **details), encoding)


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
    session: Session, gathering: str, encoding: str | None, is_dry_run: bool, **details: str | None
) -> None:
    """Change a gathering. Earlier versions stay readable.

    An empty value removes the end, place, description or picture. Without --end the gathering keeps
    its length. Without --zone, times are in its time zone.
    """
    await _write(session, api.Edit(gathering, dry_run=is_dry_run, **details), encoding)


@command("attend", examples=("lichen gathering attend %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@cli.dry_run_option
async def attend_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say that you will attend a gathering. Everybody who can read it sees that."""
    await _publish(session, api.Attend(gathering, True, is_dry_run))


@command("decline", examples=("lichen gathering decline %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@cli.dry_run_option
async def decline_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say that you cannot attend a gathering. Everybody who can read it sees that."""
    await _publish(session, api.Attend(gathering, False, is_dry_run))


@command(
    "cancel",
    examples=(
        'lichen gathering cancel %Kwa6Ey --reason "Too icy"',
        "lichen gathering cancel %Kwa6Ey --undo",
    ),
    exits=PUBLISHES,
)
@click.argument("gathering", metavar="ID")
@click.option("--reason", metavar="TEXT", default="", help=_("Why it is cancelled."))
@click.option("--undo", is_flag=True, help=_("Say that it takes place after all."))
@cli.dry_run_option
async def cancel_command(
    session: Session, gathering: str, reason: str, undo: bool, is_dry_run: bool
) -> None:
    """Cancel a gathering, as its organiser or the steward of its circle."""
    await _publish(session, api.Cancel(gathering, not undo, reason, WORDS.language, is_dry_run))


def _print_time(out: cli.Output, published: api.Published) -> None:
    """Print how the typed times were interpreted."""
    for fields in (dict(parse_fields(each)) for each in published.contents):
        if start := fields.get(START):
            end_ms = fields[END].epoch_ms if END in fields else None
            span = times.format_span(WORDS, start.epoch_ms, end_ms, start.text)
            out.info(f"{_('When')}: {span}")


async def _write(session: Session, request: api.WriteRequest, encoding: str | None) -> None:
    """Check the picture and read the description that a request names, and publish it."""
    if request.image:
        cli.check_files([Path(request.image)], ())
    if request.description == "-":
        request.description = cli.read_stdin(encoding)
    await _publish(session, request, request.image)


async def _publish(
    session: Session,
    request: api.WriteRequest | api.Attend | api.Cancel,
    picture: str | None = None,
) -> None:
    async with session.client() as client:
        if isinstance(request, api.Edit | api.Attend | api.Cancel):
            request.id = await cli.resolve_id(client, request.id, cli.MESSAGE)
        if isinstance(request, api.Create) and request.poll is not None:
            request.poll = await cli.resolve_id(client, request.poll, cli.MESSAGE)
        if picture:
            # A dry run tells whether the picture must be encrypted.
            trial = await replace(request, image=None, dry_run=True).call(client)
            is_private = bool(trial.group or trial.recipients)
            link = await attach_picture(client, Path(picture), is_private=is_private)
            request = replace(request, image=link)
        published, out = await request.call(client), session.out
    if published.notices and isinstance(request, api.WriteRequest):
        for notice in doubts_of(request, published):  # the peer's are in English
            out.alert(WORDS.translate(notice))
    if not published.contents:
        out.value(published, _("Nothing to change; nothing was published."))
    elif request.dry_run:
        lines = [encode_compact(content) for content in published.contents]
        out.value(published, "\n".join(lines))
        _print_time(out, published)
        words = _("{count} bytes of content, readable by everybody. Nothing was published.")
        if published.group:
            words = _("{count} bytes of content, encrypted for a group. Nothing was published.")
        elif published.recipients:
            words = _("{count} bytes of content, encrypted. Nothing was published.")
        out.info(words.format(count=WORDS.number(len("".join(lines).encode()))))
    else:
        out.value(published, published.id)
        _print_time(out, published)
        out.info(_("Published. Show it: lichen gathering show {id}").format(id=published.id))


gathering_command = cli.command_group(
    "gathering",
    _("Gatherings: events with a time, a place and attendees."),
    list_command,
    show_command,
    reminders_command,
    calendar_command,
    create_command,
    edit_command,
    cancel_command,
    attend_command,
    decline_command,
    default="list",
)
