"""Which data folders are taken for copies, and which are not."""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec
import pytest
from access import expose

from lichen.store import origin
from lichen.system.drives import identify

Reopen = Callable[[Path], str | None]


@pytest.fixture
def reason(open_store: Any) -> Reopen:
    """Open a directory, and return why it publishes nothing."""

    def reopen(directory: Path) -> str | None:
        store = open_store(directory=directory)
        pause = store.pause
        store.close()
        return pause and pause.reason

    return reopen


@pytest.fixture
def home(reason: Reopen, tmp_path: Path) -> Path:
    assert reason(tmp_path / "home") is None
    return tmp_path / "home"


def copy_of(home: Path, name: str = "copy") -> Path:
    copy = shutil.copytree(home, home.with_name(name))
    # Change times are as coarse as the kernel's clock tick. Windows has none.
    while identify(copy / "origin")[2] == identify(home / "origin")[2] != 0:
        (copy / "origin").chmod(0o600)
    return copy


def test_a_copy_is_paused_until_it_is_confirmed(
    home: Path, reason: Reopen, open_store: Any
) -> None:
    copy = copy_of(home)
    assert [reason(copy), reason(copy), reason(home)] == ["copy", "copy", None]
    store = open_store(directory=copy)
    store.confirm_only_copy()
    store.close()
    assert (reason(copy), reason(copy_of(copy, "third"))) == (None, "copy")


def test_a_copy_in_the_place_of_the_original_is_a_copy(home: Path, reason: Reopen) -> None:
    saved = copy_of(home)
    shutil.rmtree(home)
    assert reason(copy_of(saved, home.name)) == "copy"


def test_a_copy_of_the_databases_alone_is_a_copy(home: Path, reason: Reopen) -> None:
    copy = copy_of(home)
    (copy / "origin").unlink()
    assert [reason(copy), reason(copy)] == ["copy", "copy"]


def test_a_rename_and_new_permissions_are_no_copy(home: Path, reason: Reopen) -> None:
    moved = home.rename(home.with_name("moved"))
    expose(moved / "origin")
    assert reason(moved) is None


@pytest.mark.unix("on Windows the id of a file is stable, and proof by itself")
def test_a_new_inode_alone_is_no_copy(
    home: Path, reason: Reopen, monkeypatch: pytest.MonkeyPatch
) -> None:
    renumbered = msgspec.structs.replace(origin._read_origin(home), inode=1, generation=1)
    monkeypatch.setattr(origin, "_read_origin", lambda _directory: renumbered)
    assert reason(home) is None


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("vfat", "vfat", None),
        ("cifs", "cifs", None),
        ("ext4", "nfs4", None),
        ("apfs", "virtiofs", None),
        ("ext4", "", None),
        ("ext4", "exfat", "copy"),
        ("vfat", "btrfs", "copy"),
    ],
)
def test_unstable_inodes_prove_nothing(
    reason: Reopen,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    before: str,
    after: str,
    expected: str | None,
) -> None:
    home = tmp_path / "home"
    monkeypatch.setattr(origin, "file_system", lambda _directory: before)
    reason(home)
    (home / "origin").open("a").close()
    monkeypatch.setattr(origin, "file_system", lambda _directory: after)
    assert reason(copy_of(home)) == expected


def test_a_folder_of_an_earlier_version_is_adopted(
    home: Path, reason: Reopen, open_store: Any
) -> None:
    store = open_store(directory=home)
    store.local.set_setting(origin.SETTING, None)
    store.close()
    old = copy_of(home)
    (old / "origin").unlink()
    assert (reason(old), reason(copy_of(old, "third"))) == (None, "copy")
