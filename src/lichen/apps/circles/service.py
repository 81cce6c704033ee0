"""The app's methods of the local API."""

from lichen.appkit.catch_up import after_catch_up
from lichen.apps.circles.membership.service import METHODS as CIRCLE_METHODS
from lichen.apps.circles.polls.service import METHODS as POLL_METHODS

METHODS = after_catch_up({**CIRCLE_METHODS, **POLL_METHODS})
"""Each waits while much of the circles is yet to be indexed, since counts would be too low."""
