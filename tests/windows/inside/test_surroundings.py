"""What Lichen learns from the system: a synchronised folder, and the time zone."""

from pathlib import Path

import pytest
from windows_user import User

from lichen.node.times.zones import local_zone


def test_a_folder_in_onedrive_gets_a_warning(user: User, tmp_path: Path) -> None:
    user.home = User(tmp_path / "OneDrive - Bäckerei" / "Documents" / "lichen").home
    user.start("--no-web")
    assert "a folder that OneDrive copies" in user.peer.stderr.readline().decode()


def test_the_time_zone_follows_the_system(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the values of the registry key are planted: a test must not change the real ones."""
    settings: dict[str, str] = {}
    monkeypatch.delenv("TZ", raising=False)
    monkeypatch.setattr("tzlocal.win32.valuestodict", lambda _key: settings)
    for chosen, name in (
        ("W. Europe Standard Time", "Europe/Berlin"),
        ("Tokyo Standard Time", "Asia/Tokyo"),
        ("No Such Time", "UTC"),
    ):
        settings["TimeZoneKeyName"] = chosen
        monkeypatch.setattr("tzlocal.win32._cache_tz_name", None)  # as in a new process
        assert local_zone().name == name
