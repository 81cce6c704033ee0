"""``group list`` and ``group show``: groups, invitations, and what members wrote."""

from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.private_groups import find_group, group_label
from lichen.cli.rendering import first_words, indented, local_time
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.node.client import Client

LIMIT_DEFAULT = 10


@command(
    "list",
    examples=("lichen group list", "lichen group list --json | jq -r .name"),
)
@click.option("--declined", is_flag=True, help=_("Also list the invitations that you declined."))
async def list_command(session: Session, declined: bool) -> None:
    """List your private groups and invitations.

    Open invitations come first, then groups with new messages. With --json there is a line for each
    invitation, as groups.invitations gives it, and one for each group, as groups.list does.
    """
    async with session.client() as client:
        invitations = list_member(await client.call("groups.invitations", {"declined": declined}))
        groups = list_member(await client.call("groups.list"))
        names = Names(client)
        await names.learn(
            str(ref)
            for each in (*invitations, *groups)
            for ref in (*list_member(each, "members")[:3], text_member(each, "invitedBy"))
            if ref
        )
        for each in invitations:
            session.out.value(each, _invitation(each, names))
        for each in groups:
            session.out.value(each, _summary(each, names))
        if not groups and not invitations:
            session.out.words(_("You are in no group yet."))
            session.out.words(_("Next: lichen group new NAME"))
        await warn_if_incomplete(session.out, client)


def _invitation(invitation: JsonValue, names: Names) -> str:
    """Return an invitation in two or three lines: who sends it, its words, how to accept it."""
    ref = short_id(text_member(invitation, "id"))
    head = _("{name} invites you to the group {id}").format(
        name=names.name(text_member(invitation, "invitedBy")), id=ref
    )
    said = first_words(text_member(invitation, "text"))
    if member(invitation, "declined"):
        head += "  " + _("declined")
    lines = [said, _("Next: lichen group accept {id}").format(id=ref)]
    return "\n".join([head, *(indented(line) for line in lines if line), ""])


def _summary(group: JsonValue, names: Names) -> str:
    """Return a group in two lines: when, which and how much is new; the last words."""
    last = member(group, "last")
    head = group_label(group, names)
    if last is not None:
        head = f"{local_time(number_member(last, 'timestamp'))}  {head}"
    unread = int(number_member(group, "unread"))
    if member(group, "left"):
        head += "  " + _("left")
    elif unread:
        head += "  " + _("{count} new").format(count=WORDS.number(unread))
    return f"{head}\n{indented(first_words(text_member(last, 'text')))}\n"


@command(
    "show",
    examples=(
        "lichen group show family",
        "lichen group show family %Kwa6Ey       # one thread",
        "lichen group show family --json | jq -r .messages[0].text",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("group", metavar="GROUP")
@click.argument("thread", metavar="[ID]", required=False)
@limit_option(LIMIT_DEFAULT)
@since_option
async def show_command(
    session: Session, since: Since, group: str, thread: str | None, limit: int
) -> int:
    """Show a private group, or one thread of it.

    Shows the members and the newest threads. GROUP is its name, or the beginning of its id. With
    --json there is a line for each thread, as groups.threads gives it, or for each message of the
    one thread, as groups.messages does.

    Code 4: there is no such group, or nothing is written there.
    """
    async with session.client() as client:
        found, names = await find_group(client, group), Names(client)
        request: dict[str, JsonValue] = {"group": text_member(found, "id"), "limit": limit}
        if thread is None:
            await _show_members(session, client, found, names)
            is_empty = await _show_threads(session, client, request, names, since)
        else:
            request["root"] = await resolve_id(client, thread, MESSAGE)
            is_empty = True
            async for message in client.source("groups.messages", request):
                is_empty = False
                await names.learn([text_member(message, "author")])
                if since.holds(number_member(message, "timestamp")):
                    session.out.value(message, _message(message, names, session))
        if is_empty:
            session.out.words(_("Nothing is written there yet."))
        await warn_if_incomplete(session.out, client)
    return Exit.NOT_FOUND if is_empty else Exit.DONE


async def _show_members(session: Session, client: "Client", group: JsonValue, names: Names) -> None:
    members = list_member(await client.call("groups.members", {"group": text_member(group, "id")}))
    refs = [text_member(each, name) for each in members for name in ("id", "invitedBy")]
    await names.learn(filter(None, refs))
    session.out.words(group_label(group, names))
    for each in members:
        line, by = names.name(text_member(each, "id")), text_member(each, "invitedBy")
        if by:
            line += "  " + _("invited by {name}").format(name=names.name(by))
        session.out.words(indented(line))
    session.out.words("")


async def _show_threads(
    session: Session, client: "Client", request: JsonValue, names: Names, since: Since
) -> bool:
    """Show threads, each with its first and its newest messages; tell whether there are none."""
    is_empty = True
    async for thread in client.source("groups.threads", request):
        is_empty = False
        messages = list_member(thread, "messages")
        if since.ms is not None and not since.keep(messages, "timestamp"):
            continue
        await names.learn(text_member(each, "author") for each in messages)
        left_out = int(number_member(thread, "count")) - len(messages)
        parts = [_message(each, names, session) for each in messages]
        if left_out > 0:
            words = WORDS.ngettext("{n} more message", "{n} more messages", left_out)
            ref = short_id(text_member(thread, "root"))
            parts.insert(1, f"{words.format(n=WORDS.number(left_out))}  {ref}\n")
        first, *others = parts or [""]
        session.out.value(thread, "\n".join([first, *map(indented, others)]))
    return is_empty


def _message(message: JsonValue, names: Names, session: Session) -> str:
    head = "  ".join(
        [
            session.out.style(local_time(number_member(message, "timestamp")), "dim"),
            session.out.style(names.name(text_member(message, "author")), "bold"),
            session.out.style(short_id(text_member(message, "key")), "dim"),
        ]
    )
    return f"{head}\n{indented(clean_block(text_member(message, 'text')).strip(chr(10)))}\n"
