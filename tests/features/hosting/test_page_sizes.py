"""A member's databases get small pages however they come to be, and nobody else's do."""

import asyncio
import io
import shutil
import zipfile
from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import pytest
from saved_hosts import BEA, BOTH, CEM, SavedHost, damage, opened, restored

from lichen.features.hosting import records
from lichen.features.hosting.export import backup_archive
from lichen.features.hosting.restore import restore_missing
from lichen.store import schema
from lichen.store.compaction import compact
from lichen.store.maintenance import pages
from lichen.store.member_folders import is_in_member_folder
from lichen.system.permissions import is_exposed

pytestmark = pytest.mark.slow


USUAL = {"log.db": 8192, "local.db": 4096, "views.db": 4096, "private.db": 4096}
SMALL = dict.fromkeys(USUAL, 1024)


def pages_in(folder: Path) -> dict[str, int]:
    """Run a peer once, which creates the files that it lacks, and return their page sizes."""

    async def run_once() -> None:
        async with opened(folder):
            pass

    asyncio.run(run_once())
    sizes = {}
    for path in folder.glob("*.db"):
        with closing(apsw.Connection(str(path))) as db:
            sizes[path.name] = db.pragma("page_size")
    return sizes


@pytest.fixture
def older(tmp_path: Path) -> SavedHost:
    """Return a host whose members and backups have the usual pages, as up to release 0.5.0."""
    (root := tmp_path / "older").mkdir()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(schema, "is_in_member_folder", lambda _path: False)
        return SavedHost(root)


def test_new_members_have_small_pages_and_their_host_has_not(saved: SavedHost) -> None:
    assert (pages_in(saved.bea), pages_in(saved.home)) == (SMALL, USUAL)
    compact(saved.bea)
    assert pages_in(saved.bea) == SMALL


def test_existing_files_keep_their_pages_until_they_are_made_anew(older: SavedHost) -> None:
    compact(older.bea)
    assert pages_in(older.bea) == USUAL
    (older.bea / "views.db").write_bytes(b"no database" * 1000)
    assert pages_in(older.bea) == USUAL | {"views.db": 1024}


@pytest.mark.parametrize("host", ["saved", "older"])
@pytest.mark.parametrize("is_empty", [True, False], ids=["empty", "unused"])
def test_a_restored_host_gives_its_members_small_pages(
    request: pytest.FixtureRequest, at: Any, host: str, is_empty: bool
) -> None:
    saved = request.getfixturevalue(host)
    if not is_empty:
        at(saved.new, "status")
    assert at(saved.new, "restore", saved.stick).code == 0
    assert restored(saved.new) == BOTH
    assert [pages_in(folder) for folder in records.member_folders(saved.new)] == [SMALL, SMALL]
    assert pages_in(saved.new) == USUAL


def test_a_damaged_and_a_missing_member_come_back_with_small_pages(older: SavedHost) -> None:
    async def restore() -> int:
        async with opened(older.home) as host:
            return restore_missing(host, older.stick)

    damage(older.bea / "log.db")
    shutil.rmtree(older.cem)
    assert asyncio.run(restore()) > 0
    assert restored(older.home) == BOTH
    assert (pages_in(older.bea), pages_in(older.cem)) == (SMALL, SMALL)


def test_a_member_gets_the_usual_pages_from_the_hosts_disk(saved: SavedHost, at: Any) -> None:
    assert at(saved.new, "restore", saved.place_of(saved.bea), key=BEA).code == 0
    assert pages_in(saved.new) == USUAL


@pytest.mark.parametrize("has_room", [True, False])
def test_a_download_gets_the_usual_pages_if_the_disk_has_room(
    saved: SavedHost, at: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_room: bool
) -> None:
    class FullDisk(apsw.Connection):
        def execute(self, *arguments: Any) -> Any:
            super().execute(*arguments)  # so that there is a copy to clean up
            raise apsw.FullError

    if not has_room:
        monkeypatch.setattr(pages, "connect", lambda path, _flags: FullDisk(str(path)))
    archive = io.BytesIO(b"".join(backup_archive(saved.cem, CEM)))
    zipfile.ZipFile(archive).extractall(tmp_path / "unpacked")
    assert at(saved.new, "restore", tmp_path / "unpacked", key=CEM).code == 0
    assert not list(saved.new.glob("*.new*"))
    assert not any(map(is_exposed, saved.new.glob("*.db")))
    unchanged_sizes = {} if has_room else {"log.db": 1024, "local.db": 1024}
    assert pages_in(saved.new) == USUAL | unchanged_sizes


@pytest.mark.parametrize(
    ("path", "is_members"),
    [
        ("lichen/hosting/members/0123456789ab/log.db", True),
        ("lichen/hosting/members/0123456789ab/next-identity/log.db.new", True),
        ("lichen/next-identity/hosting/members/incomplete-0123456789ab/log.db", True),
        ("lichen/log.db", False),
        ("srv/hosting/members/alice/.lichen/log.db", False),
        ("webhosting/members/0123456789ab/log.db", False),
    ],
)
def test_only_a_hosts_own_layout_counts(path: str, is_members: bool) -> None:
    assert is_in_member_folder(Path(path)) == is_members
