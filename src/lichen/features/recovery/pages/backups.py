"""Automatic backups: their folder and interval, their state, and a backup on request."""

import asyncio
from pathlib import Path

from msgspec.structs import replace

from lichen.appkit.forms import form_page, shown_form
from lichen.features.maintenance.folders import spell_path
from lichen.features.recovery.backup_folder import missing_disk
from lichen.features.recovery.backups import Backups, Status
from lichen.features.recovery.host_warning import host_warnings
from lichen.features.recovery.wording import same_disk_warning
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, cannot_write
from lichen.node.interface.page import Answer, Moved, OwnVisit, Watch, digest_of
from lichen.node.recovery.checked_words import is_checked
from lichen.system import features
from lichen.system.drives import find_drives

PATH = "/recovery/backups"
SHARED_FOLDER = "Lichen"
"""Where backups go in a phone's shared storage, so that the owner can copy them as one folder."""


async def card(visit: OwnVisit) -> Status:
    """Return the data of the card on the overview."""
    return Backups.of(visit.service).status()


async def show_backups(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the state and the forms."""
    status, drives = Backups.of(visit.service).status(), await _drives()
    data = {
        "status": status,
        "is_checked": is_checked(visit.service.store.local, visit.peer.id),
        "host_warnings": host_warnings(visit.service.home),
        "drives": {spell_path(each): each.name for each in drives},
        "version": _version(status, drives),
    }
    shown = shown_form(visit, "web/recovery/backups.html", data, error)
    this_system = {
        "is_in_shared_storage": features.RUNS_IN_TERMUX
        and any(status.folder == str(drive / SHARED_FOLDER) for drive in drives),
        "same_disk_warning": same_disk_warning(),
    }
    return replace(shown, template_only=this_system)


async def _drives() -> list[Path]:
    return await asyncio.to_thread(find_drives, is_writable=True)


def _version(status: Status, drives: list[Path]) -> str:
    problem = status.problem and status.problem.words
    return digest_of((status.progress, status.last_s, status.folder, problem, [*map(str, drives)]))


async def watch_backups(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when the page does."""
    return {"version": _version(Backups.of(visit.service).status(), await _drives())}


async def act_on_backups(visit: OwnVisit) -> Answer:
    """Change the schedule, begin a backup, or dismiss the reminder. Raises ApiError."""
    backups = Backups.of(visit.service)
    form = visit.form
    match form.get("act"):
        case "choose":
            await backups.choose(form.get("drive") or form.get("folder", ""), form.get("every"))
            backups.begin()
        case "shared-storage":
            await backups.choose(await asyncio.to_thread(_make_shared_folder), form.get("every"))
            backups.begin()
        case "every":
            await backups.choose(None, form.get("every"))
        case "now":
            backups.begin()
        case "off":
            await backups.turn_off()
        case "later":
            backups.dismiss_reminder()
            return Moved("/")
    return Moved(PATH)


def _make_shared_folder() -> str:
    """Create the folder in a phone's shared storage, and return its path. Raises ApiError."""
    drives = find_drives(is_writable=True)
    if not (features.RUNS_IN_TERMUX and drives):
        raise missing_disk()
    folder = drives[0] / SHARED_FOLDER
    try:
        folder.mkdir(exist_ok=True)
    except OSError as error:
        raise cannot_write(folder, error) from error
    return str(folder)


PAGES = form_page(PATH, show_backups, act_on_backups)
WATCHES = (Watch("web.backups", watch_backups, is_polled=True),)
