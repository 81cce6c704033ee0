"""Fixtures for tests of what exists only on Windows."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).resolve().parent))

from windows_user import User


@pytest.fixture(autouse=True)
def _only_on_windows() -> None:
    """Refuse a file that is named on another system: its commands would really run."""
    assert sys.platform == "win32", "run these with: make campaign-windows"


@pytest.fixture
def user(tmp_path: Path) -> Iterator[User]:
    """Return somebody with a new data folder, whose peer ends with the test."""
    person = User(tmp_path / "Zoë Dvořák")
    yield person
    person.kill()
