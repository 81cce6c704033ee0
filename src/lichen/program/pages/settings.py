"""Settings: a list of rows with their present values, and the pages behind the rows.

A form saves the fields that it contains, leaves the other settings unchanged, and leads back to
the page with those fields.
"""

from lichen.api.client import OfflineClient
from lichen.api.requests.blobs import BlobQuota
from lichen.api.requests.connections import SetLan
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, everyday
from lichen.node.net.blob_quota import quota_of
from lichen.node.net.failures import explain_failure
from lichen.node.net.transports.proxy import find_problem, set_proxy
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime.declared_settings import HOPS_MAX, LANGUAGE
from lichen.node.runtime.service import Service
from lichen.web.access import count_sessions
from lichen.web.appearance import APPEARANCE
from lichen.words import N_

STEPS_OFFERED = (1, 2, 3)
QUOTAS_OFFERED = tuple(gb * 10**9 for gb in (1, 2, 5, 10, 20, 50, 100))
QUOTA_DIGITS_MAX = 16
PATHS_BY_FIELD = {
    "proxy": "/settings/privacy#proxy",
    "strangers": "/settings/privacy#strangers",
    "lan": "/settings/privacy#lan",
    "quota": "/settings/storage#quota",
    "hops": "/settings/storage#far",
    LANGUAGE.name: "/settings/language",
    **{setting.name: f"/settings/appearance#{setting.name}" for setting in APPEARANCE},
}
"""Where each field of the forms is shown."""


async def show_settings(visit: OwnVisit) -> Answer:
    """Show the list, whose rows lead to the other pages."""
    service = visit.service
    local = service.store.local
    data = {
        "is_checked": is_checked(local, service.keyring.id),
        "backups": Backups.of(service).status(),
        **_look_data(service),
        "room": await BlobQuota().call(OfflineClient(service)),
        "session_count": count_sessions(local),
        "can_quit": service.autostart is not None,
    }
    row_values = {
        "has_push": bool(visit.device) and visit.device_id in visit.peer.push.subscriptions(),
        "device_count": len(service.devices.all()),
        "is_host": service.home.is_host,
        "hosted_count": len(service.shell.core.hosting.running - {service.keyring.id}),
    }
    return Shown("web/settings.html", data, template_only=row_values)


async def show_appearance(visit: OwnVisit) -> Answer:
    """Show the choices of theme, contrast, text size and keyboard shortcuts."""
    return Shown("web/settings/appearance.html", _look_data(visit.service))


async def show_language(visit: OwnVisit) -> Answer:
    """Show the languages."""
    return Shown("web/settings/language.html", _look_data(visit.service))


async def show_privacy(visit: OwnVisit, proxy_error: ApiError | None = None) -> Answer:
    """Show the settings that decide what other computers learn."""
    data = await _privacy_data(visit, proxy_error)
    data["may_use_pubs"] = visit.service.candidates.may_use_pubs
    return Shown("web/settings/privacy.html", data, status=400 if proxy_error else 200)


async def show_storage(visit: OwnVisit) -> Answer:
    """Show the disk space for files, and whose messages are kept."""
    return Shown("web/settings/storage.html", await _storage_data(visit.service))


async def show_this_device(visit: OwnVisit) -> Answer:
    """Show what a phone can set for itself. The computer has the page Devices instead."""
    return Shown("web/settings/this_device.html") if visit.device else Moved("/settings")


def _look_data(service: Service) -> dict[str, object]:
    local = service.store.local
    return {
        "language": LANGUAGE.read(local),
        "looks": {setting.name: setting.read(local) for setting in APPEARANCE},
    }


async def _storage_data(service: Service) -> dict[str, object]:
    return {
        "directory": service.home.directory,
        "hops": service.hops_max,
        "steps_offered": sorted({*STEPS_OFFERED, service.hops_max}),
        "room": await BlobQuota().call(OfflineClient(service)),
        "quotas_offered": sorted({*QUOTAS_OFFERED, quota_of(service.context)}),
    }


async def _privacy_data(visit: OwnVisit, proxy_error: ApiError | None) -> dict[str, object]:
    service = visit.service
    proxy = service.route.proxy
    problem = await find_problem(proxy) if proxy is not None else None
    return {
        "lan": service.lan.mode,
        "strangers": "on" if service.candidates.discloses_to_strangers else "off",
        "uses_pubs": service.candidates.uses_pubs,
        "proxy": service.route.proxy_address,
        "proxy_problem": problem
        and N_("Nobody can be dialled: {reason}.", reason=explain_failure(problem)),
        "proxy_fault": proxy_error,
        "proxy_typed": visit.form["proxy"] if proxy_error else "",
    }


async def save_settings(visit: OwnVisit) -> Answer:
    """Save the fields of a form. Raises ApiError for an invalid value."""
    service = visit.service
    form = visit.form
    if "hops" in form:
        service.set_hops(_parse_hops(form["hops"]))
    if "lan" in form:
        await SetLan(form["lan"]).call(OfflineClient(service))
    if form.get("strangers") in {"on", "off"}:
        service.candidates.set_discloses_to_strangers(form["strangers"] == "on")
    if "quota" in form:
        quota = form["quota"]
        is_number = quota.isascii() and quota.isdigit() and len(quota) < QUOTA_DIGITS_MAX
        await BlobQuota(int(quota) if is_number else 0).call(OfflineClient(service))
    saved = await save_look(visit)
    if "proxy" in form:
        try:
            await set_proxy(service.context, form["proxy"])
        except ApiError as error:
            return await show_privacy(visit, error)
    return saved


async def save_look(visit: OwnVisit) -> Answer:
    """Save the language and the appearance, which a paired device may change too."""
    local = visit.service.store.local
    form = visit.form
    if (language := form.get(LANGUAGE.name)) is not None:
        local.set_setting(LANGUAGE.name, language if LANGUAGE.is_valid(language) else None)
    for setting in APPEARANCE:
        if setting.is_valid(form.get(setting.name)):
            local.set_setting(setting.name, form[setting.name])
    paths = (path for field, path in PATHS_BY_FIELD.items() if field in form)
    return Moved(next(paths, "/settings"))


def _parse_hops(text: str) -> int:
    # int() refuses more than 4300 digits.
    if not text.isascii() or not text.isdigit() or len(text) > 9 or int(text) > HOPS_MAX:
        raise ApiError("usage", N_("Steps must be a whole number from 0 to {most}.", most=HOPS_MAX))
    return int(text)


PAGES = (
    *everyday(
        Page("/settings", show_settings),
        Page("/settings/appearance", show_appearance),
        Page("/settings/language", show_language),
        Page("/settings/this-device", show_this_device),
        Page("/settings/look", save_look, "POST"),
    ),
    Page("/settings", save_settings, "POST"),
    Page("/settings/privacy", show_privacy),
    Page("/settings/storage", show_storage),
)
