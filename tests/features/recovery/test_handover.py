"""A peer changes its identity between two runs, whenever it is interrupted."""

import asyncio
import itertools
import os
import shutil
from pathlib import Path
from typing import Any

import pytest

from lichen.features.maintenance.api import BackUp
from lichen.features.maintenance.service import back_up
from lichen.features.recovery.handover import hand_over, incoming_folder
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home, load_identity
from lichen.store import handover
from lichen.store.maintenance.backup import read_facts
from lichen.store.maintenance.restore import Restore

pytestmark = pytest.mark.slow


OTHER = generate_identity(b"\7" * 32)
POST = {"type": "post", "text": "hello"}


def test_an_existing_key_replaces_an_unused_one_and_waits_for_its_feed(visit: Any) -> None:
    async def scene(site: Any) -> None:
        unused = site.service.home.secret.read_bytes()
        await hand_over(site.service, OTHER, settings={"canary": 1})
        waiting = await site.get("/settings")
        assert (waiting.status_code, "Lichen is restarting" in waiting.text) == (503, True)
        with pytest.raises(ApiError, match="restarting"):
            await site.call("publish", POST)
        await site.reopen()
        assert (site.own, site.service.shell.is_guarded) == (OTHER.id, True)
        assert site.service.store.local.setting("canary") == 1
        assert (await site.get("/settings")).status_code == 200, "the browser is still signed in"
        (unused_file,) = site.service.home.directory.glob("secret.unused-*")
        assert unused_file.read_bytes() == unused

    visit(scene)


def test_only_a_new_key_replaces_one_that_has_published(visit: Any) -> None:
    async def scene(site: Any) -> None:
        old = site.own
        publishing = asyncio.ensure_future(site.call("publish", POST))
        while not site.service.store._last_publication:  # noqa: ASYNC110 (no event)
            await asyncio.sleep(0)
        with pytest.raises(ApiError, match="already exists"):
            await hand_over(site.service, OTHER)
        await publishing
        await site.call("publish", POST)
        await hand_over(site.service, OTHER, is_new=True)
        await site.reopen()
        assert (await site.call("publish", POST))["value"]["author"] == OTHER.id
        assert site.service.store.log.received(old) == 2
        assert [file.name for file in site.service.home.directory.glob("secret*")] == ["secret"]

    visit(scene)


def test_a_key_that_waits_for_its_feed_is_given_up_only_on_request(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await hand_over(site.service, OTHER)
        await site.reopen()
        third = generate_identity(b"\6" * 32)
        with pytest.raises(ApiError, match="already exists"):
            await hand_over(site.service, third)
        await hand_over(site.service, third, replaces_guarded=True)
        await site.reopen()
        assert (site.own, site.service.shell.is_guarded) == (third.id, True)

    visit(scene)


def test_a_backup_that_was_not_confirmed_is_not_taken(visit: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        async for _ in back_up(site.service.home.directory, BackUp(str(tmp_path / "backup"))):
            pass
        list(Restore(tmp_path / "backup", incoming_folder(site.service.home)).run())
        old = (await site.call("publish", POST))["value"]["author"]
        await hand_over(site.service, OTHER, is_new=True)
        await site.reopen()
        assert site.service.store.log.received(old) == 1

    visit(scene)


def test_a_full_disk_leaves_the_old_identity_working(
    visit: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_args: object) -> None:
        raise OSError(28, os.strerror(28))

    async def scene(site: Any) -> None:
        monkeypatch.setattr(handover, "flush_folder", refuse)
        with pytest.raises(ApiError, match="full"):
            await hand_over(site.service, OTHER, is_new=True)
        assert not (site.service.home.directory / handover.INCOMING_FOLDER).exists()
        assert (await site.call("publish", POST))["value"]["author"] == site.own

    visit(scene)


class Killed(BaseException):
    """Stands for the end of the process."""


def test_a_change_with_a_backup_finishes_after_an_interruption_at_any_step(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = Home(tmp_path / "site")
    backup = tmp_path / "backup"
    saved = {}

    async def save(site: Any) -> None:
        await site.call("publish", POST)
        saved["blob"] = await site.service.blobs.add(b"picture")
        saved["identity"] = site.service.keyring.identity
        async for _ in back_up(home.directory, BackUp(str(backup))):
            pass

    async def stage(site: Any) -> None:
        list(Restore(backup, incoming_folder(home)).run())
        await hand_over(site.service, saved["identity"], has_backup=True)

    async def check(site: Any) -> None:
        assert (site.own, site.own_messages()) == (saved["identity"].id, [POST])
        assert site.service.shell.is_guarded
        assert site.service.store.pause is None
        assert site.service.store.blobs.size(saved["blob"]) == len(b"picture")

    visit(save)
    shutil.rmtree(home.directory)
    visit(stage)
    for last in itertools.count():
        copy = Home(Path(shutil.copytree(home.directory, tmp_path / f"copy-{last}")))
        if not _is_interrupted(copy.directory, last, monkeypatch):
            break
        handover.finish_handover(copy.directory)
        assert load_identity(copy) == saved["identity"]
        facts = read_facts(copy.directory / "log.db")
        assert (facts.feed, facts.own_sequence) == (saved["identity"].id, 1)
        assert not (copy.directory / handover.INCOMING_FOLDER).exists()
    assert last > 20
    visit(check)


def _is_interrupted(directory: Path, last: int, monkeypatch: pytest.MonkeyPatch) -> bool:
    """Carry out a change, but only the first ``last`` renames, deletions and transactions."""
    steps = itertools.count()

    def counted(step: Any) -> Any:
        def run(*args: Any, **options: Any) -> Any:
            if next(steps) == last:
                raise Killed
            return step(*args, **options)

        return run

    with monkeypatch.context() as patch:
        for owner, name in ((Path, "replace"), (Path, "unlink"), (handover, "durable")):
            patch.setattr(owner, name, counted(getattr(owner, name)))
        try:
            handover.finish_handover(directory)
        except Killed:
            return True
    return False
