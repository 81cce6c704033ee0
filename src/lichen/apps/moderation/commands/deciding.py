"""``mute``, ``unmute`` and ``unblock``."""

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import ANY, FEED, resolve_id
from lichen.cli.session import Session, member
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
word_option = click.option("--word", metavar="TEXT", help=_("A word, phrase or #channel."))


@command(
    "mute",
    examples=(
        'lichen mute @anna --reason "too many photos"',
        "lichen mute %Zk3p --until 7d",
        'lichen mute --word "season finale" --until 2030-01-31',
    ),
    exits=EXITS,
)
@click.argument("what", metavar="[ID]", required=False)
@word_option
@click.option("--reason", metavar="TEXT", help=_("Why; only you can read it."))
@click.option("--until", metavar="END", help=_("The last day, or a span such as 12h, 7d or 2w."))
async def mute_command(session: Session, what: str | None, **options: JsonValue) -> None:
    """Hide a person, the thread of a message, or messages with a word.

    The messages are still fetched and passed on. The mute is an encrypted message to yourself.
    """
    await _mute(session, "moderation.mute", what, options)


@command("unmute", examples=("lichen unmute @anna", "lichen unmute --word finale"), exits=EXITS)
@click.argument("what", metavar="[ID]", required=False)
@word_option
async def unmute_command(session: Session, what: str | None, word: str | None) -> None:
    """End the mute of a person, a thread or a word."""
    await _mute(session, "moderation.unmute", what, {"word": word})


@command("unblock", examples=("lichen unblock @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
async def unblock_command(session: Session, who: str) -> None:
    """End a block. A private one ends privately, and an earlier follow returns."""
    async with session.client() as client:
        answer = await client.call(
            "moderation.unblock", {"id": await resolve_id(client, who, FEED)}
        )
    report_choice(session, answer)


def report_choice(session: Session, answer: JsonValue) -> None:
    """Say whether a decision changed anything."""
    same = _("Nothing to change; nothing was published.")
    session.out.value(answer, _("Your choice is saved.") if member(answer, "changed") else same)


async def _mute(
    session: Session, method: str, what: str | None, options: dict[str, JsonValue]
) -> None:
    if (what is None) == (options["word"] is None):
        raise usage_error(_("Give either an id or --word."))
    async with session.client() as client:
        subject = None if what is None else await resolve_id(client, what, ANY)
        answer = await client.call(method, {**options, "id": subject})
    report_choice(session, answer)
