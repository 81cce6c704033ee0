"""The page on which a host's owner answers the question that stops publishing.

A host runs the peers of its members. After an absence it may ask whether it was restored on another
computer, and after a restore whether anybody was removed from a circle since the backup. Until that
is settled, signing is restricted for the host and its members; see ``hosting/hold.py``.
"""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.hosting import api, paths, wording
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.signing.rules import Reason
from lichen.node.signing.status import publishing_of


async def show_question(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the open question, with the ``error`` of a refused answer.

    Without a question, go to Home, or to the page that says what else publishing waits for.
    """
    pending = await api.GetHostQuestion().call(OfflineClient(visit.service))
    if pending.question is None:
        is_allowed = publishing_of(visit.service.context).state == "allowed"
        return Moved("/" if is_allowed else "/publishing")
    reason = visit.service.gate.reason_for_duties()
    data = {
        "asked": pending,
        "title": wording.question_title(pending),
        "sentences": wording.question_sentences(pending, visit.words),
        "circle_paths": {
            circle.id: f"/circles/{segment_of(circle.id)}" for circle in pending.circles
        },
        # The host's own feed may lack messages after the restore, and the owner has yet to confirm
        # that it is complete.
        "must_confirm_first": reason in (Reason.GUARDED, Reason.AWAITS_OWNER),
    }
    return shown_form(visit, "web/hosting/question.html", data, error)


async def answer_question(visit: OwnVisit) -> Answer:
    """Take the answer, and go on to the next question, if there is one."""
    request = read_form(visit, api.AnswerHostQuestion, "question", "answer")
    await request.call(OfflineClient(visit.service))
    return Moved(paths.QUESTION)
