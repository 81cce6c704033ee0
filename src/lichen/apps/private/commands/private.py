"""The ``private`` command, which lists and shows conversations.

It sends the requests of ``api.py`` to the peer. ``session.out.value`` prints a text, or with
``--json`` the value itself, and ``session.out.info`` adds remarks for people. The command's
docstring is its translated help.
"""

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
            is_found = await _show_one(session, client, api.ReadConversation(feeds, limit), since)
        else:
            is_found = await _show_all(session, client, limit, since)
        if is_found and is_marking:
            await api.MarkRead(feeds or None).call(client)
        await warn_if_incomplete(session.out, client)
    return Exit.DONE if is_found else Exit.NOT_FOUND


async def _show_all(session: Session, client: "Client", limit: int, since: Since) -> bool:
    """Print the list of conversations. Return True, since an empty list is no error."""
    # Unread conversations come first even if they are old. With --since they could use up the
    # limit, so more are fetched.
    fetch_limit = limit if since.ms is None else max(limit, LIMIT_MAX)
    listed = await api.ListConversations(fetch_limit).call(client)
    listed = [
        conversation for conversation in listed if since.includes(_written_ms(conversation.last))
    ][:limit]
    # Given any private message, ``Names`` prefers the names given in the owner's circles.
    names = Names(
        client, next((conversation.last.key for conversation in listed if conversation.last), None)
    )
    await names.learn(feed for conversation in listed for feed in conversation.people)
    for conversation in listed:
        session.out.value(conversation, _format_summary(conversation, names))
    if not listed:
        session.out.info(since.if_empty(_("You have no private conversations yet.")))
        session.out.info(_("Next: lichen post --to NAME TEXT"))
    return True


async def _show_one(
    session: Session, client: "Client", request: api.ReadConversation, since: Since
) -> bool:
    """Print a conversation, and return whether it has messages, even if --since omits them all."""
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
    # The last message is from or to an identity from which the owner has moved.
    elif message.earlier:
        out.info(_("You write here as your new identity. They may not know it yet."))
    return message is not None


def _format_summary(conversation: api.ConversationSummary, names: Names) -> str:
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
    """Return the time that a message claims, or its time of receipt if that is implausible."""
    return believable_ms(message.timestamp, message.received) if message else 0
