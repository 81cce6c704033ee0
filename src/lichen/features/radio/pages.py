"""Network → Radio: the modems with their stations, their settings, and consent."""

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page, read_form
from lichen.features.radio import api, has_radio, radios_of
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch, digest_of
from lichen.node.later import later

PATH = "/network/radio"
_texts = later("lichen.features.radio.texts")


def summary(visit: OwnVisit) -> list[tuple[str, str, str]]:
    """Return device, state and a text for each modem, for the Network page."""
    if not has_radio(visit.service):
        return []
    return [
        (modem.device, modem.state, modem.summarize(visit.words))
        for modem in radios_of(visit.service).modems()
    ]


async def show_radio(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the modems and the consent."""
    version = await _version(visit)  # first, or a change in between would never be shown
    radios = radios_of(visit.service)
    status = await radios.status()
    has_call = any(modem.call and modem.duty for modem in status.modems)
    data = {
        "status": status,
        "texts": _texts,
        "encrypted": await radios.count_encrypted() if has_call else 0,
        "faces": await visit.peer.faces(
            {each.feed for modem in status.modems for each in modem.outgoing + modem.incoming}
        ),
        "version": version,
        "fault": error,
        "typed": visit.form if visit.form.get("act") == "add" else {},
    }
    return Shown("web/radio/radio.html", data, 400 if error else 200)


async def _version(visit: OwnVisit) -> str:
    """Return a text that changes with the status, and each minute for the times in it."""
    status = await radios_of(visit.service).status()
    modems = [
        (each.device, each.summarize(visit.words), each.duty and each.describe_airtime(visit.words))
        for each in status.modems
    ]
    waiting = [
        (each.feed, each.count, each.reason)
        for modem in status.modems
        for each in modem.outgoing + modem.incoming
    ]
    heard = [modem.frames_heard for modem in status.modems]
    return digest_of((status.is_allowed, modems, waiting, heard, modems and visit.now // 60))


async def watch_radio(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when the page does."""
    return {"version": await _version(visit)}


async def act_on_radio(visit: OwnVisit) -> Answer:
    """Add or remove a modem, or give or withdraw consent. Raises ApiError."""
    client = OfflineClient(visit.service)
    match visit.form.get("act"):
        case "add":
            await _read_settings(visit).call(client)
        case "remove":
            await read_form(visit, api.RemoveRadio, "device").call(client)
        case "allow" | "withdraw" as act:
            await api.AllowRadio(act == "allow").call(client)
    return Moved(PATH)


def _read_settings(visit: OwnVisit) -> api.AddRadio:
    form = visit.form
    is_listening = "listenOnly" in form
    return api.AddRadio(
        device=form.get("device", ""),
        bitrate=form.get("bitrate", ""),
        duty="" if is_listening else form.get("duty", ""),
        listen_only=is_listening,
        call_sign=form.get("call", ""),
        baud=form.get("baud", ""),
        keying_ms=form.get("keyingMs", ""),
        spreading_factor=form.get("spreadingFactor", ""),
        bandwidth_khz=form.get("bandwidthKhz", ""),
        coding_rate=form.get("codingRate", ""),
        meshcore="meshcore" in form,
        frequency_mhz=form.get("frequencyMhz", ""),
    )


PAGES: tuple[Page, ...] = form_page(PATH, show_radio, act_on_radio)
WATCHES: tuple[Watch, ...] = (Watch("web.radio", watch_radio, is_polled=True),)
PRIVATE_PAGES: tuple[str, ...] = (PATH,)
