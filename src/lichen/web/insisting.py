"""Asks what to do with a form that was refused for the key of a private file.

The page that asks holds the whole form and sends it again with the answer, so no page of an app
has to know of this.
"""

from collections.abc import Awaitable, Callable
from http import HTTPStatus

from lichen.node.key_guard import KeyRefused
from lichen.node.page import Answer, OwnVisit, Shown

FIELD = "private-link"
INSIST = "publish"


async def answer_form(
    visit: OwnVisit, path: str, handle: Callable[[], Awaitable[Answer]]
) -> Answer:
    """Return the answer to a form, or the question. Raises what ``handle`` raises otherwise."""
    guard = visit.service.key_guard
    if visit.form.get(FIELD) == INSIST:
        guard.allow()  # not taken back here: a post may be held, and signed later
    if FIELD in visit.form or visit.uploads:  # chosen files cannot be sent again
        return await handle()
    question = Shown("web/insist.html", {"typed": visit.form, "path": path}, HTTPStatus.FORBIDDEN)
    before = guard.refusal_count
    try:
        answer = await handle()
    except KeyRefused:
        return question
    return question if isinstance(answer, Shown) and guard.refusal_count > before else answer
