"""The user service by which systemd or launchd starts a peer at login."""

import hashlib
import json
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Literal, NamedTuple

import platformdirs

from lichen.node.errors import EXIT_CODES, ApiError, cannot_write
from lichen.words import N_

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
    enable: tuple[Program, ...]
    """Make it start at the next login, if its file alone does not. They start nothing now."""
    disable: tuple[Program, ...]
    """Undo ``enable``, and stop nothing."""
    enabled_path: Path
    """Exists while the service starts at login."""
    start: Program
    stop: Program
    is_loaded: Program
    """Succeeds while the manager runs the service."""
    logs: Program
    """Takes the options ``-n`` and ``-f`` after its first word."""

    def write(self) -> None:
        """Write the service's file. Raises ApiError."""
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            self.path.write_bytes(os.fsencode(self.text))
        except OSError as error:
            raise cannot_write(self.path, error) from error

    def remove(self) -> None:
        """Delete the service's file. Raises ApiError."""
        try:
            self.path.unlink(missing_ok=True)
        except OSError as error:
            raise cannot_write(self.path, error) from error


class Autostart(NamedTuple):
    """The service of a running peer. Changing it neither starts a peer nor stops this one."""

    directory: Path
    as_ssb_server: bool
    save_settings: Callable[[], None]
    """Writes the flags and variables of this run to the config file. Raises ApiError."""

    def state(self) -> Literal["on", "off", "unable"]:
        """Return whether the peer starts at login; ``unable`` if no manager is installed."""
        unit = unit_for(self.directory)
        if shutil.which(unit.probe[0]) is None:
            return "unable"
        return "on" if os.path.exists(unit.enabled_path) else "off"  # noqa: PTH110 (never raises)

    def turn(self, is_on: bool) -> None:
        """Install or remove the service. Blocks. Raises ApiError."""
        unit = installable(self.directory, as_ssb_server=self.as_ssb_server)
        if not is_on:
            for program in unit.disable:
                succeeds(program)  # without its file it does not start in any case
            unit.remove()
            return
        if not succeeds(unit.probe):
            message = N_("This computer has no service manager that Lichen can use.")
            hint = N_("Add this command to the programs that start when you log in: lichen start")
            raise ApiError("not-installed", message, hint)
        self.save_settings()
        unit.write()
        for program in unit.enable:
            run(program)


def installable(directory: Path, *, as_ssb_server: bool) -> Unit:
    """Return the service to install. If the installed one stands in for ssb-server, it does too."""
    with suppress(OSError):
        as_ssb_server |= b"--as-ssb-server" in unit_for(directory).path.read_bytes()
    return unit_for(directory, ["--as-ssb-server"] if as_ssb_server else [])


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
        lasting=" ".join(str(EXIT_CODES[slug]) for slug in ("usage", "wrong-key", "damaged")),
    )
    control, folder = ("systemctl", "--user"), platformdirs.user_config_path("systemd") / "user"
    return Unit(
        name,
        folder / f"{name}.service",
        text,
        probe=(*control, "show-environment"),
        enable=((*control, "enable", name),),
        disable=((*control, "disable", name),),
        enabled_path=folder / "default.target.wants" / f"{name}.service",
        start=(*control, "start", name),
        stop=(*control, "disable", "--now", name),
        is_loaded=(*control, "is-active", name),
        logs=("journalctl", "--user-unit", name, "--output", "cat", "--quiet", "--no-pager"),
    )


def _quoted(word: str) -> str:
    """Quote a word for a unit file, whose escapes include those of JSON."""
    return json.dumps(word, ensure_ascii=False).replace("%", "%%")


def launchd(name: str, command: Program, variables: Mapping[str, str]) -> Unit:
    """Return a launch agent of macOS."""
    import plistlib  # noqa: PLC0415 (slow, and only on macOS)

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
        enable=(),
        disable=(),
        enabled_path=path,
        start=("launchctl", "bootstrap", domain, str(path)),
        stop=("launchctl", "bootout", f"{domain}/{name}"),
        is_loaded=("launchctl", "print", f"{domain}/{name}"),
        logs=("tail", log),
    )


def succeeds(program: Program) -> bool:
    """Run a program, and return whether it succeeded."""
    try:
        run(program)
    except ApiError:
        return False
    return True


def run(program: Program, remedy: str = "") -> None:
    """Run a program. Raises ApiError, whose hint is the command ``remedy``."""
    for _line in lines_of(program, remedy):
        pass


def lines_of(program: Program, remedy: str = "") -> Generator[str, None, None]:
    """Yield what a program prints. Raises ApiError with its first line if it fails."""
    first = ""
    try:
        process = subprocess.Popen(program, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)  # noqa: S603
    except OSError as error:
        message = N_("{command} failed: {reason}", command=program[0], reason=error.strerror)
        raise ApiError("not-installed", message) from error
    with process:
        try:
            for data in process.stdout or ():
                line = data.decode("utf-8", "replace").rstrip()
                first = first or line
                yield line
            code = process.wait()
        finally:
            process.terminate()
    if code:
        reason = first or str(code)
        message = N_("{command} failed: {reason}", command=shlex.join(program), reason=reason)
        raise ApiError("failed", message, remedy and N_("Run: {command}", command=remedy))
