"""A computer for each installer, and a street that it hosts."""

import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path += [str(Path(__file__).parent), str(Path(__file__).parents[1] / "browser")]

from installation import COMMANDS, Computer
from installed_street import Street


@pytest.fixture(params=COMMANDS)
def computer(request: pytest.FixtureRequest, tmp_path: Path) -> Computer:
    folder = tmp_path / "Zoë's files"
    folder.mkdir()
    return Computer(folder, request.param)


@pytest.fixture
def street(computer: Computer) -> Iterator[Street]:
    with Street(computer) as installed_street:
        yield installed_street
