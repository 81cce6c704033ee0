"""``private``: conversations that only the people in them can read."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, PAGE_MAX, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.rendering import first_words, indented, local_time
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.people.rules import believable_ms

if TYPE_CHECKING:
    from lichen.node.client import Client

LIMIT_DEFAULT = 30


@command(
    "private",
    examples=(
        "lichen private",
        "lichen private anna",
        "lichen private anna bert --limit 100      # the conversation with both",
        "lichen private --mark-read                # all conversations",
        "lichen private --json | jq -r .last.text",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("people", metavar="[NAME]...", nargs=-1)
@limit_option(LIMIT_DEFAULT)
@click.option(
    "--mark-read",
    "is_marking",
    is_flag=True,
    help=_("Count what is new there as read, also in the web app."),
)
@since_option
async def private_command(
    session: Session, since: Since, people: tuple[str, ...], limit: int, is_marking: bool
) -> int:
    """List private conversations, or show the one with these people.

    Unread conversations come first. A conversation is with exactly the people who can read it:
    "anna" and "anna bert" are two; the one with your own id holds notes to yourself. Write with:
    lichen post --to NAME TEXT

    With --json there is a line for each conversation, as private.conversations gives it, or for
    each message, as private.messages does. Code 4: this conversation has no messages.
    """
    async with session.client() as client:
        if people:
            found = await _show_one(session, client, people, limit, since)
        else:
            found = await _show_all(session, client, limit, since)
        if found and is_marking:
            feeds: list[JsonValue] = [await resolve_id(client, who, FEED) for who in people]
            await client.call("private.markRead", {"people": feeds} if feeds else {})
        await warn_if_incomplete(session.out, client)
    return Exit.DONE if found else Exit.NOT_FOUND


async def _show_all(session: Session, client: "Client", limit: int, since: Since) -> bool:
    most = limit if since.ms is None else max(limit, PAGE_MAX)  # old unread ones come first
    listed = list_member(await client.call("private.conversations", {"limit": most}))
    listed = [each for each in listed if since.holds(_written_ms(member(each, "last")))][:limit]
    names = Names(client)
    await names.learn(ref for each in listed for ref in _refs(each))
    for each in listed:
        session.out.value(each, _summary(each, names))
    if not listed:
        session.out.words(since.if_empty(_("You have no private conversations yet.")))
        session.out.words(_("Next: lichen post --to NAME TEXT"))
    return True


async def _show_one(
    session: Session, client: "Client", people: Sequence[str], limit: int, since: Since
) -> bool:
    feeds: list[JsonValue] = [await resolve_id(client, who, FEED) for who in people]
    request: JsonValue = {"people": feeds, "limit": limit}
    names, is_empty = Names(client), True
    async for message in client.source("private.messages", request):
        is_empty = False
        if not since.holds(_written_ms(message)):
            continue
        author = text_member(message, "author")
        await names.learn([author])
        head = "  ".join(
            [
                session.out.style(_written(message), "dim"),
                session.out.style(names.name(author), "bold"),
                session.out.style(short_id(text_member(message, "key")), "dim"),
            ]
        )
        text = indented(clean_block(text_member(message, "text")).strip("\n"))
        session.out.value(message, f"{head}\n{text}\n")
    if is_empty:
        session.out.words(_("This conversation has no messages."))
    return not is_empty


def _refs(conversation: JsonValue) -> list[str]:
    return [str(each) for each in list_member(conversation, "people")]


def _summary(conversation: JsonValue, names: Names) -> str:
    """Return a conversation in two lines: when, with whom and how much is new; the last words."""
    people = ", ".join(map(names.name, _refs(conversation)))
    last = member(conversation, "last")
    head = people if last is None else f"{_written(last)}  {people}"
    unread = int(number_member(conversation, "unread"))
    if unread:
        head += "  " + _("{count} new").format(count=WORDS.number(unread))
    return f"{head}\n{indented(first_words(text_member(last, 'text')))}\n"


def _written(message: JsonValue) -> str:
    return local_time(_written_ms(message))


def _written_ms(message: JsonValue) -> float:
    claimed_ms, received_ms = (number_member(message, each) for each in ("timestamp", "received"))
    return believable_ms(claimed_ms, received_ms)
