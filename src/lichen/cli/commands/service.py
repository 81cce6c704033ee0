"""``service``: let systemd or launchd start the peer, and restart it after a failure."""

import asyncio
import hashlib
import json
import os
import plistlib
import shlex
import subprocess
import sys
from collections.abc import Generator, Mapping, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

import click
import platformdirs

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.commands.health import is_peer_reachable
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.terminal import safe_block
from lichen.cli.words import _
from lichen.node.errors import ApiError, cannot_write

VARIABLES = ("PATH", "LANG", "LANGUAGE", "XDG_CONFIG_HOME", "XDG_DATA_HOME")
"""Copied from the shell, so that the service finds the same files and programs."""

# No ProtectSystem or PrivateTmp: backups and imports name any path, and the socket may be in /tmp.
_UNIT = """\
# Written by `lichen service install`. To add lines: systemctl --user edit {name}
[Unit]
Description=Lichen (Secure Scuttlebutt)

[Service]
Type=notify
ExecStart={command}
Environment={variables}
# The output shows messages. Only the log, on standard error, belongs in the journal.
StandardOutput=null
StandardError=journal
# An import or a format upgrade can take long.
TimeoutStartSec=infinity
WatchdogSec=300
KillMode=mixed
Restart=on-failure
RestartSec=10
RestartPreventExitStatus={lasting}
# A core dump would contain the key.
LimitCORE=0
NoNewPrivileges=yes

[Install]
WantedBy=default.target
"""

Program = tuple[str, ...]


class Unit(NamedTuple):
    """A service: its file, and the commands that control it."""

    name: str
    path: Path
    text: str
    probe: Program
    """Succeeds if the manager runs for this user."""
    start: tuple[Program, ...]
    stop: Program
    is_loaded: Program
    """Succeeds while the manager runs the service."""
    logs: Program
    """Takes the options ``-n`` and ``-f`` after its first word."""


def unit_for(directory: Path, options: Sequence[str] = ()) -> Unit:
    """Return the service of a data directory; ``options`` are for ``lichen start``."""
    real, name = directory.resolve(), "lichen"
    if real != platformdirs.user_data_path("lichen").resolve():
        name += f"-{hashlib.sha256(os.fsencode(real)).hexdigest()[:8]}"
    # -P: a folder named lichen in the working directory is not imported.
    start = (sys.executable, "-P", "-m", "lichen", "start", "--quiet", "--verbose")
    variables = {
        key: value for key, value in os.environ.items() if key in VARIABLES or key[:4] == "ssb_"
    }
    manager = launchd if sys.platform == "darwin" else systemd
    return manager(name, (*start, "--home", str(directory), *options), variables)


def systemd(name: str, command: Program, variables: Mapping[str, str]) -> Unit:
    """Return a user unit of systemd."""
    program, *arguments = map(_quoted, command)
    text = _UNIT.format(
        name=name,
        command=" ".join([program, *(each.replace("$", "$$") for each in arguments)]),
        variables=" ".join(_quoted(f"{key}={value}") for key, value in variables.items()),
        lasting=f"{Exit.USAGE:d} {Exit.WRONG_KEY:d} {Exit.DAMAGED:d}",
    )
    control = ("systemctl", "--user")
    return Unit(
        name,
        platformdirs.user_config_path("systemd") / "user" / f"{name}.service",
        text,
        probe=(*control, "show-environment"),
        start=((*control, "enable", name), (*control, "start", name)),
        stop=(*control, "disable", "--now", name),
        is_loaded=(*control, "is-active", name),
        logs=("journalctl", "--user-unit", name, "--output", "cat", "--quiet", "--no-pager"),
    )


def _quoted(word: str) -> str:
    """Quote a word for a unit file, whose escapes include those of JSON."""
    return json.dumps(word, ensure_ascii=False).replace("%", "%%")


def launchd(name: str, command: Program, variables: Mapping[str, str]) -> Unit:
    """Return a launch agent of macOS."""
    library, domain = Path.home() / "Library", f"gui/{os.getuid()}"
    path, log = library / "LaunchAgents" / f"{name}.plist", str(library / "Logs" / f"{name}.log")
    agent = {
        "Label": name,
        "ProgramArguments": command,
        "EnvironmentVariables": dict(variables),
        "RunAtLoad": True,
        "KeepAlive": {"SuccessfulExit": False},
        "StandardErrorPath": log,
        "SoftResourceLimits": {"Core": 0},
        "HardResourceLimits": {"Core": 0},
    }
    return Unit(
        name,
        path,
        plistlib.dumps(agent).decode(),
        probe=("launchctl", "print", domain),
        start=(("launchctl", "bootstrap", domain, str(path)),),
        stop=("launchctl", "bootout", f"{domain}/{name}"),
        is_loaded=("launchctl", "print", f"{domain}/{name}"),
        logs=("tail", log),
    )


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
    """Start the peer now and at every login, with systemd or launchd.

    Settings from flags and variables are saved in the config file. Run this command again to
    restart the service.
    """
    unit = unit_for(session.home.directory)
    with suppress(OSError):  # a restart must keep serving the programs that use ssb-server
        as_ssb_server |= b"--as-ssb-server" in unit.path.read_bytes()
    if as_ssb_server:
        unit = unit_for(session.home.directory, ["--as-ssb-server"])
    if dry_run:
        record = {"name": unit.name, "path": str(unit.path), "text": unit.text}
        session.out.value({**record}, unit.text.rstrip())
        return
    if not _succeeds(unit.probe):
        raise ApiError(
            Exit.NOT_INSTALLED.slug,
            _("Neither systemd nor launchd runs for this user."),
            _("Log in directly, without su or sudo, or let another supervisor run: lichen start"),
        )
    if not _succeeds(unit.is_loaded) and asyncio.run(is_peer_reachable(session)):
        raise ApiError(
            Exit.LOCKED.slug,
            _("A peer already runs on this data directory."),
            _("Stop it, then install the service."),
        )
    _save(session, unit)
    _succeeds(unit.stop)
    for program in unit.start:
        _run(program, shlex.join(["lichen", "service", "logs", *session.named_home]))
    _show(session, unit)
    if unit.path.suffix == ".service":
        session.out.info(_("To keep it running after you log out: loginctl enable-linger"))


