"""Starting a peer without a terminal: at login, and from the applications menu.

``lichen.system.desktop`` knows how each system does that. This module tells it what to start for a
data folder, and turns its failures into ``ApiError``. A ``Job`` is the command that starts the
peer, and a ``Unit`` (the *service*) is the file that makes the system run a job at login, with the
programs that enable and disable it. The commands ``lichen service`` and ``lichen desktop`` use this
module, and pages do through ``Autostart``.
"""

import hashlib
import os
import shlex
import subprocess
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from lichen.node.errors import EXIT_CODES, ApiError, cannot_write
from lichen.system import features, local_network
from lichen.system.desktop.services import Job, Unit, unit_of
from lichen.system.desktop.session import Program, log_path, python_module
from lichen.system.drives import data_folder
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.system.desktop.entry import Entry

VARIABLES = ("PATH", "LANG", "LANGUAGE", "XDG_CONFIG_HOME", "XDG_DATA_HOME")
"""Copied from the shell, so that the peer finds the same files and programs."""
LASTING_EXITS = tuple(EXIT_CODES[slug] for slug in ("usage", "wrong-key", "damaged"))
"""The exit codes after which the system must not restart the peer: it would fail again."""
LOGO = Path(__file__).parents[2] / "web" / "static" / "icon-512.png"
_SSB_SERVER_OPTION = "--as-ssb-server"
"""Makes the peer take the place of ssb-server, for programs that were written for that."""


class Autostart(NamedTuple):
    """The service and menu entry of a peer. Changing them neither starts nor stops it."""

    directory: Path
    """The data folder."""
    as_ssb_server: bool
    save_settings: Callable[[], None]
    """Writes the flags and variables of this run to the config file. Raises ApiError.

    The installed command does not repeat them, so the next start would otherwise lose them.
    """

    @property
    def has_desktop(self) -> bool:
        """Whether this system has an applications menu and a login. A phone has neither."""
        return features.HAS_DESKTOP

    @staticmethod
    def require_desktop() -> None:
        """Raise ApiError on a phone, where no service and no menu entry can be installed."""
        if not features.HAS_DESKTOP:
            message = N_("Android lets Lichen neither start by itself nor appear among your apps.")
            raise ApiError("not-installed", message, N_("Start it in Termux: lichen start --open"))

    def state(self) -> Literal["on", "off", "unable"]:
        """Return whether the peer starts at login; ``unable`` without a service manager."""
        unit = unit_for(self.directory)
        if not (features.HAS_DESKTOP and unit.is_possible()):
            return "unable"
        return "on" if os.path.exists(unit.enabled_path) else "off"  # noqa: PTH110 (never raises)

    def turn(self, is_on: bool) -> None:
        """Install or remove the service. Blocks. Raises ApiError."""
        unit = unit_for(self.directory, as_ssb_server=self.as_ssb_server)
        if not is_on:
            for program in unit.disable:
                succeeds(program)  # a failure is ignored: without its file, no service starts
            with writing(unit.path):
                unit.path.unlink(missing_ok=True)
            return
        self.require_desktop()
        # The probe is a program that succeeds if the service manager can be used.
        if unit.probe and not succeeds(unit.probe):
            message = N_("This computer has no service manager that Lichen can use.")
            hint = N_("Add this command to the programs that start when you log in: lichen start")
            raise ApiError("not-installed", message, hint)
        self.save_settings()
        with writing(unit.path):
            unit.write()
        for program in unit.enable:
            run(program)

    def is_in_menu(self) -> bool:
        """Return whether the peer has an entry in the applications menu."""
        return os.path.exists(entry_for(self.directory).path)  # noqa: PTH110 (never raises)

    def turn_menu(self, is_on: bool) -> None:
        """Install or remove the menu entry, which also opens links. Blocks. Raises ApiError."""
        if is_on:
            self.require_desktop()
        entry = entry_for(self.directory)
        with writing(entry.path):
            if is_on:
                self.save_settings()
                entry.install()
            else:
                entry.remove()


@contextmanager
def writing(path: Path) -> Iterator[None]:
    """Re-raise an OSError as an ApiError that names the error's file, or else ``path``."""
    try:
        yield
    except OSError as error:
        message = cannot_write(Path(error.filename or path), error).message
        # The usual hint is left out, because the user cannot choose where these files go.
        raise ApiError("failed", message) from error


