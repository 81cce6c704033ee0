
from collections.abc import Awaitable, Callable
from http import HTTPStatus

from lichen.node.key_guard import KeyRefused
from lichen.node.page import Answer, OwnVisit, Shown

FIELD = "private-link"
INSIST = "publish"


async def answer_form(
    visit: OwnVisit, path: str, handle: Callable[[], Awaitable[Answer]]
) -> Answer:
    """Handle a form, or ask for confirmation if it would publish a private file's key.

    The confirmation page holds the whole form and sends it again, so apps need not know of this.
    """
    guard = visit.service.key_guard
    if visit.form.get(FIELD) == INSIST:
        guard.allow()  # not revoked here: a post may be held and signed later
    if FIELD in visit.form or visit.uploads:  # uploads cannot be sent again
        return await handle()
    question = Shown("web/insist.html", {"typed": visit.form, "path": path}, HTTPStatus.FORBIDDEN)
    before = guard.refusal_count
    try:
        answer = await handle()
    except KeyRefused:
        return question
    return question if isinstance(answer, Shown) and guard.refusal_count > before else answer
