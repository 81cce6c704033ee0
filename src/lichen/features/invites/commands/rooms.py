"""``rooms``: the rooms that this peer has joined. To run a room, see the package ``servers``.

A room is a server that relays connections between peers. Its attendants are the peers that are in
it now. A member can be reached through it, while a guest can only reach others, unless the room is
open to all. An alias is a public link that leads to a member. The commands' docstrings are their
help texts. An empty ``--room`` means the only joined room.

``out.value`` prints the result: all of it with ``--json``, else the given text. ``person`` gives
the feed of a row whose name ``print_rows`` looks up for the cells.
"""

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.invites import api
from lichen.features.invites.commands.invites import NETWORK_EXITS

_room_option = click.option(
    "--room", default="", metavar="ROOM", help=_("Its name, host or id, if you are in several.")
)


@command("list", examples=("lichen rooms list",))
async def list_command(session: Session) -> None:
    """List your rooms. With --json, one per line."""
    await print_rows(
        session,
        api.ListRooms(),
        header=(_("ID"), _("ROOM"), _("STATE"), _("OTHERS"), _("ALIASES")),
        cells=_room_cells,
        empty=_("You are in no room. Next: lichen rooms find"),
    )


def _room_cells(room: api.RoomState, _names: Names) -> tuple[str, ...]:
    # The role and the number of attendants are known only while this peer is in the room.
    is_present = room.presence == "present"
    role = _("member") if room.is_member else _("guest")
    return (
        room.id[:9],  # the start of an id is enough for --room
        room.name,
        role if is_present else _("not connected"),
        WORDS.number(room.attendants) if is_present else "",
        " ".join(room.aliases.values()),
    )


@command("find", examples=("lichen rooms find",))
async def find_command(session: Session) -> None:
    """List rooms in which people you follow have published an alias. With --json, one per line."""
    await print_rows(
        session,
        api.FindRooms(),
        header=(_("PEER"), _("LINK")),
        cells=lambda alias, names: (names.name(alias.peer), alias.link),
        empty=_("Nobody you follow has named a room."),
        person=lambda alias: alias.peer,
    )
    session.out.info(
        _(
            "lichen join takes an alias, an invite from a member, or the website of an open room. "
            "To run your own on a server: lichen room --help"
        )
    )
    session.out.info(_("Without a room, on the same Wi-Fi: lichen invite create --local"))


@command("who", examples=("lichen rooms who",), exits=NETWORK_EXITS)
@_room_option
async def who_command(session: Session, room: str) -> None:
    """List who is in a room. With --json, one per line.

    People you follow are connected automatically. For others use lichen join ADDRESS.
    """
    from lichen.features.invites.service import REASONS  # noqa: PLC0415 (slow, and not for --help)

    def cells(attendant: api.Attendant, names: Names) -> tuple[str, ...]:
        # Why this peer is connected to the attendant, or is not.
        reason = WORDS.translate(REASONS[attendant.reason])
        return names.name(attendant.peer), reason, attendant.address

    await print_rows(
        session,
        api.ListAttendants(room),
        header=(_("PEER"), _("STATE"), _("ADDRESS")),
        cells=cells,
        empty=_("Nobody else is here right now."),
        person=lambda attendant: attendant.peer,
    )


@command(
    "alias",
    examples=("lichen rooms alias anna --publish", "lichen rooms alias anna --revoke"),
    exits=NETWORK_EXITS,
)
@click.argument("name")
@_room_option
@click.option("--publish", is_flag=True, help=_("Also tell your followers, in a public message."))
@click.option("--revoke", is_flag=True, help=_("Give the alias up."))
async def alias_command(
    session: Session, name: str, room: str, publish: bool, revoke: bool
) -> None:
    """Get a public link that leads to you. It also works in Manyverse.

    While you have an alias, anybody you do not block can connect to you through that room.
    """
    if revoke:
        revoked = await session.ask(api.RevokeAlias(room, name))
        session.out.value(revoked, revoked.alias)
    else:
        registered = await session.ask(api.RegisterAlias(room, name, publish))
        session.out.value(registered, registered.link)


@command("sign-in", examples=("lichen rooms sign-in",), exits=NETWORK_EXITS)
@_room_option
async def sign_in_command(session: Session, room: str) -> None:
    """Print a link that signs you in to a room's website. It works once, for two minutes."""
    answer = await session.ask(api.SignInToRoom(room))
    session.out.value(answer, answer.link)


@command("sign-out", examples=("lichen rooms sign-out",), exits=NETWORK_EXITS)
@_room_option
async def sign_out_command(session: Session, room: str) -> None:
    """Sign all your browsers out of a room's website."""
    answer = await session.ask(api.SignOutOfRoom(room))
    session.out.value(answer, answer.room)


@command(
    "leave", examples=("lichen rooms leave room.example",), exits=(*DATA_EXITS, Exit.NOT_FOUND)
)
@click.argument("room")
async def leave_command(session: Session, room: str) -> None:
    """Disconnect from a room and forget it. If it is connected, your aliases are revoked."""
    answer = await session.ask(api.LeaveRoom(room))
    session.out.value(answer, answer.room)


rooms_command = command_group(
    "rooms",
    _("Your rooms: who is there, aliases, sign-in."),
    list_command,
    find_command,
    who_command,
    alias_command,
    sign_in_command,
    sign_out_command,
    leave_command,
    default="list",
    synonyms={"remove": "leave"},
)
