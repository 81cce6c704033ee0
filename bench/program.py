"""The measured program: Lichen as users install it, without development dependencies.

``make bench`` installs it beside the working tree, compiled; it changes only with the source.
"""

import os
from pathlib import Path

from lichen_peer import LichenPeer

BUILD = Path(__file__).resolve().parents[1] / "build"
PYTHON = str(BUILD / "installed" / "bin" / "python")
RELEASED_PYTHON = str(BUILD / "released" / "bin" / "python")
"""Release 0.2.0, which ``make bench-light`` installs in the same way."""
FIRST_HOST_PYTHON = str(BUILD / "released-0.3.0" / "bin" / "python")
"""Release 0.3.0, the first that can host, which ``make bench-hosting`` installs."""
PYTHON_0_4_0 = str(BUILD / "released-0.4.0" / "bin" / "python")
"""Release 0.4.0, which ``make bench-lines`` installs."""
PYTHON_0_5_0 = str(BUILD / "released-0.5.0" / "bin" / "python")
"""Release 0.5.0, which ``make bench-hosting`` installs."""

# Cache bytecode as on a user's machine, whatever this one is set to.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
LichenPeer.python = PYTHON
LichenPeer.logging = ()  # as users start it
