"""What starts a program at login: a unit of systemd, an agent of launchd, a Startup shortcut."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

import platformdirs

from lichen.system.desktop.session import OPEN_FILES, Program, log_path, write_text

LASTING_VARIABLE = "LICHEN_LASTING_EXITS"
"""The exit codes that the program must report as 0, because launchd restarts after any other."""
APPLETS_KEY = "AssociatedBundleIdentifiers"
"""Names the applet whose permission for the local network counts for a launch agent."""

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


class Job(NamedTuple):
    """A program to start at login."""

    name: str
    command: Program
    """Logs to standard error."""
    logging_command: Program
    """Logs to the file ``log_path(name)``, and obeys ``LASTING_VARIABLE``."""
    variables: Mapping[str, str]
    lasting_exits: tuple[int, ...]
    """The exit codes after which a restart would fail again."""


class Unit(NamedTuple):
    """A service: its file, and the commands that control it. Windows has no such commands."""

    name: str
    path: Path
    text: str
    enabled_path: Path
    """Exists while the service starts at login."""
    probe: Program = ()
    """A command that succeeds if the service manager runs for this user."""
    enable: tuple[Program, ...] = ()
    """The commands that make the service start at the next login, if its file alone does not.

    They do not start it at once.
    """
    disable: tuple[Program, ...] = ()
    """The commands that undo ``enable``. They do not stop a running service."""
    start: Program = ()
    stop: Program = ()
    is_loaded: Program = ()
    """A command that succeeds while the service manager runs the service."""
    logs: Program = ()
    """The command that prints the log.

    It takes the options ``-n`` and ``-f`` after its first word.
    """
    shortcut: Program = ()
    """If there is no manager: the command of the shortcut that is the service's file."""

    def is_possible(self) -> bool:
        """Return whether the manager is installed, or none is needed."""
        return bool(self.shortcut or shutil.which(self.probe[0]))

    def has_option(self, option: str) -> bool:
        """Return whether the installed unit or agent passes an option to its program."""
        try:
            return option.encode() in self.path.read_bytes()
        except OSError:
            return False

    def write(self) -> None:
        """Write the service's file."""
        if self.shortcut:
            from lichen.system.desktop import windows  # noqa: PLC0415 (only there)

            windows.write_shortcut(self.path, self.shortcut)
        else:
            write_text(self.path, self.text)


def unit_of(job: Job) -> Unit:
    """Return the service that runs a job on this system."""
    if sys.platform == "win32":
        return startup_shortcut(job)
    return launchd(job, os.getuid()) if sys.platform == "darwin" else systemd(job)


def systemd(job: Job) -> Unit:
    """Return a user unit of systemd."""
    name = job.name
    (program, *arguments) = map(_quoted, job.command)
    text = _UNIT.format(
        name=name,
        command=" ".join([program, *(argument.replace("$", "$$") for argument in arguments)]),
        variables=" ".join(_quoted(f"{key}={value}") for key, value in job.variables.items()),
        lasting=" ".join(map(str, job.lasting_exits)),
    )
    control = ("systemctl", "--user")
    folder = platformdirs.user_config_path("systemd") / "user"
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


def bundle_id(name: str) -> str:
    """Return the identifier of the applet of macOS that belongs to a service."""
    return f"local.{name}"


def launchd(job: Job, user: int) -> Unit:
    """Return a launch agent of macOS for the user with this id."""
    import plistlib  # noqa: PLC0415 (slow, and only on macOS)

    name = job.name
    domain = f"gui/{user}"
    path = Path.home() / "Library" / "LaunchAgents" / f"{name}.plist"
    lasting = {LASTING_VARIABLE: " ".join(map(str, job.lasting_exits))}
    agent = {
        "Label": name,
        APPLETS_KEY: [bundle_id(name)],
        "ProgramArguments": job.logging_command,
        "EnvironmentVariables": {**job.variables, **lasting},
        "RunAtLoad": True,
        "KeepAlive": {"SuccessfulExit": False},
        "SoftResourceLimits": {"Core": 0, "NumberOfFiles": OPEN_FILES},
        "HardResourceLimits": {"Core": 0},
    }
    return Unit(
        name,
        path,
        plistlib.dumps(agent).decode(),
        enabled_path=path,
        probe=("launchctl", "print", domain),
        start=("launchctl", "bootstrap", domain, str(path)),
        stop=("launchctl", "bootout", f"{domain}/{name}"),
        is_loaded=("launchctl", "print", f"{domain}/{name}"),
        logs=("tail", str(log_path(name))),
    )


def startup_shortcut(job: Job) -> Unit:
    """Return a shortcut in the Startup folder of Windows. The Run key allows 260 characters."""
    from lichen.system.desktop import windows  # noqa: PLC0415 (only there)

    path = windows.known_folder(windows.STARTUP) / f"{job.name}.lnk"
    command = job.logging_command
    return Unit(job.name, path, subprocess.list2cmdline(command), path, shortcut=command)
