"""The measured program: Lichen as users install it, without development dependencies.

``make bench`` installs it beside the working tree, compiled; it changes only with the source.
"""

import os
from pathlib import Path

from lichen_peer import LichenPeer

BUILD = Path(__file__).resolve().parents[1] / "build"
PYTHON = str(BUILD / "installed" / "bin" / "python")

# Cache bytecode as on a user's machine, whatever this one is set to.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
LichenPeer.python = PYTHON
LichenPeer.logging = ()  # as users start it
