"""The parts of Lichen that this system cannot run."""

import sys

HOSTS_GIT = sys.platform != "win32"
"""The remote helper needs shell scripts as hooks, and inherited pipes."""
REPLACES_SSB_SERVER = sys.platform != "win32"
"""Its clients expect a Unix socket."""
RUNS_SERVERS = sys.platform != "win32"
"""Rooms and pubs."""
RESERVES_NAMES = sys.platform == "win32"
"""File names such as ``CON`` and ``a:b`` mean something else than a file."""
