"""What this system can do, and what it cannot. Other packages ask here, not for its name."""

import sys

from lichen.system.android import IS_ANDROID

HOSTS_GIT = sys.platform != "win32"
"""Whether a peer can host git repositories.

The remote helper needs shell scripts as hooks, and inherited pipes.
"""
REPLACES_SSB_SERVER = sys.platform != "win32"
"""Whether Lichen can stand in for ssb-server, whose clients expect a Unix socket."""
RUNS_SERVERS = sys.platform != "win32"
"""Whether this system can run rooms and pubs."""
RESERVES_NAMES = sys.platform == "win32"
"""File names such as ``CON`` and ``a:b`` mean something else than a file."""
KEEPS_RUNNING = not IS_ANDROID
"""Programs run until their user stops them. Android ends them when it wants memory or power."""
HOSTS_MEMBERS = RUNS_SERVERS and KEEPS_RUNNING
"""Whether a peer can be a host. Members who have only a browser depend on their host being on."""
HAS_DESKTOP = not IS_ANDROID
"""Whether there is an applications menu, and programs can start at login."""
HAS_MOBILE_DATA = IS_ANDROID
"""The default route may lead through a carrier's network, where no neighbour reaches this peer."""
RUNS_IN_TERMUX = IS_ANDROID
"""Lichen is started in the app Termux, and deleted with it. Advice for the owner has to say so."""
