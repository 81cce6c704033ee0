"""Network → Radio: the modems with their stations, their settings, and consent."""

from lichen.api.client import OfflineClient
from lichen.features.radio import has_radio, radios_of
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch, digest_of
from lichen.node.later import later

PATH = "/network/radio"
_texts = later("lichen.features.radio.status")


def summary(visit: OwnVisit) -> list[tuple[str, str, str]]:
    """Return device, state and a text for each modem, for the Network page."""
    if not has_radio(visit.service):
        return []
    return [
        (modem.device, modem.state, modem.summarize(visit.words))
        for modem in radios_of(visit.service).modems()
    ]


async def show_radio(visit: OwnVisit, error: ApiError | None = None) -> Answer:
    """Show the modems and the consent."""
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
        "version": await _version(visit),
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
    """Do what the form's button says."""
    call, form = OfflineClient(visit.service).call, visit.form
    try:
        match form.get("act"):
            case "add":
                chosen: dict[str, JsonValue] = {**form}
                if "listenOnly" in form:
                    chosen |= {"listenOnly": True, "duty": None}
                await call("lichen.addRadio", chosen)
            case "remove":
                await call("lichen.removeRadio", form.get("device", ""))
            case "allow" | "withdraw" as act:
                await call("lichen.allowRadio", act == "allow")
    except ApiError as error:
        return await show_radio(visit, error)
    return Moved(PATH)


PAGES = (Page(PATH, show_radio), Page(PATH, act_on_radio, "POST"))
WATCHES = (Watch("web.radio", watch_radio, is_polled=True),)
PRIVATE_PAGES = (PATH,)
