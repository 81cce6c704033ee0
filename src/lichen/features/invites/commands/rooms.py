"""``rooms``: the rooms that this peer has joined. To run a room, see ``servers``."""

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.commands.rows import list_rows
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.members import member, number_member, text_member
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.invites.commands.invites import NETWORK_EXITS
from lichen.feed.canonical import JsonValue

_room_option = click.option(
    "--room", default="", metavar="ROOM", help=_("Its name, host or id, if you are in several.")
)


@command("list", examples=("lichen rooms list",))
async def list_command(session: Session) -> None:
    """List your rooms. With --json, one per line."""

    def row(room: JsonValue, _names: Names) -> list[str]:
        is_present, aliases = member(room, "presence") == "present", member(room, "aliases")
        role = _("member") if member(room, "is_member") else _("guest")
        return [
            text_member(room, "id")[:9],
            text_member(room, "name"),
            role if is_present else _("not connected"),
            WORDS.number(number_member(room, "attendants")) if is_present else "",
            " ".join(map(str, aliases.values())) if isinstance(aliases, dict) else "",
        ]

    header = [_("ID"), _("ROOM"), _("STATE"), _("OTHERS"), _("ALIASES")]
    empty = _("You are in no room. Next: lichen rooms find")
    await list_rows(session, "rooms.list", header=header, row=row, empty=empty)


@command("find", examples=("lichen rooms find",))
async def find_command(session: Session) -> None:
    """List rooms in which people you follow have published an alias. With --json, one per line."""
    await list_rows(
        session,
        "rooms.find",
        header=[_("PEER"), _("LINK")],
        row=lambda each, names: [names.name(text_member(each, "peer")), text_member(each, "link")],
        empty=_("Nobody you follow has named a room."),
    )
    session.out.info(
        _(
            "lichen join takes an alias, an invite from a member, or the website of an open room. "
            "To run your own on a server: lichen room --help"
        )
    )
    session.out.info(_("Without a room, on the same Wi-Fi: lichen invite friend --local"))


@command("who", examples=("lichen rooms who",), exits=NETWORK_EXITS)
@_room_option
async def who_command(session: Session, room: str) -> None:
    """List who is in a room. With --json, one per line.

    People you follow are connected automatically. For others use lichen join ADDRESS.
    """
    from lichen.features.invites.service import REASONS  # noqa: PLC0415 (slow, and not for --help)

    def row(each: JsonValue, names: Names) -> list[str]:
        reason = WORDS.translate(REASONS[text_member(each, "reason")])
        return [names.name(text_member(each, "peer")), reason, text_member(each, "address")]

    header, empty = [_("PEER"), _("STATE"), _("ADDRESS")], _("Nobody else is here right now.")
    await list_rows(session, "rooms.attendants", room, header=header, row=row, empty=empty)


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
    method = "rooms.revokeAlias" if revoke else "rooms.registerAlias"
    await _ask(session, "alias" if revoke else "link", method, room, name, publish)


@command("sign-in", examples=("lichen rooms sign-in",), exits=NETWORK_EXITS)
@_room_option
async def sign_in_command(session: Session, room: str) -> None:
    """Print a link that signs you in to a room's website. It works once, for two minutes."""
    await _ask(session, "link", "rooms.signIn", room)


@command("sign-out", examples=("lichen rooms sign-out",), exits=NETWORK_EXITS)
@_room_option
async def sign_out_command(session: Session, room: str) -> None:
    """Sign all your browsers out of a room's website."""
    await _ask(session, "room", "rooms.signOut", room)


@command(
    "leave", examples=("lichen rooms leave room.example",), exits=(*DATA_EXITS, Exit.NOT_FOUND)
)
@click.argument("room")
async def leave_command(session: Session, room: str) -> None:
    """Disconnect from a room and forget it. If it is connected, your aliases are revoked."""
    await _ask(session, "room", "rooms.leave", room)


async def _ask(session: Session, shown: str, method: str, *args: JsonValue) -> None:
    answer = await session.call(method, *args)
    session.out.value(answer, text_member(answer, shown))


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
)
