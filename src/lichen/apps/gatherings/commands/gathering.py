"""The ``lichen gathering`` commands.

Each command calls a ``gatherings.*`` method of the peer (``api.py``) and prints the result. Their
docstrings are the translated help. ``session.out.value`` prints its first argument with ``--json``,
and otherwise its second.

A gathering's *host* is its organiser, but anybody who can read it may change it. Those who said yes
to its date in a poll count as going until they answer the gathering itself.
"""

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
"""The exit codes that the help lists for a command that looks something up."""
PUBLISHES = (*FINDS, cli.Exit.INVALID, cli.Exit.UNREACHABLE)
"""The exit codes that the help lists for a command that publishes."""
_DETAIL_OPTIONS = (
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
        gatherings = await since.page(client, api.List(which, limit, key, circle), field="startMs")
        await cli.warn_if_incomplete(session.out, client)
    _print_table(session.out, gatherings)
    if not gatherings:
        session.out.info(_("No gatherings in this list. Announce one: lichen gathering create"))
    elif len(gatherings) == limit:
        hint = _("There may be more: lichen gathering list {list} --after {id}")
        # The whole command in the first hint would lose these filters.
        if since.ms is not None or circle is not None:
            hint = _("There may be more. Add: --after {id}")
        session.out.info(hint.format(list=which, id=gatherings[-1].id))


@command("show", examples=("lichen gathering show %Kwa6Ey",), exits=FINDS)
@click.argument("gathering", metavar="ID")
async def show_command(session: Session, gathering: str) -> None:
    """Show a gathering and who attends."""
    async with session.client() as client:
        event = await api.Get(await cli.resolve_id(client, gathering, cli.MESSAGE)).call(client)
        # For a private gathering, people get the names that its circle knows.
        names = Names(client, event.id if event.readers else None)
        await names.learn(
            [event.host, *event.editors, *event.attendees, *event.said_yes, *event.recipients]
        )
        description = await cli.render_text(event.description, names)
        await cli.warn_if_incomplete(session.out, client)
    span = times.format_span(WORDS, event.start_ms, event.end_ms, event.zone)
    local_span = times.format_span(WORDS, event.start_ms, event.end_ms, times.local_zone())

    def name(feed: str) -> str:
        suffix = f" [{_('their old identity')}]" if feed in event.old_identities else ""
        return names.name(feed) + suffix

    facts = {
        _("Cancelled"): event.cancelled.reason if event.cancelled else "",
        _("When"): span,
        _("Your time"): "" if local_span == span else local_span,
        _("Where"): event.location,
        _("Circle"): event.circle_name or event.circle,
        _("Question"): event.poll,
        _("Organised by"): name(event.host),
        _("Changed by"): ", ".join(map(name, event.editors)),
        **_overridden_facts(event),
        _("Sent to"): ", ".join(map(names.name, event.recipients)),
        _("Going"): ", ".join(map(name, [*event.attendees, *event.said_yes])),
        _("Not confirmed yet"): ", ".join(map(name, event.said_yes)),
        _("Picture"): event.image,
    }
    lines = [session.out.style(_title(event), "bold"), event.id]
    lines += [f"{label}: {cli.safe_line(fact)}" for label, fact in facts.items() if fact]
    if event.is_in_doubt(time.time() * 1000):
        lines.append(_("The organiser has left the circle, so this may not take place."))
    lines += ["", description]
    session.out.value(event, "\n".join(lines).rstrip())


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
        gatherings = await api.Reminders(before, dismiss).call(client)
        await cli.warn_if_incomplete(session.out, client)
    _print_table(session.out, gatherings)
    if not gatherings:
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


def _overridden_facts(gathering: api.GatheringWithAttendees) -> dict[str, str]:
    """Return the host's time and place where somebody else has changed them."""
    by_host = gathering.host_version
    facts = {}
    if by_host.start_ms and (by_host.start_ms, by_host.end_ms) != (
        gathering.start_ms,
        gathering.end_ms,
    ):
        span = times.format_span(WORDS, by_host.start_ms, by_host.end_ms, by_host.zone)
        facts[_("Time given by the organiser")] = span
    if by_host.location != gathering.location:
        facts[_("Place given by the organiser")] = by_host.location
    return facts


def _print_table(out: cli.Output, gatherings: list[api.Gathering]) -> None:
    if out.is_json:
        for gathering in gatherings:
            out.line_of_json(gathering)
    elif gatherings:
        zone = times.local_zone()
        answers = {True: _("yes"), False: _("no"), None: ""}
        rows = [
            (
                cli.short_id(gathering.id),
                times.encode_time(gathering.start_ms, zone).replace("T", " "),
                WORDS.number(gathering.going_count),
                answers[gathering.has_said_yes or gathering.is_attending],
                _title(gathering),
            )
            for gathering in gatherings
        ]
        out.table((_("ID"), _("START"), _("GOING"), _("YOU"), _("TITLE")), rows)


def _title(gathering: api.Gathering) -> str:
    title = cli.safe_line(gathering.title) or _("Untitled gathering")
    if gathering.cancelled:
        title = _("Cancelled: {title}").format(title=title)
    return f"[{_('Private')}] {title}" if gathering.readers else title


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the options for the details of a gathering."""
    # Decorators apply from the bottom up, so this keeps the order in the help.
    for option in reversed(_DETAIL_OPTIONS):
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
    await _publish_details(session, api.Create(dry_run=is_dry_run, **details), encoding)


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
    await _publish_details(session, api.Edit(gathering, dry_run=is_dry_run, **details), encoding)


@command("attend", examples=("lichen gathering attend %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@cli.dry_run_option
async def attend_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say that you will attend a gathering. Everybody who can read it sees that."""
    await _publish(session, api.Attend(gathering, attending=True, dry_run=is_dry_run))


@command("decline", examples=("lichen gathering decline %Kwa6Ey",), exits=PUBLISHES)
@click.argument("gathering", metavar="ID")
@cli.dry_run_option
async def decline_command(session: Session, gathering: str, is_dry_run: bool) -> None:
    """Say that you cannot attend a gathering. Everybody who can read it sees that."""
    await _publish(session, api.Attend(gathering, attending=False, dry_run=is_dry_run))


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
    request = api.Cancel(
        gathering, cancelled=not undo, reason=reason, language=WORDS.language, dry_run=is_dry_run
    )
    await _publish(session, request)


def _print_time(out: cli.Output, published: api.Published) -> None:
    """Print the start and the end that the contents set, to show how typed times were read."""
    for fields in (dict(parse_fields(content)) for content in published.contents):
        if start := fields.get(START):
            end_ms = fields[END].epoch_ms if END in fields else None
            span = times.format_span(WORDS, start.epoch_ms, end_ms, start.text)
            out.info(f"{_('When')}: {span}")


async def _publish_details(
    session: Session, request: api.WriteRequest, encoding: str | None
) -> None:
    """Publish a new or changed gathering whose request still has the options as typed.

    Its ``image`` is a file's path, or "" to remove the picture. A description of "-" is read from
    standard input.
    """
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
    """Send a request, and print what was published, or would be in a dry run.

    Short ids in the request are completed first. ``picture`` is the path of a file, which is stored
    as a blob whose link becomes the request's ``image``.
    """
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
        published = await request.call(client)
    out = session.out
    if published.notices and isinstance(request, api.WriteRequest):
        # These warn of times that may be misread. The peer's are in English, so they are made anew.
        for notice in doubts_of(request, published):
            out.alert(WORDS.translate(notice))
    if not published.contents:
        out.value(published, _("Nothing to change; nothing was published."))
    elif request.dry_run:
        lines = [encode_compact(content) for content in published.contents]
        out.value(published, "\n".join(lines))
        _print_time(out, published)
        summary = _("{count} bytes of content, readable by everybody. Nothing was published.")
        if published.group:
            summary = _("{count} bytes of content, encrypted for a group. Nothing was published.")
        elif published.recipients:
            summary = _("{count} bytes of content, encrypted. Nothing was published.")
        out.info(summary.format(count=WORDS.number(len("".join(lines).encode()))))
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
