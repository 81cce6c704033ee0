"""The page on which the owner moves a host, with its members' peers, to another computer.

The form *retires* the data folder, so that nothing is signed here again, makes the last backup and
stops the peer; see ``departure.py``.
"""

import asyncio
from typing import TYPE_CHECKING

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page, shown_form
from lichen.features.hosting import paths
from lichen.features.hosting.api import ListMembers
from lichen.features.hosting.relocation import wording
from lichen.features.maintenance.folders import spell_path
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, OwnVisit, Shown
from lichen.node.later import later
from lichen.node.recovery.checked_words import is_checked
from lichen.node.tasks import finish
from lichen.system.drives import find_drives
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.hosting.relocation import departure
else:  # most peers host nobody
    departure = later("lichen.features.hosting.relocation.departure")

PATH = paths.MOVE


async def show_move(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the form, or what prevents a move. ``error`` is why the form has failed.

    If the folder is retired by then, the peer is stopping, so the page only says how to finish.
    """
    if error and visit.service.home.is_retired:
        return shown_form(visit, "web/hosting/moved.html", {"moved": None}, error)
    schedule = Backups.of(visit.service).schedule
    data = {
        "obstacle": departure.obstacle(visit.service),
        # The owner's recovery words open the backup, so they have to be checked first.
        "has_words": is_checked(visit.service.store.local, visit.peer.id),
        "folder": schedule.folder if schedule else "",
        "drives": [*map(spell_path, await asyncio.to_thread(find_drives))],
        "warning": wording.FINAL,
        "left_behind": wording.left_behind(await ListMembers().call(OfflineClient(visit.service))),
    }
    return shown_form(visit, "web/hosting/move.html", data, error)


async def submit_move(visit: OwnVisit) -> Answer:
    """Move, and show the last page of this peer. Raises ApiError.

    An empty ``folder`` means that of the automatic backups.
    """
    if "sure" not in visit.form:
        raise ApiError("usage", N_("Tick the box to confirm."))
    # ``finish`` lets the move go on if the request is cancelled.
    moved = await finish(departure.depart(visit.service, visit.form.get("folder", "").strip()))
    # There is no redirect, since the peer stops in a moment.
    return Shown("web/hosting/moved.html", {"moved": moved, "steps": wording.next_steps(moved)})


PAGES = form_page(PATH, show_move, submit_move)
