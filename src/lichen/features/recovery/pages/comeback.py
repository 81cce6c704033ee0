"""The pages for coming back: take a key, and confirm whose it is.

Between the two, the key is only in the peer's memory. The forms carry its id.
"""

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from lichen.appkit.forms import form_page, shown_form
from lichen.features.maintenance.folders import (
    parse_folder,
    parse_path,
    refuse_archive,
    refuse_hidden,
    spell_path,
)
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.handover import refuse_if_used
from lichen.features.recovery.pages.publishing import PROGRESS
from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch
from lichen.node.interface.peer import Peer
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.store.maintenance.manifest import find_plain_backups
from lichen.store.maintenance.report import Progress
from lichen.system import features
from lichen.system.drives import find_drives
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.features.recovery import comeback, words
else:
    comeback = later("lichen.features.recovery.comeback")
    words = later("lichen.features.recovery.words")

RETURN = "/recovery/return"
CONFIRM = "/recovery/return/confirm"
KEPT_S_MAX = 1800.0
"""How long a key waits for the owner's answer."""
RESTORE_WAIT_S = 3.0
"""How long the form waits for a restore before the page shows its progress."""


class _Pending:
    """The key that waits for an answer, and then the work of taking it in."""

    def __init__(self, _peer: Peer) -> None:
        self.arrival: comeback.Arrival | None = None
        self.fault: ApiError | None = None
        self.progress = Progress("", 0, 1)
        self.task: asyncio.Task[None] | None = None
        self._expiry: asyncio.TimerHandle | None = None

    @property
    def is_working(self) -> bool:
        return self.task is not None and not self.task.done()

    def keep(self, arrival: comeback.Arrival | None) -> None:
        if self._expiry is not None:
            self._expiry.cancel()
        self.arrival = arrival
        self.fault = None
        if arrival is not None:
            self._expiry = asyncio.get_running_loop().call_later(KEPT_S_MAX, self.keep, None)

    async def take_in(self, service: Service, arrival: comeback.Arrival) -> None:
        self.keep(arrival)
        try:
            async for progress in comeback.take_in(service, arrival):
                self.progress = progress
        except ApiError as error:
            self.fault = error


async def show_return(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the ways back, or why this folder cannot take another identity."""
    drives = await asyncio.to_thread(find_drives)
    data = {
        "is_used": visit.peer.log.received(visit.peer.id) > 0,
        "drives": [*map(spell_path, drives)],
    }
    shown = shown_form(visit, "web/recovery/return.html", data, error)
    if features.RUNS_IN_TERMUX and drives and not visit.form:
        folder = await asyncio.to_thread(_folder_to_suggest, drives[0])
        return replace(shown, data={**shown.data, "typed": {"folder": folder}})
    return shown


def _folder_to_suggest(shared_storage: Path) -> str:
    """Return the folder of automatic backups in a phone's shared storage; "" if there is none.

    The owner has chosen it with one button, and so does not know its path.
    """
    folder = find_marked(shared_storage)
    # Lichen puts no plain backup there. Another app could forge one, with a token that it knows.
    if folder == shared_storage or find_plain_backups(folder):
        return ""
    return spell_path(folder)


async def read_key(visit: OwnVisit) -> Answer:
    """Read the words or the secret file, and find the backup. Raises ApiError."""
    typed = visit.form.get("words", "").strip()
    folder = visit.form.get("folder", "")
    arrival = None
    if typed:
        identity = await asyncio.to_thread(words.read_words, typed)
        arrival = comeback.Arrival(identity, has_words=True)
    elif file := visit.uploads.get("secret"):
        arrival = await asyncio.to_thread(comeback.parse_key_file, file.data, file.name)
    if folder.strip():
        data_folder = visit.service.home.directory
        await asyncio.to_thread(lambda: refuse_hidden(parse_path(folder), data_folder))
        await asyncio.to_thread(lambda: refuse_archive(parse_path(folder)))
        await asyncio.to_thread(lambda: comeback.refuse_closed_folder(parse_path(folder)))
        path = await asyncio.to_thread(parse_folder, folder)
        arrival = await asyncio.to_thread(comeback.add_backup, arrival, path)
    if arrival is None:
        message = N_("Enter your recovery words, or choose a secret file or a backup.")
        raise ApiError("usage", message)
    return _ask(visit, arrival)


def ask_to_confirm(visit: OwnVisit, identity: Identity) -> Answer:
    """Keep a key in memory, and lead to the question whether to use it. Raises ApiError."""
    return _ask(visit, comeback.Arrival(identity))


def _ask(visit: OwnVisit, arrival: comeback.Arrival) -> Answer:
    refuse_if_used(visit.service, replaces_guarded=True)
    if not (pending := visit.peer.shared(_Pending)).is_working:
        pending.keep(arrival)
    return Moved(CONFIRM)


async def show_confirm(visit: OwnVisit) -> Answer:
    """Show whose identity waits and ask whether it runs elsewhere, or show the restore."""
    pending = visit.peer.shared(_Pending)
    if (arrival := pending.arrival) is None:
        return Moved(PROGRESS if visit.service.shell.is_guarded else RETURN)
    feed = arrival.identity.id
    data = {
        "feed": feed,
        "has_words": arrival.has_words,
        "backup": arrival.backup and {"path": arrival.backup, "at_s": arrival.created_ms / 1000},
        "others": arrival.candidates[1:],
        "is_replacing": visit.service.shell.is_guarded and feed != visit.peer.id,
        "restoring": await watch_restore(visit),
        "fault": pending.fault,
        "faces": await visit.peer.faces([feed]),
    }
    return Shown("web/recovery/confirm.html", data)


async def answer_confirm(visit: OwnVisit) -> Answer:
    """Use the key that waits, or forget it. A long restore goes on in the background."""
    pending = visit.peer.shared(_Pending)
    arrival = pending.arrival
    if visit.form.get("act") == "cancel":
        if pending.task is not None:
            pending.task.cancel()
            await asyncio.wait([pending.task])
        pending.keep(None)
        return Moved(RETURN)
    if arrival and visit.form.get("only-here") == arrival.identity.id and not pending.is_working:
        pending.task = asyncio.create_task(pending.take_in(visit.service, arrival))
        await asyncio.wait([pending.task], timeout=RESTORE_WAIT_S if arrival.backup else None)
    return Moved(PROGRESS if visit.service.gate.is_handing_over else CONFIRM)


async def watch_restore(visit: OwnVisit) -> JsonValue:
    """Return the progress of the restore, or null if none is running."""
    pending = visit.peer.shared(_Pending)
    if not pending.is_working:
        return None
    progress = pending.progress
    is_checking = progress.stage in {"", "check", "verify"}
    text = N_("Checking the backup…") if is_checking else N_("Restoring the backup…")
    return {"text": visit.words.translate(text), "value": progress.count, "max": progress.total}


PAGES = (
    *form_page(RETURN, show_return, read_key),
    Page(CONFIRM, show_confirm),
    Page(CONFIRM, answer_confirm, "POST"),
)
WATCHES = (Watch("web.restore", watch_restore, is_polled=True),)
