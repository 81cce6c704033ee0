"""``demo COMMAND``: run a command as the visitor of a running demo.

Setting ``LICHEN_HOME`` to the demo's folder would do the same, but outlast the demo: the next
command would create a real identity in a temporary folder.
"""

import asyncio
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from lichen.cli.command import usage_error
from lichen.cli.exits import Exit
from lichen.cli.main import run
from lichen.cli.output import Output
from lichen.cli.words import _
from lichen.node.errors import ApiError
from lichen.system.permissions import is_own

FOLDER_PREFIX = "lichen-demo-"
VISITOR_FOLDER = "visitor"
OUTSIDE = frozenset({"demo", "desktop", "import", "pub", "restore", "room", "service", "start"})
"""The commands that start a peer, bring a real identity in, or install something that stays."""


def launch(out: Output, folder: Path | None, words: Sequence[str]) -> int:
    """Run a command, and return its exit code. Raises ApiError if no demo runs."""
    from lichen.node.runtime.home import OPENING_REFUSAL  # noqa: PLC0415 (slow, and not for --help)

    _check(words)
    visitor = asyncio.run(_find_visitor([folder.resolve()] if folder else _temporary_folders()))
    options = ["--home", str(visitor)]
    options += ["--json"] if out.is_json else []
    options += ["--quiet"] if out.is_quiet else []
    if out.is_error_tty and "--json" not in words:  # its hints name commands without "demo"
        out.info(_("In the demo. To stay in it, begin every command with “lichen demo”."))
    token = OPENING_REFUSAL.set(_no_demo())  # it may end before the command connects
    try:
        return run([*options, *words])
    finally:
        OPENING_REFUSAL.reset(token)


def _check(words: Sequence[str]) -> None:
    refused = [word for word in words if word.partition("=")[0] == "--home"]
    if words[0] in OUTSIDE or words[0].startswith("-"):
        refused.append(words[0])
    if refused:
        raise usage_error(
            _("“{word}” cannot be used in the demo.").format(word=refused[0]),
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
