"""The app's methods of the local API."""

from lichen.apps.circles.membership.service import METHODS as CIRCLE_METHODS
from lichen.apps.circles.polls.service import METHODS as POLL_METHODS

METHODS = {**CIRCLE_METHODS, **POLL_METHODS}
