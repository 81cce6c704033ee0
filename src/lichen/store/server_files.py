"""The databases by which the data folder of a room or a pub differs from that of a peer."""

import os
from pathlib import Path

PUB_FILE = "pub.db"
ROOM_FILE = "room.db"
SERVER_FILES = (PUB_FILE, ROOM_FILE)
"""A pub that has taken over the folder of a room has both, and so comes first."""


def server_file_in(directory: Path) -> str | None:
    """Return the name of the database of the server that runs on a folder, or None for a peer."""
    for name in SERVER_FILES:
        if os.path.exists(directory / name):  # noqa: PTH110 (Path.exists can raise)
            return name
    return None
