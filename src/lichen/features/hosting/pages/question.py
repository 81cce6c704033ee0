"""The page on which a host answers the question that publishing waits for."""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.hosting import api, paths, wording
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.signing.rules import Reason
from lichen.node.signing.status import publishing_of


async def show_question(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the open question. Without one, go on to what else publishing waits for."""
    asked = await api.GetHostQuestion().call(OfflineClient(visit.service))
    if asked.question is None:
        is_allowed = publishing_of(visit.service.context).state == "allowed"
        return Moved("/" if is_allowed else "/publishing")
    reason = visit.service.gate.reason_for_duties()
    data = {
        "asked": asked,
        "title": wording.question_title(asked),
        "sentences": wording.question_sentences(asked, visit.words),
        "circle_paths": {each.id: f"/circles/{segment_of(each.id)}" for each in asked.circles},
        "must_confirm_first": reason in (Reason.GUARDED, Reason.AWAITS_OWNER),
    }
    return shown_form(visit, "web/hosting/question.html", data, error)


async def answer_question(visit: OwnVisit) -> Answer:
    """Take the answer."""
    request = read_form(visit, api.AnswerHostQuestion, "question", "answer")
    await request.call(OfflineClient(visit.service))
    return Moved(paths.QUESTION)
