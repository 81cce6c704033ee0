"""What is said if the chosen backup folder is not found."""

from pathlib import Path

import pytest

from lichen.features.recovery import backup_folder
from lichen.node.errors import ApiError
from lichen.system import shell


@pytest.mark.parametrize("name", ["stick", "blue stick"], ids=["same path", "another path"])
def test_a_second_stick_is_named_with_the_command_that_chooses_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    home, first, second = (tmp_path / folder_name for folder_name in ("home", "stick", name))
    drives = [second]
    monkeypatch.setattr(backup_folder, "find_drives", lambda: drives)
    home.mkdir()
    first.mkdir()
    marker = backup_folder.mark(str(first), home)[1]
    drawer = first.rename(tmp_path / "drawer")
    second.mkdir()
    with pytest.raises(ApiError, match="is not there"):
        backup_folder.locate(first, marker)

    backup_folder.mark(str(second), home)
    with pytest.raises(ApiError, match="another stick") as raised:
        backup_folder.locate(first, marker)
    assert raised.value.slug == "not-found"
    assert raised.value.hint.endswith(f"lichen identity backups set {shell.quote(str(second))}")

    drives.append(drawer)
    assert backup_folder.locate(first, marker) == drawer
