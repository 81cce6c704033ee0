"""``join`` and ``invite``: use invites, and create and confirm friend links.

A friend link makes two people follow each other. Its long form (``ssb:``) works at once. Its short
form (``https``) is stored in a room, a relay server, and its maker confirms whoever uses it by a
six-digit number. A link can also lead into a circle. A poster is a reusable link that only asks to
join a circle, and follows nobody. A pub is a server that follows its members and stores their
feeds.

Following, joining a circle and signing in act in the owner's name. So a circle link is explained
first, and a sign-in link needs a flag. The running peer does the work, through the requests of
``invites/api.py``. The commands' docstrings are their help texts.

``out.value`` prints the result for scripts: all of it with ``--json``, else the given text.
``out.info`` and ``out.warning`` go to standard error. ``--quiet`` hides the first, and ``--json``
both. Without a terminal, ``out.confirm`` answers no. Texts from links are untrusted, and
``clean_line`` makes one safe line of them. A circle's steward is the member who admits people.
"""

import shutil
import sys
from pathlib import Path

import click
import msgspec

from lichen.cli.command import DATA_EXITS, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.publishing import read_stdin
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.features.invites import api
from lichen.feed.invites import (
    Flaw,
    FriendLink,
    LinkedCircle,
    PubInvite,
    SignIn,
    parse_invite,
    text_of_file,
)
from lichen.feed.message import FeedId
from lichen.feed.pasted import PASTED_CHARACTERS_MAX
from lichen.feed.short_links import ShortLink
from lichen.node.errors import ApiError, refuse_reserved_name
from lichen.text.lines import clean_line

NETWORK_EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
_FILE = click.Path(dir_okay=False, writable=True, path_type=Path)
qr_option = click.option("--qr", is_flag=True, help=_("Also print a QR code."))
svg_option = click.option(
    "--svg", type=_FILE, help=_("Write the QR code to this file, replacing its content.")
)
_LINK_STATES = {
    "open": _("open until {time}"),
    "used": _("used by {name}"),
    "revoked": _("revoked"),
    "expired": _("expired"),
}
_REQUEST_STATES = {
    "asks": _("if your friend tells you this number: lichen invite confirm {code}"),
    "waiting": _("tell your friend this number"),
    "confirmed": _("confirmed"),
    "refused": _("not confirmed; ask for a new link"),
}
"""By ``RequestRow.state``. "asks" is a request to the owner; the others are the owner's own."""


