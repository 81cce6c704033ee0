"""A server's invites, members, bans and aliases. Changes take effect within a second."""

import click

from lichen.cli.command import command
from lichen.cli.commands.servers.kinds import EXITS, HOME, open_server_database, show_rows
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import WORDS, _
from lichen.rooms import limits
from lichen.rooms.policy import Role, parse_feed

_feed = click.argument("feed", metavar="ID")


@command("invite", examples=('invite --uses 20 --note "Choir" --qr',), exits=EXITS, sets=HOME)
@click.option(
    "--uses",
    type=click.IntRange(1, limits.INVITE_USES_MAX),
    metavar="N",
    default=1,
    show_default=True,
    help=_("Number of uses"),
)
@click.option(
    "--days",
    type=click.IntRange(1, 3650),
    metavar="N",
    default=limits.INVITE_DAYS,
    show_default=True,
    help=_("Days until it expires"),
)
@click.option("--note", default="", help=_("Note for moderators"))
@click.option("--qr", "has_qr", is_flag=True, help=_("QR code for a phone"))
def invite_command(session: Session, uses: int, days: int, note: str, has_qr: bool) -> None:
    """Make an invite. It is shown only once."""
    from lichen.node.invites.qr import qr_lines  # noqa: PLC0415 (slow, and not for --help)

    with open_server_database(session) as db:
        site = db.settings.site
        code = db.invites.create(site.id, note, uses, days)
    invite, url = site.invite(code), site.invite_link(code)
    lines = [*(qr_lines(invite) if has_qr else ()), invite]
    session.out.value({"invite": invite, "url": url, "uses": uses, "days": days}, "\n".join(lines))
    if url != invite:
        session.out.flush()
        session.out.info(_("Its page: {url}").format(url=url))


@command("invites", examples=("invites --revoke 3",), exits=EXITS, sets=HOME)
@click.option(
    "--revoke", type=click.IntRange(1, 10**9), metavar="NUMBER", help=_("Revoke this one first.")
)
def invites_command(session: Session, revoke: int | None) -> None:
    """List the open invites, or revoke one."""
    with open_server_database(session) as db:
        if revoke is not None:
            db.invites.revoke(revoke)
        show_rows(
            session,
            db.invites.all(),
            ("#", _("Uses left"), _("Valid until"), _("Made by"), _("Note for moderators")),
            lambda row: (
                str(row.number),
                str(row.uses),
                WORDS.moment(row.expires),
                row.maker[:9],
                row.note,
            ),
        )


@command("members", examples=("members",), exits=EXITS, sets=HOME)
@since_option
def members_command(session: Session, since: Since) -> None:
    """List the members, the newest first."""
    with open_server_database(session) as db:
        header = (_("Feed id"), _("Role"), _("Note for moderators"))
        rows = [row for row in db.members.all() if since.includes(1000 * row.since)]
        show_rows(session, rows, header, lambda row: (row.id, row.role, row.note))


@command("add", examples=("add @KEY.ed25519 --role moderator",), exits=EXITS, sets=HOME)
@_feed
@click.option("--role", type=click.Choice([role.value for role in Role]), help=_("Role"))
@click.option("--note", help=_("Note for moderators"))
def add_command(session: Session, feed: str, role: str | None, note: str | None) -> None:
    """Add a member, or change a member's role or note."""
    who = parse_feed(feed)
    with open_server_database(session) as db:
        db.members.add(who, Role(role) if role else None, note)
        session.out.value({"id": who, "role": str(db.members.role(who))}, _("Saved."))


@command("remove", examples=("remove @KEY.ed25519",), exits=EXITS, sets=HOME)
@_feed
def remove_command(session: Session, feed: str) -> None:
    """Remove a member, with aliases and open invites."""
    who = parse_feed(feed)
    with open_server_database(session) as db:
        db.members.remove(who)
    session.out.value({"id": who, "role": None}, _("Saved."))


@command("ban", examples=('ban @KEY.ed25519 --comment "Spam"',), exits=EXITS, sets=HOME)
@_feed
@click.option("--comment", default="", help=_("Note for moderators"))
def ban_command(session: Session, feed: str, comment: str) -> None:
    """Remove somebody and refuse their connections. A pub also blocks them publicly."""
    who = parse_feed(feed)
    with open_server_database(session) as db:
        db.members.ban(who, comment)
    session.out.value({"id": who, "isBanned": True}, _("Saved."))


@command("unban", examples=("unban @KEY.ed25519",), exits=EXITS, sets=HOME)
@_feed
def unban_command(session: Session, feed: str) -> None:
    """Lift a ban. The membership does not come back."""
    who = parse_feed(feed)
    with open_server_database(session) as db:
        db.members.unban(who)
    session.out.value({"id": who, "isBanned": False}, _("Saved."))


@command("bans", examples=("bans",), exits=EXITS, sets=HOME)
@since_option
def bans_command(session: Session, since: Since) -> None:
    """List the bans, the newest first."""
    with open_server_database(session) as db:
        header = (_("Feed id"), _("Note for moderators"))
        rows = [row for row in db.members.bans() if since.includes(1000 * row.since)]
        show_rows(session, rows, header, lambda row: (row.id, row.comment))


@command("aliases", examples=("aliases --revoke bakery",), exits=EXITS, sets=HOME)
@click.option("--revoke", metavar="ALIAS", help=_("Revoke this one first."))
def aliases_command(session: Session, revoke: str | None) -> None:
    """List the aliases, or revoke one."""
    with open_server_database(session) as db:
        if revoke is not None:
            db.aliases.revoke(revoke.strip().lower())
        header = (_("Feed id"), _("Name"))
        show_rows(session, db.aliases.all(), header, lambda row: (row.owner, row.name))


MEMBER_COMMANDS = (
    invite_command,
    invites_command,
    members_command,
    add_command,
    remove_command,
    ban_command,
    unban_command,
    bans_command,
)
