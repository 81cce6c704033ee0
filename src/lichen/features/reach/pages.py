"""Network → Without a server: the ways in which friends connect without a server.

The *ways* are a port that the router forwards, an onion service of Tor, a friend who passes
connections on (an *introducer*), and being an introducer for others, up to a limit of bytes a day.

An ``OwnVisit`` is one request for a page. An open page polls its *watch*, and is updated when the
version differs from the one that it was rendered with. The form calls the same method as the
commands, in this process. The Network page uses ``people_of`` and ``version_of`` too.
"""

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.api.requests.ways import Ways
from lichen.appkit.forms import form_page, read_form, shown_form
from lichen.features.reach import api
from lichen.features.reach.introducer import LIMIT_BYTES_DEFAULT
from lichen.features.reach.reach import Reach
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Watch, digest_of
from lichen.node.values import to_json

PATH = "/network/reach"
WAIT_S = 2.0  # for a way's result, which a page without JavaScript shows only when it is loaded


def people_of(ways: Ways) -> set[FeedId]:
    """Return the friends who have used a way, or who introduce this peer."""
    users = {use.peer for way in ways.by_name().values() for use in way.uses}
    return {*users, *ways.friends.through}


def version_of(visit: OwnVisit) -> str:
    """Return a short text that changes with the state of the ways."""
    return digest_of(to_json(Reach.of(visit.service).status()))


async def show_reach(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show each way with what it exposes, its state and its switch.

    ``error`` is why a submitted form was refused.
    """
    ways = Reach.of(visit.service).status()
    limit = ways.introducer.limit or LIMIT_BYTES_DEFAULT
    data = {
        "limit": f"{limit / 1e6:.2f}".rstrip("0").rstrip(".") + " MB",  # as ``parse_size`` reads it
        "version": version_of(visit),
        "faces": await visit.peer.faces(people_of(ways)),
    }
    page = shown_form(visit, "web/reach/reach.html", data, error)
    # The ways are not public, so ``template_only`` keeps them from scripts that read the page's
    # JSON form.
    return replace(page, template_only={"reach": ways})


async def watch_reach(visit: OwnVisit) -> JsonValue:
    """Return the version of the page."""
    return {"version": version_of(visit)}


async def choose_way(visit: OwnVisit) -> Answer:
    """Switch a way on or off. Raises ApiError."""
    # ``on`` is not read as a checkbox, for which any unknown text would open the port.
    request = read_form(visit, api.SetReach, "way", "limit", on=visit.form.get("on"), wait_s=WAIT_S)
    await request.call(OfflineClient(visit.service))
    return Moved(f"{PATH}#{request.way}")


PAGES = form_page(PATH, show_reach, choose_way)
WATCHES = (Watch("web.reach", watch_reach, is_polled=True),)
