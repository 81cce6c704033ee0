"""``room`` and ``pub``: run a server and manage it. Changes take effect within a second."""

import copy
import sys
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, contextmanager, redirect_stderr
from functools import partial
from typing import TYPE_CHECKING, Any, BinaryIO

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import (
    DATA_EXITS,
    CommandGroup,
    LichenCommand,
    command,
    command_group,
    usage_error,
)
from lichen.cli.exits import Exit
from lichen.cli.session import Session, log_to_stderr, warn_of_new_identity
from lichen.cli.since import Since, since_option
from lichen.cli.stderr import NonBlockingStderr
from lichen.cli.words import WORDS, _
from lichen.feed.addresses import is_public
from lichen.feed.invites import LOOPBACK_HOSTS
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError
from lichen.program.commands.pub_delete import delete_command
from lichen.rooms import limits
from lichen.rooms.policy import NOTICES, QUOTA_MAX, QUOTAS, ROOM_SETTINGS, Mode, Role, parse_feed
from lichen.store.lock import is_locked
from lichen.system import features, shell
from lichen.system.processes import raise_file_limit

if TYPE_CHECKING:
    from lichen.node.runtime.home import Home
    from lichen.rooms.database import ServerDatabase
    from lichen.rooms.site import Site


HOME = [setting for setting in settings.COMMON if setting.name == "home"]
EXITS = (
    Exit.NOT_FOUND,
    Exit.REFUSED,
    Exit.LIMIT,
    Exit.NO_IDENTITY,
    Exit.NOT_INSTALLED,
    Exit.DAMAGED,
)


def _server_group(
    kind: str, summary: str, commands: Sequence[LichenCommand], without: Collection[str]
) -> CommandGroup:
    """Return the command group for one kind of server, omitting the options in ``without``."""
    copies = [copy.copy(original) for original in commands]
    for subcommand in copies:
        assert subcommand.callback is not None, "a command has a function"
        subcommand.examples = [f"lichen {kind} {line}" for line in subcommand.examples]
        unset = {str(param.name): None for param in subcommand.params if param.name in without}
        subcommand.params = [param for param in subcommand.params if param.name not in unset]
        subcommand.callback = partial(_run_if_supported, subcommand.callback, **unset)
    return command_group(kind, summary, *copies)


def _run_if_supported(callback: Callable[..., object], /, **parameters: object) -> object:
    if not features.RUNS_SERVERS:
        raise ApiError(
            Exit.NOT_INSTALLED.slug, _("Running a room or a pub does not work on Windows.")
        )
    return callback(**parameters)


def current_kind() -> str:
    """Return ``room`` or ``pub``, whichever the user typed."""
    parent = click.get_current_context().parent
    assert parent is not None, "these commands are in a section"
    return str(parent.command.name)


def home_of(session: Session) -> "Home":
    """Return the folder of the server."""
    from lichen.rooms.database import default_home  # noqa: PLC0415 (slow, and not for --help)

    return session.home if session.named_home else default_home(current_kind())


@contextmanager
def open_server_database(session: Session, *, seeks_id: bool = False) -> "Iterator[ServerDatabase]":
    """Open the server's database, whether or not the server is running. Say if a pub waits.

    ``seeks_id`` is for a command that needs a member or a ban, which may only be in the feed yet.
    """
    from lichen.rooms import adoption  # noqa: PLC0415 (slow, and not for --help)
    from lichen.rooms.database import open_database  # noqa: PLC0415

    home = home_of(session)
    with closing(open_database(home, current_kind())) as db:
        notice = db.settings.get(adoption.WAITS) and adoption.wait_notice(db, home.directory)
        try:
            yield db
        except ApiError as error:
            is_missing = seeks_id and error.slug == Exit.NOT_FOUND.slug
            if notice and is_missing and not adoption.has_adopted(db):
                raise ApiError(error.slug, notice, _("Try again afterwards.")) from error
            raise
    if notice:
        session.out.alert(WORDS.translate(notice))


