"""Backups that this user may not read, beside others that it may."""

import errno
import os
from pathlib import Path
from typing import Any

import pytest
from saved_hosts import ANA, BEA, SavedHost

from lichen.features.recovery import comeback
from lichen.node.errors import ApiError

pytestmark = pytest.mark.unix("Windows cannot host")


def deny(monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
    """Close a folder even to root. It is emptied, since ``glob`` may not use the patch."""
    scandir = os.scandir

    def refuse(path: Any) -> Any:
        if str(path) == str(folder):
            raise PermissionError(errno.EACCES, os.strerror(errno.EACCES))
        return scandir(path)

    folder.rename(folder.parents[1] / folder.name)
    folder.mkdir()
    monkeypatch.setattr(os, "scandir", refuse)


def test_an_unreadable_backup_is_not_blamed_on_the_words(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    saved = SavedHost(tmp_path)
    deny(monkeypatch, saved.place_of(saved.bea).parent)
    with pytest.raises(ApiError, match="no permission") as raised:
        comeback.add_backup(comeback.Arrival(BEA), saved.stick)
    assert raised.value.hint.endswith(f"chown -R {os.getuid()} {saved.stick}/lichen-*")


def test_somebody_elses_backup_is_listed_and_stops_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    saved = SavedHost(tmp_path)
    other = saved.stick / "lichen-2030-01-01-0000-01234567"
    other.mkdir()
    deny(monkeypatch, other)
    arrival = comeback.add_backup(comeback.Arrival(ANA), saved.stick)
    assert [candidate.path for candidate in arrival.candidates] == [arrival.backup, other]
    assert arrival.candidates[0].own_sequence == 1
    assert "Bea" in saved.restore()
