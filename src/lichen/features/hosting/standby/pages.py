"""The page that takes a street over, and the button that puts a notice away."""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page, shown_form
from lichen.features.hosting import api, paths
from lichen.features.hosting.standby import notices, wording
from lichen.features.hosting.wording import WIFI_TERMS
from lichen.features.invites.join import own_name
from lichen.features.invites.pages.network import circle_at, circle_path
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, everyday


async def show_take_over(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Say what is lost, and offer the Wi-Fi address if there is no site yet."""
    plan = await api.CheckTakeOver(circle_at(visit)).call(OfflineClient(visit.service))
    data = {
        "plan": plan,
        "needs_name": not await own_name(visit.service),
        "path": circle_path(circle_at(visit)),
        "wording": wording,
        "wifi_terms": WIFI_TERMS,
    }
    return shown_form(visit, "web/hosting/take_over.html", data, error)


async def take_over(visit: OwnVisit) -> Answer:
    """Take the street over, and go to its poster. Whoever has no name first gives one."""
    client = OfflineClient(visit.service)
    if "name" in visit.form:
        await client.call("social.introduce", visit.form["name"])
    wifi = api.WifiAddress() if "wifi" in visit.form else None
    taken = await api.TakeOver(circle_at(visit), wifi=wifi).call(client)
    return Moved(f"{circle_path(MsgId(taken.circle))}/poster")


async def put_away(visit: OwnVisit) -> Answer:
    """Dismiss a notice of Home."""
    await notices.put_away(visit, visit.form.get("key", ""))
    return Moved("/")


PAGES = (
    *form_page(paths.TAKE_OVER, show_take_over, take_over),
    *everyday(Page(paths.PUT_AWAY, put_away, "POST")),
)
