"""Who can read a host's files, and what its backups refuse to save."""

import json
from pathlib import Path
from typing import Any

import pytest
from access import has_mode
from hosts import Street

from lichen.features.hosting import api, records, saved
from lichen.features.hosting.records import Terms
from lichen.features.hosting.relocation import departure
from lichen.features.hosting.restore import restore_missing
from lichen.features.https.files import save
from lichen.features.recovery import backup_folder, comeback
from lichen.features.recovery.backups import Backups
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import RETIRED_FILE
from lichen.system.files import write_file

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
ANA = generate_identity(bytes([1]) * 32)


@pytest.fixture
def stick(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(backup_folder, "find_drives", list)
    (tmp_path / "stick").mkdir()
    return tmp_path / "stick"


async def back_up(street: Street, stick: Path) -> ApiError | None:
    street.service.store.local.set_setting(CHECKED, street.service.keyring.id)
    await Backups.of(street.service).choose(str(stick), None)
    return await Backups.of(street.service).begin()


def move_files(stick: Path) -> list[bytes]:
    return [file.read_bytes() for file in stick.glob("*/move.*")]


def test_records_are_private(tmp_path: Path) -> None:
    records.save_terms(tmp_path, Terms())
    assert has_mode(tmp_path / "hosting", 0o700)
    assert has_mode(tmp_path / "hosting" / "terms.json", 0o600)


async def test_a_wrong_key_does_not_replace_the_saved_one(street: Street, stick: Path) -> None:
    bea = await street.phone()
    await bea.sends(street.link, name="Bea")
    key = bea.member.identity()
    assert await back_up(street, stick) is None
    write_file(bea.member.folder / "secret", encode_secret_file(ANA).encode())
    assert "Members not backed up" in str(await back_up(street, stick))
    (member,) = saved.SavedMembers(stick, street.service.keyring).members().values()
    assert member is not None
    assert member.identity.id == key.id


async def test_the_folder_of_a_running_member_is_not_repaired(street: Street, stick: Path) -> None:
    bea = await street.join("Bea")
    assert await back_up(street, stick) is None
    (bea.member.folder / "secret").unlink()
    assert restore_missing(street.service, stick) == 0


async def test_a_disk_that_loses_a_key_is_reported(
    street: Street, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await (await street.phone()).sends(street.link, name="Bea")
    monkeypatch.setattr(saved, "write_file", lambda file, data: file.write_bytes(data[:-1]))
    assert "Members not backed up" in str(await back_up(street, stick))


async def test_a_host_that_has_moved_changes_nothing_more(street: Street) -> None:
    (street.service.home.directory / RETIRED_FILE).write_text("moved\n")
    with pytest.raises(ApiError, match="has moved"):
        await street.ask(api.InviteMember("Dan"))


async def test_a_restore_leaves_no_sessions_on_the_disk(
    open_peer: Any, stick: Path, tmp_path: Path
) -> None:
    async with open_peer("old", listens=False) as host:
        identity = host.keyring.identity
        site = {"address": {"domain": "ana.test"}, "host": "ana.test", "port": 443}
        records.save_terms(host.home.directory, Terms())
        save(host.home.directory / saved.SITE_FILE, json.dumps(site).encode())
        host.store.local.set_setting(CHECKED, identity.id)
        await departure.depart(host, str(stick))
    list(comeback.restore_of(identity, stick, tmp_path / "new").run())
    assert move_files(stick) == [b""]
