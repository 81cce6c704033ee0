"""The requests and results of the ``circles.*`` and ``polls.*`` methods."""

from lichen.apps.circles.api.base import *  # noqa: F403
from lichen.apps.circles.api.circles import *  # noqa: F403
from lichen.apps.circles.api.polls import *  # noqa: F403
