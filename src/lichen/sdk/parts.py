"""Collects the sections that apps add to the pages of circles."""

from msgspec.structs import replace

from lichen.feed.circles import Circle
from lichen.node.interface.page import Shown, Visit
from lichen.node.logs import log
from lichen.store.errors import StoreError


async def circle_parts(visit: Visit, circle: Circle | None) -> list[Shown]:
    """Return each app's ``circle_part``. An app that fails is logged and left out."""
    parts = []
    for app, peer in visit.peer.apps():
        if app.circle_part is None:
            continue
        try:
            parts.append(await app.circle_part(replace(visit, peer=peer), circle))
        except StoreError:
            raise
        except Exception:
            log.exception("app-part-failed", app=app.name)
    return [each for each in parts if each is not None]
