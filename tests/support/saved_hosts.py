"""A host that does not run, with two members and a backup on a stick."""

import asyncio
import itertools
import os
import secrets
import shutil
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any

import pytest
from sizes import sized

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.hosting import records
from lichen.features.hosting.records import Link, MemberRecord, Terms
from lichen.features.hosting.saved import SITE_FILE
from lichen.features.recovery import comeback
from lichen.features.recovery.backups import Backups
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, RawMessage
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import (
    Home,
    Hosted,
    Settings,
    load_identity,
    write_secret,
)
from lichen.node.runtime.service import Service
from lichen.store.blobs import find_blobs
from lichen.store.maintenance.backup import read_facts
from lichen.system.files import make_folder

ANA, BEA, CEM = (generate_identity(bytes([n]) * 32) for n in (1, 2, 3))
BOTH = {"Bea": ("active", 1), "Cem": ("left", 1)}
LINK = Link("digest", 4e9)


@asynccontextmanager
async def opened(folder: Path, key: Identity | None = None) -> AsyncIterator[Service]:
    """Open a host or member offline. With a key, it is made and has one message."""
    settings = Settings()
    if folder.parent.name == "members":
        settings = Settings(hops=1, hosted=Hosted(ANA.id, "Ana", "", 10**8, folder / "shared"))
    if key:
        make_folder(folder)
        write_secret(Home(folder), key)
    service = Service(Home(folder), settings, () if settings.hosted else all_apps(), LOCAL_API)
    await service.open()
    try:
        if key:
            service.shell.lift_guard()
            service.store.local.set_setting(CHECKED, key.id)
            await service.publish([{"type": "post", "text": "Hello"}])
        yield service
    finally:
        await service.close()


async def add(home: Path, key: Identity, name: str, state: Any = "active") -> Path:
    async with opened(folder := records.incomplete_folder(home), key):
        record = MemberRecord(key.id, name, state, time.time(), sign_in=LINK)
    return records.complete_folder(folder, record)


class SavedHost:
    """Ana hosts Bea, and Cem has left. The stick has one backup."""

    def __init__(self, root: Path) -> None:
        self.home = root / "ana"
        self.stick = root / "stick"
        self.new = root / "new"
        self.stick.mkdir()
        asyncio.run(self._begin())

    async def _begin(self) -> None:
        async with opened(self.home, ANA) as host:
            records.save_terms(self.home, Terms(members_max=7, consents=(LINK,)))
            (self.home / SITE_FILE).parent.mkdir()
            (self.home / SITE_FILE).write_text("address")
            (self.home / SITE_FILE).with_name("former-1.json").write_text("former")
            self.bea = await add(self.home, BEA, "Bea")
            self.cem = await add(self.home, CEM, "Cem", "left")
            assert await self.back_up(host) is None

    async def back_up(self, host: Service) -> ApiError | None:
        await Backups.of(host).choose(str(self.stick), None)
        return await Backups.of(host).begin()

    def place_of(self, member: Path) -> Path:
        (root,) = self.stick.glob("lichen-members-*")
        return root / member.name

    def restore(
        self, key: Identity = ANA, folder: Path | None = None
    ) -> dict[str, tuple[str, int | None]]:
        shutil.rmtree(self.new, ignore_errors=True)
        folder = folder or self.stick
        if key in (BEA, CEM):
            folder = comeback.add_backup(comeback.Arrival(key), folder).candidates[0].path
        work = comeback.restore_of(key, folder, self.new)
        list(work.run())
        self.members = work.members
        return restored(self.new)


def restored(home: Path) -> dict[str, tuple[str, int | None]]:
    """Return the state and the own sequence of each unconfirmed member."""
    by_name = {}
    for folder in records.member_folders(home):
        record = records.read_record(folder)
        log = folder / "log.db"
        key = load_identity(Home(folder))
        assert key is not None
        assert key.id == record.feed
        assert record.name not in by_name
        if record.is_unconfirmed:
            by_name[record.name] = (
                record.state,
                read_facts(log).own_sequence if log.exists() else None,
            )
    return by_name


def damage(file: Path) -> None:
    file.chmod(0o600)
    os.truncate(file, file.stat().st_size // 2)


@contextmanager
def kills(folder: Path) -> Iterator[list[Path]]:
    """Collect copies of a folder, as kills before renames in a block would leave it."""
    copies: list[Path] = []
    rename = os.replace
    numbers = itertools.count()

    def copy_and_rename(path: Path, to: Path) -> None:
        if (number := next(numbers)) % sized(2, 1) == 0:
            copies.append(shutil.copytree(folder, folder.with_name(f"killed-{number}")))
        rename(path, to)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "replace", copy_and_rename)
        yield copies
    assert len(copies) > 2


async def receive(service: Service, source: Service, feed: FeedId) -> None:
    """Give a peer what another has of a feed."""
    messages = source.store.log.run(feed, 1, source.store.log.received(feed), 1 << 30)
    await service.context.ingest(
        [RawMessage(message.author, message.sequence, message.data) for message in messages],
        verifies_all=True,
    )


def posts(count: int) -> list[Any]:
    """Return contents that cannot be compressed much, like encrypted ones."""
    return [{"type": "post", "text": secrets.token_urlsafe(400)} for _ in range(count)]


def blobs_in(folder: Path) -> set[bytes]:
    return {path.read_bytes() for _, path, _ in find_blobs(folder / "blobs")}