@command(
    "join",
    examples=(
        "lichen join 'https://room.example/join?invite=CODE'",
        "lichen join 'https://room.example/join/me#SECRET'",
        "lichen join 'room.example/join/me#SECRET' --name Bea --place 12",
        "lichen join mill.example.org/join/SECRET --name Bea",
        "lichen join https://anna.room.example",
        "lichen join invite.txt",
        "wl-paste | lichen join -",
    ),
    exits=(*NETWORK_EXITS, Exit.INVALID),
)
@click.argument("words", metavar="TEXT|FILE|-", nargs=-1, required=True)
@click.option("--sign-in", is_flag=True, help=_("Allow a link that signs in to a room's website."))
@click.option("--yes", is_flag=True, help=_("Accept a link to a circle without being asked."))
@click.option(
    "--name", default="", help=_("With a poster: your name; by default that of your profile.")
)
@click.option("--note", default="", help=_("With a poster: a few words for the steward."))
@click.option(
    "--place", default="", help=_("With a poster: your house number, which the circle sees.")
)
@click.option(
    "--was-here", is_flag=True, help=_("With a poster: you were a member with another identity.")
)
@click.option(
    "--moved-out", is_flag=True, help=_("With a site: you have chosen “Change host” at your host.")
)
async def join_command(
    session: Session,
    words: tuple[str, ...],
    *,
    sign_in: bool,
    yes: bool,
    name: str,
    note: str,
    place: str,
    was_here: bool,
    moved_out: bool,
) -> None:
    """Use a friend link, an invite to a room or a pub, an alias, or an address.

    Quotes, line breaks and other words around it do no harm. With a friend link or the invite of a
    pub you follow each other, which is public. The peer must be running.

    For a friend link that begins with https, a number is printed. Tell it to your friend, who
    confirms it; you follow each other after that.

    The link on a poster asks to join its circle, and follows nobody.
    """
    from lichen.features.invites.join import notice_kind, outcome  # noqa: PLC0415 (slow)

    # An invite that was pasted without quotes can arrive as several arguments.
    text = _read_invite_text(" ".join(words))
    invite = parse_invite(text)
    if isinstance(invite, SignIn) and not sign_in:
        raise usage_error(
            _("This link signs a browser in to a room's website, in your name."),
            _("If you copied it from your own browser, add --sign-in."),
        )
    # A host runs the peers of other people, and its site refuses an identity that it believes a
    # host still runs. This says that the owner has left that host.
    if moved_out:
        await session.ask(api.NoteMovedOut())
    circle = None
    is_friend_link = isinstance(invite, FriendLink | ShortLink)
    # The preview reads the link without using it up.
    if is_friend_link and (link := await session.ask(api.PreviewLink(text))):
        is_poster = link.poster_expires_s is not msgspec.UNSET
        if link.circle and is_poster:
            request = api.AskToJoin(link=text, name=name, note=note, place=place, was_here=was_here)
            await _ask_to_join(session, request, link, is_sure=yes)
            return
        if link.note:
            session.out.info(_("Note: {note}").format(note=clean_line(link.note, 600)))
        if circle := link.circle:
            await _confirm_circle(session, circle, link.peer, is_sure=yes)
    session.out.info(_("Connecting…"))
    async with session.client() as client:
        # Without ``joins_circle``, which states the user's consent, a circle link is a friend link.
        joined = await api.Join(text, joins_circle=circle is not None).call(client)
        names = Names(client)
        await names.learn([joined.peer])
    peer_name = clean_line(joined.name, 80) or names.name(joined.peer)
    code = "" if joined.code is msgspec.UNSET else joined.code
    session.out.value(joined, code or joined.peer)
    kind = notice_kind(invite, joined)
    session.out.info(WORDS.translate(outcome(kind, peer_name)))
    if code:
        message = _("Tell your friend the number {code}. To see the answer: lichen invite requests")
        session.out.info(message.format(code=code))
    elif circle:
        session.out.info(_("Lichen asks to join the circle as soon as it arrives here."))
    # The next two cases have published no follow, since that is public and the user's choice:
    # the web invite of a pub, and a code in a pub's format that has led to a room.
    elif kind == "pub-link":
        session.out.info(f"lichen follow {joined.peer}")
    elif joined.kind == "room" and isinstance(invite, PubInvite):
        session.out.info(_("Some rooms also write and store messages. Follow one to get them."))
        session.out.info(f"lichen follow {joined.peer}")


async def _ask_to_join(
    session: Session, request: api.AskToJoin, link: api.LinkPreview, *, is_sure: bool
) -> None:
    """Use the link of a poster. Raises ApiError unless the user agrees to a public circle.

    ``is_sure`` is ``--yes``. A circle without a ``group`` is public.
    """
    from lichen.node.invites.pending_circles import STATES  # noqa: PLC0415 (slow, and not for --help)

    out = session.out
    if link.circle and not link.circle.group and not is_sure:
        out.warning(_("Everybody can see who is in this circle, and what they write."))
        if not out.confirm(_("Ask to join?")):
            hint = _("To join without being asked, add: --yes")
            raise ApiError(Exit.REFUSED.slug, _("The link was not used."), hint)
    application = await session.ask(request)
    # With --json, ``join`` prints a ``Joined`` for every kind of invite.
    out.value(api.Joined("waiting", link.peer, link.name, application.code), application.code)
    out.info(f"{clean_line(application.title, 80)}: {WORDS.translate(STATES[application.state])}")
    if application.state != "joined":
        out.info(_("Next: {command}").format(command="lichen poster waiting"))


