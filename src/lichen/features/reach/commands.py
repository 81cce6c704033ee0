"""``reach``: let friends connect to this peer without a server.

The *ways* are ``mapping`` (a port that the router forwards, and the IPv6 address), ``onion``
(through Tor), ``friends`` (through a friend who passes connections on) and ``introducer`` (this
peer passes them on for others). All but ``friends`` can be switched.

A way is *ready* once it is set up; an onion has its address earlier, while Tor still publishes it.
A ready way is shown as *works* only once a friend has come in through it, because a provider may
block a port that the router has granted.

``lichen status`` also uses ``reach_rows`` and ``print_labelled``. The docstrings of the commands
are their help texts.
"""

import time
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.api.requests.ways import FriendsWay, IntroducerWay, LastUse, Ways, WayStatus
from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import text_width
from lichen.cli.words import WORDS, _
from lichen.features.reach import api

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


async def reach_rows(client: "Client", ways: Ways, *way_names: str) -> list[tuple[str, str]]:
    """Return pairs of a label and a line about the named ways, or else about the chosen ones.

    Each way has a row with its title and state, and then rows with an empty label.
    """
    names = Names(client)
    rows = []
    for name in way_names or ways.chosen():
        way = ways.by_name()[name]
        through = way.through if isinstance(way, FriendsWay) else ()
        await names.learn([*through, *(use.peer for use in way.uses)])
        rows.append((_TITLES[name], _state_text(way)))
        # The way through friends lists their names instead of its tunnel addresses.
        lines = [names.name(peer) for peer in through] or list(way.addresses)
        lines += [way.explain(WORDS), *_usage_lines(way, names)]
        rows += [("", line) for line in lines if line]
    return rows


def _state_text(way: WayStatus) -> str:
    # It is switched on but cannot run, as with a proxy, a used-up limit or no running peer.
    if way.state == "off" and way.is_chosen:
        return _("waiting")
    return _("works") if way.state == "ready" and way.uses else _STATES[way.state]


def _usage_lines(way: WayStatus, names: Names) -> list[str]:
    if isinstance(way, IntroducerWay) and way.limit:
        used = WORDS.size(way.used_bytes)
        limit = WORDS.size(way.limit)
        return [_("{used} of {limit} used today").format(used=used, limit=limit)]
    if way.addresses and not way.uses:
        return [_("No friend has used it yet.")]
    return [_use_text(use, names) for use in way.uses]


def _use_text(use: LastUse, names: Names) -> str:
    line = _("{name} last came in this way: {time}").format(
        name=names.name(use.peer), time=WORDS.ago(use.at, time.time())
    )
    return f"{line} (IPv6)" if use.way == "ipv6" else line


def print_labelled(out: Output, rows: list[tuple[str, str]]) -> None:
    """Print labels and their lines in two columns."""
    width = max(NAME_CELLS_MIN, *(text_width(label) for label, _line in rows))
    for label, line in rows:
        out.text(f"{label:<{width}}  {line}")


@command("status", examples=("lichen reach status", "lichen reach status --json | jq .mapping"))
async def status_command(session: Session) -> None:
    """Show how friends can reach this peer, and which way one of them has used."""
    ways = await _call_and_print(session, api.GetReach(), *_TITLES)
    if not ways.chosen():
        session.out.info(_("To choose a way: lichen reach --help"))


async def _call_and_print(
    session: Session, request: api.GetReach | api.SetReach, *way_names: str
) -> Ways:
    async with session.client() as client:
        ways = await request.call(client)
        session.out.end_progress()
        if session.out.is_json:
            session.out.line_of_json(ways)
        else:
            print_labelled(session.out, await reach_rows(client, ways, *way_names))
    session.out.flush()
    return ways


async def _choose(session: Session, request: api.SetReach) -> Exit:
    """Switch a way and print its state. The exit code says whether it tried and got no address."""
    if request.on and session.out.is_error_tty:
        session.out.progress(_("Trying…"))
    ways = await _call_and_print(session, request, request.way)
    way = ways.by_name()[request.way]
    if way.addresses:
        session.out.info(_("Next: lichen invite create"))
    elif way.state in {"trying", "failed"}:
        session.out.info(_("Lichen keeps trying until you switch this off."))
        return Exit.UNREACHABLE
    return Exit.DONE


@command("on", examples=("lichen reach on",), exits=WAY_EXITS)
async def on_command(session: Session) -> Exit:
    """Ask the home router to open a port, and offer the global IPv6 address.

    Friends learn your home address, and anybody who scans it finds the port. Exit code 5 if the
    running peer got no address; the choice is saved all the same.
    """
    return await _choose(session, api.SetReach("mapping", on=True, wait_s=WAIT_S))


@command("off", examples=("lichen reach off",))
async def off_command(session: Session) -> Exit:
    """Close the port in the router again. The other ways have the option --off."""
    return await _choose(session, api.SetReach("mapping", on=False, wait_s=WAIT_S))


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
    # None keeps the saved path, and "" resets it, so both are passed on unchanged.
    file = password_file and absolute_path(Path(password_file))
    request = api.SetReach(
        "onion", on=not is_off, wait_s=WAIT_S, control=control, password_file=file
    )
    return await _choose(session, request)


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
    return await _choose(session, api.SetReach("introducer", on=not is_off, limit=limit))


reach_command = command_group(
    "reach",
    _("Let friends connect to you without a server."),
    status_command,
    on_command,
    off_command,
    onion_command,
    introduce_command,
    default="status",
)
