"""``python -m lichen.cli.background LOG ARGUMENT...`` runs ``lichen`` without a terminal.

Standard error goes to the file LOG. Standard output shows messages, so it is discarded. Installed
services name this module.
"""

import io
import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from lichen.cli.main import main
from lichen.system.desktop.services import LASTING_VARIABLE

LOG_BYTES_MAX = 1 << 20
"""About 10,000 lines. A longer log replaces the previous one, whose suffix is ``.old``."""


class LogFile(io.RawIOBase):
    """A log of bounded size. It is open only during a write, so that Windows can rename it."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def writable(self) -> bool:
        """Return True."""
        return True

    def write(self, data: Any, /) -> int:
        """Append bytes, or drop them if the disk refuses."""
        with suppress(OSError):
            if self._path.stat().st_size > LOG_BYTES_MAX:
                self._path.replace(self._path.with_suffix(".old"))
        with suppress(OSError):
            self._path.parent.mkdir(parents=True, exist_ok=True)
            with self._path.open("ab") as file:
                file.write(data)
        return len(data)


def run_in_background() -> None:
    """Run the command line; an exit code listed in ``LASTING_VARIABLE`` becomes 0."""
    os.umask(0o077)
    log = io.BufferedWriter(LogFile(Path(sys.argv.pop(1))))
    sys.stderr = io.TextIOWrapper(log, "utf-8", "backslashreplace", line_buffering=True)
    sys.stdout = Path(os.devnull).open("w", encoding="utf-8")  # noqa: SIM115 (until the end)
    try:
        main()
    except SystemExit as ended:
        if str(ended.code) not in os.environ.get(LASTING_VARIABLE, "").split():
            raise


if __name__ == "__main__":
    run_in_background()
