"""The page "Your data": backup, downloads, and tokens for feed readers and scripts."""

import asyncio
import os
from pathlib import Path

import msgspec

from lichen.api import tokens
from lichen.api.client import OfflineClient
from lichen.features.maintenance.api import BackedUp, BackUp
from lichen.features.maintenance.folders import parse_backup_folder, spell_path
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Download, Moved, OwnVisit, Shown
from lichen.node.values import to_json
from lichen.program.pages.files import show_blob
from lichen.store.pending_writes import track_writes
from lichen.system.drives import folder_for_backups
from lichen.web.access import revoke_feeds
from lichen.web.data.readonly import ScriptPeer
from lichen.words import moment_at

PATH = "/settings/data"
BACKUP = "web_backup"
"""The name of the lock while a backup is made, and of the setting that describes the last one."""


async def show_data(visit: OwnVisit, error: ApiError | None = None, token: str = "") -> Answer:
    """Show the forms, the downloads and the tokens."""
    local = visit.service.store.local
    log = visit.peer.log
    last = local.setting(BACKUP)
    folder = folder_for_backups()
    if isinstance(last, dict):
        folder = spell_path(Path(str(last["path"])).parent)
    data = {
        "last_backup": last,
        "is_host": visit.service.home.is_host,
        "is_backing_up": visit.peer.lock(BACKUP).locked(),
        "typed": {"folder": folder, "name": "", **(visit.form if error else {})},
        "own_count": log.received(visit.peer.id),
        "count": log.count(),
        "tokens": [] if isinstance(visit.peer, ScriptPeer) else tokens.all_tokens(local),
        "now_s": visit.now,
        "new_token": token,
        "origin": visit.origin,
        "done": visit.query.get("done", ""),
        "fault": error,
    }
    return Shown("web/data.html", data, 400 if error else 200)


async def act_on_data(visit: OwnVisit) -> Answer:
    """Handle the page's buttons. Raises ApiError."""
    local = visit.service.store.local
    form = visit.form
    act = visit.form.get("act")
    if act == "create":
        scope = tokens.READ_PRIVATE if form.get("private") else tokens.READ
        token, _ = await tokens.create_token(local, form.get("name", ""), visit.now, [scope])
        return await show_data(visit, token=token)
    if act == "backup":
        await _back_up(visit)
    elif act == "feeds":
        await revoke_feeds(local)
    elif act == "scripts":
        await tokens.revoke_token(local, form.get("digest", ""))
    else:
        return Moved(PATH)
    return Moved(f"{PATH}?done={act}#{act}")


async def _back_up(visit: OwnVisit) -> None:
    """Make a backup in a new folder inside the one that the form names. Raises ApiError."""
    async with visit.peer.lock(BACKUP):
        typed = visit.form.get("folder", "")
        parent = await asyncio.to_thread(parse_backup_folder, typed, visit.service.home.directory)
        path = await asyncio.to_thread(_new_folder, parent, _day(visit))
        request = BackUp(str(path), with_secret=bool(visit.form.get("secret")))
        async for record in request.stream(OfflineClient(visit.service)):
            if isinstance(record, BackedUp):
                with track_writes():  # the backup exists even if a full disk cannot record it
                    visit.service.store.local.set_setting(BACKUP, to_json(record))


def _new_folder(parent: Path, day: str) -> Path:
    path = parent / f"lichen-{day}"
    number = 1
    while os.path.lexists(path):
        number += 1
        path = parent / f"lichen-{day}-{number}"
    return path


async def send_own_feed(visit: OwnVisit) -> Answer:
    """Send the owner's feed as HTML, Markdown and JSON with its files."""
    from lichen.web.data.archive import feed_pieces  # noqa: PLC0415 (not at every start)

    await visit.peer.folded()
    return Download(feed_pieces(visit), "application/zip", f"lichen-feed-{_day(visit)}.zip")


async def send_log(visit: OwnVisit) -> Answer:
    """Send all messages as they were signed."""
    from lichen.web.data.archive import log_pieces  # noqa: PLC0415 (not at every start)

    name = f"lichen-messages-{_day(visit)}.jsonl.gz"
    return Download(log_pieces(visit.peer.log), "application/gzip", name)


async def send_feed_blob(visit: OwnVisit) -> Answer:
    """Send a file to a feed reader as peers get it, ignoring any decryption key in the URL."""
    return await show_blob(msgspec.structs.replace(visit, query={}))


def _day(visit: OwnVisit) -> str:
    return moment_at(visit.now).strftime("%Y-%m-%d")
