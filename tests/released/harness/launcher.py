"""Run the ``lichen`` command with a shifted clock, so that saved offers and tokens never expire.

    launcher.py run ARGUMENTS...   one command
    launcher.py batch              a JSON list of command lines from standard input, in one process

``RELEASED_SHIFT_S`` is added to the clock. Routes are appended to the file ``RELEASED_ROUTES``.
"""

import json
import os
import re
import sys
import tempfile
import time
from pathlib import Path
from typing import Any
from unittest.mock import patch


def shift_clock(shift_s: float) -> None:
    real = time.time
    time.time = lambda: real() + shift_s


def record_routes(file: Path) -> None:
    from starlette.routing import Route  # noqa: PLC0415 (only servers need it)

    create = Route.__init__

    def record(route: Route, *args: Any, **named: Any) -> None:
        create(route, *args, **named)
        path = re.sub(r"\{\w+", "{", route.path)  # the name of a parameter is in no address
        with file.open("a") as lines:
            lines.writelines(f"{method} {path}\n" for method in route.methods or ())

    Route.__init__ = record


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


if __name__ == "__main__":
    shift_clock(float(os.environ["RELEASED_SHIFT_S"]))
    if "RELEASED_ROUTES" in os.environ:
        record_routes(Path(os.environ["RELEASED_ROUTES"]))
    if sys.argv[1] == "run":
        sys.exit(run(sys.argv[2:]))
    results = [run_captured(words) for words in json.load(sys.stdin)]
    json.dump(results, sys.stdout)
