"""The page that a device keeps, and shows when the peer cannot be reached.

Each page that a device opens fetches it again, so it is rendered as a part, without counters.
"""

from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, Answer, Page, Shown, Visit


async def show_offline(_visit: Visit) -> Answer:
    """Show the offline page of a paired device."""
    return Shown("web/offline.html", is_part=True)


OFFLINE_PAGE = Page("/-/offline", show_offline)
NO_APP = App(OWN_PAGES, "")
"""The page belongs to no app: on the peer's own computer it does not exist."""
