"""The page that a device keeps, and shows when the peer cannot be reached.

A *device* is a browser that is not on the peer's computer, such as a phone's. Each page that it
opens fetches this one again, so it is rendered as a part, which spares computing the menu's
counters.
"""

from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, Answer, Page, Shown, Visit


async def show_offline(_visit: Visit) -> Answer:
    """Show the offline page of a paired device."""
    return Shown("web/offline.html", is_part=True)


OFFLINE_PAGE = Page("/-/offline", show_offline)
NO_APP = App(OWN_PAGES, "")
"""Stands in for the app of a page that only the servers of devices route.

If an app declared the page, it would also exist on the peer's own computer.
"""
