"""The commands of ``lichen host`` that concern single members.

A member is somebody whose peer and secret key are on the host's computer, and who uses that peer in
a browser. Their "words" are that key as 24 recovery words. The argument MEMBER is a name, a feed
id, or the member's id, which is the name of their data folder. The host's peer resolves it.
"""

from collections.abc import Callable
from pathlib import Path

import click

from lichen.cli.command import absolute_path, command
from lichen.cli.ids import Names
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, wording
from lichen.features.hosting.commands.terms import EXITS, require_consent, warn_if_dead, yes_option
from lichen.features.invites.commands.invites import print_link, qr_option
from lichen.features.recovery.commands.restore_command import MEMBERS_WAIT
from lichen.store.maintenance.report import UNMARKED


@command("members", examples=("lichen host members",))
@since_option
async def members_command(session: Session, since: Since) -> None:
    """List the members, their use of space, and whether they have saved their words."""
    await print_rows(
        session,
        api.ListMembers(),
        header=(_("Folder"), _("Name"), _("State"), _("Own content"), _("Recovery words")),
        cells=_cells,
        empty=since.if_empty(_("You host nobody yet.")),
        is_shown=lambda member: since.includes(member.since * 1000),
    )


def _cells(member: api.MemberRow, _names: Names) -> tuple[str, ...]:
    """Return a member's row of the table that ``host members`` prints."""
    state = WORDS.translate(wording.STATES[member.state])
    if member.is_replaced:
        state += " · " + _("Replaced by a new identity")
    if member.is_stolen:
        state += " · " + _("Signed out: the key may be stolen")
    if member.asks_to_delete:
        state += " · " + _("Waits for: {command}").format(command="lichen host confirm-deleting")
    words_state = WORDS.translate(wording.words_state(member))
    return (
        member.id,
        wording.called(member, WORDS),
        state,
        WORDS.size(member.used_bytes),
        words_state,
    )


@command("sign-in", examples=("lichen host sign-in bea --qr",), exits=EXITS)
@click.argument("member")
@qr_option
async def sign_in_command(session: Session, member: str, *, qr: bool) -> None:
    """Print a link that signs a member in on a new phone. It works once, for a day."""
    await _print_link(session, await session.ask(api.SignInMember(member)), qr=qr)


@command("invite", examples=("lichen host invite Bea",), exits=EXITS)
@click.argument("name")
@qr_option
async def invite_command(session: Session, name: str, *, qr: bool) -> None:
    """Print a link with which somebody can move their identity here."""
    await _print_link(session, await session.ask(api.InviteMember(name)), qr=qr)
    session.out.info(WORDS.translate(wording.AFTER_A_LOSS))


async def _print_link(session: Session, link: api.MemberLink, *, qr: bool) -> None:
    """Print a link that works once, with advice, and a warning if the site is not reachable."""
    print_link(session, link, link.link, qr=qr, svg=None)
    session.out.info(wording.link_advice(link, WORDS))
    await warn_if_dead(session, link.link)


@command("remove", examples=("lichen host remove bea",), exits=EXITS)
@click.argument("member")
@yes_option
async def remove_command(session: Session, member: str, *, yes: bool) -> None:
    """Stop hosting somebody, for good. They can still fetch their words and backup."""
    target = member if yes else await _confirm_member(session, member, wording.removal_warning)
    row = await session.ask(api.RemoveMember(target))
    session.out.value(row, f"{row.name}: {WORDS.translate(wording.STATES[row.state])}")


@command("delete", examples=("lichen host delete bea",), exits=EXITS)
@click.argument("member")
@yes_option
async def delete_command(session: Session, member: str, *, yes: bool) -> None:
    """Delete the key and data of somebody who has left, or was never admitted."""
    target = member if yes else await _confirm_member(session, member, wording.deletion_warning)
    row = await session.ask(api.DeleteMember(target))
    session.out.value(row, _("The key and data of {name} are deleted.").format(name=row.name))


@command(
    "confirm-deleting",
    examples=("lichen host confirm-deleting bea", "lichen host confirm-deleting bea --decline"),
    exits=EXITS,
)
@click.argument("member")
@click.option("--decline", is_flag=True, help=_("Drop the request instead."))
@yes_option
async def confirm_deleting_command(
    session: Session, member: str, *, decline: bool, yes: bool
) -> None:
    """Let somebody who moves away delete their messages, as asked on the Wi-Fi."""
    skips_question = yes or decline  # declining deletes nothing
    target = (
        member
        if skips_question
        else await _confirm_member(session, member, wording.deleting_question)
    )
    row = await session.ask(api.ConfirmDeleting(target, agrees=not decline))
    session.out.value(row, f"{row.name}: {_('Declined') if decline else _('Confirmed')}")


async def _confirm_member(
    session: Session, typed: str, warning: Callable[[api.MemberRow], str]
) -> str:
    """Look up a typed member, ask the owner to agree to a warning, and return the member's id.

    With the id, the request that follows concerns the very person whom the warning has named.
    Raises ApiError if the name is unknown or ambiguous, or the owner does not agree.
    """
    (member,) = await session.ask(api.ListMembers(typed))
    require_consent(session, warning(member))
    return member.id


@command("restore", examples=("lichen host restore /media/stick",), exits=EXITS)
@click.argument("folder", type=click.Path(path_type=Path))
async def restore_command(session: Session, folder: Path) -> None:
    """Take missing or damaged members from the folder of your automatic backups."""
    count = await session.ask(api.RestoreMembers(absolute_path(folder)))
    session.out.value({"restored": count}, _("Members restored: {count}").format(count=count))
    pending = await session.ask(api.GetHostQuestion())
    # A restore leaves a mark on the backup disk, by which the old computer notices it and stops
    # signing. Without the mark, both computers could go on.
    if pending.is_unmarked:
        session.out.warning(WORDS.translate(UNMARKED))
    # No member publishes until the owner has answered with ``host answer``.
    if pending.question:
        session.out.warning(MEMBERS_WAIT)
