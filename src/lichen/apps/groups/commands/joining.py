"""``group new``, ``invite``, ``accept``, ``decline``, ``leave``: who is in a group."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.private_groups import find_group, find_invitation, group_label
from lichen.cli.session import Session, list_member, member, text_member
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase

if TYPE_CHECKING:
    from lichen.node.client import Client

CHANGES = (*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE)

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
    return [await resolve_id(client, who, FEED) for who in people]


async def _tell_members(session: Session, client: "Client", group: JsonValue) -> None:
    """Say who can read what is written in a group."""
    refs, names = [str(each) for each in list_member(group, "members")], Names(client)
    await names.learn(refs)
    session.out.words(group_label(group, names))
    words = _("Members: {people}").format(people=", ".join(map(names.name, refs)))
    session.out.words(words)
