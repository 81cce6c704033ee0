"""Shows a hosted member their recovery words on the host's own screen.

The words are the member's secret key. They are never sent to a phone at the host's Wi-Fi address,
since anybody on that Wi-Fi can pose as it. Instead the phone shows a number, which the member takes
to the host (see ``words_requests``). The page has three steps: ``number``, ``words`` and ``check``.

Only the answer to a form shows the words, so scripts cannot get them from the page's JSON form.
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
    """Ask for the number on the member's phone. ``error`` is why the last one was refused."""
    members = await api.ListMembers().call(OfflineClient(visit.service))
    data = {
        "step": "number",
        "asker_names": [
            wording.called(member, visit.words) for member in members if member.asks_for_words
        ],
        "is_checked": "checked" in visit.query,
    }
    return shown_form(visit, TEMPLATE, data, error)


async def show_or_check(visit: OwnVisit) -> Answer:
    """Show the words of the member who has the form's number, or check three of them.

    Every step sends the number again. Raises ApiError if no open request has it.
    """
    directory = visit.service.home.directory
    record, identity = await asyncio.to_thread(find_asker, directory, visit.form.get("number", ""))
    if visit.form.get("act") != "check":
        sheet = {"step": "words", "member": record.name, "sheet": words.words_of(identity)}
        return shown_form(visit, TEMPLATE, sheet, None)
    # The answers are typed words by their position. There are none when the check begins.
    answers = words.answers_in(visit.form)
    mistake = None
    if answers:
        try:
            words.check_answers(identity, answers)
        except ApiError as error:
            mistake = error
        else:
            # This records that the member has their words, and ends their request.
            await api.NoteMemberWords(record.feed).call(OfflineClient(visit.service))
            return Moved(f"{paths.WORDS}?checked")
    # After a mistake, the same three positions are asked again.
    check = {"step": "check", "member": record.name, "places": [*answers] or words.draw_positions()}
    return shown_form(visit, TEMPLATE, check, mistake)
