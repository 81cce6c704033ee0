"""Data folders that other computers write to."""

from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.node.runtime.home import Home, sharing_warning
from lichen.system import drives


@pytest.mark.parametrize(
    ("place", "service"),
    [
        ("OneDrive/Documents/lichen", "OneDrive"),
        ("OneDrive - Town Hall/lichen", "OneDrive"),
        ("Library/CloudStorage/OneDrive-Personal/lichen", "OneDrive"),
        ("Library/Mobile Documents/com~apple~CloudDocs/lichen", "iCloud"),
        ("iCloudDrive/lichen", "iCloud"),
        ("dropbox/lichen", "Dropbox"),
        ("Dropbox (Family)/lichen", "Dropbox"),
        ("My Drive/lichen", "Google Drive"),
        ("AppData/Local/lichen", ""),
        ("Documents/lichen", ""),
        ("not in Dropbox/lichen", ""),
    ],
)
def test_a_service_is_known_by_its_folder(place: str, service: str, tmp_path: Path) -> None:
    assert drives.syncing_service(tmp_path / place) == service


def test_a_renamed_folder_is_known_by_its_mark(tmp_path: Path) -> None:
    (tmp_path / "ours" / ".stfolder").mkdir(parents=True)
    assert drives.syncing_service(tmp_path / "ours" / "a" / "lichen") == "Syncthing"


def test_the_documents_of_a_mac_may_be_in_icloud(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for variable in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(variable, str(tmp_path))
    (tmp_path / "Library/Mobile Documents/com~apple~CloudDocs/Documents").mkdir(parents=True)
    assert drives.syncing_service(tmp_path / "Documents/lichen") == "iCloud"
    assert drives.syncing_service(tmp_path / "Desktop/lichen") == ""


@pytest.mark.unix("the table of mounts, and links")
def test_a_network_share_is_found_behind_a_link(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    share = tmp_path / "our share"
    share.mkdir()
    (tmp_path / "link").symlink_to(share)
    point = str(share).replace(" ", "\\040")
    rows = f"/dev/a / ext4 rw 0 0\nauto {point} autofs rw 0 0\n//nas/x {point} cifs rw 0 0\n"
    (tmp_path / "mounts").write_text(rows)
    monkeypatch.setattr(drives, "MOUNTS", tmp_path / "mounts")
    assert "network drive" in sharing_warning(Home(tmp_path / "link" / "lichen"))[0]
    assert sharing_warning(Home(tmp_path / "our shared things")) is None


def test_the_doctor_warns(tmp_path: Path) -> None:
    home = tmp_path / "Dropbox" / "lichen"
    assert run_command(home, "post", "Hello").returncode == 0
    assert "Your data is in a folder that Dropbox copies" in run_command(home, "doctor").stdout


@pytest.mark.parametrize("is_synced", [False, True])
def test_the_home_page_warns(is_synced: bool, visit: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        await site.call("publish", {"type": "about", "about": site.own, "name": "Ada"})
        page = (await site.get("/")).text
        assert ("that Syncthing copies" in page, "Stop Lichen" in page) == (is_synced, is_synced)

    if is_synced:
        (tmp_path / ".stfolder").mkdir()
    visit(scene)
