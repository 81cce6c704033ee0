"""Commands that start a server, change its settings and notices, and link to its admin page."""

import shlex
import sys
from collections.abc import Callable
from contextlib import redirect_stderr
from functools import partial
from typing import TYPE_CHECKING, Any, BinaryIO

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.commands.servers.kinds import (
    EXITS,
    HOME,
    current_kind,
    home_of,
    open_server_database,
)
from lichen.cli.exits import Exit
from lichen.cli.session import Session, log_to_stderr
from lichen.cli.stderr import NonBlockingStderr
from lichen.cli.words import WORDS, _
from lichen.feed.texts import TextError, decode_text
from lichen.rooms import limits
from lichen.rooms.policy import NOTICES, QUOTA_MAX, QUOTAS, ROOM_QUOTAS, Mode, parse_feed
from lichen.store.lock import is_locked

if TYPE_CHECKING:
    from lichen.rooms.database import ServerDatabase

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
    "--metrics-token",
    metavar="TOKEN",
    envvar="LICHEN_METRICS_TOKEN",
    help=_("Serve /metrics to requests with this bearer token.") + " [LICHEN_METRICS_TOKEN]",
)
@click.option("--verbose", "-v", is_flag=True, help=_("Also print the log output of the program."))
def start_command(
    session: Session, name: str | None, mode: str | None, verbose: bool, **options: Any
) -> None:
    """Run the server and its website until Ctrl-C.

    The first start needs --url, and creates the server's own folder and secret key.
    """
    from lichen.rooms.runner import Options, run_server  # noqa: PLC0415 (slow, and not for --help)

    with redirect_stderr(NonBlockingStderr(sys.stderr)):
        log_to_stderr("info" if verbose else "warning", is_json=session.out.is_json)
        run_server(
            current_kind(),
            home_of(session),
            session.settings_in(home_of(session)),
            Options(**options),
            _given(name=name, mode=mode),
            partial(_introduce, session),
        )


def _given(**values: object) -> dict[str, object]:
    return {name: value for name, value in values.items() if value is not None}


def _introduce(session: Session, db: "ServerDatabase", listening: str) -> None:
    out, site = session.out, db.settings.site
    _describe(session, db, topic="started", listening=listening)
    if listening.startswith("http:") and site.url.startswith("https:"):
        words = _("A reverse proxy must pass {url} on to {listening}.")
        out.info(words.format(url=site.url, listening=listening))
    start = shlex.join(["lichen", *session.named_home, site.kind])
    out.info(_("Invite somebody: {command}").format(command=f"{start} invite"))
    out.info(_("Open the admin page: {command}").format(command=f"{start} admin"))


def _describe(session: Session, db: "ServerDatabase", **more: str) -> None:
    site, directory = db.settings.site, home_of(session).directory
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
    for name, words in reversed(QUOTAS.items()):
        text = _("Quota: {what}.").format(what=WORDS.translate(words))
        kind = click.IntRange(0, QUOTA_MAX)
        function = click.option(f"--{name}", type=kind, metavar="N", help=text)(function)
    return function


@command("set", examples=("set --mode restricted --members 200",), exits=EXITS, sets=HOME)
@_name
@click.option("--description", help=_("Description on the front page."))
@_mode
@_quotas
def set_command(session: Session, **changes: object) -> None:
    """Show or change name, privacy mode and quotas, without a restart."""
    with open_server_database(session) as db:
        policy = msgspec.to_builtins(db.settings.change(_given(**changes)))
    if current_kind() == "pub":
        policy = {key: value for key, value in policy.items() if key not in ROOM_QUOTAS}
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
        url = f"{db.settings.site.url}/login?token={db.sessions.make_link(who)}"
    session.out.value({"url": url, "seconds": limits.SIGN_IN_S_MAX}, url)


SERVER_COMMANDS = (start_command, status_command, set_command, notice_command, admin_command)
