"""The pages, watches and places of the web app and of the features, declared as one app."""

from lichen.api.client import OfflineClient
from lichen.api.requests.connections import Disconnect, Forget, Trust
from lichen.api.requests.web import OpenWeb
from lichen.appkit.forms import form_page
from lichen.features import load_features
from lichen.node.interface.app import App, NavItem
from lichen.node.interface.page import OWN_PAGES, Answer, Moved, OwnVisit, Page, Watch, everyday
from lichen.node.runtime.apps import METHOD, PAGE
from lichen.program.pages import data, desktop, files, me, network, settings, status
from lichen.web.data.atom import send_atom, show_subscription
from lichen.web.delivery import watch_copies
from lichen.web.files import watch_files
from lichen.web.frame import FRAME_WATCHES
from lichen.web.navigation import switch_place
from lichen.web.notices import pages as notice_pages
from lichen.web.notices.rules import CHECKLIST
from lichen.words import N_


def _button(path: str, request: type[Disconnect | Forget | Trust], field: str) -> Page:
    """Return a form that sends a request with one field, and leads back to the page above it."""

    async def press(visit: OwnVisit) -> Answer:
        await request(visit.form.get(field, "")).call(OfflineClient(visit.service))
        return Moved(path.rpartition("/")[0])

    return Page(path, press, "POST")


_WITH_ATOM = ("/people/{feed}", "/channel/{channel:path}", "/thread/{message}")

_EVERYDAY_PAGES = everyday(
    Page("/network", network.show_network),
    _button("/network/disconnect", Disconnect, "peer"),
    Page("/guide", status.show_guide),
    Page("/publishing", status.show_publishing),
    Page("/settings/me", me.show_me),
    Page("/settings/menu", switch_place, "POST"),
    Page("/status", status.show_status),
    Page("/face/{feed}.svg", files.show_face),
    Page("/blob/{blob}", files.show_blob),
    Page("/files", files.add_files, "POST"),
)
PAGES = (
    *_EVERYDAY_PAGES,
    *notice_pages.PAGES,
    *settings.PAGES,
    *desktop.PAGES,
    *(page for feature in load_features() for page in feature.pages),
    _button("/network/forget", Forget, "address"),
    Page("/network/lan", network.allow_lan, "POST"),
    Page("/network/neighbours", network.set_neighbours, "POST"),
    Page("/publishing", status.allow_publishing, "POST"),
    *form_page(data.PATH, data.show_data, data.act_on_data),
    Page("/settings/data/feed.zip", data.send_own_feed),
    Page("/settings/data/messages.jsonl.gz", data.send_log),
    *(Page(f"/subscribe{path}", show_subscription) for path in _WITH_ATOM),
    *(Page(f"/atom{path}", send_atom, is_feed=True) for path in _WITH_ATOM),
    Page("/atom/blob/{blob}", data.send_feed_blob, is_feed=True),
    _button("/status/trust", Trust, "peer"),
)
WATCHES = everyday(
    Watch("web.network", network.watch_network, is_polled=True),
    Watch("web.sync", network.watch_sync),
    Watch("web.views", status.watch_views),
    Watch("web.files", watch_files),
    Watch("web.copies", watch_copies),
)

WEB_APP = App(
    name=OWN_PAGES,
    package="lichen.web",
    pages=PAGES,
    private_pages=(
        "/publishing",
        CHECKLIST,
        "/settings/data",
        *(path for feature in load_features() for path in feature.private_pages),
    ),
    watches=(
        *FRAME_WATCHES,
        *WATCHES,
        *notice_pages.WATCHES,
        *(watch for feature in load_features() for watch in feature.watches),
    ),
    places=(
        NavItem("/network", N_("Network"), "network", 70),
        NavItem("/settings", N_("Settings"), "sliders", 80),
        NavItem("/status", N_("Status"), "info", 90, within="/network"),
    ),
)
TAKEN = (
    (METHOD, OpenWeb.METHOD),
    (METHOD, "web.deviceStatus"),
    (METHOD, "web.deviceListener"),
    (METHOD, "web.deviceSite"),
    (METHOD, "web.pairDevice"),
    (METHOD, "web.confirmDevice"),
    (PAGE, "GET /pair"),
    (PAGE, "POST /pair"),
    (PAGE, "GET /enter/{}"),
    (PAGE, "GET /static/{}/{}"),
    (PAGE, "GET /live"),
    (PAGE, "POST /live"),
    (PAGE, "POST /-/poll"),
    (PAGE, "POST /leave"),
    (PAGE, "GET /-/health"),
    (PAGE, "GET /-/ready"),
    (PAGE, "GET /api/v1/{}"),
    (PAGE, "POST /api/v1/{}"),
)
"""The methods and routes that the web app serves besides its pages."""
