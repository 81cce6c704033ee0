"""The page for automatic backups: their folder and interval, their state, and a backup on request.

The schedule and the work belong to ``Backups``, a part of the running peer. This page passes its
forms on to that, and offers the disks that are plugged in as *drives*. In Termux, on Android, the
only drive is the phone's shared storage, which outlasts the app.
"""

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
    """Show the state of the backups, and the forms. ``error`` is why a form was refused."""
    status = Backups.of(visit.service).status()
    drives = await _writable_drives()
    data = {
        "status": status,
        # Only the recovery words open the backups, so the owner has to check those first.
        "is_checked": is_checked(visit.service.store.local, visit.peer.id),
        # For an owner who runs the peers of others: the backups and words open those too.
        "host_warnings": host_warnings(visit.service.home),
        # The key is the value for the form, which ``spell_path`` makes valid text; then the label.
        "drives": {spell_path(drive): drive.name for drive in drives},
        "version": _page_version(status, drives),
    }
    page = shown_form(visit, "web/recovery/backups.html", data, error)
    this_system = {
        # If the backups go to ``SHARED_FOLDER`` on a phone, the page offers no other folder.
        "is_in_shared_storage": features.RUNS_IN_TERMUX
        and any(status.folder == str(drive / SHARED_FOLDER) for drive in drives),
        "same_disk_warning": same_disk_warning(),
    }
    return replace(page, template_only=this_system)


async def _writable_drives() -> list[Path]:
    return await asyncio.to_thread(find_drives, is_writable=True)


def _page_version(status: Status, drives: list[Path]) -> str:
    """Return a digest of what can change on the open page. A new one makes it refresh."""
    problem = status.problem and status.problem.words
    return digest_of((status.progress, status.last_s, status.folder, problem, [*map(str, drives)]))


async def watch_backups(visit: OwnVisit) -> JsonValue:
    """Return the page's version. It is polled, since backups and disks cause no message."""
    return {"version": _page_version(Backups.of(visit.service).status(), await _writable_drives())}


async def act_on_backups(visit: OwnVisit) -> Answer:
    """Change the schedule, begin a backup, or dismiss the reminder. Raises ApiError."""
    backups = Backups.of(visit.service)
    form = visit.form
    # Choosing a folder also begins the first backup there. It runs in the background.
    match form.get("act"):
        case "choose":
            await backups.choose(form.get("drive") or form.get("folder", ""), form.get("every"))
            backups.begin()
        case "shared-storage":
            await backups.choose(await asyncio.to_thread(_make_shared_folder), form.get("every"))
            backups.begin()
        # None keeps the folder, so the interval can change while the disk is unplugged.
        case "every":
            await backups.choose(None, form.get("every"))
        case "now":
            backups.begin()
        case "off":
            await backups.turn_off()
        # Hides Home's reminder of an overdue backup for a while. No current template sends it.
        case "later":
            backups.dismiss_reminder()
            return Moved("/")
    return Moved(PATH)


def _make_shared_folder() -> str:
    """Create the folder in a phone's shared storage, and return its path. Raises ApiError."""
    drives = find_drives(is_writable=True)
    # In Termux, there is no drive until the owner has allowed access to the shared storage.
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
