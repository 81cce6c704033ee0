"""The fuzz targets of ``feed``: briefly in every test run, at length on demand.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each target gets.
"""

import os
import runpy
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

pytestmark = pytest.mark.slow


EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "200")))
FEED = runpy.run_path(str(Path(__file__).parent / "feed_targets.py"))


@st.composite
def damaged(draw: st.DrawFn) -> bytes:
    """Draw a valid text mutated in a few places, or random bytes."""
    data = draw(st.sampled_from(FEED["SEEDS"]) | st.binary(max_size=64))
    for _ in range(draw(st.integers(0, 3))):
        start = draw(st.integers(0, len(data)))
        end = draw(st.integers(start, min(len(data), start + 4)))
        data = data[:start] + draw(st.binary(max_size=4)) + data[end:]
    return data


@pytest.mark.parametrize("name", FEED["TARGETS"])
def test_any_bytes(name: str) -> None:
    target = FEED["TARGETS"][name]
    settings(max_examples=EXAMPLES, deadline=None)(given(damaged())(target))()
