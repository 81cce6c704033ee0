"""Service files and control commands for systemd and launchd."""

import hashlib
import json
import os
import plistlib
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import platformdirs

from lichen.cli.exits import Exit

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