def show_rows[Row: msgspec.Struct](
    session: Session,
    rows: Sequence[Row],
    header: Sequence[str],
    cells: Callable[[Row], Sequence[object]],
) -> None:
    """Print a table, or one JSON object per line."""
    if session.out.is_json:
        for row in rows:
            session.out.line_of_json(msgspec.to_builtins(row))
    elif rows:
        session.out.table(header, [list(map(str, cells(row))) for row in rows])
    else:
        session.out.info(_("This list is empty."))


_name = click.option("--name", help=_("Name of the server, as apps and pages show it."))
_mode = click.option(
    "--mode",
    type=click.Choice([mode.value for mode in Mode]),
    help=_("Who invites: everybody (open), members (community) or moderators (restricted)."),
)


@command(
    "start",
    examples=(
        "start --url ssb.example.org  # behind a reverse proxy",
        "start --url ssb.example.org --certificate fullchain.pem --key privkey.pem",
    ),
    exits=(*DATA_EXITS, Exit.NO_IDENTITY),
    sets=settings.ALL,
)
@click.option(
    "--url",
    metavar="URL",
    envvar="LICHEN_URL",
    help=_("Public domain or URL of the website; it is remembered.") + " [LICHEN_URL]",
)
@click.option(
    "--address",
    metavar="HOST[:PORT]",
    help=_("Where peers connect, if not at the host of --url and at --port."),
)
@_name
@_mode
@click.option("--certificate", metavar="FILE", help=_("Serve HTTPS with this certificate (PEM)."))
@click.option("--key", metavar="FILE", help=_("Private key of the certificate (PEM)."))
@click.option(
    "--web-host",
    metavar="HOST",
    help=_("Interface of the website; default: 127.0.0.1, with a certificate all."),
)
@click.option(
    "--web-port",
    type=click.IntRange(0, 65535),
    metavar="PORT",
    help=_("Port of the website; default: 8991, with a certificate that of --url."),
)
@click.option(
    "--lend-names",
    is_flag=True,
    help=_("Lend members names under the domain of --url, and forward HTTPS to them unopened."),
)
@click.option(
    "--pass-to",
    type=click.IntRange(1, 65535),
    metavar="PORT",
    help=_("With --lend-names: local port of the reverse proxy that serves all other names."),
)
@click.option(
    "--metrics-token",
    metavar="TOKEN",
    envvar="LICHEN_METRICS_TOKEN",
    help=_("Serve /metrics to requests with this bearer token.") + " [LICHEN_METRICS_TOKEN]",
)
@click.option(
    "--anyway",
    is_flag=True,
    help=_("Even if a peer or a room has used the folder. The pub keeps its identity."),
)
@click.option("--verbose", "-v", is_flag=True, help=_("Also print the log output of the program."))
def start_command(
    session: Session,
    name: str | None,
    mode: str | None,
    anyway: bool,
    verbose: bool,
    **options: Any,
) -> None:
    """Run the server and its website until Ctrl-C.

    The first start needs --url, and creates the server's own folder and secret key.
    """
    from lichen.rooms.runner import Options, run_server  # noqa: PLC0415 (slow, and not for --help)

    is_new = not home_of(session).has_secret

    def on_ready(db: "ServerDatabase", listening: str, wait_notice: str) -> None:
        nonlocal is_new  # a pub is ready again after a repair
        _introduce(session, db, listening, is_new=is_new)
        _describe_lending(session, db, is_lending=options["lend_names"])
        if wait_notice:
            session.out.alert(WORDS.translate(wait_notice))
        is_new = False

    raise_file_limit(limits.FILES_MAX)
    if current_kind() == "pub":
        _prepare_pub(session, options["url"], takes_over=anyway)
    else:
        _warn_of_old_key(session)
    with redirect_stderr(NonBlockingStderr(sys.stderr)):
        log_to_stderr("info" if verbose else "warning", is_json=session.out.is_json)
        run_server(
            current_kind(),
            home_of(session),
            session.settings_in(home_of(session)),
            Options(**options),
            _given(name=name, mode=mode),
            on_ready,
        )


