"""The page that takes a street over, and the button that dismisses a notice about its computers.

A street is a private circle whose members with only a phone are run by a host. If that host is lost
for good, the circle's steward or deputy can host them instead, under new identities.
``standby/service.py`` does the work, and ``OfflineClient`` calls it within this process.
"""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page, shown_form
from lichen.features.hosting import api, paths
from lichen.features.hosting.standby import notices, wording
from lichen.features.hosting.wording import WIFI_TERMS
from lichen.features.invites.join import own_name
from lichen.features.invites.pages.parameters import circle_path, required_circle_id
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, everyday


async def show_take_over(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Say what a take-over of the query's ``circle`` loses, with the ``error`` of a refused form.

    If the owner has no web address for phones yet, offer the one on the Wi-Fi.
    """
    plan = await api.CheckTakeOver(required_circle_id(visit)).call(OfflineClient(visit.service))
    data = {
        "plan": plan,
        "needs_name": not await own_name(visit.service),
        "path": circle_path(required_circle_id(visit)),
        "wording": wording,
        "wifi_terms": WIFI_TERMS,
    }
    return shown_form(visit, "web/hosting/take_over.html", data, error)


async def take_over(visit: OwnVisit) -> Answer:
    """Take the street over, and go to its poster, with which the members join again."""
    client = OfflineClient(visit.service)
    # A host needs a name of their own. Somebody who began on a phone has one only within the
    # circle.
    if "name" in visit.form:
        await client.call("social.introduce", visit.form["name"])
    wifi = api.WifiAddress() if "wifi" in visit.form else None
    poster = await api.TakeOver(required_circle_id(visit), wifi=wifi).call(client)
    # After a deputy's take-over, this is a new circle.
    return Moved(f"{circle_path(MsgId(poster.circle))}/poster")


async def put_away(visit: OwnVisit) -> Answer:
    """Dismiss the notice of Home that has the form's ``key``."""
    await notices.put_away(visit, visit.form.get("key", ""))
    return Moved("/")


PAGES = (
    *form_page(paths.TAKE_OVER, show_take_over, take_over),
    # Paired devices and hosted members may dismiss notices, but only the computer may take over.
    *everyday(Page(paths.PUT_AWAY, put_away, "POST")),
)
