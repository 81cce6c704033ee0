"""Network → Radio: the modems with their stations, their settings, and consent.

A *station* is a peer with a radio modem. *Consent* is the owner's public message that stations may
send their feed. A modem's ``duty`` is the percentage of an hour in which it may send, and ``call``
is its call sign on amateur bands, with which it sends nothing encrypted.

An ``OwnVisit`` is one request for a page. An open page polls its *watch*, and is updated when
the version differs from the one that it was rendered with. The forms call the same methods as the
commands, in this process. Every web app imports this module, so the modems' code and the texts are
imported only on use.
"""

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
    """Show the modems and the consent. ``error`` is why a submitted form was refused."""
    version = await _version(visit)  # first, or a change in between would never be shown
    radios = radios_of(visit.service)
    status = await radios.status()
    has_call = any(modem.call and modem.duty for modem in status.modems)
    data = {
        "status": status,
        "texts": _texts,
        "encrypted": await radios.count_encrypted() if has_call else 0,
        "faces": await visit.peer.faces(
            {backlog.feed for modem in status.modems for backlog in modem.outgoing + modem.incoming}
        ),
        "version": version,
        "fault": error,
        # After an error, the form for a modem shows again what was typed.
        "typed": visit.form if visit.form.get("act") == "add" else {},
    }
    return Shown("web/radio/radio.html", data, 400 if error else 200)


async def _version(visit: OwnVisit) -> str:
    """Return a text that changes with the status, and each minute for the times in it.

    The minute counts only if there is a modem.
    """
    status = await radios_of(visit.service).status()
    modems = [
        (
            modem.device,
            modem.summarize(visit.words),
            modem.duty and modem.describe_airtime(visit.words),
        )
        for modem in status.modems
    ]
    waiting = [
        (backlog.feed, backlog.count, backlog.reason)
        for modem in status.modems
        for backlog in modem.outgoing + modem.incoming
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
    """Return the request for the form of a modem. A checkbox is in the form only if ticked."""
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