def _prepare_pub(session: Session, url: str | None, *, takes_over: bool) -> None:
    """Take over a folder that was used before, and import what a JavaScript server left there."""
    import asyncio  # noqa: PLC0415 (slow, and not for --help)

    from lichen.store.blobs import has_javascript_log  # noqa: PLC0415

    home = home_of(session)
    is_old = has_javascript_log(home.directory)
    if not (is_old or takes_over):
        return
    from lichen.features.migration.commands import ssb_folder  # noqa: PLC0415
    from lichen.rooms.database import open_database  # noqa: PLC0415
    from lichen.rooms.site import parse_url  # noqa: PLC0415

    ssb_folder.refuse_second_pub(home)
    # Before the import, because a folder with a log and no pub's database counts as that of a peer.
    may_create = bool(url and parse_url(url))
    open_database(home, "pub", may_create=may_create, takes_over=takes_over).close()
    if is_old:
        pub_session = Session(session.out, session.given(home) | {"home": home.directory})
        asyncio.run(ssb_folder.migrate_before_start(pub_session, as_ssb_server=False))
    else:
        ssb_folder.warn_of_copy(session.out, home)


def _warn_of_old_key(session: Session) -> None:
    """Warn if a new room is in a JavaScript server's folder. That may have been a room or a pub."""
    from lichen.store.blobs import has_javascript_log  # noqa: PLC0415 (slow, and not for --help)

    home = home_of(session)
    if (
        has_javascript_log(home.directory)
        and home.has_secret
        and not any(home.directory.glob("*.db"))
    ):
        template = _(
            "This room uses the key of the old server in {path}, but serves none of its messages. "
            "If that was a pub, stop the room and use “lichen pub start --anyway”."
        )
        session.out.alert(template.format(path=home.directory))


def _given(**values: object) -> dict[str, object]:
    return {name: value for name, value in values.items() if value is not None}


def _introduce(session: Session, db: "ServerDatabase", listening: str, *, is_new: bool) -> None:
    out = session.out
    site = db.settings.site
    if is_new and not out.is_json:  # with --json, standard error is the log
        warn_of_new_identity(out, home_of(session))
    _describe(session, db, topic="started", listening=listening, isNewIdentity=is_new)
    if listening.startswith("http:") and site.url.startswith("https:"):
        template = _("A reverse proxy must pass {url} on to {listening}.")
        out.info(template.format(url=site.url, listening=listening))
    start = shell.join(["lichen", *session.named_home, site.kind])
    if site.kind == "room" and site.host in LOOPBACK_HOSTS:
        out.info(_("To try a room on this computer, start Lichen with LICHEN_ALLOW_LOOPBACK=1."))
    _warn_if_private(session, site)
    out.info(_("Invite somebody: {command}").format(command=f"{start} invite"))
    out.info(_("Open the admin page: {command}").format(command=f"{start} admin"))


def _warn_if_private(session: Session, site: "Site") -> None:
    if site.kind == "room" and not is_public(site.host, set(), allows_loopback=True):
        template = _(
            "Lichen refuses this room's invites, because {host} is not a public address. Within "
            "one network, use friend links or a pub instead."
        )
        session.out.warning(template.format(host=site.host))


def _describe_lending(session: Session, db: "ServerDatabase", *, is_lending: bool) -> None:
    if is_lending:
        template = _("Members can borrow names. In DNS, {names} must lead to this server.")
        session.out.info(template.format(names=db.settings.site.loan("*").host))
    elif any(name.owner for name in db.names.all()):
        session.out.info(_("The names that this room has lent do not work without --lend-names."))


