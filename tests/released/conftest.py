import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

sys.path += [str(Path(__file__).parent / "harness"), str(Path(__file__).parents[1] / "browser")]

from releases import RELEASES, Release
from replay import Machine


@pytest.fixture(scope="module", params=RELEASES, ids=str)
def release(request: pytest.FixtureRequest) -> Release:
    return request.param


@pytest.fixture
def machine(release: Release, tmp_path: Path) -> Iterator[Machine]:
    """Return a machine with a fresh copy of what the release wrote."""
    with Machine(tmp_path) as machine:
        machine.unpack(release)
        yield machine


@pytest.fixture(scope="module")
def shared_machine(release: Release, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    """Return the same for all tests of a file."""
    with Machine(tmp_path_factory.mktemp("released")) as machine:
        machine.unpack(release)
        yield machine
