"""The pages on which a host's owner chooses an address: on this Wi-Fi, or reachable from anywhere.

A host runs the peers of neighbours who have only a phone, and they use them at the host's site.
Each page is a pair: ``show_*`` renders it, with the ``error`` of a refused form, and the other
function handles its forms. ``OfflineClient`` calls the API within this process.

With ``circle`` in its query or form, either page also makes that circle's poster (the link for
asking to join) lead to this host, and leads on to the poster.

A public address first gets a *proof*: the owner opens ``paths.PROOF`` there on a phone with Wi-Fi
off, since this computer can reach itself even if nobody else can. ``site/proof.py`` notes the
visit.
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
from lichen.features.invites.pages.parameters import circle_path, optional_circle_id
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
        "circle": optional_circle_id(visit),
    }
    return shown_form(visit, "web/hosting/wifi.html", data, error)


async def change_wifi(visit: OwnVisit) -> Answer:
    """Trust this Wi-Fi, stop trusting it, or else turn hosting on for it.

    Trust is for a Wi-Fi whose router cannot be identified. It is then recognised by its ``route``:
    interface, subnet and gateway. The form carries the route, so that the owner trusts what they
    saw.
    """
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
    has_new_main_address = before.is_on and before.site.origin != after.site.origin
    if circle_id := await _lead_poster_here(visit):
        return Moved(f"{circle_path(circle_id)}/poster")
    # If the address has changed, members need sign-in links for the new one.
    return Moved(paths.PHONES if has_new_main_address else paths.HOSTING)


async def show_anywhere(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the ways to a public address, and once one is set, the QR code of its proof."""
    proved_s = _last_proof_s(visit)
    status = await api.GetHosting().call(OfflineClient(visit.service))
    has_public = bool(status.address.domain or status.address.name)
    is_funnel = funnel.is_funnel_name(status.address.domain.partition(":")[0])
    proof_url = status.site.origin + paths.PROOF if has_public else ""
    data = {
        "proof": proof_url,
        "code": await asyncio.to_thread(qr_outline, proof_url) if proof_url else None,
        "proved_s": proved_s,
        # A name from Tailscale Funnel can take a long time to work, which the page then says.
        "is_new_funnel": is_funnel
        and any(problem.check == "untried" for problem in status.problems),
        "status": status,
        "circle": optional_circle_id(visit),
        "has_joined": visit.query.get("joined") == "room",
        "rooms": [*visit.service.rooms.joined.values()],
        "direct_port": HTTPS_PORT if _may_listen_on(HTTPS_PORT) else HIGH_PORT,
        "proxy_port": HIGH_PORT,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/anywhere.html", data, error)


async def watch_proof(visit: OwnVisit) -> JsonValue:
    """Return the version of the page's section about the proof, which reloads when it changes."""
    return {"version": str(_last_proof_s(visit))}


def _last_proof_s(visit: OwnVisit) -> int:
    """Return the Unix time of the last proof of the present public address, or 0 if none."""
    if not visit.service.home.is_host:
        return 0
    addresses = Host.of(visit.service).addresses
    origin, at_s = addresses.proved
    return int(at_s) if origin == addresses.public.origin else 0


async def set_public(visit: OwnVisit) -> Answer:
    """Host at the address in one of the page's forms, and go on to its proof."""
    client = OfflineClient(visit.service)
    saved = (await api.GetHosting().call(client)).address
    await api.StartHosting(_typed_address(visit, saved)).call(client)
    circle_id = await _lead_poster_here(visit)
    query = f"?circle={segment_of(circle_id)}" if circle_id else ""
    return Moved(f"{paths.ANYWHERE}{query}#proof")


def _typed_address(visit: OwnVisit, saved: SiteAddress) -> SiteAddress:
    """Return the address in the form, whose field ``way`` says how phones reach this computer.

    Of the ``saved`` address, at most the certificate authority and its contact are kept.
    """
    route = visit.form.get("way")
    if route == "funnel":
        return funnel.parse_address(visit.form.get("site-domain", ""))
    address = read_site_form(visit, SiteAddress(authority=saved.authority, email=saved.email))
    if address.name:  # a name that a room lends, whose form has no port
        return address
    return replace(address, port=_typed_port(visit), is_proxied=route == "proxy")


def _typed_port(visit: OwnVisit) -> int:
    """Return the port to listen on. Without one, return 0: the port that browsers use."""
    typed = visit.form.get("site-port", "").strip() or "0"
    if not (typed.isdecimal() and len(typed) <= 5 and int(typed) < 1 << 16):
        raise ApiError("usage", N_("A port is a number from 1 to 65535."))
    return int(typed)


def _may_listen_on(port: int) -> bool:
    """Return whether this user is permitted to listen on a port, even if it is in use now."""
    with socket.socket() as probe:
        try:
            probe.bind(("", port))
        except OSError as error:
            return not isinstance(error, PermissionError)
    return True


async def _lead_poster_here(visit: OwnVisit) -> MsgId | None:
    """Make the poster of the request's circle lead to this host. Return the circle's id, if any.

    The steward makes a poster if none is open. Otherwise the owner agrees to the present one, or
    without one offers to host.
    """
    if (circle_id := optional_circle_id(visit)) is None:
        return None
    client = OfflineClient(visit.service)
    is_steward = (await visit.peer.circles.find(circle_id)).steward == visit.peer.id
    if is_steward and (await ShowPoster(circle_id).call(client)).state != "open":
        await MakePoster(circle_id).call(client)
    else:
        await api.HostPoster(circle_id).call(client)
    return circle_id
