"""``gathering list``, ``show``, ``reminders`` and ``calendar``."""

import click

from lichen.apps.gatherings import times
from lichen.cli.command import DATA_EXITS, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.output import Output
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)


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
@limit_option(50)
@since_option
async def list_command(
    session: Session, since: Since, which: str, after: str | None, limit: int
) -> None:
    """List gatherings, by default the upcoming ones.

    Times are in the time zone of this computer. Gatherings without a date are only in "newest".
    """
    async with session.client() as client:
        key = None if after is None else await resolve_id(client, after, MESSAGE)
        asked: dict[str, JsonValue] = {"list": which, "limit": limit, "after": key}
        found = await since.page(client, "gatherings.list", asked, "startMs")
        await warn_if_incomplete(session.out, client)
    _table(session.out, found)
    if not found:
        session.out.info(_("No gatherings in this list. Announce one: lichen gathering new"))
    elif len(found) == limit:
        more = _("There may be more: lichen gathering list {list} --after {id}")
        if since.ms is not None:
            more = _("There may be more. Add: --after {id}")
        session.out.info(more.format(list=which, id=text_member(found[-1], "id")))


@command("show", examples=("lichen gathering show %Kwa6Ey",), exits=FINDS)
@click.argument("gathering", metavar="ID")
async def show_command(session: Session, gathering: str) -> None:
    """Show a gathering and who attends."""
    async with session.client() as client:
        one = await client.call(
            "gatherings.get", {"id": await resolve_id(client, gathering, MESSAGE)}
        )
        host, names = text_member(one, "host"), Names(client)
        editors, attendees = (
            [str(feed) for feed in list_member(one, role)] for role in ("editors", "attendees")
        )
        await names.learn([host, *editors, *attendees])
        await warn_if_incomplete(session.out, client)
    span, local_span = (
        times.tell_span(WORDS, _time(one, "startMs"), _time(one, "endMs"), zone)
        for zone in (text_member(one, "zone"), times.local_zone())
    )
    facts = {
        _("When"): span,
        _("Your time"): "" if local_span == span else local_span,
        _("Where"): text_member(one, "location"),
        _("Hosted by"): names.name(host),
        _("Changed by"): ", ".join(map(names.name, editors)),
        **_overruled(one),
        _("Attendees"): ", ".join(map(names.name, attendees)),
        _("Picture"): text_member(one, "image"),
    }
    lines = [session.out.style(_title(one), "bold"), text_member(one, "id")]
    lines += [f"{label}: {clean_line(fact)}" for label, fact in facts.items() if fact]
    lines += ["", clean_block(text_member(one, "description"))]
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
    asked: list[JsonValue] = [{"before": before, "dismiss": dismiss}] if before or dismiss else []
    async with session.client() as client:
        found = list_member(await client.call("gatherings.reminders", *asked))
        await warn_if_incomplete(session.out, client)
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
        key = None if gathering is None else await resolve_id(client, gathering, MESSAGE)
        asked: JsonValue = {"id": key, "attending": attending, "language": WORDS.language}
        text = "".join([str(part) async for part in client.source("gatherings.calendar", asked)])
        await warn_if_incomplete(session.out, client)
    if session.out.is_json:
        session.out.line_of_json({"calendar": text})
    else:
        session.out.document(text)


def _overruled(one: JsonValue) -> dict[str, str]:
    """Return the time and the place of the host, as far as somebody else has changed them."""
    hosts, facts = member(one, "hostVersion"), {}
    start, end = _time(hosts, "startMs"), _time(hosts, "endMs")
    if start and (start, end) != (_time(one, "startMs"), _time(one, "endMs")):
        zone = text_member(hosts, "zone")
        facts[_("Time given by the host")] = times.tell_span(WORDS, start, end, zone)
    if member(hosts, "location") != member(one, "location"):
        facts[_("Place given by the host")] = text_member(hosts, "location")
    return facts


def _table(out: Output, gatherings: list[JsonValue]) -> None:
    if out.is_json:
        for each in gatherings:
            out.line_of_json(each)
    elif gatherings:
        zone, answers = times.local_zone(), {True: _("yes"), False: _("no")}
        rows = [
            (
                short_id(text_member(each, "id")),
                times.encode_time(_time(each, "startMs"), zone).replace("T", " "),
                WORDS.number(number_member(each, "attendeeCount")),
                answers[own] if isinstance(own := member(each, "isAttending"), bool) else "",
                _title(each),
            )
            for each in gatherings
        ]
        out.table((_("ID"), _("START"), _("ATTENDEES"), _("YOU"), _("TITLE")), rows)


def _time(gathering: JsonValue, name: str) -> int | None:
    return int(number_member(gathering, name)) or None


def _title(gathering: JsonValue) -> str:
    return clean_line(text_member(gathering, "title")) or _("Untitled gathering")
