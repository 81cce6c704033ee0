"""The page that explains why publishing is waiting or paused, and lets the user override it.

A key that was used elsewhere cannot publish until two peers have been asked for its latest message.
The core enforces that. Here the user can watch the progress, or confirm that no newer message
exists. A pause (``api/pause.py``) is explained and ended here, too.
"""

from lichen.api.client import OfflineClient
from lichen.api.pause import SENTENCES, method_for
from lichen.node.page import Answer, Moved, OwnVisit, Shown
from lichen.web.frame import waiting_state

OVERRIDE_WORDS = SENTENCES["guard"]
"""The sentence that the user must type, as for ``lichen allow-publishing``."""


async def show_publishing(visit: OwnVisit) -> Answer:
    """Show why publishing is blocked, and how to override it."""
    return _show(visit)


def _show(visit: OwnVisit, typed: str = "") -> Shown:
    pause = visit.service.store.pause
    data = {
        "pause": pause and {"reason": pause.reason, "words": visit.words.translate(pause.message)},
        "state": waiting_state(visit.service, visit.words),
        "override": visit.words.translate(SENTENCES[pause.reason] if pause else OVERRIDE_WORDS),
        "typed": typed,
        "faces": {},
    }
    return Shown("web/publishing.html", data, 400 if typed else 200)


async def allow_publishing(visit: OwnVisit) -> Answer:
    """Allow publishing if the user has typed the confirmation."""
    typed = visit.form.get("words", "")
    method = method_for(typed, visit.words)
    if method is None:
        return _show(visit, typed or " ")
    await OfflineClient(visit.service).call(method, typed)
    return Moved("/publishing")