def _describe(session: Session, db: "ServerDatabase", **more: str | bool) -> None:
    site = db.settings.site
    directory = home_of(session).directory
    facts: dict[str, Any] = {
        **more,
        "id": site.id,
        "address": site.address,
        "url": site.url,
        "mode": db.settings.policy.mode.value,
        "members": db.members.count(),
        "directory": str(directory),
        "isRunning": is_locked(directory),
    }
    labels = {
        "address": _("Reachable at"),
        "url": _("Website"),
        "mode": _("Privacy mode"),
        "members": _("Members"),
        "directory": _("Data in"),
    }
    lines = [_("The server is running.") if facts["isRunning"] else _("The server is not running.")]
    lines += [f"{label:<16} {facts[key]}" for key, label in labels.items()]
    session.out.value(facts, "\n".join(lines))
    session.out.flush()


@command("status", examples=("status",), exits=EXITS, sets=HOME)
def status_command(session: Session) -> None:
    """Show whether the server runs, and where it is found."""
    with open_server_database(session) as db:
        _describe(session, db)


def _quotas(function: Callable[..., None]) -> Callable[..., None]:
    for name, description in reversed(QUOTAS.items()):
        text = _("Quota: {what}.").format(what=WORDS.translate(description))
        kind = click.IntRange(0, QUOTA_MAX)
        function = click.option(f"--{name}", type=kind, metavar="N", help=text)(function)
    return function


@command("set", examples=("set --mode restricted --members 200",), exits=EXITS, sets=HOME)
@_name
@click.option("--description", help=_("Description on the front page."))
@click.option(
    "--download",
    metavar="TEXT",
    help=_("Where newcomers get Lichen: an address or a sentence, for the page of friend links."),
)
@_mode
@_quotas
def set_command(session: Session, **changes: object) -> None:
    """Show or change name, privacy mode and quotas, without a restart."""
    with open_server_database(session) as db:
        policy = msgspec.to_builtins(db.settings.change(_given(**changes)))
    if current_kind() == "pub":
        policy = {key: value for key, value in policy.items() if key not in ROOM_SETTINGS}
    if session.out.is_json:
        session.out.line_of_json(policy)
    else:
        rows = [(key, str(value)) for key, value in policy.items()]
        session.out.table((_("Setting"), _("Value")), rows)


@command("notice", examples=("notice conduct de - < regeln.md",), exits=EXITS, sets=HOME)
@click.argument("name", type=click.Choice(list(NOTICES)))
@click.argument("language")
@click.argument("file", type=click.File("rb", lazy=True))
def notice_command(session: Session, name: str, language: str, file: BinaryIO) -> None:
    """Put a Markdown file on the website, in one language. An empty file removes it."""
    try:
        text = decode_text(file.read())
    except TextError as error:
        raise usage_error(
            _("The file is not text in UTF-8 or UTF-16. Save it as UTF-8.")
        ) from error
    with open_server_database(session) as db:
        db.notices.put(name, language, text)
        session.out.value({"url": f"{db.settings.site.url}/notice/{name}"}, _("Saved."))


@command("admin", examples=("admin",), exits=EXITS, sets=HOME)
@click.option("--for", "member", metavar="ID", help=_("Sign in this member, with their own role."))
def admin_command(session: Session, member: str | None) -> None:
    """Print a link to the admin page. It works once, for ten minutes."""
    with open_server_database(session) as db:
        who = db.settings.site.id if member is None else parse_feed(member)
        if db.members.role(who) is None:
            raise usage_error(_("This id is not a member."))
        db.make_space()
        url = f"{db.settings.site.url}/login?token={db.sessions.make_link(who)}"
    session.out.value({"url": url, "seconds": limits.SIGN_IN_S_MAX}, url)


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
    from lichen.features.invites.qr import qr_lines  # noqa: PLC0415 (slow, and not for --help)

    with open_server_database(session) as db:
        site = db.settings.site
        code = db.invites.create(site.id, note, uses, days)
    _warn_if_private(session, site)
    invite = site.invite(code)
    url = site.invite_link(code)
    lines = [*(qr_lines(invite) if has_qr else ()), invite]
    session.out.value({"invite": invite, "url": url, "uses": uses, "days": days}, "\n".join(lines))
    if url != invite:
        session.out.flush()
        session.out.info(_("Its page: {url}").format(url=url))


