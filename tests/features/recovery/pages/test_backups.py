"""The page of automatic backups, and what other pages say about them."""

import asyncio
import shutil
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.features.maintenance.folders import parse_folder
from lichen.features.recovery import backup_folder, backups
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.handover import hand_over
from lichen.feed.identity import generate_identity
from lichen.store.maintenance.encrypted import find_backups

pytestmark = pytest.mark.slow


PATH = "/recovery/backups"


async def set_up(site: Any, stick: Path) -> None:
    await asyncio.to_thread(stick.mkdir)
    await site.call("lichen.noteWordsChecked", site.own)
    chosen = await site.post(PATH, {"act": "choose", "folder": f" 'file://{stick}' "})
    assert chosen.status_code == 303
    assert await Backups.of(site.service).begin() is None


def test_they_are_offered_after_the_check_and_refuse_bad_folders(
    visit: Any, tmp_path: Path
) -> None:
    async def scene(site: Any) -> None:
        assert 'name="folder"' not in (await site.get(PATH)).text
        refused = await site.post(PATH, {"act": "choose", "folder": str(tmp_path)})
        assert (refused.status_code, "have checked" in refused.text) == (400, True)
        await site.call("lichen.noteWordsChecked", site.own)
        for folder, text in {
            "stick": "full path",
            f"{tmp_path}/none": "There is no folder",
            f"{tmp_path}/\0": "There is no folder",
            str(site.service.home.directory): "would be lost",
        }.items():
            refused = await site.post(PATH, {"act": "choose", "folder": folder})
            assert (refused.status_code, text in refused.text) == (400, True)
        assert (await site.post(PATH, {"act": "now"})).status_code == 400
        assert "backups" not in {finding["check"] for finding in await site.call("lichen.doctor")}

    visit(scene)
    assert not list(tmp_path.rglob(backup_folder.MARKER_FILE))


@pytest.mark.unix("reads a table of mounts")
def test_writable_drives_are_suggested(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        rows = {"/": "rw", "/media/STICK": "rw", "/media/DVD": "ro"}.items()
        mounts = tmp_path / "mounts"
        mounts.write_text("".join(f"/dev/x {point} vfat {mode} 0 0\n" for point, mode in rows))
        monkeypatch.setattr("lichen.system.drives.MOUNTS", mounts)
        await site.call("lichen.noteWordsChecked", site.own)
        page = (await site.get(PATH)).text
        assert (page.count('name="drive"'), 'value="/media/STICK"' in page) == (1, True)
        await site.post(PATH, {"act": "choose", "folder": "", "drive": str(tmp_path)})
        assert (await site.call("lichen.backups"))["folder"] == str(tmp_path)

    visit(scene)


def test_forms_choose_change_and_end_them(visit: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        await set_up(site, tmp_path / "stick")
        assert "same disk" in (await site.get(PATH)).text
        for path in (PATH, "/recovery"):
            assert "Last automatic backup" in (await site.get(path)).text
        assert (await site.post(PATH, {"act": "every", "every": "never"})).status_code == 400
        await site.post(PATH, {"act": "every", "every": "weekly"})
        await site.reopen()
        assert (await site.call("lichen.backups"))["every"] == "weekly"
        assert "Backups off" not in (await site.get("/settings")).text
        await site.post(PATH, {"act": "off"})
        assert "Backups off" in (await site.get("/settings")).text
        assert find_backups(tmp_path / "stick")

    visit(scene)


def test_the_first_page_reminds_of_an_overdue_one_until_dismissed(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        async def warned() -> list[str]:
            paths = ("/", "/network", "/settings", "/status")
            return [path for path in paths if "overdue" in (await site.get(path)).text.lower()]

        await site.call("publish", {"type": "post", "text": "hello"})
        await set_up(site, tmp_path / "stick")
        monkeypatch.setattr(backup_folder, "find_drives", list)
        shutil.rmtree(tmp_path / "stick")
        later = SimpleNamespace(time=lambda: time.time() + 5 * 86400, localtime=time.localtime)
        monkeypatch.setattr(backups, "time", later)
        assert await warned() == ["/settings", "/status"], "the timer may still make it"
        await Backups.of(site.service).begin_if_due()
        assert await warned() == ["/", "/settings", "/status"]
        await site.post(PATH, {"act": "later"})
        assert await warned() == ["/settings", "/status"]

    visit(scene)


def test_after_a_move_they_wait_for_the_new_words(visit: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        await set_up(site, tmp_path / "stick")
        await hand_over(site.service, generate_identity(b"\3" * 32), is_new=True)
        await site.reopen()
        assert await Backups.of(site.service).begin_if_due() is None
        assert "Words not checked" in (await site.get("/settings")).text
        page = (await site.get("/recovery")).text
        assert "No automatic backup has been made yet." in page
        assert "until you have checked" in page
        await site.call("lichen.noteWordsChecked", site.own)
        assert await (await Backups.of(site.service).begin_if_due()) is None
        assert (await site.call("lichen.backups"))["lastAt"]

    visit(scene)


@pytest.mark.unix("has such names")
@pytest.mark.parametrize(
    ("name", "typed"),
    [
        ("The Joneses'", "{}/The Joneses'"),
        ("The Joneses'", '"{}/The Joneses\'"'),
        ("The Joneses'", "'{}/The Joneses'\\''' "),
        ("“Mine”", "{}/“Mine”"),
        ("space ", "{}/space "),
    ],
)
def test_quotes_and_spaces_of_a_name_are_kept(name: str, typed: str, tmp_path: Path) -> None:
    (tmp_path / name).mkdir()
    assert parse_folder(typed.format(tmp_path)) == tmp_path / name


@pytest.mark.unix("has such names")
def test_forms_take_a_name_that_is_not_utf8(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await site.call("lichen.noteWordsChecked", site.own)
        await site.post(PATH, {"act": "choose", "drive": stick.as_uri()})
        assert await Backups.of(site.service).begin() is None
        await site.post("/settings/data", {"act": "backup", "folder": stick.as_uri()})
        await site.reopen()
        for path in (PATH, "/settings/data"):
            assert f'value="{stick.as_uri()}"' in (await site.get(path)).text

    stick = tmp_path / "caf\udce9"
    stick.mkdir()
    monkeypatch.setattr("lichen.features.recovery.pages.backups.find_drives", lambda **_: [stick])
    visit(scene)