def name_for(directory: Path) -> str:
    """Return the name of a data folder's service, menu entry and log.

    Each folder but the default one gets a digest of its path, so that several peers can be
    installed.
    """
    resolved = directory.resolve()
    if resolved == data_folder().resolve():
        return "lichen"
    return f"lichen-{hashlib.sha256(os.fsencode(resolved)).hexdigest()[:8]}"


def job_for(directory: Path, *, as_ssb_server: bool = False) -> Job:
    """Return how to start the peer of a data folder.

    If the installed service takes the place of ssb-server, the job does so too, whatever
    ``as_ssb_server`` says. Installing again thus keeps that role.
    """
    name = name_for(directory)

    def job(*options: str) -> Job:
        start = ("start", "--quiet", "--verbose", "--home", str(directory), *options)
        background = python_module("lichen.cli.background")
        logging_command = (*background, str(log_path(name)), *start)
        return Job(
            name=name,
            command=(*python_module("lichen"), *start),
            logging_command=logging_command,
            variables=_variables(),
            lasting_exits=LASTING_EXITS,
        )

    if as_ssb_server or unit_of(job()).has_option(_SSB_SERVER_OPTION):
        return job(_SSB_SERVER_OPTION)
    return job()


def unit_for(directory: Path, *, as_ssb_server: bool = False) -> Unit:
    """Return the service of a data folder."""
    return unit_of(job_for(directory, as_ssb_server=as_ssb_server))


def entry_for(directory: Path) -> "Entry":
    """Return the menu entry of a data folder."""
    from lichen.system.desktop.menu import MenuEntry  # noqa: PLC0415 (rarely needed)

    name = name_for(directory)
    title = "Lichen"
    if name != "lichen":
        folder = "".join(filter(str.isprintable, directory.resolve().name))[:40]
        title += f" ({folder} {name[-4:]})"  # folders in different places can have one name
    command = (*python_module("lichen"), "desktop", "open", "--home", str(directory))
    return MenuEntry(name, title, command, _variables(), LOGO)


def declare_local_network(directory: Path) -> None:
    """Tell macOS that the installed menu entry and service use the local network.

    macOS asks for a permission for that. Those that an earlier version installed lack the
    declaration, so ``lichen start`` updates them.
    """
    if local_network.NEEDS_PERMISSION:
        from lichen.system.desktop import macos  # noqa: PLC0415 (only there)

        with suppress(OSError):  # not installed, or not writable; a denial is still explained
            macos.update_applet(entry_for(directory).path)
        with suppress(OSError):
            macos.update_agent(unit_for(directory).path)


def _variables() -> dict[str, str]:
    """Return the environment variables to pass on: ``VARIABLES``, and those of ssb-server."""
    return {key: text for key, text in os.environ.items() if key in VARIABLES or key[:4] == "ssb_"}


def succeeds(program: Program) -> bool:
    """Run a program, and return whether it succeeded."""
    try:
        run(program)
    except ApiError:
        return False
    return True


def run(program: Program, remedy: str = "") -> None:
    """Run a program. Raises ApiError, whose hint is to run the command ``remedy``, if given."""
    for _line in lines_of(program, remedy):
        pass


def lines_of(program: Program, remedy: str = "") -> Generator[str]:
    """Yield what a program prints. Raises ApiError with its first line if it fails."""
    first_line = ""
    try:
        process = subprocess.Popen(program, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)  # noqa: S603
    except OSError as error:
        message = N_("{command} failed: {reason}", command=program[0], reason=error.strerror)
        raise ApiError("not-installed", message) from error
    with process:
        try:
            for data in process.stdout or ():
                line = data.decode("utf-8", "replace").rstrip()
                first_line = first_line or line
                yield line
            exit_code = process.wait()
        finally:
            process.terminate()  # the caller may have stopped reading before the end
    if exit_code:
        reason = first_line or str(exit_code)
        message = N_("{command} failed: {reason}", command=shlex.join(program), reason=reason)
        raise ApiError("failed", message, remedy and N_("Run: {command}", command=remedy))