async def _confirm_circle(
    session: Session, circle: LinkedCircle, inviter: FeedId, *, is_sure: bool
) -> None:
    """Say what a circle link does. Raises ApiError unless the user agrees, or gave ``--yes``."""
    out = session.out
    followed = circle.feeds_to_follow(inviter)
    async with session.client() as client:
        names = Names(client)
        await names.learn(followed)
    circle_text = (
        _("This link leads into the private circle “{circle}”.")
        if circle.group
        else _("This link leads into the public circle “{circle}”.")
    )
    follows_text = _("You will follow {names}. Everybody can see that.")
    # Somebody who is asked must see what they agree to, even with ``--quiet``.
    tell = out.info if is_sure else out.warning
    tell(circle_text.format(circle=clean_line(circle.name, 80)))
    tell(follows_text.format(names=", ".join(map(names.name, followed))))
    if not (is_sure or out.confirm(_("Follow and join?"))):
        hint = _("To follow and join without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("The link was not used."), hint)


def _read_invite_text(argument: str) -> str:
    """Return the text of standard input for "-", of the named file, or else the argument itself."""
    if argument == "-":
        # ``is_secret``: the text is not echoed if the command is refused.
        return read_stdin(None, is_secret=True)[:PASTED_CHARACTERS_MAX]
    try:
        with Path(argument).open("rb") as file:
            # A character takes up to four bytes.
            return text_of_file(file.read(4 * PASTED_CHARACTERS_MAX))
    except OSError as error:
        # Usually the argument is the invite itself. Report the error only if it seems to name a
        # file, and holds no invite.
        is_file = argument.lower().endswith(".txt") or isinstance(error, PermissionError)
        if is_file and parse_invite(argument) is Flaw.UNKNOWN:
            message = _("Cannot read {file}: {reason}.").format(
                file=argument, reason=error.strerror
            )
            raise usage_error(
                message, _("Check the name of the file, or paste its text.")
            ) from error
    return argument


@command(
    "create",
    examples=(
        "lichen invite create --note 'Photos of the trip are here'",
        "lichen invite create --local --qr",
        "lichen invite create --circle 'Mill Lane' --share-history",
        "lichen invite create --file invite.txt --svg invite.svg",
    ),
    exits=NETWORK_EXITS,
)
@click.option("--name", help=_("Your name in the link; by default that of your profile."))
@click.option("--note", default="", help=_("A few words for your friend."))
@click.option("--days", type=int, default=7, show_default=True, help=_("Days until it expires."))
@click.option("--room", default="", metavar="ROOM", help=_("Meet in this room."))
@click.option("--local", is_flag=True, help=_("Meet on the local network."))
@click.option("--direct", is_flag=True, help=_("Meet without a room; see lichen reach."))
@click.option("--address", default="", metavar="HOST:PORT", help=_("Meet at your public address."))
@click.option(
    "--circle", default="", metavar="CIRCLE", help=_("Also invite your friend into this circle.")
)
@click.option(
    "--share-history",
    is_flag=True,
    help=_("Let your friend read everything that was ever written in a private circle."),
)
@click.option(
    "--long", is_flag=True, help=_("Give the ssb: link, which needs no confirmation by you.")
)
@qr_option
@svg_option
@click.option("--file", type=_FILE, help=_("Write the link to this file, replacing its content."))
async def create_command(
    session: Session,
    *,
    name: str | None,
    note: str,
    days: int,
    room: str,
    local: bool,
    direct: bool,
    address: str,
    circle: str,
    share_history: bool,
    long: bool,
    qr: bool,
    svg: Path | None,
    file: Path | None,
) -> None:
    """Make a link with which a friend connects to you. You then follow each other.

    The link works once, and only while both peers are running. Whoever has it can use it, so send
    it privately. Manyverse cannot use it: send the link of lichen rooms alias instead.

    Through a Lichen room it is a short https link, whose page explains Lichen. You confirm whoever
    uses it, with lichen invite confirm.

    After lichen reach, the ssb: link contains the addresses of this computer, and needs no room.
    """
    from lichen.node.invites.errors import prerequisite_note  # noqa: PLC0415 (slow, and not for --help)

    request = api.InviteFriend(
        name=name,
        note=note,
        days=days,
        room=room,
        address=address,
        local=local,
        direct=direct,
        circle=circle,
        share_history=share_history,
    )
    created = await session.ask(request)
    short = "" if long else created.short_link  # also empty if no room has stored the link
    link = short or created.link
    out = session.out
    print_link(session, created, link, qr=qr, svg=svg)
    if file is not None:
        _write_file(session, file, link)
    message = _("Send this to one friend, for lichen join or the Network page. It expires {time}.")
    out.info(message.format(time=WORDS.moment(created.expires_s)))
    if short:
        out.info(_("When your friend has used it, confirm them: lichen invite requests"))
    # Say so if the link works only through Tor, or through a tunnel on a common friend's computer.
    elif isinstance(parsed := parse_invite(link), FriendLink) and (
        needs := prerequisite_note(parsed)
    ):
        out.info(WORDS.translate(needs))


def print_link(
    session: Session, result: msgspec.Struct, link: str, *, qr: bool, svg: Path | None
) -> None:
    """Print the link of a result, with its QR code if that is asked for."""
    from lichen.features.invites.qr import qr_lines, qr_svg  # noqa: PLC0415 (slow, and not for --help)

    out = session.out
    if qr and not out.is_json:  # the drawing would spoil the JSON
        lines = qr_lines(link)
        out.raw("\n".join([*lines, ""]).encode())
        # Each line draws two rows of the square code, whose side is odd.
        if sys.stdout.isatty() and 2 * len(lines) - 1 > shutil.get_terminal_size().columns:
            out.info(_("The terminal is too narrow for this QR code. Widen it, or use --svg."))
    out.value(result, link)
    if svg is not None:
        _write_file(session, svg, qr_svg(link))


def _write_file(session: Session, file: Path, text: str) -> None:
    """Write a link or QR code to a file. Raises ApiError.

    Scripts rely on an existing file being replaced, so that is only reported.
    """
    refuse_reserved_name(file)  # such as NUL on Windows
    try:
        is_replaced = file.is_file() and file.stat().st_size > 0
        file.touch(0o600)  # a new file is private, since whoever has the link can use it
        file.write_text(f"{text}\n", "utf-8")
    except OSError as error:
        message = _("Cannot write {file}: {reason}.").format(file=file, reason=error.strerror)
        raise ApiError(
            Exit.FAILED.slug, message, _("The link above works all the same.")
        ) from error
    if is_replaced:
        session.out.info(_("{file} existed, and was replaced.").format(file=file))


@command("list", examples=("lichen invite list",))
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List your friend links and what became of them. With --json, one per line."""
    await print_rows(
        session,
        api.ListLinks(),
        header=(_("ID"), _("STATE"), _("NOTE")),
        cells=_link_cells,
        empty=since.if_empty(_("No links yet. Make one: lichen invite create")),
        person=lambda link: link.used_by,
        is_shown=lambda link: since.includes(1000 * link.created_s),
    )


def _link_cells(link: api.FriendLinkRow, names: Names) -> tuple[str, ...]:
    state = _LINK_STATES[link.state].format(
        time=WORDS.moment(link.expires_s), name=names.name(link.used_by or "")
    )
    # The start of an id is enough for ``invite remove``.
    return link.id[:9], state, link.note


@command("remove", examples=("lichen invite remove @8UlX9W",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@click.argument("link", metavar="ID")
async def remove_command(session: Session, link: str) -> None:
    """Make a friend link useless. This does not unfollow somebody who has used it."""
    revoked = await session.ask(api.RevokeLink(link))
    session.out.value(revoked, revoked.id)


@command("requests", examples=("lichen invite requests",))
async def requests_command(session: Session) -> None:
    """List who waits for your confirmation, and whose you wait for. With --json, one per line.

    Anybody can claim any name. Ask your friend for the number, and confirm only that one.
    """
    await print_rows(
        session,
        api.ListRequests(),
        header=(_("NUMBER"), _("NAME"), _("SINCE"), _("STATE")),
        cells=_request_cells,
        empty=_("Nobody is waiting."),
        person=lambda request: request.peer,
    )


def _request_cells(request: api.RequestRow, names: Names) -> tuple[str, ...]:
    name = request.name or names.name(request.peer)
    state = _REQUEST_STATES[request.state].format(code=request.code)
    return request.code, name, WORDS.moment(request.asked_s), state


_number = click.argument("number", nargs=-1, required=True)  # so that "123 456" needs no quotes


@command(
    "confirm", examples=("lichen invite confirm 123-456",), exits=(*DATA_EXITS, Exit.NOT_FOUND)
)
@_number
async def confirm_command(session: Session, number: tuple[str, ...]) -> None:
    """Confirm and follow the person who has used your link, by the number that they tell you."""
    confirmed = await session.ask(api.Confirm("".join(number)))
    session.out.value(confirmed, confirmed.peer)
    message = _("You follow {name}. They follow you as soon as you are both online.")
    session.out.info(message.format(name=confirmed.name or confirmed.peer))


@command("refuse", examples=("lichen invite refuse 123-456",), exits=(*DATA_EXITS, Exit.NOT_FOUND))
@_number
async def refuse_command(session: Session, number: tuple[str, ...]) -> None:
    """Refuse a request; your friend can still use the link. Your own number stops your wait."""
    refused = await session.ask(api.Refuse("".join(number)))
    session.out.value(refused, refused.peer)


invite_command = command_group(
    "invite",
    _("Invite a friend with a link."),
    create_command,
    list_command,
    remove_command,
    requests_command,
    confirm_command,
    refuse_command,
    synonyms={"delete": "remove"},
)
