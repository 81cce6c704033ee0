"""The page that stands for Home while the public network is off."""

from lichen.node.interface.page import Shown, Visit
from lichen.sdk.parts import collect


async def home_page(visit: Visit) -> Shown | None:
    """Return the first ``home_page`` that an app has."""
    return next(iter(await collect(visit, lambda app: app.home_page)), None)
