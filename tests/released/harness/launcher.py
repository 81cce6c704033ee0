"""Run the ``lichen`` command with a shifted clock, so that saved offers and tokens never expire.

    launcher.py run ARGUMENTS...   one command
    launcher.py shell              a command for each line of JSON on standard input

``RELEASED_SHIFT_S`` is added to the clock.
"""

import json
import os
import socket
import sys
import tempfile
import time
from contextlib import chdir
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, patch

DEVICES_PORT = 18992
"""The port for paired devices in the saved data."""
SITE_PORT = 18993
"""The port of the host's site in the saved data."""


def shift_clock() -> None:
    real = time.time
    shift_s = float(os.environ["RELEASED_SHIFT_S"])
    time.time = lambda: real() + shift_s
    if access := sys.modules.get("lichen.web.access"):  # imported before a fork, with the real one
        access.Access.__init__.__defaults__ = (time.time,)


def replace_port(saved: int, port: int) -> None:
    """Bind another port than the saved one, since several copies of a folder run at once."""
    real = socket.socket.bind

    def bind(sock: socket.socket, address: Any) -> None:
        real(sock, (address[0], port) if address[1] == saved else address)

    socket.socket.bind = bind


def withhold_update() -> None:
    """Keep the peer from telling circles that it has updated, which would shift every sequence."""
    patch("lichen.apps.circles.membership.access.should_say_updated", lambda *_: False).start()


def withhold_additions() -> None:
    """Leave the newer kinds of item out of Activity, where they would shift lists and counts."""
    from lichen.apps.activity import updates  # noqa: PLC0415 (after the clock is shifted)
    from lichen.apps.gatherings import news  # noqa: PLC0415

    ask_apps = updates._ask_apps
    concerns_owner = news._concerns_owner

    async def released_items(peer: Any) -> Any:
        items_by_app = await ask_apps(peer)
        for app in items_by_app.keys() & {"groups", "market"}:
            items_by_app[app] = [entry for entry in items_by_app[app] if entry.is_request]
        return items_by_app

    updates._ask_apps = released_items
    news._concerns_owner = lambda peer, gathering, *more: (
        gathering.poll and concerns_owner(peer, gathering, *more)
    )


def withhold_repositories() -> None:
    """Leave the news of repositories out of Activity, where they would shift lists and counts."""
    patch("lichen.apps.git.app._news", AsyncMock(return_value=[])).start()


def run(arguments: list[str]) -> int:
    from lichen.cli.main import main  # noqa: PLC0415 (after the clock is shifted)

    sys.argv = ["lichen", *arguments]
    try:
        main()
    except SystemExit as end:
        return int(end.code or 0)
    return 0


def run_captured(words: list[str]) -> dict[str, Any]:
    """Run a command line as a shell does: ``NAME=value`` first, and ``<<< text`` last."""
    variables = dict(word.split("=", 1) for word in words if word.startswith("LICHEN_"))
    words, text = (words[:-2], words[-1]) if "<<<" in words else (words, "")
    with tempfile.TemporaryDirectory() as folder:
        stdin, stdout, stderr = (Path(folder, name) for name in ("in", "out", "err"))
        stdin.write_text(text, "utf-8")
        with (
            stdin.open(encoding="utf-8") as reader,
            stdout.open("w", encoding="utf-8") as writer,
            stderr.open("w", encoding="utf-8") as errors,
            patch.multiple(sys, stdin=reader, stdout=writer, stderr=errors),
            patch.dict(os.environ, variables),
        ):
            code = run(words[len(variables) :])
        return {"exit": code, "out": stdout.read_text("utf-8"), "err": stderr.read_text("utf-8")}


def shell() -> None:
    with os.fdopen(os.dup(1), "w") as results:
        os.dup2(2, 1)  # what git prints is no result
        for folder, words in map(json.loads, sys.stdin):
            with chdir(folder):
                print(json.dumps(run_captured(words)), file=results, flush=True)


if __name__ == "__main__":
    os.environ["LC_ALL"] = "C.UTF-8"  # only now: with another locale, Python is not forked
    shift_clock()
    if "RELEASED_ANY_PORT" in os.environ:
        replace_port(DEVICES_PORT, 0)
    if "RELEASED_SITE_PORT" in os.environ:
        replace_port(SITE_PORT, int(os.environ["RELEASED_SITE_PORT"]))
    if "RELEASED_NO_REPOSITORIES" in os.environ:
        withhold_repositories()
    if "RELEASED_NO_ADDITIONS" in os.environ:
        withhold_additions()
    if "RELEASED_NO_UPDATE" in os.environ:
        withhold_update()
    sys.exit(run(sys.argv[2:]) if sys.argv[1] == "run" else shell())
