"""``desktop``: the entry in the applications menu, and what it runs."""

import html
from contextlib import suppress
from functools import partial
from pathlib import Path

import click

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError
from lichen.node.runtime.autostart import Autostart, entry_for, name_for, unit_for
from lichen.program.commands.health import is_peer_reachable
from lichen.program.commands.peer.browser import open_web_app
from lichen.program.commands.peer.detached import save_given, start_peer
from lichen.system.desktop.session import log_path, open_file

_PAGE = """\
<!doctype html>
<html lang="{tag}" dir="{direction}"><meta charset="utf-8"><title>{message}</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
html {{ font: 1.1rem/1.5 system-ui, sans-serif; background: #e5ede6; color: #14211c }}
main {{ max-width: 40rem; margin: 10vh auto; padding: 0 1rem; overflow-wrap: anywhere }}
h1 {{ font-size: 1.6rem; line-height: 1.2 }}
p {{ white-space: pre-wrap }}
@media (prefers-color-scheme: dark) {{ html {{ background: #0c1311; color: #e8ebe4 }} }}
</style>
<main><h1>{message}</h1><p>{hint}</p><hr><p>{advice}</p>
<p><small>{options}<br>{log}</small></p></main></html>
"""


def _autostart(session: Session) -> Autostart:
    return Autostart(session.home.directory, False, partial(save_given, session))


@command(
    "install",
    examples=("lichen desktop install", "lichen desktop install --at-login --port 8010"),
    exits=(*DATA_EXITS, Exit.NOT_INSTALLED),
    sets=settings.START,
)
@click.option("--at-login", is_flag=True, help=_("Also start the peer at every login."))
def install_command(session: Session, at_login: bool) -> None:
    """Add Lichen to the applications menu, and let it open ssb: links.

    Starts nothing now. Settings from flags and variables are saved in the config file. Each data
    folder has its own entry; links open in the one that was installed last.
    """
    _autostart(session).turn_menu(True)
    if at_login:
        _autostart(session).turn(True)
    _show(session)


@command("status", examples=("lichen desktop status",), exits=())
def status_command(session: Session) -> None:
    """Say whether Lichen is in the applications menu, and whether it starts at login."""
    _show(session)


def _show(session: Session) -> None:
    autostart = _autostart(session)
    entry = entry_for(session.home.directory)
    is_in_menu = autostart.is_in_menu()
    at_login = autostart.state() == "on"
    log = log_path(entry.name)
    lines = [
        _("{title} is in the applications menu: {path}").format(title=entry.title, path=entry.path)
        if is_in_menu
        else _("Lichen is not in the applications menu."),
        _("It starts when you log in.") if at_login else _("It does not start when you log in."),
    ]
    if log.exists():
        lines.append(_("Its log is in {path}").format(path=log))
    session.out.value(
        {
            "isInMenu": is_in_menu,
            "startsAtLogin": at_login,
            "path": str(entry.path),
            "log": str(log),
        },
        "\n".join(lines),
    )


@command("uninstall", examples=("lichen desktop uninstall",), exits=())
async def uninstall_command(session: Session) -> None:
    """Remove the menu entry, its icon, the opening of links and the start at login.

    Data and settings stay, and a running peer continues.
    """
    autostart = _autostart(session)
    directory = session.home.directory
    was_installed = autostart.is_in_menu() or unit_for(directory).path.exists()
    autostart.turn_menu(False)
    autostart.turn(False)
    log = log_path(name_for(directory))
    for file in (log, log.with_suffix(".old"), _problem_page(log)):
        with suppress(OSError):
            file.unlink()
    removed_line = _("Lichen is no longer in the menu, opens no links and does not start at login.")
    data_line = _("Your identity and messages stay in {path}").format(path=directory)
    session.out.value(
        {"wasInstalled": was_installed, "directory": str(directory)}, f"{removed_line}\n{data_line}"
    )
    if await is_peer_reachable(session):
        session.out.info(_("The peer is still running. To stop it: lichen stop"))


@command(
    "open",
    examples=("lichen desktop open", "lichen desktop open -- ssb:feed/classic/..."),
    exits=(*DATA_EXITS, Exit.UNREACHABLE),
)
@click.argument("link", nargs=-1)
async def open_command(session: Session, link: tuple[str, ...]) -> None:
    """Open the web app, after starting the peer in the background if it is not running.

    The menu entry runs this command. An ssb: LINK is only shown; nothing is joined, followed or
    published. If the peer does not start, the browser shows why.
    """
    log = log_path(name_for(session.home.directory))
    with suppress(OSError):
        _problem_page(log).unlink()
    try:
        await _open(session, " ".join(link))  # Windows splits a link that contains quotes
    except ApiError as error:
        if not session.out.is_json:
            with suppress(OSError):
                open_file(_write_problem_page(error, log))
        raise


async def _open(session: Session, link: str) -> None:
    if not session.given().get("web", True) and not await is_peer_reachable(session):
        hint = _("To turn it on: lichen config unset web")
        raise ApiError(Exit.UNREACHABLE.slug, _("The web app is turned off."), hint)
    await start_peer(session)
    await open_web_app(session, link)


def _problem_page(log: Path) -> Path:
    from lichen.web.access import folder_for_browsers  # noqa: PLC0415 (slow, and not for --help)

    return folder_for_browsers(log.parent) / f"{log.stem}-problem.html"


def _write_problem_page(error: ApiError, log: Path) -> Path:
    """Write an error as a page, for a user who has no terminal."""
    message, hint = error.translate(WORDS)
    texts = {
        "message": message,
        "hint": hint,
        "advice": _("When this is solved, choose Lichen in the applications menu again."),
        "options": _(
            "To save an option such as --port for the menu: lichen desktop install OPTION"
        ),
        "log": _("Its log is in {path}").format(path=log) if log.exists() else "",
    }
    escaped = {name: html.escape(text) for name, text in texts.items()}
    page = _problem_page(log)
    page.parent.mkdir(parents=True, exist_ok=True)
    text = _PAGE.format(tag=WORDS.tag, direction=WORDS.direction, **escaped)
    page.write_text(text, "utf-8", "replace")
    return page


desktop_command = command_group(
    "desktop",
    _("Start Lichen from the applications menu."),
    install_command,
    status_command,
    uninstall_command,
    open_command,
)
