"""``join`` and ``invite``: use invites, and create, list and revoke friend links."""

import shutil
import sys
from pathlib import Path

import click

from lichen.cli.command import OPENS_DATA, command, section
from lichen.cli.commands.meeting.joining import ASKS_OTHERS
from lichen.cli.commands.rows import list_rows
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.session import Session, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.meeting.qr import qr_lines, qr_svg

_FILE = click.Path(dir_okay=False, writable=True, path_type=Path)
_STATES = {
    "open": _("open until {time}"),
    "used": _("used by {name}"),
    "revoked": _("revoked"),
    "expired": _("expired"),
}


@command(
    "friend",
    examples=(
        "lichen invite friend --note 'Photos of the trip are here'",
        "lichen invite friend --local --qr",
        "lichen invite friend --file invite.txt --svg invite.svg",
    ),
    exits=ASKS_OTHERS,
)
@click.option("--name", help=_("Your name in the link; by default that of your profile."))
@click.option("--note", default="", help=_("A few words for your friend."))
@click.option("--days", type=int, default=7, show_default=True, help=_("Days until it expires."))
@click.option("--room", default="", metavar="ROOM", help=_("Meet in this room."))
@click.option("--local", is_flag=True, help=_("Meet on the local network."))
@click.option("--address", default="", metavar="HOST:PORT", help=_("Meet at your public address."))
@click.option("--qr", is_flag=True, help=_("Also print a QR code."))
@click.option("--svg", type=_FILE, help=_("Write the QR code to this file."))
@click.option("--file", type=_FILE, help=_("Write the link to this file."))
async def friend_command(
    session: Session, qr: bool, svg: Path | None, file: Path | None, **options: JsonValue
) -> None:
    """Make a link with which a friend connects to you. You then follow each other.

    The link works once, and only while both peers are running. Whoever has it can use it, so send
    it privately. Manyverse cannot use it: send the link of lichen rooms alias instead.
    """
    answer = await session.call("invite.friend", options)
    link, out = text_member(answer, "link"), session.out
    if qr and not out.is_json:
        lines = qr_lines(link)
        out.raw("\n".join([*lines, ""]).encode())
        if sys.stdout.isatty() and 2 * len(lines) - 1 > shutil.get_terminal_size().columns:
            out.words(_("The terminal is too narrow for this QR code. Widen it, or use --svg."))
    out.value(answer, link)
    if svg is not None:
        _write(svg, qr_svg(link))
    if file is not None:
        _write(file, link)
    words = _("Send this to one friend, for lichen join or the Network page. It expires {time}.")
    out.words(words.format(time=WORDS.moment(number_member(answer, "expires_s"))))


def _write(file: Path, text: str) -> None:
    try:
        file.touch(0o600)
        file.write_text(f"{text}\n", "utf-8")
    except OSError as error:
        words = _("Cannot write {file}: {reason}.").format(file=file, reason=error.strerror)
        raise ApiError(Exit.FAILED.slug, words, _("The link above works all the same.")) from error


@command("list", examples=("lichen invite list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List your friend links and what became of them. With --json, one per line."""

    def row(link: JsonValue, names: Names) -> list[str]:
        state = _STATES[text_member(link, "state")].format(
            time=WORDS.moment(number_member(link, "expires_s")),
            name=names.name(text_member(link, "used_by")),
        )
        return [text_member(link, "id")[:9], state, text_member(link, "note")]

    header = [_("ID"), _("STATE"), _("NOTE")]
    empty = _("No links yet. Make one: lichen invite friend")
    await list_rows(
        session,
        "invite.list",
        header=header,
        row=row,
        empty=since.if_empty(empty),
        who="used_by",
        is_shown=lambda link: since.holds(1000 * number_member(link, "created_s")),
    )


@command("revoke", examples=("lichen invite revoke @8UlX9W",), exits=(*OPENS_DATA, Exit.NOT_FOUND))
@click.argument("link", metavar="ID")
async def revoke_command(session: Session, link: str) -> None:
    """Make a friend link useless. This does not unfollow somebody who has used it."""
    answer = await session.call("invite.revoke", link)
    session.out.value(answer, text_member(answer, "id"))


invite_command = section(
    "invite", _("Invite a friend with a link."), friend_command, list_command, revoke_command
)
