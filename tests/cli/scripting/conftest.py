"""A data folder that does not exist yet, chosen by the variable."""

from pathlib import Path

import pytest


@pytest.fixture
def home(lichen: object, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    path = tmp_path / "my own" / "data"
    monkeypatch.setenv("LICHEN_HOME", str(path))
    return path
