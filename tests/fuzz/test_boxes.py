"""The fuzz targets of private messages, on mutated valid inputs and on random bytes.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each target gets.
"""

import os
import runpy
from collections.abc import Callable
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

pytestmark = pytest.mark.slow


EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "200")))
BOXES = runpy.run_path(str(Path(__file__).parent / "box_targets.py"))


@st.composite
def damaged(draw: st.DrawFn) -> bytes:
    """Draw a valid input mutated in a few places, or random bytes."""
    data = draw(st.sampled_from(BOXES["SEEDS"]) | st.binary(max_size=300))
    for _ in range(draw(st.integers(0, 3))):
        start = draw(st.integers(0, len(data)))
        end = draw(st.integers(start, min(len(data), start + 4)))
        data = data[:start] + draw(st.binary(max_size=4)) + data[end:]
    return data


@pytest.mark.parametrize("target", BOXES["TARGETS"], ids=lambda target: target.__name__)
def test_nothing_is_raised(target: Callable[[bytes], None]) -> None:
    settings(max_examples=EXAMPLES, deadline=None)(given(damaged())(target))()
