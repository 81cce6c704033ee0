"""``group``: the commands of private groups under one word."""

from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.again import giving_back
from lichen.cli.command import OPENS_DATA, command, limit_option, section, usage_error
from lichen.cli.exits import Exit
from lichen.cli.folding import tell_missing
from lichen.cli.ids import FEED, MESSAGE, Names, resolve
from lichen.cli.naming import mention_option
from lichen.cli.private_groups import called, find_group, find_invitation, write_to_group
from lichen.cli.publishing import (
    attach_option,
    check_files,
    describe_option,
    dry_run_option,
    encoding_option,
    read_stdin,
)
from lichen.cli.rendering import first_words, indented, local_time
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.node.client import Client

LIMIT_DEFAULT = 10
CHANGES = (*OPENS_DATA, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE)

text_option = click.option(
    "--text", metavar="TEXT", default="", help=_("A few words for those whom you invite.")
)


@command(
    "new",
    examples=(
        "lichen group new Family",
        'lichen group new Family --invite anna --invite bert --text "Welcome"',
    ),
    exits=CHANGES,
)
@click.argument("name", metavar="NAME")
@click.option(
    "--invite",
    "people",
    metavar="NAME",
    multiple=True,
    help=_("Whom to invite at once. Repeat it for up to 15 people."),
)
@text_option
async def new_command(session: Session, name: str, people: tuple[str, ...], text: str) -> None:
    """Start a private group, and invite people now or later.

    Only its members can read what is written there, and who they are. Prints the id of the group.
    With --json it is given as groups.list does.
    """
    async with session.client() as client:
        feeds = await _feeds(client, people)
        request: JsonValue = {"name": name, "people": feeds, "text": text}
        group = await client.call("groups.create", request)
        session.out.value(group, text_member(group, "id"))
        await _tell_members(session, client, group)
    session.out.words(_("Next: lichen group write GROUP TEXT"))


@command(
    "invite",
    examples=("lichen group invite family anna bert",),
    exits=CHANGES,
)
@click.argument("group", metavar="GROUP")
@click.argument("people", metavar="NAME...", nargs=-1, required=True)
@text_option
async def invite_command(session: Session, group: str, people: tuple[str, ...], text: str) -> None:
    """Invite people to a private group.

    They will be able to read everything in it, from the beginning; that cannot be taken back. With
    --json there is a line for each member, as groups.members gives it.
    """
    async with session.client() as client:
        found = await find_group(client, group)
        ref, feeds = text_member(found, "id"), await _feeds(client, people)
        request: JsonValue = {"group": ref, "people": feeds, "text": text}
        members = list_member(await client.call("groups.invite", request))
        names = Names(client)
        await names.learn(text_member(each, "id") for each in members)
        for each in members:
            session.out.value(each, names.name(text_member(each, "id")))


@command("accept", examples=("lichen group accept family",), exits=CHANGES)
@click.argument("group", metavar="GROUP")
async def accept_command(session: Session, group: str) -> None:
    """Accept an invitation to a private group.

    From then on Lichen fetches and keeps the messages of all its members. GROUP is the beginning of
    its id, or its name if the invitation says it: lichen group list. With --json the group is given
    as groups.list does.
    """
    async with session.client() as client:
        ref = text_member(await find_invitation(client, group), "id")
        found = await client.call("groups.accept", {"group": ref})
        session.out.value(found, ref)
        await _tell_members(session, client, found)


@command("decline", examples=("lichen group decline family",), exits=CHANGES)
@click.argument("group", metavar="GROUP")
async def decline_command(session: Session, group: str) -> None:
    """Decline an invitation to a private group.

    Nothing of it is fetched. GROUP is the beginning of its id, or its name if the invitation says
    it: lichen group list. With --json the invitation is given as groups.invitations does.
    """
    async with session.client() as client:
        ref = text_member(await find_invitation(client, group), "id")
        session.out.value(await client.call("groups.decline", {"group": ref}), ref)
    session.out.words(_("To join later: lichen group accept {id}").format(id=short_id(ref)))


