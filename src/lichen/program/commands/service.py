"""``service``: start the peer at login; systemd and launchd also restart it after a failure."""

import asyncio
from contextlib import closing

import click

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.terminal import safe_block
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.node.runtime.autostart import Autostart, lines_of, run, succeeds, unit_for, writing
from lichen.node.runtime.home import refuse_room
from lichen.program.commands.health import is_peer_reachable
from lichen.program.commands.peer.detached import save_given, start_peer
from lichen.program.commands.peer.stop import stop_peer
from lichen.system import shell
from lichen.system.desktop.services import Unit
from lichen.system.desktop.session import log_path


@command(
    "install",
    examples=(
        "lichen service install",
        "lichen service install --port 8010 --no-web",
        "lichen service install --dry-run",
    ),
    exits=(*DATA_EXITS, Exit.NOT_INSTALLED),
    sets=settings.START,
)
@click.option(
    "--as-ssb-server",
    is_flag=True,
    help=_("Take the place of ssb-server: import ~/.ssb and serve the programs that use it."),
)
@click.option("--dry-run", is_flag=True, help=_("Print the service file and change nothing."))
def install_command(session: Session, *, as_ssb_server: bool, dry_run: bool) -> None:
    """Start the peer now and at every login, with systemd, launchd or the Startup folder.

    Settings from flags and variables are saved in the config file. Run this command again to
    restart the service.
    """
    Autostart.require_desktop()
    refuse_room(session.home)
    unit = unit_for(session.home.directory, as_ssb_server=as_ssb_server)
    if dry_run:
        record = {"name": unit.name, "path": str(unit.path), "text": unit.text}
        session.out.value({**record}, unit.text.rstrip())
        return
    if unit.shortcut:
        _install_shortcut(session, unit)
        return
    if not succeeds(unit.probe):
        raise ApiError(
            Exit.NOT_INSTALLED.slug,
            _("Neither systemd nor launchd runs for this user."),
            _("Log in directly, without su or sudo, or let another supervisor run: lichen start"),
        )
    if not succeeds(unit.is_loaded) and asyncio.run(is_peer_reachable(session)):
        raise ApiError(
            Exit.LOCKED.slug,
            _("A peer already runs on this data folder."),
            _("Stop it, then install the service."),
        )
    save_given(session)
    with writing(unit.path):
        unit.write()
    succeeds(unit.stop)
    for program in (*unit.enable, unit.start):
        run(program, shell.join(["lichen", "service", "logs", *session.named_home]))
    _show(session, unit)
    if unit.path.suffix == ".service":
        session.out.info(_("To keep it running after you log out: loginctl enable-linger"))


def _install_shortcut(session: Session, unit: Unit) -> None:
    """Install a service that no manager runs, and restart the peer."""
    save_given(session)
    with writing(unit.path):
        unit.write()
    asyncio.run(stop_peer(session))
    asyncio.run(start_peer(session))
    _show(session, unit)
    session.out.info(_("Windows does not restart the peer after a failure."))


@command(
    "status",
    examples=("lichen service status",),
    exits=(Exit.NOT_FOUND, Exit.UNREACHABLE, Exit.NOT_INSTALLED),
)
def status_command(session: Session) -> int:
    """Say whether the service is running."""
    return Exit.DONE if _show(session, _installed(session)) else Exit.UNREACHABLE


def _show(session: Session, unit: Unit) -> bool:
    is_running = (
        asyncio.run(is_peer_reachable(session)) if unit.shortcut else succeeds(unit.is_loaded)
    )
    template = (
        _("The service is running: {path}") if is_running else _("The service is stopped: {path}")
    )
    session.out.value(
        {"name": unit.name, "path": str(unit.path), "isRunning": is_running},
        template.format(path=unit.path),
    )
    return is_running


@command(
    "logs", examples=("lichen service logs --follow",), exits=(Exit.NOT_FOUND, Exit.NOT_INSTALLED)
)
@click.option("--follow", "-f", is_flag=True, help=_("Keep printing new lines."))
def logs_command(session: Session, follow: bool) -> None:
    """Print the last 200 lines of the service's log."""
    unit = _installed(session)
    if not unit.logs:
        template = _("This command does not work on Windows; open the log in an editor: {path}")
        raise ApiError(Exit.NOT_INSTALLED.slug, template.format(path=log_path(unit.name)))
    reader, *rest = unit.logs
    with closing(lines_of((reader, "-n", "200", *(["-f"] if follow else []), *rest))) as lines:
        for line in map(safe_block, lines):
            session.out.value({"line": line}, line)
            session.out.flush()


@command("uninstall", examples=("lichen service uninstall",), exits=())
def uninstall_command(session: Session) -> None:
    """Stop and remove the service. Data and settings stay."""
    unit = unit_for(session.home.directory)
    was_installed = unit.path.exists()
    if was_installed:
        if unit.shortcut:
            asyncio.run(stop_peer(session))
        elif not succeeds(unit.stop) and asyncio.run(is_peer_reachable(session)):
            run(unit.stop)  # to report why it cannot be stopped
        with writing(unit.path):
            unit.path.unlink(missing_ok=True)
    session.out.value(
        {"name": unit.name, "wasInstalled": was_installed},
        _("The service is removed.") if was_installed else _("No service is installed."),
    )


def _installed(session: Session) -> Unit:
    Autostart.require_desktop()
    unit = unit_for(session.home.directory)
    if not unit.path.exists():
        again = shell.join(["lichen", "service", "install", *session.named_home])
        hint = _("Run: {command}").format(command=again)
        raise ApiError(Exit.NOT_FOUND.slug, _("No service is installed."), hint)
    return unit


service_command = command_group(
    "service",
    _("Run the peer in the background."),
    install_command,
    status_command,
    logs_command,
    uninstall_command,
)
