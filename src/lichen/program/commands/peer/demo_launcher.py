"""``demo COMMAND``: run a command as the visitor of a running demo.

Setting ``LICHEN_HOME`` to the demo's folder would do the same, but outlast the demo: the next
command would create a real identity in a temporary folder.
"""

import asyncio
import shutil
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from contextvars import copy_context
from itertools import pairwise
from pathlib import Path

from lichen.cli.command import usage_error
from lichen.cli.exits import Exit
from lichen.cli.main import run
from lichen.cli.output import LAUNCHER, Output
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.system import shell
from lichen.system.permissions import is_own

FOLDER_PREFIX = "lichen-demo-"
VISITOR_FOLDER = "visitor"
OUTSIDE = frozenset({"demo", "desktop", "import", "pub", "restore", "room", "service", "start"})
"""The commands that start a peer, bring a real identity in, or install something that stays."""


def launch(out: Output, folder: Path | None, words: Sequence[str]) -> int:
    """Run a command, and return its exit code. Raises ApiError if no demo runs."""
    from lichen.node.runtime.home import OPENING_REFUSAL  # noqa: PLC0415 (slow, and not for --help)

    _check_command(words[0])
    visitor = asyncio.run(_find_visitor([folder.resolve()] if folder else _temporary_folders()))
    _check_home(words, visitor)
    options = ["--home", str(visitor)]
    options += ["--json"] if out.is_json else []
    options += ["--quiet"] if out.is_quiet else []
    context = copy_context()
    context.run(OPENING_REFUSAL.set, _no_demo())  # it may end before the command connects
    context.run(LAUNCHER.set, launcher_of(folder))
    return context.run(run, [*options, *words])


def launcher_of(folder: Path | None) -> str:
    """Return what to type before a command. After ``make demo``, Lichen is not on the PATH."""
    called = sys.argv[0]
    needs_path = Path(called).stem == "lichen" and shutil.which("lichen") != called
    options = ["--folder", str(folder.resolve())] if folder else []
    return shell.join([called if needs_path else "lichen", "demo", *options])


def _check_command(name: str) -> None:
    if name == "stop":
        raise usage_error(_("To stop the demo, press Ctrl-C in its terminal."))
    if name in OUTSIDE or name.startswith("-"):
        raise _unusable(name)


def _check_home(words: Sequence[str], visitor: Path) -> None:
    """Refuse any data folder but the visitor's, which a suggested command may name."""
    for word, value in pairwise([*words, ""]):
        if word.startswith("--home=") or (word == "--home" and value != str(visitor)):
            raise _unusable("--home")


def _unusable(word: str) -> ApiError:
    return usage_error(
        _("“{word}” cannot be used in the demo.").format(word=word),
        _("Try: {command} --help").format(command="lichen demo"),
    )


def _temporary_folders() -> list[Path]:
    """Return the temporary folders of this user's demos, the newest first."""
    made_at: dict[Path, float] = {}
    for folder in Path(tempfile.gettempdir()).glob(f"{FOLDER_PREFIX}*"):
        with suppress(OSError):
            # Another user could lead a link to this user's real data.
            if not folder.is_symlink() and is_own(folder):
                made_at[folder] = (folder / VISITOR_FOLDER / "secret").stat().st_mtime
    return sorted(made_at, key=made_at.__getitem__, reverse=True)


async def _find_visitor(folders: Sequence[Path]) -> Path:
    from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)
    from lichen.node.runtime.home import Home  # noqa: PLC0415

    for folder in folders:
        if await is_running(Home(folder / VISITOR_FOLDER)):
            return folder / VISITOR_FOLDER
    raise _no_demo()


def _no_demo() -> ApiError:
    return ApiError(
        Exit.UNREACHABLE.slug,
        _("No demo is running."),
        _(
            "Start one in another terminal, with “make demo” or “lichen demo --open”. "
            "If yours has a --folder, give that here too, before the command."
        ),
    )
