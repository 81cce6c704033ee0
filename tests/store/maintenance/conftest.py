"""Data folders with messages of several people, and ways to damage them."""

import copy
import shutil
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.feed.formats import classic
from lichen.feed.formats.classic import ClassicFormat
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.repair import Repair
from lichen.store.maintenance.report import Depth, RepairResult, Report
from lichen.store.member_folders import MEMBERS_FOLDER, is_in_member_folder
from lichen.store.origin import forget_origin
from lichen.store.store import Store
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.views.private import PRIVATE_FILE, private_base_views
from lichen.store.views.rows import ViewsFile, log_rows

FORMATS = {"classic": ClassicFormat()}
OpenStore = Callable[..., Store]
FOLDERS = {"usual": "peer", "member": f"{MEMBERS_FOLDER}/0123456789ab"}
"""Where the fixture ``peer`` lies, by its parameter."""
_verify_once = cache(classic.verify_signature)


class Peer:
    """A closed data folder: the own feed, two others, a fork, a blob, a draft."""

    def __init__(
        self, directory: Path, open_store: OpenStore, author: Callable[[int], Any]
    ) -> None:
        self.directory = directory
        self._open_store = open_store
        self.me, self.ada, self.bob = author(1), author(2), author(3)
        store = self.open()
        store.bind_own(self.me.id)
        ada = self.ada.posts(60)
        bob = self.bob.posts(60)
        for start in range(0, 60, 10):
            # Turn by turn, so that every page of the log has messages of several feeds.
            mixed = [*ada[start : start + 10], *bob[start : start + 10], *self.me.posts(10)]
            store.ingest(mixed).result(30)
        other = author(4).again_from(0)
        store.ingest(other.write({"type": "post", "text": "one"})).result(10)
        store.ingest(author(4).again_from(0).write({"type": "post", "text": "two"})).result(10)
        self.blob = store.blobs.add(b"picture" * 1000, 1 << 20)
        store.local.drafts.save("new", "begun", 1.0).result(10)
        store.wait_folded("contacts", "index", "private").result(30)
        store.local.begin_run()
        store.local.end_run().result(10)
        store.close()
        self.page_bytes = int.from_bytes(self.log.read_bytes()[16:18])
        """The page size of the log."""

    def copy_to(self, directory: Path, open_store: OpenStore) -> Peer:
        """Return an equal peer, whose store takes its directory for the original."""
        other = copy.copy(self)
        other.directory = directory
        other._open_store = open_store
        other.me, other.ada, other.bob = (
            who.again_from(len(who.messages)) for who in (self.me, self.ada, self.bob)
        )
        shutil.copytree(self.directory, directory)
        forget_origin(directory / "local.db")
        other.open().close()
        return other

    @property
    def log(self) -> Path:
        return self.directory / "log.db"

    def open(self) -> Store:
        private = ViewsFile(PRIVATE_FILE, private_base_views(), log_rows)
        is_small = is_in_member_folder(self.log)
        return self._open_store(directory=self.directory, extra_files=[private], is_small=is_small)

    def change(self, sql: str, *bindings: Any, name: str = "log.db") -> None:
        """Change a database directly, bypassing the store."""
        db = apsw.Connection(str(self.directory / name))
        db.execute(sql, bindings)
        assert db.changes(), "the test changed nothing"
        db.close()

    def number_of(self, feed: str, sequence: int) -> int:
        db = apsw.Connection(str(self.log))
        number = db.execute(
            "SELECT received_no FROM messages JOIN feeds USING (feed_no)"
            " WHERE feed = ? AND sequence = ?",
            (feed, sequence),
        ).get
        db.close()
        assert isinstance(number, int)
        return number

    def overwrite_page(self, page: int, with_bytes: bytes = b"\xa5" * 64) -> None:
        """Damage the beginning of a page of the log; the first page is number 1."""
        with self.log.open("r+b") as file:
            file.seek((page - 1) * self.page_bytes)
            file.write(with_bytes)

    def page_of(self, text: bytes) -> int:
        """Return the page of the log that contains a text."""
        return self.log.read_bytes().index(text) // self.page_bytes + 1

    def check(self, depth: Depth = Depth.FULL) -> Report:
        threads = SignatureThreads(1)
        work = Check(self.directory, FORMATS, threads, depth, has_blobs=depth is Depth.FULL)
        steps = list(work.run())
        threads.close()
        assert all(0 <= step.count <= step.total for step in steps)
        return work.report

    def repair(self) -> RepairResult:
        threads = SignatureThreads(1)
        work = Repair(self.directory, FORMATS, threads)
        list(work.run(self.check().damages))
        threads.close()
        return work.result

    def named(self, depth: Depth = Depth.FULL) -> dict[str | None, int]:
        """Return the feeds that a check names, and from which sequence on."""
        return {d.feed: d.sequence for d in self.check(depth).damages if d.place == "feed"}


_built: dict[str, Peer] = {}


@pytest.fixture
def peer(
    request: pytest.FixtureRequest,
    tmp_path: Path,
    tmp_path_factory: pytest.TempPathFactory,
    open_store: OpenStore,
    author: Callable[[int], Any],
) -> Peer:
    """Return a copy of a peer that is built once. The parameter "member" makes it a hosted one."""
    folder = FOLDERS[getattr(request, "param", "usual")]
    if folder not in _built:
        _built[folder] = Peer(tmp_path_factory.mktemp("built") / folder, open_store, author)
    return _built[folder].copy_to(tmp_path / folder, open_store)


@pytest.fixture(autouse=True)
def _cached_signatures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Verify the same key, signature and text only once: each check reads the same messages."""
    monkeypatch.setattr(classic, "verify_signature", _verify_once)
