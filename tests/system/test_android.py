"""What ``system`` does on Android, where ``tests/namespaces/test_android.py`` cannot show it."""

from pathlib import Path

import pytest

from lichen.system import android, drives, interfaces, loopback, socket_owner
from lichen.system.desktop.session import open_file

pytestmark = pytest.mark.unix("Android has the kernel of Linux")


@pytest.fixture
def on_android(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(android, "IS_ANDROID", True)


def test_the_kernel_reports_the_same_addresses_as_psutil(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(android, "IS_ANDROID", False)
    by_psutil = {address[1:3] for address in interfaces.ipv4_addresses()}
    monkeypatch.setattr(android, "IS_ANDROID", True)
    by_kernel = interfaces.ipv4_addresses()
    assert {address[1:3] for address in by_kernel} == by_psutil
    assert ("lo", "127.0.0.1", "255.0.0.0", False) in by_kernel


def test_other_systems_draw_no_name() -> None:
    with loopback.listen(0) as listener:
        assert listener.secret_name == ""


@pytest.mark.usefixtures("on_android")
def test_the_browser_is_let_in_although_old_versions_report_another_user(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(socket_owner, "find_owner", lambda *_ends: 10_123)
    assert socket_owner.is_own(("127.0.0.1", 50_000), ("127.0.0.1", 8990))


@pytest.mark.usefixtures("on_android")
def test_without_termux_programs_nothing_opens_and_no_zone_is_known(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    assert not open_file(tmp_path / "open.html", "http://a.localhost/")
    assert android.zone_name.__wrapped__() == ""


@pytest.mark.usefixtures("on_android")
def test_a_container_is_on_the_file_system_of_termux_and_system_mounts_are_no_drives(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    termux = tmp_path / "data"
    termux.mkdir()
    table = tmp_path / "mounts"
    table.write_text(f"a / erofs ro\nb {termux} f2fs rw\nc /mnt/user tmpfs rw\n")
    monkeypatch.setattr(drives, "MOUNTS", table)
    monkeypatch.setattr(android, "TERMUX_FOLDER", termux)
    monkeypatch.setattr(android, "SHARED_STORAGE", tmp_path / "sdcard")
    # On the read-only root, no copy of a data folder would be noticed.
    assert drives.file_system(tmp_path) == "f2fs"
    assert drives.find_drives() == []


@pytest.mark.usefixtures("on_android")
@pytest.mark.parametrize(
    ("path", "is_deleted"),
    [
        ("/root/backups", True),
        ("/sdcard/Lichen", False),
        ("/storage/emulated/0/Lichen", False),
        ("/sdcard/Android/data/com.termux/files", True),
        ("/storage/1A2B-3C4D/Android/data/com.termux/files", True),
    ],
)
def test_termux_takes_its_folder_on_every_disk_along(path: str, is_deleted: bool) -> None:
    assert drives.is_deleted_with_termux(Path(path)) is is_deleted
