"""The page that is Home while the setting "Public network" is off."""

from lichen.node.interface.page import Shown, Visit
from lichen.sdk.parts import collect


async def home_page(visit: Visit) -> Shown | None:
    """Return the page of the first app whose hook ``home_page`` gives one; None if none does."""
    return next(iter(await collect(visit, lambda app: app.home_page)), None)
