"""Power cuts during and just after a backup, a restore and a repair."""

from collections.abc import Callable, Iterable
from pathlib import Path
from random import Random

import apsw
import msgspec
import pytest
from disk import Image, Platter, Record
from lives import MEMBER_FOLDER, by_turns, open_store
from people import FORMAT, identity_of, people
from power import quick_folder
from recorder import Recorder

from lichen.feed.message import BlobId
from lichen.store.errors import BackupRefused, StoreError
from lichen.store.maintenance import backup, encrypted, repair, restore
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.files import RESTORING_FILE
from lichen.store.maintenance.report import Damage, Depth
from lichen.store.store import Store
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.views import base_views
from lichen.system import files as disk

pytestmark = pytest.mark.slow


CUTS = 60
ME = identity_of("keeper")
OWN = 12
"""Own messages: the last ones lie in the write-ahead log, as after a crash."""
FORMATS = {"classic": FORMAT}
TEXT = b'{"type":"post","text":"mine"}'


class Scene(msgspec.Struct):
    """A peer's data folder, inside a parent that also takes its copies."""

    place: Path
    blobs: dict[BlobId, bytes] = {}
    home_name: str = "home"
    """A member's home has small pages, which its restore as an ordinary peer rewrites."""

    @property
    def home(self) -> Path:
        return self.place / self.home_name

    def make(self) -> None:
        """Make the peer's folder, and leave it as a crash does."""
        rng = Random(1)
        with by_turns():
            store = self.open(self.home)
            store.bind_own(ME.id)
            for person in people():
                store.ingest(person.after(0, 20))
            for number in range(OWN):
                store.publish([TEXT], ME, 1.7e12 + number).result()
            for _ in range(5):
                data = rng.randbytes(700)
                self.blobs[store.blobs.add(data, 1000)] = data
            store.local.drafts.save("new", "begun", 1.0).result()
            left = Image.read(self.home)
            store.close()
        left.write(self.home)

    @staticmethod
    def open(directory: Path) -> Store:
        return open_store(directory, base_views(), lambda _words: None, 1.8e12)

    def back_up(self) -> None:
        to = self.place / "backup"
        work = backup.Backup(self.home, to, has_secret=False, program="test", now_ms=1.0)
        assert list(work.run())

    def restore(self, to: str = "restored") -> restore.Restore:
        work = restore.Restore(self.place / "backup", self.place / to)
        if encrypted.find_backups(work.backup):
            work = encrypted.EncryptedRestore(work.backup, self.place / to, ME)
        assert list(work.run())
        return work

    def check(self) -> tuple[Damage, ...]:
        check = Check(self.home, FORMATS, SignatureThreads(0), Depth.FULL, has_blobs=True)
        assert list(check.run())
        return tuple(check.report.damages)

    def heal(self) -> None:
        assert list(repair.Repair(self.home, FORMATS, SignatureThreads(0)).run(self.check()))


