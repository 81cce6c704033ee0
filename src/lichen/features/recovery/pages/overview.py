"""Recovery and backups: a card for each way to recover.

The data of a card comes from ``card`` in the part's module, and its template is ``PART_card.html``.
"""

from lichen.features.recovery.pages import backups, move, shares, words
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown
from lichen.node.recovery.checked_words import is_checked

PARTS = {"words": words, "backups": backups, "shares": shares, "move": move}


async def show_overview(visit: OwnVisit) -> Answer:
    """Show the cards."""
    service = visit.service
    own = visit.peer.id
    data = {
        "cards": {name: await part.card(visit) for name, part in PARTS.items()},
        "is_checked": is_checked(service.store.local, own),
        "is_unused": not service.store.log.received(own) and not service.shell.is_guarded,
        "is_just_checked": "checked" in visit.query,
    }
    return Shown("web/recovery/overview.html", data)


PAGES = (Page("/recovery", show_overview),)
