"""Shows a member their recovery words on the host's own screen; see ``words_requests``.

Only a form shows them, so no JSON twin has them.
"""

import asyncio
from typing import TYPE_CHECKING

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.hosting import api, paths, wording
from lichen.features.recovery import words
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.later import later

if TYPE_CHECKING:
    from lichen.features.hosting.words_requests import find_asker
else:  # most peers host nobody
    find_asker = later("lichen.features.hosting.words_requests:find_asker")

TEMPLATE = "web/hosting/member_words.html"


async def ask_for_number(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Ask for the number on the member's phone."""
    members = await api.ListMembers().call(OfflineClient(visit.service))
    data = {
        "step": "number",
        "askers": [each.name for each in members if each.asks_for_words],
        "asker_names": [wording.called(e, visit.words) for e in members if e.asks_for_words],
        "is_checked": "checked" in visit.query,
    }
    return shown_form(visit, TEMPLATE, data, error)


async def show_or_check(visit: OwnVisit) -> Answer:
    """Show the words of whoever has the number, and then ask for three of them."""
    directory = visit.service.home.directory
    record, identity = await asyncio.to_thread(find_asker, directory, visit.form.get("number", ""))
    if visit.form.get("act") != "check":
        sheet = {"step": "words", "member": record.name, "sheet": words.words_of(identity)}
        return shown_form(visit, TEMPLATE, sheet, None)
    answers = words.answers_in(visit.form)
    fault = None
    if answers:
        try:
            words.check_answers(identity, answers)
        except ApiError as error:
            fault = error
        else:
            await api.NoteMemberWords(record.feed).call(OfflineClient(visit.service))
            return Moved(f"{paths.WORDS}?checked")
    check = {"step": "check", "member": record.name, "places": [*answers] or words.draw_places()}
    return shown_form(visit, TEMPLATE, check, fault)
