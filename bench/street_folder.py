"""Makes the data folder of a host whose members have lived through the model street's history.

python bench/street_folder.py make FOLDER --hosted 3 --people 30 --messages 5000
python bench/street_folder.py copy FOLDER TARGET
"""

import argparse
import asyncio
import io
import os
import shutil
import time
from base64 import b64encode
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from unittest.mock import patch

from host_backup import PHOTO_BYTES
from PIL import Image
from street_history import DAY_MS, History, name_of

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.apps.circles.content import Content
from lichen.features.hosting import limits, records
from lichen.features.hosting.member import member_service
from lichen.feed.boxes.blobs import BLOB_BYTES_MAX, box_blob
from lichen.feed.boxes.curves import KEY_BYTES
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import Message, RawMessage
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import Home, Hosted, Settings, make_private_directory, write_secret
from lichen.node.runtime.service import Service
from lichen.store.origin import forget_origin

WEEK_MS = 7 * DAY_MS
PHOTO_PIXELS = 1600, 1200
MEMBER_PHOTOS = 500
"""The newest photos, which each member holds too: most of their quota."""


def main() -> None:
    """Make or copy a folder."""
    parser = argparse.ArgumentParser(description="Make or copy the folder of a street's host.")
    commands = parser.add_subparsers(dest="command", required=True)
    making = commands.add_parser("make")
    making.add_argument("folder", type=Path)
    making.add_argument("--hosted", type=int, default=3, help="members with a peer at the host")
    making.add_argument("--people", type=int, default=30, help="authors, including the host")
    making.add_argument("--messages", type=int, default=5000, help="after the admissions")
    copying = commands.add_parser("copy")
    copying.add_argument("folder", type=Path)
    copying.add_argument("target", type=Path)
    chosen = parser.parse_args()
    if chosen.command == "copy":
        copy(chosen.folder, chosen.target)
    else:
        asyncio.run(make(chosen.folder, chosen.hosted, chosen.people, chosen.messages))


def copy(folder: Path, target: Path) -> None:
    """Copy a host's folder so that its peers go on publishing. Photos are linked."""

    def copy_file(source: str, to: str) -> None:
        is_photo = "blobs" in Path(source).relative_to(folder).parts
        (os.link if is_photo else shutil.copy2)(source, to)

    shutil.copytree(folder, target, copy_function=copy_file)
    for peer_folder in (target, *records.member_folders(target)):
        forget_origin(peer_folder / "local.db")


async def make(folder: Path, hosted: int, people: int, messages: int) -> None:
    """Make the folder, with all messages verified and indexed. Hosting has no address yet."""
    host = Service(Home(folder), Settings(hops=1), all_apps(), LOCAL_API)
    await host.open()
    try:
        others = [generate_identity(os.urandom(32)) for _ in range(max(hosted, people - 1))]
        album = Album(host)
        history = History([host.keyring.identity, *others], album.add)
        history.write(hosted, messages)
        await _receive(host, history.messages)
        records.save_terms(folder, records.Terms(members_max=limits.MEMBERS_MAX))
        for number, person in enumerate(others[:hosted], 1):
            album.share(await _add_member(host, person, name_of(number), history.messages))
    finally:
        await host.close()


class Album:
    """The street's photos: one picture, encrypted with another key each time."""

    def __init__(self, host: Service) -> None:
        self._host = host
        picture = io.BytesIO()
        Image.effect_noise(PHOTO_PIXELS, 4).convert("RGB").save(picture, "JPEG")
        self._picture = picture.getvalue().ljust(PHOTO_BYTES, b"\0")

    def add(self) -> Content:
        """Store a photo at the host, and return the fields of a post that shows it."""
        key = os.urandom(KEY_BYTES)
        blob = self._host.store.blobs.add(box_blob(self._picture, key), BLOB_BYTES_MAX)
        unbox = f"{b64encode(key).decode()}.boxs"
        mention: Content = {"link": blob, "query": {"unbox": unbox}, "name": "image"}
        mention |= {"type": "image/jpeg", "size": len(self._picture)}
        return {"text": f"![]({blob}?unbox={unbox})", "mentions": [mention]}

    def share(self, member: Path) -> None:
        """Link the newest photos into a member's folder."""
        folder = self._host.home.directory
        files = sorted(folder.glob("blobs/sha256/*/*"), key=os.path.getmtime)
        for file in files[-MEMBER_PHOTOS:]:
            link = member / file.relative_to(folder)
            link.parent.mkdir(parents=True, exist_ok=True)
            link.hardlink_to(file)


async def _add_member(
    host: Service, person: Identity, name: str, messages: Sequence[Message]
) -> Path:
    folder = records.incomplete_folder(host.home.directory)
    make_private_directory(folder)
    write_secret(Home(folder), person)
    links = host.home.directory / "hosting" / "blobs"
    terms = Hosted(host.keyring.id, name_of(0), name, limits.QUOTA_BYTES_DEFAULT, links)
    member = member_service(host, folder, terms)
    await member.open()
    try:
        await _receive(member, messages)
        member.store.local.save_guard(is_guarded=False).result()
    finally:
        await member.close()
    record = records.MemberRecord(person.id, name, "active", time.time(), has_words=True)
    return records.complete_folder(folder, record)


async def _receive(peer: Service, messages: Sequence[Message]) -> None:
    """Store the messages as received at the end of their week, and index them."""
    founded_ms = messages[0].timestamp + DAY_MS
    for week, grouped in groupby(
        messages, lambda message: (message.timestamp - founded_ms) // WEEK_MS
    ):
        batch = [*grouped]
        raw = [RawMessage(message.author, message.sequence, message.data) for message in batch]
        with patch.object(peer.store, "_clock_ms", return_value=batch[-1].timestamp):
            await asyncio.wrap_future(peer.store.ingest(raw, verifies_all=True))
        if week < 0:  # with the group's key known, the rest is decrypted once
            await _index(peer)
    await _index(peer)
    assert peer.store.log.count() == len(messages), "every message is valid"
    peer.store.local.set_setting(CHECKED, peer.keyring.id).result()


async def _index(peer: Service) -> None:
    views = [view.name for view in peer.store.views.progress()]
    await asyncio.wrap_future(peer.store.wait_folded(*views))
    peer.groups.memberships.refresh()
    await peer.groups.memberships.caught_up()
    await asyncio.wrap_future(peer.store.wait_folded(*views))


if __name__ == "__main__":
    main()
