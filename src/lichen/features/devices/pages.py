"""Settings → Devices: pairing, the paired devices, and where they connect. Closed to devices."""

from typing import Any

from lichen.api.client import OfflineClient
from lichen.features.invites.qr import qr_svg
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Sent, Shown, Watch, digest_of
from lichen.sdk.forms import number_in
from lichen.words import N_, parse_phrase

PATH = "/settings/devices"


async def _status(visit: OwnVisit) -> Any:
    return await OfflineClient(visit.service).call("web.deviceStatus")


def _version(visit: OwnVisit, status: JsonValue) -> str:
    return digest_of((status, [each.id for each in visit.service.devices.all()]))


async def show_devices(visit: OwnVisit, error: ApiError | None = None) -> Answer:
    """Show the pairing in progress, the devices and the settings of their listener."""
    status = await _status(visit)
    data = {
        "status": status,
        "version": _version(visit, status),
        "problem": parse_phrase(status["phrase"]),
        "devices": visit.service.devices.all(),
        "has_begun": "pairing" in visit.query,
        "is_saved": "saved" in visit.query,
        "fault": error,
        "typed": visit.form if visit.form.get("act") == "listen" else {},
    }
    return Shown("web/devices/all.html", data, 400 if error else 200)


async def watch_devices(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the pairing and the devices."""
    return {"version": _version(visit, await _status(visit))}


async def act_on_devices(visit: OwnVisit) -> Answer:
    """Do what the form's button says."""
    call, form, query = OfflineClient(visit.service).call, visit.form, ""
    try:
        match form.get("act"):
            case "pair":
                await call("web.pairDevice")
                query = "?pairing"
            case "confirm":
                await call("web.confirmDevice", form.get("number", ""))
            case "cancel":
                await call("web.confirmDevice", False)
            case "revoke":
                await call("lichen.revokeDevice", form.get("device", ""))
            case "listen":
                await call("web.deviceListener", _listener_in(visit))
                query = "?saved"
    except ApiError as error:
        return await show_devices(visit, error)
    return Moved(PATH + query)


def _listener_in(visit: OwnVisit) -> JsonValue:
    form = visit.form
    port = number_in(form, "port") if form.get("port", "").strip() else 0
    texts = {name: form.get(name, "").strip() for name in ("host", "url", "certificate", "key")}
    return {**texts, "port": -1 if port is None else port, "isProxied": "proxied" in form}


async def send_code(visit: OwnVisit) -> Answer:
    """Send a link of the pairing as a QR code."""
    pairing, number = (await _status(visit))["pairing"], number_in(visit.query, "link") or 0
    if pairing is None or number >= len(pairing["links"]):
        raise ApiError("not-found", N_("This page does not exist."))
    svg = qr_svg(pairing["links"][number]).encode()
    return Sent(svg, "image/svg+xml", {"cache-control": "no-store"})


PAGES = (
    Page("/settings/devices", show_devices),
    Page("/settings/devices", act_on_devices, "POST"),
    Page("/settings/devices/code.svg", send_code),
)
PRIVATE_PAGES = tuple(page.path for page in PAGES)
WATCHES = (Watch("web.devices", watch_devices, is_polled=True),)
