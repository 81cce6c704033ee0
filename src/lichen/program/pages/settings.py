"""The Settings page: hops, visibility, language, appearance and sessions.

Each form changes one thing: the fields that are present are saved, and the others are unchanged.
"""

from lichen.api.client import OfflineClient
from lichen.api.requests.blobs import BlobQuota
from lichen.api.requests.connections import SetLan
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown
from lichen.node.net.blob_quota import quota_of
from lichen.node.net.failures import explain_failure
from lichen.node.net.transports.proxy import find_problem, set_proxy
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime.home import HOPS_MAX, SESSIONS_SETTING
from lichen.web.frame import CHOICES, LANGUAGE_SETTING
from lichen.words import LANGUAGES, N_

STEPS_OFFERED = (1, 2, 3)
QUOTAS_OFFERED = tuple(gb * 10**9 for gb in (1, 2, 5, 10, 20, 50, 100))
QUOTA_DIGITS_MAX = 16


async def show_settings(visit: OwnVisit, proxy_error: ApiError | None = None) -> Answer:
    """Show all settings with their values."""
    service = visit.service
    local = visit.service.store.local
    sessions = local.setting(SESSIONS_SETTING)
    usage = await BlobQuota().call(OfflineClient(service))
    proxy = service.route.proxy
    problem = None if proxy is None or visit.device else await find_problem(proxy)
    return Shown(
        "web/settings.html",
        {
            "own": service.keyring.id,
            "secret": service.home.secret,
            "is_checked": is_checked(local, service.keyring.id),
            "backups": Backups.of(service).status(),
            "directory": service.home.directory,
            "hops": service.hops_max,
            "steps_offered": sorted({*STEPS_OFFERED, service.hops_max}),
            "language": local.setting(LANGUAGE_SETTING) or "",
            "looks": {name: local.setting(name) or choices[0] for name, choices in CHOICES.items()},
            "lan": service.lan.mode,
            "lan_choice": service.lan.choice,
            "strangers": "on" if service.candidates.discloses_to_strangers else "off",
            "uses_pubs": service.candidates.uses_pubs,
            "proxy": service.route.shown,
            "proxy_problem": problem
            and N_("Nobody can be dialled: {reason}.", reason=explain_failure(problem)),
            "proxy_fault": proxy_error,
            "proxy_typed": visit.form["proxy"] if proxy_error else "",
            "room": usage,
            "quotas_offered": sorted({*QUOTAS_OFFERED, quota_of(service.context)}),
            "session_count": len(sessions) if isinstance(sessions, dict) else 0,
            "can_quit": service.autostart is not None,
            "is_saved": "saved" in visit.query,
        },
        status=400 if proxy_error else 200,
    )


async def save_settings(visit: OwnVisit) -> Answer:
    """Save the fields of a form. Raises ApiError for an invalid value."""
    service = visit.service
    form = visit.form
    if "hops" in form:
        service.set_hops(_parse_hops(form["hops"]))
    if "lan" in form:
        await SetLan(form["lan"]).call(OfflineClient(service))
    if form.get("strangers") in {"on", "off"}:
        service.candidates.set_strangers(form["strangers"] == "on")
    if "quota" in form:
        quota = form["quota"]
        is_number = quota.isascii() and quota.isdigit() and len(quota) < QUOTA_DIGITS_MAX
        await BlobQuota(int(quota) if is_number else 0).call(OfflineClient(service))
    saved = await save_look(visit)
    if "proxy" in form:
        try:
            await set_proxy(service.context, form["proxy"])
        except ApiError as error:
            return await show_settings(visit, error)
        return Moved("/settings?saved#proxy")
    return saved


async def save_look(visit: OwnVisit) -> Answer:
    """Save the language and the appearance, which a paired device may change too."""
    local = visit.service.store.local
    form = visit.form
    if "language" in form:
        local.set_setting(
            LANGUAGE_SETTING, form["language"] if form["language"] in LANGUAGES else None
        )
    for name, choices in CHOICES.items():
        if form.get(name) in choices:
            local.set_setting(name, form[name])
    return Moved("/settings?saved")


def _parse_hops(text: str) -> int:
    # int() refuses more than 4300 digits.
    if not text.isascii() or not text.isdigit() or len(text) > 9 or int(text) > HOPS_MAX:
        raise ApiError("usage", N_("Steps must be a whole number from 0 to {most}.", most=HOPS_MAX))
    return int(text)
