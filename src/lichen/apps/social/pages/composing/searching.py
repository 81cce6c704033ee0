"""Search as you type: the search page for a question whose last word may be unfinished."""

import asyncio
import re

import msgspec

from lichen.apps.social.pages.finding import QUERY_CHARACTERS_MAX, place_of, show_search
from lichen.apps.social.search.people import channels_beginning
from lichen.apps.social.search.query import BEGINNING_LETTERS_MIN
from lichen.node.page import Answer, Shown, Visit

_UNFINISHED = re.compile(
    rf'(?:^|\s)(?!OR$)\w[^\s:"*]*(?<=[^\s!-/:-@\[-`{{-~]{{{BEGINNING_LETTERS_MIN}}})\Z'
)
"""A last word that is no operator, no id and not excluded, and does not end in a sign."""


async def search_typed(visit: Visit) -> Answer:
    """Show what fits the field ``q`` so far. A whole id leads on, as it does on the page."""
    typed = visit.form.get("q", "").lstrip()[: QUERY_CHARACTERS_MAX - 1]
    if len(typed.split()) == 1:
        typed = typed.removeprefix("#")
    is_open = (
        _UNFINISHED.search(typed) and typed.count('"') % 2 == 0 and not place_of(typed.split()[-1])
    )
    asked = msgspec.structs.replace(visit, query={"q": f"{typed}*" if is_open else typed})
    answer = await show_search(asked)
    if not (is_open and isinstance(answer, Shown)):
        return answer
    channels = await asyncio.to_thread(channels_beginning, visit.peer, typed)
    return msgspec.structs.replace(answer, data={**answer.data, "channels": channels})
