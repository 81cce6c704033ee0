"""``reach``: let friends connect to this peer without a server."""

import time
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.members import list_member, member, number_member, text_member
from lichen.cli.notices import phrase_member
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import text_width
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.commands.storage import size_member
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.api.client import Client

WAIT_S = 20.0  # a router answers at once; Tor mostly needs some seconds to publish an address
NAME_CELLS_MIN = 10
"""The minimum width of the column of labels."""
WAY_EXITS = (*DATA_EXITS, Exit.UNREACHABLE)

_TITLES = {
    "mapping": _("Through your router"),
    "onion": _("Through Tor"),
    "friends": _("Through a friend"),
    "introducer": _("Connecting your friends"),
}
_STATES = {"off": _("off"), "trying": _("trying"), "ready": _("ready"), "failed": _("failed")}


async def reach_rows(client: "Client", ways: JsonValue, *shown: str) -> list[tuple[str, str]]:
    """Return labels and lines about these ways, or else about the chosen ones."""
    names, rows = Names(client), []
    for name in shown or [each for each in _TITLES if member(ways, each, "isChosen")]:
        way = member(ways, name)
        through = [str(each) for each in list_member(way, "through")]
        await names.learn(
            [*through, *(text_member(use, "peer") for use in list_member(way, "uses"))]
        )
        rows.append((_TITLES[name], _state_words(way)))
        lines = [*map(names.name, through)] or [*map(str, list_member(way, "addresses"))]
        lines += [phrase_member(way, "explanation"), *_evidence(way, names)]
        rows += [("", line) for line in lines if line]
    return rows


def _state_words(way: JsonValue) -> str:
    state = text_member(way, "state")
    if state == "off" and member(way, "isChosen"):
        return _("waiting")
    return _("works") if state == "ready" and member(way, "uses") else _STATES[state]


def _evidence(way: JsonValue, names: Names) -> list[str]:
    """Return how much a way is used."""
    if member(way, "limit"):
        used, limit = size_member(way, "usedBytes"), size_member(way, "limit")
        return [_("{used} of {limit} used today").format(used=used, limit=limit)]
    lines = [
        _("{name} last came in this way: {time}").format(
            name=names.name(text_member(use, "peer")),
            time=WORDS.ago(number_member(use, "at"), time.time()),
        )
        + (" (IPv6)" if member(use, "way") == "ipv6" else "")
        for use in list_member(way, "uses")
    ]
    return lines or ([_("No friend has used it yet.")] if member(way, "addresses") else [])


def print_rows(out: Output, rows: list[tuple[str, str]]) -> None:
    """Print labels and their lines in two columns."""
    width = max(NAME_CELLS_MIN, *(text_width(name) for name, _words in rows))
    for name, words in rows:
        out.text(f"{name:<{width}}  {words}")


@command("status", examples=("lichen reach status", "lichen reach status --json | jq .mapping"))
async def status_command(session: Session) -> None:
    """Show how friends can reach this peer, and which way one of them has used."""
    ways = await _show(session, tuple(_TITLES), "lichen.reach")
    if not any(member(ways, name, "isChosen") for name in _TITLES):
        session.out.info(_("To choose a way: lichen reach --help"))


async def _show(
    session: Session, shown: tuple[str, ...], method: str, *args: JsonValue
) -> JsonValue:
    async with session.client() as client:
        ways = await client.call(method, *args)
        session.out.end_progress()
        if session.out.is_json:
            session.out.line_of_json(ways)
        else:
            print_rows(session.out, await reach_rows(client, ways, *shown))
    session.out.flush()
    return ways


async def _choose(session: Session, way: str, is_on: bool, **options: JsonValue) -> Exit:
    choice = {"way": way, "on": is_on, "waitS": WAIT_S, **options}
    if is_on and session.out.is_error_tty:
        session.out.progress(_("Trying…"))
    now = member(await _show(session, (way,), "lichen.setReach", choice), way)
    if member(now, "addresses"):
        session.out.info(_("Next: lichen invite friend"))
    elif member(now, "state") in {"trying", "failed"}:
        session.out.info(_("Lichen keeps trying until you switch this off."))
        return Exit.UNREACHABLE
    return Exit.DONE


@command("on", examples=("lichen reach on",), exits=WAY_EXITS)
async def on_command(session: Session) -> Exit:
    """Ask the home router to open a port, and offer the global IPv6 address.

    Friends learn your home address, and anybody who scans it finds the port. Exit code 5 if the
    running peer got no address; the choice is saved all the same.
    """
    return await _choose(session, "mapping", True)


@command("off", examples=("lichen reach off",))
async def off_command(session: Session) -> Exit:
    """Close the port in the router again. The other ways have the option --off."""
    return await _choose(session, "mapping", False)


@command(
    "onion",
    examples=(
        "lichen reach onion",
        "lichen reach onion --control 9151",
        "lichen reach onion --off",
    ),
    exits=(*WAY_EXITS, Exit.NOT_FOUND),
)
@click.option("--off", "is_off", is_flag=True, help=_("Switch it off."))
@click.option("--control", metavar="ADDRESS", help=_("The control port or socket of Tor."))
@click.option(
    "--password-file",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help=_("A file with the password of the control port."),
)
async def onion_command(
    session: Session, is_off: bool, control: str | None, password_file: str | None
) -> Exit:
    """Get an onion address from the Tor that runs on this computer.

    Friends need Tor too. Options are saved, and an empty one is reset. Exit code 5 if the running
    peer got no address; the choice is saved all the same.
    """
    file = password_file and absolute_path(Path(password_file))
    return await _choose(session, "onion", not is_off, control=control, passwordFile=file)


@command(
    "introduce",
    examples=("lichen reach introduce --limit 500MB", "lichen reach introduce --off"),
)
@click.option("--limit", metavar="SIZE", help=_("How much to pass on a day; at first 1GB."))
@click.option("--off", "is_off", is_flag=True, help=_("Switch it off."))
async def introduce_command(session: Session, limit: str | None, is_off: bool) -> Exit:
    """Connect friends who can reach this peer, but not each other.

    You see who talks to whom and how much, but not what they say.
    """
    return await _choose(session, "introducer", not is_off, limit=limit)


reach_command = command_group(
    "reach",
    _("Let friends connect to you without a server."),
    *(status_command, on_command, off_command, onion_command, introduce_command),
    default="status",
)
