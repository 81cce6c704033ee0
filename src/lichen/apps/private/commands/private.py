"""The ``private`` command, which lists and shows conversations."""

from typing import TYPE_CHECKING

import click

from lichen.appkit.commands.chat import post_text, render_post, text_preview
from lichen.appkit.private_requests import LIMIT_DEFAULT, LIMIT_MAX
from lichen.apps.private import api
from lichen.feed.message import FeedId
from lichen.sdk import DecryptedPost, believable_ms
from lichen.sdk.cli import (
    DATA_EXITS,
    PERSON,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command,
    indented,
    limit_option,
    local_time,
    resolve_id,
    since_option,
    warn_if_incomplete,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client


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

    Requests come last: what people you do not follow have written, until you reply.

    Your own messages are marked as waiting, on their way (another peer has them) or delivered.

    With --json there is a line for each conversation, as private.conversations gives it, or for
    each message, as private.messages does. Code 4: this conversation has no messages.
    """
    async with session.client() as client:
        feeds = [FeedId(await resolve_id(client, who, PERSON)) for who in people]
        if feeds:
            found = await _show_one(session, client, api.ReadConversation(feeds, limit), since)
        else:
            found = await _show_all(session, client, limit, since)
        if found and is_marking:
            await api.MarkRead(feeds or None).call(client)
        await warn_if_incomplete(session.out, client)
    return Exit.DONE if found else Exit.NOT_FOUND


async def _show_all(session: Session, client: "Client", limit: int, since: Since) -> bool:
    most = limit if since.ms is None else max(limit, LIMIT_MAX)  # old unread ones come first
    listed = await api.ListConversations(most).call(client)
    listed = [each for each in listed if since.includes(_written_ms(each.last))][:limit]
    # Every conversation shows the same names, so any of their messages selects them.
    names = Names(client, next((each.last.key for each in listed if each.last), None))
    await names.learn(ref for each in listed for ref in each.people)
    for each in listed:
        session.out.value(each, _summary(each, names))
    if not listed:
        session.out.info(since.if_empty(_("You have no private conversations yet.")))
        session.out.info(_("Next: lichen post --to NAME TEXT"))
    return True


async def _show_one(
    session: Session, client: "Client", request: api.ReadConversation, since: Since
) -> bool:
    out = session.out
    names = None
    message = None
    async for message in request.stream(client):
        if not since.includes(_written_ms(message)):
            continue
        names = names or Names(client, message.key)
        out.value(message, await render_post(message, names, out))
    if message is None:
        out.info(_("This conversation has no messages."))
    elif message.earlier:
        out.info(_("You write here as your new identity. They may not know it yet."))
    return message is not None


def _summary(conversation: api.ConversationSummary, names: Names) -> str:
    """Format a conversation: time, people and unread count, then the start of its last message."""
    people = ", ".join(map(names.name, conversation.people))
    last = conversation.last
    head = f"{local_time(_written_ms(last))}  {people}" if last else people
    if conversation.is_request:
        head += "  " + _("request")
    elif conversation.unread:
        head += "  " + _("{count} new").format(count=WORDS.number(conversation.unread))
    return f"{head}\n{indented(text_preview(post_text(last) if last else ''))}\n"


def _written_ms(message: DecryptedPost | None) -> float:
    return believable_ms(message.timestamp, message.received) if message else 0
