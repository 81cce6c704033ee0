"""``host``: run peers for neighbours who have only a phone."""

from collections.abc import Callable
from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, absolute_path, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.features.hosting import api, limits, wording
from lichen.features.hosting.relocation.commands import move_command
from lichen.features.https.api import SiteAddress
from lichen.features.https.commands import print_site, site_options
from lichen.features.invites.commands.invites import print_link, qr_option
from lichen.node.errors import ApiError
from lichen.words.sizes import parse_size

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
yes_option = click.option("--yes", is_flag=True, help=_("Do not ask."))


def _parse_space(text: str) -> int:
    size = parse_size(text)
    if size is None or size < limits.QUOTA_BYTES_MIN:
        words = _("Give a size of at least 1 MB, such as 500MB.")
        raise click.BadParameter(words)
    return size


@command(
    "start",
    examples=(
        "lichen host start --domain street.example.org --agree-to-terms",
        "lichen host start --name ana --agree-to-terms    # a name that a room lends",
        "lichen host start --space 1GB",
    ),
    exits=(*EXITS, Exit.NOT_INSTALLED),
)
@click.option(
    "--members",
    type=click.IntRange(1, limits.MEMBERS_MAX),
    metavar="N",
    help=_("How many people to host at most; at first 50."),
)
@click.option(
    "--space",
    type=_parse_space,
    metavar="SIZE",
    help=_("What each may write and upload; at first 200MB."),
)
@site_options
async def start_command(
    session: Session, address: SiteAddress, members: int | None, space: int | None
) -> None:
    """Turn hosting on in the running peer, or change it. It stays on after a restart."""
    before = await session.ask(api.GetHosting())
    chosen = None if address == SiteAddress() else address
    if address.uses_authority and address.agrees_to_terms:
        session.out.info(_("Getting the certificate can take a minute."))
    status = await session.ask(api.StartHosting(chosen, members, space))
    _print_status(session, status)
    if not before.is_on:
        session.out.info(WORDS.translate(wording.KEYS))
    elif before.site.origin != status.site.origin:
        session.out.warning(WORDS.translate(wording.NEW_ADDRESS))


@command("status", examples=("lichen host status",), exits=EXITS)
async def status_command(session: Session) -> None:
    """Show the address, the posters and any problems."""
    _print_status(session, await session.ask(api.GetHosting()))


def _print_status(session: Session, status: api.HostingStatus) -> None:
    out = session.out
    if out.is_json or not status.is_on:
        out.value(status, _("Hosting is off."))
        return
    print_site(out, status.site)
    words = _("Members: {count} of {most}, with {size} each")
    size = WORDS.size(status.quota_bytes)
    out.text(words.format(count=status.members, most=status.members_max, size=size))
    for poster in status.posters:
        out.text(f"{poster.name}: {poster.link}")
    if status.ends_at is not None:
        out.text(wording.end_notice(status.ends_at, WORDS))
    elif not status.posters and all(each.check != "poster" for each in status.problems):
        out.info(_("To let a poster lead here: lichen host agree CIRCLE"))
    for each in status.problems:
        if each.words != status.site.problem:
            out.warning(" ".join(each.error.translate(WORDS)).strip())


@command("agree", examples=("lichen host agree mill --qr",), exits=EXITS)
@click.argument("circle")
@click.option("--withdraw", is_flag=True, help=_("Take no more requests. Members stay."))
@qr_option
async def agree_command(session: Session, circle: str, *, withdraw: bool, qr: bool) -> None:
    """Agree to a circle's poster, whose QR code then leads to your site."""
    poster = await session.ask(api.HostPoster(circle, not withdraw))
    if withdraw:
        session.out.value(poster, _("The poster no longer leads here."))
    elif not poster.link:
        session.out.value(poster, _("The steward can now make a poster. Agree to it afterwards."))
    else:
        print_link(session, poster, poster.link, qr=qr, svg=None)


