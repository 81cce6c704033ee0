"""What this system can do, and what it cannot. Other packages ask here, not for its name."""

import sys

from lichen.system.android import IS_ANDROID

HOSTS_GIT = sys.platform != "win32"
"""The remote helper needs shell scripts as hooks, and inherited pipes."""
REPLACES_SSB_SERVER = sys.platform != "win32"
"""Its clients expect a Unix socket."""
RUNS_SERVERS = sys.platform != "win32"
"""Rooms and pubs."""
RESERVES_NAMES = sys.platform == "win32"
"""File names such as ``CON`` and ``a:b`` mean something else than a file."""
KEEPS_RUNNING = not IS_ANDROID
"""Programs run until their user stops them. Android ends them when it wants memory or power."""
HOSTS_MEMBERS = RUNS_SERVERS and KEEPS_RUNNING
"""Members who have only a browser depend on their host being on."""
HAS_DESKTOP = not IS_ANDROID
"""An applications menu, and programs that start at login."""
HAS_MOBILE_DATA = IS_ANDROID
"""The default route may lead through a carrier's network, where no neighbour reaches this peer."""
RUNS_IN_TERMUX = IS_ANDROID
"""Lichen is started in the app Termux, and deleted with it. Advice for the owner has to say so."""
