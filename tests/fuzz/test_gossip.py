"""The fuzz targets of ``gossip``: briefly in every test run, at length on demand.

``LICHEN_FUZZ_EXAMPLES`` says how many inputs each target gets.
"""

import json
import os
import runpy
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from sizes import sized

pytestmark = pytest.mark.slow


EXAMPLES = int(os.environ.get("LICHEN_FUZZ_EXAMPLES", sized("50", "150")))
GOSSIP = runpy.run_path(str(Path(__file__).parent / "gossip_targets.py"))
ODD_VALUES = (None, True, -1, 0.5, 1e300, 2**64 - 1, "", "\ud800", [], [[]], {}, {"id": {}})


@st.composite
def damaged(draw: st.DrawFn) -> bytes:
    """Draw a valid text mutated in a few places, or random bytes."""
    data = draw(st.sampled_from(GOSSIP["SEEDS"]) | st.binary(max_size=64))
    for _ in range(draw(st.integers(0, 3))):
        start = draw(st.integers(0, len(data)))
        end = draw(st.integers(start, min(len(data), start + 4)))
        data = data[:start] + draw(st.binary(max_size=4)) + data[end:]
    return data


@pytest.mark.parametrize("target", GOSSIP["TARGETS"], ids=lambda target: target.__name__)
@settings(max_examples=EXAMPLES, deadline=None)
@given(data=damaged())
def test_nothing_is_raised(target: Callable[[bytes], None], data: bytes) -> None:
    target(data)


def mistyped(value: object) -> Iterator[object]:
    """Yield a value with each of its parts in turn replaced by each odd value."""
    yield from (*ODD_VALUES, [value, value])
    if isinstance(value, dict):
        for name, member in value.items():
            yield from (value | {name: odd} for odd in mistyped(member))
    elif isinstance(value, list):
        for index, member in enumerate(value):
            yield from ([*value[:index], odd, *value[index + 1 :]] for odd in mistyped(member))


@pytest.mark.parametrize("target", GOSSIP["TARGETS"], ids=lambda target: target.__name__)
def test_no_wrong_type_raises(target: Callable[[bytes], None]) -> None:
    for arguments in GOSSIP["ARGUMENTS"]:
        for variant in mistyped(arguments):
            target(json.dumps(variant).encode())
