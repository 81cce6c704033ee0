"""The pages for coming back with an existing identity: take its key, and confirm whose it is.

``RETURN`` takes recovery words, a secret file or the folder of a backup, and only reads them. The
key and its backup together are an ``Arrival``. ``CONFIRM`` shows whose it is, and asks whether it
still runs elsewhere, since two computers that publish with one key split (fork) its feed for good.
Between the two pages, the key is only in the peer's memory (``_Pending``). The forms carry its id.

After a yes, ``recovery/comeback.py`` restores the backup, and the peer restarts as that identity.
Only an identity without a message here can be replaced. The new one is usually *guarded*: it cannot
publish until two peers have confirmed its newest message. ``PROGRESS`` shows that wait.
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
"""How long a key stays in memory while it waits for the owner's answer."""
RESTORE_WAIT_S = 3.0
"""How long the form waits for a restore before the page shows its progress."""


class _Pending:
    """The key that waits for an answer, and then the work of taking it in.

    ``peer.shared`` makes one for the whole peer, so all windows see the same key.
    """

    def __init__(self, _peer: Peer) -> None:
        self.arrival: comeback.Arrival | None = None
        self.error: ApiError | None = None
        """Why the last attempt to take the key in has failed."""
        self.progress = Progress("", 0, 1)
        """How far the restore is. The stage is empty until the first report."""
        self.task: asyncio.Task[None] | None = None
        self._expiry: asyncio.TimerHandle | None = None

    @property
    def is_working(self) -> bool:
        return self.task is not None and not self.task.done()

    def keep(self, arrival: comeback.Arrival | None) -> None:
        """Forget the previous key, and hold ``arrival``, unless it is None, for ``KEPT_S_MAX``."""
        if self._expiry is not None:
            self._expiry.cancel()
        self.arrival = arrival
        self.error = None
        if arrival is not None:
            self._expiry = asyncio.get_running_loop().call_later(KEPT_S_MAX, self.keep, None)

    async def take_in(self, service: Service, arrival: comeback.Arrival) -> None:
        """Restore the backup, if any, and have the peer restart as the identity.

        It runs as a task, so an error is saved for the page instead of raised.
        """
        # Restart the key's time, and clear the error of an earlier attempt.
        self.keep(arrival)
        try:
            async for progress in comeback.take_in(service, arrival):
                self.progress = progress
        except ApiError as error:
            self.error = error


async def show_return(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the ways back, or why this folder cannot take another identity."""
    drives = await asyncio.to_thread(find_drives)
    data = {
        # An own message is here, so the page offers no form.
        "is_used": visit.peer.log.received(visit.peer.id) > 0,
        "drives": [*map(spell_path, drives)],
    }
    page = shown_form(visit, "web/recovery/return.html", data, error)
    # In Termux, on Android, the only drive is the shared storage. A sent form keeps what was typed.
    if features.RUNS_IN_TERMUX and drives and not visit.form:
        folder = await asyncio.to_thread(_folder_to_suggest, drives[0])
        return replace(page, data={**page.data, "typed": {"folder": folder}})
    return page


def _folder_to_suggest(shared_storage: Path) -> str:
    """Return the folder of automatic backups in a phone's shared storage; "" if there is none.

    The owner has chosen it with one button, and so does not know its path.
    """
    folder = find_marked(shared_storage)
    # ``find_marked`` returns its argument unless one subfolder has the marker file of backups.
    # Lichen puts no plain (unencrypted) backup there. Another app could forge one, with an access
    # token for the API that it knows.
    if folder == shared_storage or find_plain_backups(folder):
        return ""
    return spell_path(folder)


async def read_key(visit: OwnVisit) -> Answer:
    """Read the words or the secret file, find the backup, and lead to ``CONFIRM``.

    Typed words count before an uploaded file. A folder alone is enough if a plain (unencrypted)
    backup in it has the secret file. Raises ApiError.
    """
    typed_words = visit.form.get("words", "").strip()
    folder = visit.form.get("folder", "")
    arrival = None
    if typed_words:
        identity = await asyncio.to_thread(words.read_words, typed_words)
        arrival = comeback.Arrival(identity, has_words=True)
    elif file := visit.uploads.get("secret"):
        arrival = await asyncio.to_thread(comeback.parse_key_file, file.data, file.name)
    if folder.strip():
        data_folder = visit.service.home.directory
        # These name the cause: a path that the peer's sandbox hides, a ZIP file, or no permission.
        # They come first, because ``parse_folder`` might only say that there is no such folder.
        await asyncio.to_thread(lambda: refuse_hidden(parse_path(folder), data_folder))
        await asyncio.to_thread(lambda: refuse_archive(parse_path(folder)))
        await asyncio.to_thread(lambda: comeback.refuse_closed_folder(parse_path(folder)))
        path = await asyncio.to_thread(parse_folder, folder)
        arrival = await asyncio.to_thread(comeback.add_backup, arrival, path)
    if arrival is None:
        message = N_("Enter your recovery words, or choose a secret file or a backup.")
        raise ApiError("usage", message)
    return _keep_and_confirm(visit, arrival)


def ask_to_confirm(visit: OwnVisit, identity: Identity) -> Answer:
    """Keep a key that friends' shares gave, and lead to ``CONFIRM``. Raises ApiError."""
    return _keep_and_confirm(visit, comeback.Arrival(identity))


def _keep_and_confirm(visit: OwnVisit, arrival: comeback.Arrival) -> Answer:
    """Keep a key in memory, and lead to ``CONFIRM``. Raises ApiError if it cannot be used."""
    # A guarded identity without a message may be replaced, as after importing the wrong words.
    refuse_if_used(visit.service, replaces_guarded=True)
    # A key that is being taken in stays, and the new one is dropped.
    if not (pending := visit.peer.shared(_Pending)).is_working:
        pending.keep(arrival)
    return Moved(CONFIRM)


async def show_confirm(visit: OwnVisit) -> Answer:
    """Show whose identity waits and ask whether it runs elsewhere, or show the restore."""
    pending = visit.peer.shared(_Pending)
    # The key has expired, or the peer has restarted with it and so has a new ``_Pending``. If the
    # peer is guarded, it has probably restarted, so show what it waits for.
    if (arrival := pending.arrival) is None:
        return Moved(PROGRESS if visit.service.shell.is_guarded else RETURN)
    feed = arrival.identity.id
    data = {
        "feed": feed,
        "has_words": arrival.has_words,
        "backup": arrival.backup and {"path": arrival.backup, "at_s": arrival.created_ms / 1000},
        # The first candidate is the chosen backup.
        "others": arrival.candidates[1:],
        # The page then says that the present identity is replaced.
        "is_replacing": visit.service.shell.is_guarded and feed != visit.peer.id,
        "restoring": await watch_restore(visit),
        "fault": pending.error,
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
            # Until the task has ended, ``is_working`` is true, and a new key would be dropped.
            await asyncio.wait([pending.task])
        pending.keep(None)
        return Moved(RETURN)
    # The checkbox has the id that the page showed. Another window may have sent another key since.
    if arrival and visit.form.get("only-here") == arrival.identity.id and not pending.is_working:
        # The task can outlive this request. Without a backup there is no progress to show, so the
        # request waits for the end.
        pending.task = asyncio.create_task(pending.take_in(visit.service, arrival))
        await asyncio.wait([pending.task], timeout=RESTORE_WAIT_S if arrival.backup else None)
    # ``is_handing_over``: the change is staged, and the peer is about to restart. Otherwise
    # ``CONFIRM`` shows the progress, the error or the question again.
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
