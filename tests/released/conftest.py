import sys
from pathlib import Path

import pytest

sys.path.append(str(Path(__file__).parent / "harness"))

from replay import Machine, unpack


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    """Return a machine with a fresh copy of what the release wrote."""
    return Machine(unpack("data", tmp_path))
