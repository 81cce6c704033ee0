"""Runs first in every Python process that a test starts: this folder is on ``PYTHONPATH``."""

import guard  # noqa: F401
import timeouts  # noqa: F401
