"""The ``group`` command and its subcommands, for private groups.

Each subcommand sends the requests of ``api.py`` to the peer, and prints the result:
``session.out.value`` prints a text, or with ``--json`` the value itself, and ``session.out.info``
adds remarks for people. The docstrings of commands are their translated help texts.

A group's members share one key, which an invitation contains and which cannot be taken back. A
private *circle*, whose members decide together, lives in a group. ``Names`` looks up what to call
people; given a group's id, it uses the names that they have there.
"""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.appkit.commands.chat import post_text, render_post, text_preview
from lichen.appkit.commands.groups import (
    choose_group,
    group_label,
    match_group,
    resolve_group,
    warn_if_exposed,
)
from lichen.appkit.commands.readers import anyway_option
from lichen.appkit.commands.texts import read_text
from lichen.appkit.hosts import leaving_warnings
from lichen.appkit.private_requests import GroupSummary, ListGroups
from lichen.apps.groups import api
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import (
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command,
    command_group,
)
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

LIMIT_DEFAULT = 10
CHANGE_EXITS = (*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE)
"""The exit codes that the help lists for the commands that change something."""

text_option = click.option(
    "--text", metavar="TEXT", default="", help=_("A few words for those whom you invite.")
)


@command(
    "create",
    examples=(
        "lichen group create Family",
        'lichen group create Family --invite anna --invite bert --text "Welcome"',
    ),
    exits=CHANGE_EXITS,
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
@anyway_option
async def create_command(session: Session, name: str, people: tuple[str, ...], text: str) -> None:
    """Start a private group, and invite people now or later.

    Only its members can read what is written there, and who they are. Prints the id of the group.
    With --json it is given as groups.list does.
    """
    async with session.client() as client:
        group = await api.CreateGroup(name, await _resolve_people(client, people), text).call(
            client
        )
        session.out.value(group, group.id)
        await _print_members(session, client, group)
    session.out.info(_("Next: lichen group write GROUP TEXT"))


@command("invite", examples=("lichen group invite family anna bert",), exits=CHANGE_EXITS)
@click.argument("group", metavar="GROUP")
@click.argument("people", metavar="NAME...", nargs=-1, required=True)
@text_option
@anyway_option
async def invite_command(session: Session, group: str, people: tuple[str, ...], text: str) -> None:
    """Invite people to a private group.

    They will be able to read everything in it, from the beginning; that cannot be taken back. With
    --json there is a line for each member, as groups.members gives it.
    """
    async with session.client() as client:
        summary = await choose_group(session.out, client, group)
        names = Names(client, summary.id)
        members = await api.InviteToGroup(
            summary.id, await _resolve_people(client, people), text
        ).call(client)
        await names.learn(feed for member in members for feed in (member.id, member.host) if feed)
        for member in members:
            session.out.value(member, _member_label(member, names))


@command("accept", examples=("lichen group accept family",), exits=CHANGE_EXITS)
@click.argument("group", metavar="GROUP")
async def accept_command(session: Session, group: str) -> None:
    """Accept an invitation to a private group.

    From then on Lichen fetches and keeps the messages of all its members. GROUP is the beginning of
    its id, or its name if the invitation says it: lichen group list. With --json the group is given
    as groups.list does.
    """
    async with session.client() as client:
        group_id = await _find_invited_group_id(client, group)
        summary = await api.AcceptInvitation(group_id).call(client)
        session.out.value(summary, group_id)
        await _print_members(session, client, summary)


@command("decline", examples=("lichen group decline family",), exits=CHANGE_EXITS)
@click.argument("group", metavar="GROUP")
async def decline_command(session: Session, group: str) -> None:
    """Decline an invitation to a private group.

    Nothing of it is fetched. GROUP is the beginning of its id, or its name if the invitation says
    it: lichen group list. With --json the invitation is given as groups.invitations does.
    """
    async with session.client() as client:
        group_id = await _find_invited_group_id(client, group)
        session.out.value(await api.DeclineInvitation(group_id).call(client), group_id)
    session.out.info(_("To join later: lichen group accept {id}").format(id=cli.short_id(group_id)))


@command("leave", examples=("lichen group leave family --for-good",), exits=CHANGE_EXITS)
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
        group_id = (await resolve_group(client, group)).id
        unsettled = await api.ListUnsettled(group_id).call(client)
        # With --for-good but without --anyway, the peer refuses below and names the first matter.
        to_print = unsettled[1:] if is_sure and not anyway else unsettled
        for matter in to_print:
            session.out.info(
                cli.safe_line(WORDS.translate(parse_phrase(matter.phrase) or matter.text))
            )
        if await api.IsGroupHost(group_id).call(client):
            session.out.alert(" ".join(map(WORDS.translate, leaving_warnings(is_final=True))))
        # This comes after the warnings, so that the user sees them before confirming.
        if not is_sure:
            raise cli.usage_error(
                _("Leaving is final: nobody can invite you to this group again."),
                _("If you are sure, add: --for-good"),
            )
        session.out.value(await api.LeaveGroup(group_id, anyway).call(client), group_id)
    session.out.info(_("You have left this group."))


@command("write-anyway", examples=("lichen group write-anyway family",), exits=CHANGE_EXITS)
@click.argument("group", metavar="GROUP")
async def write_anyway_command(session: Session, group: str) -> None:
    """Allow writing although members have a newer key.

    Their key is named in messages of the steward that have not reached you. Somebody who was
    removed for good may read what you write. With --json, the ids of those members are given.
    """
    async with session.client() as client:
        # The members who write with a key that this peer does not know; empty if there are none.
        ahead = await api.WriteAnyway((await resolve_group(client, group)).id).call(client)
    done = _("You can write with the old key.")
    session.out.value([*ahead], done if ahead else _("Nothing to change; nothing was published."))


async def _find_invited_group_id(client: "Client", text: str) -> str:
    """Return the id of the group whose invitation has this name or id prefix. Raises ApiError."""
    invitations = await api.ListInvitations(declined=True).call(client)
    # The first line of an invitation's text is the name of its group or circle.
    named = [(invitation, invitation.text.partition("\n")[0]) for invitation in invitations]
    hint = _("Open invitations: lichen group list")
    with suppress(ApiError):  # prefer an open invitation to a declined one of the same name
        still_open = [(invitation, name) for invitation, name in named if not invitation.declined]
        return match_group(still_open, text, hint).id
    return match_group(named, text, hint).id


async def _resolve_people(client: "Client", people: Iterable[str]) -> list[FeedId]:
    return [FeedId(await cli.resolve_id(client, who, cli.PERSON)) for who in people]


async def _print_members(session: Session, client: "Client", group: GroupSummary) -> None:
    names = Names(client, group.id)
    await names.learn(group.members)
    session.out.info(group_label(group, names))
    people = ", ".join(map(names.name, group.members))
    session.out.info(_("Members: {people}").format(people=people))
    if group.may_have_more:
        session.out.info(
            _("There may be more: you do not get the messages of everybody who can invite people.")
        )
    warn_if_exposed(session.out, group)


@command("list", examples=("lichen group list", "lichen group list --json | jq -r .name"))
@click.option("--declined", is_flag=True, help=_("Also list the invitations that you declined."))
async def list_command(session: Session, declined: bool) -> None:
    """List your private groups and invitations.

    Open invitations come first, then groups with new messages. With --json there is a line for each
    invitation, as groups.invitations gives it, and one for each group, as groups.list does.
    """
    async with session.client() as client:
        invitations = await api.ListInvitations(declined).call(client)
        groups = await ListGroups().call(client)
        names = Names(client)
        await names.learn(invitation.invited_by for invitation in invitations)
        for invitation in invitations:
            session.out.value(invitation, _format_invitation(invitation, names))
        for group in groups:
            # A group without a name is labelled with its first members.
            await names.within(group.id).learn(group.members[:3])
            session.out.value(group, _format_summary(group, names.within(group.id)))
        if not groups and not invitations:
            session.out.info(_("You are in no group yet."))
            session.out.info(_("Next: lichen group create NAME"))
        await cli.warn_if_incomplete(session.out, client)


def _format_invitation(invitation: api.GroupInvitation, names: Names) -> str:
    """Format an invitation: its sender, the start of its text, and how to accept it.

    It is marked as a "request" if the owner does not know its sender.
    """
    short_id = cli.short_id(invitation.id)
    name = names.name(invitation.invited_by)
    head = _("{name} invites you to the group {id}").format(name=name, id=short_id)
    lines = [text_preview(invitation.text), _("Next: lichen group accept {id}").format(id=short_id)]
    if invitation.circle_name is not None:
        circle = cli.safe_line(invitation.circle_name)
        head = _("{name} invites you to the circle {circle}").format(name=name, circle=circle)
        # ``group accept`` would join only the group, and not ask to join its circle.
        lines = [_("Next: lichen circle accept {id}").format(id=short_id)]
    if invitation.declined:
        head += "  " + _("declined")
    elif invitation.is_request:
        head += "  " + _("request")
    return "\n".join([head, *(cli.indented(line) for line in lines if line), ""])


def _format_summary(group: GroupSummary, names: Names) -> str:
    """Format a group: time, name and unread count, then the start of its last message."""
    head = group_label(group, names)
    last = group.last
    if last is not None:
        head = f"{cli.local_time(last.timestamp)}  {head}"
    if group.left:
        head += "  " + (_("from your old identity") if group.is_earlier else _("left"))
    elif group.unread:
        head += "  " + _("{count} new").format(count=WORDS.number(group.unread))
    return f"{head}\n{cli.indented(text_preview(post_text(last) if last else ''))}\n"


@command(
    "show",
    examples=(
        "lichen group show family",
        "lichen group show family %Kwa6Ey       # one thread",
        "lichen group show family --json | jq -r .messages[0].text",
    ),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("group", metavar="GROUP")
@click.argument("thread", metavar="[ID]", required=False)
@cli.limit_option(LIMIT_DEFAULT)
@cli.since_option
async def show_command(
    session: Session, since: Since, group: str, thread: str | None, limit: int
) -> int:
    """Show a private group, or one thread of it.

    Shows the members and the newest threads. GROUP is its name or id, or the start of either. With
    --json there is a line for each thread, as groups.threads gives it, or for each message of the
    one thread, as groups.messages does.

    Your own messages are marked as waiting, on their way (another peer has them) or delivered.

    Code 4: there is no such group, or nothing is written there.
    """
    async with session.client() as client:
        summary = await resolve_group(client, group, takes_prefix=True)
        names = Names(client, summary.id)
        if thread is None:
            await _show_members(session, client, summary, names)
            request = api.ListThreads(summary.id, limit)
            is_empty = await _show_threads(session, client, request, names, since)
        else:
            root = MsgId(await cli.resolve_id(client, thread, cli.MESSAGE))
            is_empty = True  # messages that --since leaves out count too
            async for message in api.ReadGroupThread(summary.id, root, limit).stream(client):
                is_empty = False
                if since.includes(message.timestamp):
                    session.out.value(message, await render_post(message, names, session.out))
        if is_empty:
            session.out.info(_("Nothing is written there yet."))
        await cli.warn_if_incomplete(session.out, client)
    return Exit.NOT_FOUND if is_empty else Exit.DONE


async def _show_members(
    session: Session, client: "Client", group: GroupSummary, names: Names
) -> None:
    members = await api.ListMembers(group.id).call(client)
    await names.learn(
        feed for member in members for feed in (member.id, member.invited_by, member.host) if feed
    )
    session.out.info(group_label(group, names))
    for member in members:
        line = _member_label(member, names)
        if member.invited_by:
            line += "  " + _("invited by {name}").format(name=names.name(member.invited_by))
        session.out.info(cli.indented(line))
    warn_if_exposed(session.out, group)
    session.out.info("")


def _member_label(member: api.GroupMember, names: Names) -> str:
    label = names.name(member.id)
    if member.host:
        label += "  " + _("hosted by {name}").format(name=names.name(member.host))
    if member.is_keyless:
        label += "  " + _("cannot read new messages")
    elif member.is_former:
        label += "  " + _("no longer a member, but can still read")
    return label


async def _show_threads(
    session: Session, client: "Client", request: api.ListThreads, names: Names, since: Since
) -> bool:
    """Print threads with their first and newest messages; return whether there were none."""
    is_empty = True
    async for thread in request.stream(client):
        is_empty = False
        messages = thread.messages
        if since.ms is not None and not any(
            since.includes(message.timestamp) for message in messages
        ):
            continue
        left_out = thread.count - len(messages)
        parts = [await render_post(message, names, session.out) for message in messages]
        if left_out > 0:
            template = WORDS.ngettext("{n} more message", "{n} more messages", left_out)
            short_id = cli.short_id(thread.root)
            # The missing replies belong between the first message and the newest ones.
            parts.insert(1, f"{template.format(n=WORDS.number(left_out))}  {short_id}\n")
        first, *others = parts or [""]
        session.out.value(thread, "\n".join([first, *map(cli.indented, others)]))
    return is_empty


@command(
    "write",
    examples=(
        'lichen group write family "Supper at eight"',
        "lichen group write family - < letter.md",
        'lichen group write family --root %Kwa6Ey "I will be late"   # reply',
        'lichen group write family --attach oven.jpg --describe "A clay oven"',
    ),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("group", metavar="GROUP")
@click.argument("text", default="")
@click.option("--root", metavar="ID", help=_("Reply in the thread of this message."))
@cli.mention_option
@cli.attach_option
@cli.describe_option
@cli.encoding_option
@cli.dry_run_option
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
    from lichen.appkit.commands.private_posts import write_to_group  # noqa: PLC0415 (only needed here)

    typed = read_text(text, encoding, mentions, files, descriptions, is_dry_run=is_dry_run)
    arguments = [group, *(["--root", root] if root is not None else [])]
    # If publishing fails, this prints the command with which to try again.
    with typed.offer_retry(session, "group", "write", *arguments):
        await write_to_group(session, group, typed, root=root)


group_command = command_group(
    "group",
    _("Private groups: only their members can read what is written in them."),
    list_command,
    show_command,
    create_command,
    invite_command,
    accept_command,
    decline_command,
    leave_command,
    write_command,
    write_anyway_command,
    default="list",
)
