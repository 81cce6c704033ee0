"""Settings → Devices: pairing, the paired devices, and where they connect.

A *paired device* is a browser elsewhere, such as the owner's phone, that may use the web app. To
pair one, this page shows a code, and then the number that the device shows, for the owner to
confirm. Devices connect to the *listener*, an HTTPS port of their own, or to a public name, the
*site*.

No route here is marked ``everyday``, so devices cannot open them, and cannot pair further devices.
The page calls the same methods as the commands; ``OfflineClient`` runs them in this process.
"""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page
from lichen.features.devices import api
from lichen.features.https.pages import read_site_form
from lichen.features.invites.qr import qr_svg
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Sent, Shown, Watch, digest_of
from lichen.node.values import to_json
from lichen.sdk.forms import number_in
from lichen.web.access import count_sessions
from lichen.words import N_, parse_phrase

PATH = "/settings/devices"


async def _status(visit: OwnVisit) -> api.ListenerStatus:
    return await api.GetListener().call(OfflineClient(visit.service))


def _version(visit: OwnVisit, status: api.ListenerStatus) -> str:
    """Return a digest of the state that the page shows, by which it notices a change."""
    # The status goes in as JSON. If a path in it is not UTF-8, ``digest_of`` hashes the repr, and
    # that of the struct would hide the pairing.
    return digest_of((to_json(status), [device.id for device in visit.service.devices.all()]))


async def show_devices(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the pairing in progress, the devices and the settings of their listener.

    ``error`` is why a form of this page has failed, or None. What was typed into it is then shown
    again.
    """
    status = await _status(visit)
    data = {
        "status": status,
        "version": _version(visit, status),
        "problem": parse_phrase(status.phrase),
        "devices": visit.service.devices.all(),
        # Set after the button for pairing, so that the page can say when the code has expired.
        "has_begun": "pairing" in visit.query,
        "is_saved": "saved" in visit.query,
        "fault": error,
        "typed": visit.form if visit.form.get("act") == "listen" else {},
        "typed_site": visit.form.get("act") == "site"
        and read_site_form(visit, status.site_address),
    }
    # The browsers that are signed in on this computer, which are not devices.
    browsers = {"session_count": count_sessions(visit.service.store.local)}
    return Shown("web/devices/all.html", data, 400 if error else 200, template_only=browsers)


async def watch_devices(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the pairing and the devices."""
    return {"version": _version(visit, await _status(visit))}


async def act_on_devices(visit: OwnVisit) -> Answer:
    """Do what the pressed button names in ``act``. An ApiError shows the page with that error."""
    client = OfflineClient(visit.service)
    match visit.form.get("act"):
        case "pair":
            await api.PairDevice().call(client)
            return Moved(f"{PATH}?pairing")
        case "listen":
            await _listener_in(visit).call(client)
            return Moved(f"{PATH}?saved")
        case "site":
            # The form lacks the settings that only commands can set, so the saved ones are kept.
            address = read_site_form(visit, (await _status(visit)).site_address)
            await api.SetDeviceSite(address).call(client)
            return Moved(f"{PATH}?saved")
        case "no-site":
            await api.SetDeviceSite(None).call(client)
        case "confirm":
            await api.ConfirmDevice(visit.form.get("number", "")).call(client)
        case "cancel":
            await api.ConfirmDevice(number=False).call(client)
        case "revoke":
            await api.RevokeDevice(visit.form.get("device", "")).call(client)
    return Moved(PATH)


def _listener_in(visit: OwnVisit) -> api.SetListener:
    """Return the request for the listener's settings in the form. An empty port keeps the port."""
    form = visit.form
    port = number_in(form, "port") if form.get("port", "").strip() else 0
    return api.SetListener(
        port=-1 if port is None else port,  # not a number; the method refuses -1
        host=form.get("host", "").strip(),
        url=form.get("url", "").strip(),
        certificate=form.get("certificate", "").strip(),
        key=form.get("key", "").strip(),
        is_proxied="proxied" in form,
    )


async def send_code(visit: OwnVisit) -> Answer:
    """Send a link of the pairing as a QR code.

    There is a link for each address of the listener, and the parameter ``link`` is its index. The
    link contains the secret code, so browsers must not store the picture.
    """
    pairing = (await _status(visit)).pairing
    index = number_in(visit.query, "link") or 0
    if pairing is None or index >= len(pairing.links):
        raise ApiError("not-found", N_("This page does not exist."))
    svg = qr_svg(pairing.links[index]).encode()
    return Sent(svg, "image/svg+xml", {"cache-control": "no-store"})


PAGES = (
    *form_page(PATH, show_devices, act_on_devices),
    Page("/settings/devices/code.svg", send_code),
)
PRIVATE_PAGES = tuple(page.path for page in PAGES)
"""The paths that browsers must not cache."""
WATCHES = (Watch("web.devices", watch_devices, is_polled=True),)
"""The query that the open page repeats. It is polled, since pairing adds no message to the log."""