@command("members", examples=("lichen host members",))
@since_option
async def members_command(session: Session, since: Since) -> None:
    """List the members, their use of space, and whether they have saved their words."""
    await print_rows(
        session,
        api.ListMembers(),
        header=(_("Id"), _("Name"), _("State"), _("Size"), _("Recovery words")),
        cells=_cells,
        empty=since.if_empty(_("You host nobody yet.")),
        is_shown=lambda member: since.includes(member.since * 1000),
    )


def _cells(member: api.MemberRow, _names: Names) -> tuple[str, ...]:
    state, saved = map(WORDS.translate, (wording.STATES[member.state], wording.words_state(member)))
    return member.id, member.name, state, WORDS.size(member.used_bytes), saved


@command("sign-in", examples=("lichen host sign-in bea --qr",), exits=EXITS)
@click.argument("member")
@qr_option
async def sign_in_command(session: Session, member: str, *, qr: bool) -> None:
    """Print a link that signs a member in on a new phone. It works once, for a day."""
    _print_link(session, await session.ask(api.SignInMember(member)), qr=qr)


@command("invite", examples=("lichen host invite Bea",), exits=EXITS)
@click.argument("name")
@qr_option
async def invite_command(session: Session, name: str, *, qr: bool) -> None:
    """Print a link with which somebody can move their identity here."""
    _print_link(session, await session.ask(api.InviteMember(name)), qr=qr)


def _print_link(session: Session, link: api.MemberLink, *, qr: bool) -> None:
    print_link(session, link, link.link, qr=qr, svg=None)
    session.out.info(wording.link_advice(link, WORDS))


@command("remove", examples=("lichen host remove bea",), exits=EXITS)
@click.argument("member")
@yes_option
async def remove_command(session: Session, member: str, *, yes: bool) -> None:
    """Stop hosting somebody, for good. They can still fetch their words and backup."""
    chosen = member if yes else await _confirmed(session, member, wording.removal_warning)
    row = await session.ask(api.RemoveMember(chosen))
    session.out.value(row, f"{row.name}: {WORDS.translate(wording.STATES[row.state])}")


@command("delete", examples=("lichen host delete bea",), exits=EXITS)
@click.argument("member")
@yes_option
async def delete_command(session: Session, member: str, *, yes: bool) -> None:
    """Delete the key and data of somebody who has left, or was never admitted."""
    chosen = member if yes else await _confirmed(session, member, wording.deletion_warning)
    row = await session.ask(api.DeleteMember(chosen))
    session.out.value(row, _("The key and data of {name} are deleted.").format(name=row.name))


async def _confirmed(session: Session, text: str, warning: Callable[[api.MemberRow], str]) -> str:
    """Return a member's id once the host has agreed to a warning. Raises ApiError."""
    (member,) = await session.ask(api.ListMembers(text))
    session.out.warning(WORDS.translate(warning(member)))
    if not session.out.confirm(_("Go on?")):
        hint = _("To do it without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nothing was changed."), hint)
    return member.id


@command("end", examples=("lichen host end --days 60", "lichen host end --cancel"), exits=EXITS)
@click.option(
    "--days",
    type=click.IntRange(0, 365),
    default=limits.NOTICE_DAYS_DEFAULT,
    metavar="N",
    help=_("Days of notice; default: 30."),
)
@click.option("--cancel", is_flag=True, help=_("Take the notice back."))
async def end_command(session: Session, days: int, *, cancel: bool) -> None:
    """End hosting with notice. After that, members can only move out."""
    _print_status(session, await session.ask(api.EndHosting(None if cancel else days)))


@command("restore", examples=("lichen host restore /media/stick",), exits=EXITS)
@click.argument("folder", type=click.Path(path_type=Path))
async def restore_command(session: Session, folder: Path) -> None:
    """Take missing or damaged members from the folder of your automatic backups."""
    count = await session.ask(api.RestoreMembers(absolute_path(folder)))
    session.out.value({"restored": count}, _("Members restored: {count}").format(count=count))


host_command = command_group(
    "host",
    _("Host neighbours who have only a phone."),
    start_command,
    status_command,
    agree_command,
    members_command,
    sign_in_command,
    invite_command,
    remove_command,
    delete_command,
    end_command,
    restore_command,
    move_command,
    synonyms={"list": "members"},
)
