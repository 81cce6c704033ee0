
from pathlib import Path

import click

from lichen.cli.command import OPENS_DATA, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.publishing import read_stdin
from lichen.cli.session import Session, text_member
from lichen.cli.words import WORDS, _
from lichen.feed.invites import Flaw, FriendLink, SignIn, parse_invite, text_of_file
from lichen.feed.pasted import PASTED_CHARACTERS_MAX
from lichen.text.lines import clean_line

ASKS_OTHERS = (*OPENS_DATA, Exit.NOT_FOUND, Exit.UNREACHABLE)


@command(
    "join",
    examples=(
        "lichen join 'https://room.example/join?invite=CODE'",
        "lichen join https://anna.room.example",
        "lichen join invite.txt",
        "wl-paste | lichen join -",
    ),
    exits=(*ASKS_OTHERS, Exit.INVALID),
)
@click.argument("words", metavar="TEXT|FILE|-", nargs=-1, required=True)
@click.option("--sign-in", is_flag=True, help=_("Allow a link that signs in to a room's website."))
async def join_command(session: Session, words: tuple[str, ...], sign_in: bool) -> None:
    """Use a friend link, an invite to a room or a pub, an alias, or an address.

    Quotes, line breaks and other words around it do no harm. With a friend link or the invite of a
    pub you follow each other, which is public. The peer must be running.
    """
    from lichen.node.meeting.joining import outcome  # noqa: PLC0415 (slow, and not for --help)

    text = _read(" ".join(words))
    invite = parse_invite(text)
    if isinstance(invite, SignIn) and not sign_in:
        raise usage_error(
            _("This link signs a browser in to a room's website, in your name."),
            _("If you copied it from your own browser, add --sign-in."),
        )
    if isinstance(invite, FriendLink) and invite.note:
        session.out.words(_("Note: {note}").format(note=clean_line(invite.note, 600)))
    session.out.words(_("Connecting…"))
    async with session.client() as client:
        answer = await client.call("lichen.join", text)
        peer, names = text_member(answer, "peer"), Names(client)
        await names.learn([peer])
    name = clean_line(text_member(answer, "name"), 80) or names.name(peer)
    session.out.value(answer, peer)
    session.out.words(WORDS.tell(outcome(text_member(answer, "kind"), name)))


def _read(given: str) -> str:
    if given == "-":
        return read_stdin(None, is_secret=True)[:PASTED_CHARACTERS_MAX]
    try:
        with Path(given).open("rb") as file:
            return text_of_file(file.read(4 * PASTED_CHARACTERS_MAX))
    except OSError as error:
        is_file = given.lower().endswith(".txt") or isinstance(error, PermissionError)
        if is_file and parse_invite(given) is Flaw.UNKNOWN:
            words = _("Cannot read {file}: {reason}.").format(file=given, reason=error.strerror)
            raise usage_error(words, _("Check the name of the file, or paste its text.")) from error
    return given
