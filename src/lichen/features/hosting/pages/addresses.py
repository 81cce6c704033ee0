"""The two answers to where the neighbours are: on this Wi-Fi, or anywhere.

With ``circle`` in its query or form, either page leads on to a poster for that circle. A public
address is tried first, on a phone.
"""

import asyncio
import socket
from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.hosting import api, funnel, paths, wording
from lichen.features.hosting.pages.settings import require_tick
from lichen.features.https.api import SiteAddress
from lichen.features.https.pages import read_site_form
from lichen.features.invites.api import MakePoster, ShowPoster
from lichen.features.invites.pages.network import circle_named, circle_path
from lichen.features.invites.qr import qr_outline
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.later import later
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.hosting.host import Host
else:  # most peers host nobody
    Host = later("lichen.features.hosting.host:Host")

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
    if circle := await _lead_poster_here(visit):
        return Moved(f"{circle_path(circle)}/poster")
    return Moved(paths.PHONES if is_lost else paths.HOSTING)


async def show_anywhere(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the ways to a public address, and the code with which a phone tries it."""
    proved_s = _proved_s(visit)
    status = await api.GetHosting().call(OfflineClient(visit.service))
    has_public = bool(status.address.domain or status.address.name)
    is_funnel = funnel.is_funnel_name(status.address.domain.partition(":")[0])
    proof = status.site.origin + paths.PROOF if has_public else ""
    data = {
        "proof": proof,
        "code": await asyncio.to_thread(qr_outline, proof) if proof else None,
        "proved_s": proved_s,
        "is_new_funnel": is_funnel and any(each.check == "untried" for each in status.problems),
        "status": status,
        "circle": circle_named(visit),
        "has_joined": visit.query.get("joined") == "room",
        "rooms": [*visit.service.rooms.joined.values()],
        "direct_port": HTTPS_PORT if _may_listen_on(HTTPS_PORT) else HIGH_PORT,
        "proxy_port": HIGH_PORT,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/anywhere.html", data, error)


async def watch_proof(visit: OwnVisit) -> JsonValue:
    """Return the version of the page's last section."""
    return {"version": str(_proved_s(visit))}


def _proved_s(visit: OwnVisit) -> int:
    """Return when a phone last tried the public address from the internet, or 0."""
    if not visit.service.home.is_host:
        return 0
    addresses = Host.of(visit.service).addresses
    origin, at_s = addresses.proved
    return int(at_s) if origin == addresses.public.origin else 0


async def set_public(visit: OwnVisit) -> Answer:
    """Host at the address in one of the page's forms, and go on to try it."""
    client = OfflineClient(visit.service)
    saved = (await api.GetHosting().call(client)).address
    await api.StartHosting(_typed_address(visit, saved)).call(client)
    circle = await _lead_poster_here(visit)
    query = f"?circle={segment_of(circle)}" if circle else ""
    return Moved(f"{paths.ANYWHERE}{query}#proof")


def _typed_address(visit: OwnVisit, saved: SiteAddress) -> SiteAddress:
    way = visit.form.get("way")
    if way == "funnel":
        return funnel.parse_address(visit.form.get("site-domain", ""))
    address = read_site_form(visit, SiteAddress(authority=saved.authority, email=saved.email))
    if address.name:
        return address
    return replace(address, port=_typed_port(visit), is_proxied=way == "proxy")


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


async def _lead_poster_here(visit: OwnVisit) -> MsgId | None:
    """Give the chosen circle a poster that leads here. Return the circle, if one is chosen."""
    if (circle := circle_named(visit)) is None:
        return None
    client = OfflineClient(visit.service)
    is_steward = (await visit.peer.circles.find(circle)).steward == visit.peer.id
    if is_steward and (await ShowPoster(circle).call(client)).state != "open":
        await MakePoster(circle).call(client)
    else:
        await api.HostPoster(circle).call(client)
    return circle
