"""What a restored host is told: that a question waits, and whether the site has come back."""

import asyncio
import errno
import json
import shutil
from typing import Any
from unittest.mock import Mock

import pytest
from hosts import own_browser, text_of
from saved_hosts import SavedHost, damage, opened

from lichen.api.pause import SENTENCES
from lichen.cli.exits import Exit
from lichen.features.hosting import restore_mark
from lichen.features.hosting.saved import HOST_FILE, SITE_FILE

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]
MEMBERS_WAIT = "Your members cannot write while a question is open. See: lichen host answer"


def test_each_step_names_the_question_until_it_is_answered(saved: SavedHost, at: Any) -> None:
    steps = [("restore", saved.stick), ("allow-publishing",)]
    steps += [("allow-publishing", SENTENCES["guard"], *flags) for flags in ([], ["--json"])]
    reports = [at(saved.new, *step).err for step in steps]
    assert ["lichen host answer" in report for report in reports] == [True] * 4
    assert all(MEMBERS_WAIT in report for report in reports[:2])
    assert "only a trial" in reports[0]
    assert "site" not in reports[0]
    at(saved.new, "host", "answer", "removals", "no")
    assert all("host answer" not in at(saved.new, *step).err for step in steps[1:])


def test_a_restore_says_that_it_left_no_mark(
    saved: SavedHost, at: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(restore_mark, "new_file", Mock(side_effect=OSError(errno.EROFS, "")))
    report = at(saved.new, "restore", saved.stick).err
    assert "will not stop by itself" in report
    assert "may stop sending" not in report
    assert at(saved.new, "host", "answer", "--json").lines[0]["isUnmarked"]


def test_a_damaged_address_is_reported(saved: SavedHost, at: Any) -> None:
    async def read_page() -> str:
        async with opened(saved.new) as host, own_browser(host) as browser:
            return text_of(await browser.get("/recovery/progress"))

    damage(saved.place_of(saved.bea).with_name(HOST_FILE))
    result = at(saved.new, "restore", saved.stick)
    assert result.code == Exit.PARTLY_DONE
    assert "Set the same address again" in result.err
    assert "Set the same address again" in asyncio.run(read_page())


def test_without_the_members_folder_the_site_is_missed_too(saved: SavedHost, at: Any) -> None:
    shutil.rmtree(saved.place_of(saved.bea).parent)
    result = at(saved.new, "restore", saved.stick)
    assert result.code == Exit.PARTLY_DONE
    assert "brings back your site" in result.err
    assert "host answer" not in result.err


@pytest.mark.parametrize(
    ("lack", "advice"), [("address", "host start --wifi"), ("certificate", "Copy the files")]
)
def test_what_no_backup_has_of_the_site_is_reported(
    saved: SavedHost, at: Any, lack: str, advice: str
) -> None:
    saved.place_of(saved.bea).with_name(HOST_FILE).unlink()
    (saved.home / SITE_FILE).unlink()
    if lack == "certificate":
        address = {"domain": "ana.test", "certificate": str(saved.home / "absent.pem")}
        (saved.home / SITE_FILE).write_text(json.dumps({"address": address}))
    at(saved.home, "identity", "backups", "now")
    result = at(saved.new, "restore", saved.stick)
    assert (result.code, advice in result.err) == (Exit.DONE, True)
    result = at(saved.new.with_name("again"), "restore", saved.stick, "--json")
    assert result.lines[-1]["members"]["site_lacks"] == lack
