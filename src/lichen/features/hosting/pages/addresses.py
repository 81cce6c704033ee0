"""The two answers to where the neighbours are: on this Wi-Fi, or anywhere.

With ``circle`` in its query or form, either page leads on to a poster for that circle.
"""

import socket

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.hosting import api, paths, wording
from lichen.features.hosting.pages.settings import require_tick
from lichen.features.https.api import SiteAddress
from lichen.features.https.pages import read_site_form
from lichen.features.invites.api import MakePoster, ShowPoster
from lichen.features.invites.pages.network import circle_named, circle_path
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.words import N_

HTTPS_PORT = 443
HIGH_PORT = 8443
"""Suggested if this user may not listen on port 443, and behind a proxy."""


async def show_wifi(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Say what hosting on this Wi-Fi means, or what has happened to the network."""
    status = await api.GetHosting().call(OfflineClient(visit.service))
    data = {
        "wifi": status.wifi,
        "state": status.wifi_state,
        "to_trust": status.route_to_trust,
        "trusted": status.trusted_route,
        "wording": wording,
        "circle": circle_named(visit),
    }
    return shown_form(visit, "web/hosting/wifi.html", data, error)


async def change_wifi(visit: OwnVisit) -> Answer:
    """Handle the buttons of the page."""
    match visit.form.get("act"):
        case "trust":
            require_tick(visit)
            route = visit.form.get("route", "")
        case "distrust":
            route = ""
        case _:
            return await _turn_on_wifi(visit)
    await api.TrustWifi(route).call(OfflineClient(visit.service))
    return Moved(paths.WIFI)


async def _turn_on_wifi(visit: OwnVisit) -> Answer:
    """Host on the present network."""
    client = OfflineClient(visit.service)
    before = await api.GetHosting().call(client)
    after = await api.HostOnWifi().call(client)
    is_lost = before.is_on and before.site.origin != after.site.origin
    return await _go_on(visit, paths.PHONES if is_lost else paths.HOSTING)


async def show_anywhere(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the ways to a public address."""
    status = await api.GetHosting().call(OfflineClient(visit.service))
    data = {
        "status": status,
        "circle": circle_named(visit),
        "has_joined": visit.query.get("joined") == "room",
        "rooms": [*visit.service.rooms.joined.values()],
        "direct_port": HTTPS_PORT if _may_listen_on(HTTPS_PORT) else HIGH_PORT,
        "proxy_port": HIGH_PORT,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/anywhere.html", data, error)


async def set_public(visit: OwnVisit) -> Answer:
    """Host at the address in one of the page's three forms."""
    client = OfflineClient(visit.service)
    saved = (await api.GetHosting().call(client)).address
    address = read_site_form(visit, SiteAddress(authority=saved.authority, email=saved.email))
    if not address.name:
        is_proxied = visit.form.get("way") == "proxy"
        address = replace(address, port=_typed_port(visit), is_proxied=is_proxied)
    await api.StartHosting(address).call(client)
    return await _go_on(visit, paths.HOSTING)


def _typed_port(visit: OwnVisit) -> int:
    typed = visit.form.get("site-port", "").strip() or "0"
    if not (typed.isdecimal() and len(typed) <= 5 and int(typed) < 1 << 16):
        raise ApiError("usage", N_("A port is a number from 1 to 65535."))
    return int(typed)


def _may_listen_on(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("", port))
        except OSError as error:
            return not isinstance(error, PermissionError)
    return True


async def _go_on(visit: OwnVisit, otherwise: str) -> Answer:
    """Lead to a poster of the chosen circle that leads here, if a circle is chosen."""
    if (circle := circle_named(visit)) is None:
        return Moved(otherwise)
    client = OfflineClient(visit.service)
    is_steward = (await visit.peer.circles.find(circle)).steward == visit.peer.id
    if is_steward and (await ShowPoster(circle).call(client)).state != "open":
        await MakePoster(circle).call(client)
    else:
        await api.HostPoster(circle).call(client)
    return Moved(f"{circle_path(circle)}/poster")