@command("leave", examples=("lichen group leave family --for-good",), exits=CHANGES)
@click.argument("group", metavar="GROUP")
@click.option(
    "--for-good", "is_sure", is_flag=True, help=_("Confirm that nobody can invite you again.")
)
@click.option("--anyway", is_flag=True, help=_("Also if something is not settled, such as a debt."))
async def leave_command(session: Session, group: str, is_sure: bool, anyway: bool) -> None:
    """Leave a private group. This is final: nobody can invite you to it again.

    What you have received stays readable for you, and what you wrote stays with the others. With
    --json the group is given as groups.list does.
    """
    async with session.client() as client:
        asked: dict[str, JsonValue] = {"group": text_member(await find_group(client, group), "id")}
        unsettled = list_member(await client.call("groups.unsettled", asked))
        # A refusal of the peer names the first.
        for each in unsettled[1:] if is_sure and not anyway else unsettled:
            said = parse_phrase(member(each, "phrase")) or text_member(each, "text")
            session.out.words(clean_line(WORDS.tell(said)))
        if not is_sure:
            raise usage_error(
                _("Leaving is final: nobody can invite you to this group again."),
                _("If you are sure, add: --for-good"),
            )
        left = await client.call("groups.leave", {**asked, "anyway": anyway})
        session.out.value(left, text_member(left, "id"))
    session.out.words(_("You have left this group."))


async def _feeds(client: "Client", people: Iterable[str]) -> list[JsonValue]:
    return [await resolve(client, who, FEED) for who in people]


async def _tell_members(session: Session, client: "Client", group: JsonValue) -> None:
    """Say who can read what is written in a group."""
    refs, names = [str(each) for each in list_member(group, "members")], Names(client)
    await names.learn(refs)
    session.out.words(called(group, names))
    words = _("Members: {people}").format(people=", ".join(map(names.name, refs)))
    session.out.words(words)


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
        await tell_missing(session.out, client)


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
    head = called(group, names)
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
    exits=(*OPENS_DATA, Exit.NOT_FOUND),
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
            request["root"] = await resolve(client, thread, MESSAGE)
            is_empty = True
            async for message in client.source("groups.messages", request):
                is_empty = False
                await names.learn([text_member(message, "author")])
                if since.holds(number_member(message, "timestamp")):
                    session.out.value(message, _message(message, names, session))
        if is_empty:
            session.out.words(_("Nothing is written there yet."))
        await tell_missing(session.out, client)
    return Exit.NOT_FOUND if is_empty else Exit.DONE


async def _show_members(session: Session, client: "Client", group: JsonValue, names: Names) -> None:
    members = list_member(await client.call("groups.members", {"group": text_member(group, "id")}))
    refs = [text_member(each, name) for each in members for name in ("id", "invitedBy")]
    await names.learn(filter(None, refs))
    session.out.words(called(group, names))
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


@command(
    "write",
    examples=(
        'lichen group write family "Supper at eight"',
        "lichen group write family - < letter.md",
        'lichen group write family --root %Kwa6Ey "I will be late"   # reply',
        'lichen group write family --attach oven.jpg --describe "A clay oven"',
    ),
    exits=(*OPENS_DATA, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("group", metavar="GROUP")
@click.argument("text", default="")
@click.option("--root", metavar="ID", help=_("Reply in the thread of this message."))
@mention_option
@attach_option
@describe_option
@encoding_option
@dry_run_option
async def write_command(
    session: Session,
    group: str,
    text: str,
    root: str | None,
    mentions: tuple[str, ...],
    files: tuple[Path, ...],
    descriptions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Write to a private group.

    The text is in Markdown; - reads it from standard input. All members can read it, also those who
    join later; nobody else can. Everybody can see that you wrote something.

    Prints the id of the new message. If it cannot be published, the command to publish it later is
    written to standard error ("again" with --json).

    With --attach, the text ends with the files, encrypted like it. Pictures are made small, and
    location and camera data are removed; other files stay as they are, up to 5 MB.
    """
    is_piped = text == "-"
    body = read_stdin(encoding).strip() if is_piped else text
    if not body.strip() and not files:
        raise usage_error(_("There is no text to publish."))
    check_files(files, descriptions)
    words = ["write", group, *(["--root", root] if root is not None else [])]
    words += [word for each in mentions for word in ("--mention", each)]
    words += [word for each in files for word in ("--attach", str(each))]
    words += [word for each in descriptions for word in ("--describe", each)]
    words += ["-"] if is_piped else ["--", body] if body.startswith("-") else [body]
    piped = body if is_piped else None
    with giving_back(session, "group", *words, piped=piped, is_dry_run=is_dry_run):
        await write_to_group(
            session,
            group,
            body,
            root=root,
            mentions=mentions,
            files=files,
            descriptions=descriptions,
            is_piped=is_piped,
            is_dry_run=is_dry_run,
        )


group_command = section(
    "group",
    _("Private groups: only their members can read what is written in them."),
    list_command,
    show_command,
    new_command,
    invite_command,
    accept_command,
    decline_command,
    leave_command,
    write_command,
)