def cut(work: Callable[[], object], scene: Scene, look: Callable[[Scene, bool], None]) -> None:
    """Run a task, cut the power at many instants during and after it, and check the result."""
    recorder = Recorder(scene.place, "keeping")
    with recorder.recording() as start:
        work()
    rng = Random(2)
    ends = [len(recorder.records)] * (CUTS // 2)
    instants = sorted(ends + [rng.randrange(len(recorder.records)) for _ in ends])
    platter = Platter(start)
    after_cut = Scene(scene.place / "found", scene.blobs, scene.home_name)
    for before, instant in zip([0, *instants], instants, strict=False):
        apply(platter, recorder.records[before:instant])
        platter.draw(rng).write(after_cut.place)
        look(after_cut, instant == len(recorder.records))


def apply(platter: Platter, records: Iterable[Record]) -> None:
    for record in records:
        platter.apply(record)


def look_at_backup(scene: Scene, is_done: bool) -> None:
    """A backup with a manifest is intact."""
    try:
        work = scene.restore()
    except BackupRefused:
        assert not is_done
        return
    assert (work.blobs_damaged, work.blobs_missing) == (0, 0)
    assert work.manifest.own_sequence == OWN
    assert work.manifest.blobs == len(scene.blobs)


def look_at_restored(scene: Scene, is_done: bool) -> None:
    """A finished restore is complete, and an unfinished one can be repeated."""
    home = scene.place / "restored"
    if (home / RESTORING_FILE).exists():
        assert not is_done
        scene.restore()
        is_done = True
    is_done = is_done or (home / "blobs").exists()
    look_at_peer(scene, home, is_whole=is_done, may_publish=False)


def look_at_repaired(scene: Scene, is_done: bool) -> None:
    """No own message is forgotten by a peer that publishes, whichever log it finds."""
    look_at_peer(scene, scene.home, is_whole=True, may_publish=True)
    assert not (is_done and scene.check())


def look_at_peer(scene: Scene, home: Path, *, is_whole: bool, may_publish: bool) -> None:
    with by_turns():
        store = scene.open(home)
        try:
            is_guarded = store.local.guard().is_guarded
            if store.log.last_no or is_whole:
                assert is_guarded or (may_publish and store.log.received(ME.id) == OWN)
            if is_whole:
                assert store.log.received(ME.id) == OWN
                assert "new" in store.local.drafts.all()
                assert {blob: store.blobs.read(blob) for blob in scene.blobs} == scene.blobs
        finally:
            store.close()


def spoil(scene: Scene) -> None:
    """Change a letter of somebody's last message."""
    db = apsw.Connection(str(scene.home / "log.db"))
    db.execute(
        "UPDATE messages SET data = CAST(replace(data, 'previous', 'prevoius') AS BLOB)"
        " WHERE feed_no = (SELECT feed_no FROM feeds WHERE feed = ?) AND sequence = 20",
        (people()[0].id,),
    )
    assert db.changes() == 1
    db.close()


def back_up_and_look(scene: Scene) -> None:
    cut(scene.back_up, scene, look_at_backup)


def restore_and_look(scene: Scene) -> None:
    scene.back_up()
    cut(scene.restore, scene, look_at_restored)


def decrypt_and_look(scene: Scene) -> None:
    work = encrypted.EncryptedBackup(scene.home, scene.place, ME, program="test", now_ms=1.0)
    assert list(work.run())
    work.path.rename(scene.place / "backup")
    cut(scene.restore, scene, look_at_restored)


def repair_and_look(scene: Scene) -> None:
    spoil(scene)
    cut(scene.heal, scene, look_at_repaired)


Act = Callable[[Scene], None]


def play(act: Act, home_name: str = "home") -> None:
    with quick_folder() as folder:
        scene = Scene(folder, home_name=home_name)
        scene.make()
        act(scene)


@pytest.mark.parametrize(
    "act", [back_up_and_look, restore_and_look, decrypt_and_look, repair_and_look]
)
@pytest.mark.parametrize("home_name", ["home", MEMBER_FOLDER], ids=["usual", "member"])
def test_what_is_kept_outlives_a_power_cut(act: Act, home_name: str) -> None:
    play(act, home_name)


@pytest.mark.parametrize(
    ("act", "room", "forgotten"),
    [
        (back_up_and_look, backup, "flush_folders"),
        (back_up_and_look, backup, "flush_file"),
        (restore_and_look, restore, "flush_folders"),
        (restore_and_look, restore, "flush_folder"),
        (restore_and_look, disk, "flush"),
        (decrypt_and_look, encrypted, "flush_folders"),
        (repair_and_look, repair, "flush_folder"),
    ],
)
def test_a_flush_that_is_forgotten_is_found(
    act: Act, room: object, forgotten: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(room, forgotten, lambda _what: None)
    with pytest.raises((AssertionError, StoreError)):
        play(act)