def _save(session: Session, unit: Unit) -> None:
    from lichen.cli.config import change_config  # noqa: PLC0415 (slow, and not for --help)

    given = {name: settings.plain(each) for name, each in session.given().items() if name != "home"}
    change_config(session.home.directory, given)
    try:
        unit.path.parent.mkdir(parents=True, exist_ok=True)
        unit.path.write_bytes(os.fsencode(unit.text))
    except OSError as error:
        raise cannot_write(unit.path, error) from error


@command("status", examples=("lichen service status",), exits=(Exit.NOT_FOUND, Exit.UNREACHABLE))
def status_command(session: Session) -> int:
    """Say whether the service is running."""
    return Exit.DONE if _show(session, _installed(session)) else Exit.UNREACHABLE


def _show(session: Session, unit: Unit) -> bool:
    is_running = _succeeds(unit.is_loaded)
    words = (
        _("The service is running: {path}") if is_running else _("The service is stopped: {path}")
    )
    session.out.value(
        {"name": unit.name, "path": str(unit.path), "isRunning": is_running},
        words.format(path=unit.path),
    )
    return is_running


@command(
    "logs", examples=("lichen service logs --follow",), exits=(Exit.NOT_FOUND, Exit.NOT_INSTALLED)
)
@click.option("--follow", "-f", is_flag=True, help=_("Keep printing new lines."))
def logs_command(session: Session, follow: bool) -> None:
    """Print the last 200 lines of the service's log."""
    reader, *rest = _installed(session).logs
    with closing(_lines((reader, "-n", "200", *(["-f"] if follow else []), *rest))) as lines:
        for line in lines:
            session.out.value({"line": line}, line)
            session.out.flush()


@command("uninstall", examples=("lichen service uninstall",), exits=())
def uninstall_command(session: Session) -> None:
    """Stop and remove the service. Data and settings stay."""
    unit = unit_for(session.home.directory)
    was_installed = unit.path.exists()
    if was_installed:
        if not _succeeds(unit.stop) and asyncio.run(is_peer_reachable(session)):
            _run(unit.stop)  # to report why it cannot be stopped
        try:
            unit.path.unlink()
        except OSError as error:
            raise cannot_write(unit.path, error) from error
    session.out.value(
        {"name": unit.name, "wasInstalled": was_installed},
        _("The service is removed.") if was_installed else _("No service is installed."),
    )


def _installed(session: Session) -> Unit:
    unit = unit_for(session.home.directory)
    if not unit.path.exists():
        again = shlex.join(["lichen", "service", "install", *session.named_home])
        hint = _("Run: {command}").format(command=again)
        raise ApiError(Exit.NOT_FOUND.slug, _("No service is installed."), hint)
    return unit


def _succeeds(program: Program) -> bool:
    try:
        _run(program)
    except ApiError:
        return False
    return True


def _run(program: Program, remedy: str = "") -> None:
    for _line in _lines(program, remedy):
        pass


def _lines(program: Program, remedy: str = "") -> Generator[str, None, None]:
    """Yield what a program prints. Raises ApiError with its first line if it fails."""
    words, first = _("{command} failed: {reason}"), ""
    try:
        process = subprocess.Popen(program, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)  # noqa: S603
    except OSError as error:
        message = words.format(command=program[0], reason=error.strerror)
        raise ApiError(Exit.NOT_INSTALLED.slug, message) from error
    with process:
        try:
            for data in process.stdout or ():
                line = safe_block(data.decode("utf-8", "replace").rstrip())
                first = first or line
                yield line
            code = process.wait()
        finally:
            process.terminate()
    if code:
        message = words.format(command=shlex.join(program), reason=first or code)
        hint = remedy and _("Run: {command}").format(command=remedy)
        raise ApiError(Exit.FAILED.slug, message, hint)


service_command = command_group(
    "service",
    _("Run the peer in the background."),
    install_command,
    status_command,
    logs_command,
    uninstall_command,
)