@command("invites", examples=("invites --revoke 3",), exits=EXITS, sets=HOME)
@click.option(
    "--revoke", type=click.IntRange(1, 10**9), metavar="NUMBER", help=_("Revoke this one first.")
)
@click.option(
    "--revoke-restored", is_flag=True, help=_("First revoke all that came back with a backup.")
)
def invites_command(session: Session, revoke: int | None, revoke_restored: bool) -> None:
    """List the open invites, or revoke one."""
    with open_server_database(session) as db:
        if revoke is not None:
            db.invites.revoke(revoke)
        if revoke_restored:
            count = WORDS.number(db.invites.revoke_restored())
            session.out.info(_("Invites revoked: {count}").format(count=count))
        header = ("#", _("Uses left"), _("Valid until"), _("Made by"), _("Note for moderators"))
        show_rows(
            session,
            db.invites.all(),
            header,
            lambda row: (row.number, row.uses, WORDS.moment(row.expires), row.maker[:9], row.note),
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
    with open_server_database(session, seeks_id=True) as db:
        db.make_space()
        db.members.remove(who)
    session.out.value({"id": who, "role": None}, _("Saved."))


@command("ban", examples=('ban @KEY.ed25519 --comment "Spam"',), exits=EXITS, sets=HOME)
@_feed
@click.option("--comment", default="", help=_("Note for moderators"))
def ban_command(session: Session, feed: str, comment: str) -> None:
    """Remove somebody and refuse their connections. A pub also blocks them publicly."""
    who = parse_feed(feed)
    with open_server_database(session) as db:
        db.make_space()
        db.members.ban(who, comment)
    session.out.value({"id": who, "isBanned": True}, _("Saved."))


@command("unban", examples=("unban @KEY.ed25519",), exits=EXITS, sets=HOME)
@_feed
def unban_command(session: Session, feed: str) -> None:
    """Lift a ban. The membership does not come back."""
    who = parse_feed(feed)
    with open_server_database(session, seeks_id=True) as db:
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


@command("names", examples=("names", "names --reserve cloud"), exits=EXITS, sets=HOME)
@click.option("--reserve", metavar="NAME", help=_("Never lend this name."))
@since_option
def names_command(session: Session, reserve: str | None, since: Since) -> None:
    """List the lent names, or reserve one for your own use."""
    with open_server_database(session) as db:
        site = db.settings.site
        nobody = _("Reserved for the operator")
        if reserve is not None:
            typed = reserve.strip().lower()
            db.names.reserve(site.label_of(typed) or typed)
        show_rows(
            session,
            [row for row in db.names.all() if since.includes(1000 * row.since)],
            (_("Feed id"), _("Name")),
            lambda row: (row.owner or nobody, site.loan(row.label).host),
        )


_COMMANDS = (
    start_command,
    status_command,
    set_command,
    notice_command,
    admin_command,
    invite_command,
    invites_command,
    members_command,
    add_command,
    remove_command,
    ban_command,
    unban_command,
    bans_command,
)
pub_command = _server_group(
    "pub",
    _("Run a pub, which stores its members' messages."),
    [*_COMMANDS, delete_command],
    without=(*ROOM_SETTINGS, "lend_names", "pass_to"),
)
room_command = _server_group(
    "room",
    _("Run a room, through which peers meet."),
    [*_COMMANDS, aliases_command, names_command],
    without=("hops", "verify", "hmac_key", "anyway"),
)
