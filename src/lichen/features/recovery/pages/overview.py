"""The page Recovery and backups: a card for each way to recover.

Each card belongs to a module in ``PARTS``. Its data comes from that module's function ``card``, and
its template is ``NAME_card.html``.
"""

from lichen.features.recovery.pages import backups, move, shares, words
from lichen.node.interface.page import Answer, OwnVisit, Page, Shown
from lichen.node.recovery.checked_words import is_checked

PARTS = {"words": words, "backups": backups, "shares": shares, "move": move}


async def show_overview(visit: OwnVisit) -> Answer:
    """Show the cards."""
    service = visit.service
    own_id = visit.peer.id
    data = {
        "cards": {name: await part.card(visit) for name, part in PARTS.items()},
        # The owner has shown that they have the recovery words.
        "is_checked": is_checked(service.store.local, own_id),
        # No own message is here, and the peer does not wait for any, as it does after an import
        # (``is_guarded``). The page then offers to take in an existing identity.
        "is_unused": not service.store.log.received(own_id) and not service.shell.is_guarded,
        # The check of the words leads here with ``?checked``. The page then confirms it, if
        # ``is_checked`` is true too.
        "is_just_checked": "checked" in visit.query,
    }
    return Shown("web/recovery/overview.html", data)


PAGES = (Page("/recovery", show_overview),)
