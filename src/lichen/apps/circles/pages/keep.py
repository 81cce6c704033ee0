"""The button "Keep my answers", which signs the owner's earlier answers again.

An answer does not count after its key was replaced, or in a poll that a new circle has asked again.
The button is in a circle's agenda, and ``polls.keep`` decides which answers are repeated.
"""

from lichen.apps.circles import api
from lichen.apps.circles.pages.frame import circle_at
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.polls.keep import keep_answers
from lichen.sdk.web import Answer, Moved, Visit


async def submit(visit: Visit) -> Answer:
    """Repeat the answers, and lead to the circle, whose cards show them. Raises ApiError."""
    circle = await circle_at(visit)
    await keep_answers(visit.peer, api.KeepAnswers(circle.id))
    return Moved(circle_path(circle.id))
