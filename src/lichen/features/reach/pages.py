"""Network → Without a server: the ways in which friends connect without a server."""

from lichen.api.client import OfflineClient
from lichen.features.reach.introducer import LIMIT_BYTES_DEFAULT
from lichen.features.reach.reach import Reach, WayStatus
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch, digest_of
from lichen.node.values import to_json

PATH = "/network/reach"
WAIT_S = 2.0  # for a way's result, which a page without JavaScript shows only when it is loaded


def people_of(ways: dict[str, WayStatus]) -> set[FeedId]:
    """Return the friends whom the state of the ways names."""
    users = {use.peer for way in ways.values() for use in way.uses.values()}
    return {*users, *ways["friends"].through}


def version_of(visit: OwnVisit) -> str:
    """Return a short text that changes with the state of the ways."""
    return digest_of(to_json(Reach.of(visit.service).status()))


async def show_reach(visit: OwnVisit, error: ApiError | None = None) -> Answer:
    """Show each way with what it exposes, its state and its switch."""
    ways = Reach.of(visit.service).status()
    limit = ways["introducer"].limit or LIMIT_BYTES_DEFAULT
    data = {
        "limit": f"{limit / 1e6:.2f}".rstrip("0").rstrip(".") + " MB",  # as ``parse_size`` reads it
        "reach": lambda: ways,  # a function, so that the JSON twin omits it
        "version": version_of(visit),
        "faces": await visit.peer.faces(people_of(ways)),
        "fault": error,
        "typed": visit.form,
    }
    return Shown("web/reach/reach.html", data, 400 if error else 200)


async def watch_reach(visit: OwnVisit) -> JsonValue:
    """Return the version of the page."""
    return {"version": version_of(visit)}


async def choose_way(visit: OwnVisit) -> Answer:
    """Switch a way on or off."""
    way, limit = visit.form.get("way"), visit.form.get("limit")
    choice = {"way": way, "on": visit.form.get("on"), "limit": limit, "waitS": WAIT_S}
    try:
        await OfflineClient(visit.service).call("lichen.setReach", {**choice})
    except ApiError as error:
        return await show_reach(visit, error)
    return Moved(f"{PATH}#{way}")


PAGES = (Page(PATH, show_reach), Page(PATH, choose_way, "POST"))
WATCHES = (Watch("web.reach", watch_reach, is_polled=True),)
