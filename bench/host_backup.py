"""The size of a host's first backup, and what the next one writes after another day.

python bench/host_backup.py [MEMBERS PHOTOS MESSAGES]

Every member holds all photos and messages.
"""

import asyncio
import os
import secrets
import sys
import tempfile
import time
from pathlib import Path

from scale import sized

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.hosting import records
from lichen.features.recovery.backups import Backups
from lichen.feed.canonical import JsonValue
from lichen.feed.message import RawMessage
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import Home, Hosted, Settings
from lichen.node.runtime.service import Service

SIZES = sized((30, 100, 5000), (2, 2, 40))
PHOTO_BYTES = 324_000
DAY = (3, 60)
"""The photos and messages of one day."""


async def open_peer(folder: Path, host: Service | None = None) -> Service:
    """Open a host offline, or one of its members."""
    links = folder.parent / "links"
    hosted = Hosted(host.keyring.id, "Ana", "", 10**10, links) if host else None
    apps = () if hosted else all_apps()
    service = Service(Home(folder), Settings(hops=1, hosted=hosted), apps, LOCAL_API)
    await service.open()
    return service


async def add_member(host: Service) -> Path:
    """Make a member's folder."""
    folder = records.incomplete_folder(host.home.directory)
    member = await open_peer(folder, host)
    await member.close()
    record = records.MemberRecord(member.keyring.id, "Bea", "active", time.time())
    return records.complete_folder(folder, record)


async def share(host: Service, members: list[Path], photos: int, messages: int) -> None:
    """Give the host and all members new photos, and messages of the size of encrypted ones."""
    pictures = [os.urandom(PHOTO_BYTES) for _ in range(photos)]
    raw = []
    for _ in range(0, messages, 20):
        posts: list[JsonValue] = [
            {"type": "post", "text": secrets.token_urlsafe(400)} for _ in range(20)
        ]
        raw += [RawMessage(e.author, e.sequence, e.data) for e in await host.publish(posts)]
    for picture in pictures:
        host.store.blobs.add(picture, PHOTO_BYTES)
    for folder in members:
        member = await open_peer(folder, host)
        for picture in pictures:
            member.store.blobs.add(picture, PHOTO_BYTES)
        await member.context.ingest(raw, verifies_all=True)
        await member.close()


def files_in(folder: Path) -> set[Path]:
    """Return all files below a folder."""
    return {path for path in folder.rglob("*") if path.is_file()}


async def back_up(host: Service, stick: Path, title: str) -> None:
    """Make a backup, and print the size of the new files and its CPU time."""
    before = files_in(stick)
    began_s = time.process_time()
    if error := await Backups.of(host).begin():
        raise error
    cpu_s = time.process_time() - began_s
    written = sum(file.stat().st_size for file in files_in(stick) - before)
    print(f"{title}: {written / 1e6:.1f} MB, {cpu_s:.1f} CPU seconds")


async def measure(root: Path, members: int, photos: int, messages: int) -> None:
    """Fill a host, and back it up on two days."""
    stick = root / "stick"
    stick.mkdir()
    host = await open_peer(root / "host")
    host.store.local.set_setting(CHECKED, host.keyring.id)
    records.save_terms(host.home.directory, records.Terms())
    folders = [await add_member(host) for _ in range(members)]
    await share(host, folders, photos, messages)
    await Backups.of(host).choose(str(stick), None)
    log_bytes, _free = host.store.log.file_bytes()
    print(f"photos: {photos * PHOTO_BYTES / 1e6:.1f} MB, log: {log_bytes / 1e6:.1f} MB")
    await back_up(host, stick, "first backup")
    await share(host, folders, *DAY)
    await back_up(host, stick, "a day later")
    await host.close()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        asyncio.run(measure(Path(temporary), *([*map(int, sys.argv[1:])] or SIZES)))
