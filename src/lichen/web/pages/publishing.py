"""Publishing that waits: why, how far it is by itself, and the way out for who knows better.

A key that was used elsewhere publishes nothing until two peers were asked what it said last. The
core sees to that; here a person can follow it, or say that no newer message exists.
A pause (``api/pause.py``) is explained and ended here, too.
"""

from lichen.api.client import OfflineClient
from lichen.api.pause import SENTENCES, method_for
from lichen.node.page import Answer, Moved, OwnVisit, Shown
from lichen.web.framing import waiting_state

OVERRIDE_WORDS = SENTENCES["guard"]
"""What a person has to write, here as for ``lichen allow-publishing``."""


async def show_publishing(visit: OwnVisit) -> Answer:
    """Show why nothing is published yet, and the way out."""
    return _show(visit)


def _show(visit: OwnVisit, typed: str = "") -> Shown:
    pause = visit.service.store.pause
    data = {
        "pause": pause and {"reason": pause.reason, "words": visit.words.tell(pause.message)},
        "state": waiting_state(visit.service, visit.words),
        "override": visit.words.tell(SENTENCES[pause.reason] if pause else OVERRIDE_WORDS),
        "typed": typed,
        "faces": {},
    }
    return Shown("web/publishing.html", data, 400 if typed else 200)


async def allow_publishing(visit: OwnVisit) -> Answer:
    """Publish from now on, if a person has typed the sentence for that."""
    typed = visit.form.get("words", "")
    method = method_for(typed, visit.words)
    if method is None:
        return _show(visit, typed or " ")
    await OfflineClient(visit.service).call(method, typed)
    return Moved("/publishing")
