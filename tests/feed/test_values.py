"""JSON objects are found in any layout, and become lines."""

import json
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from lichen.feed.lines import LINE_BYTES_MAX
from lichen.feed.values import ValueCutter, cut_values, is_one_a_line

TEXTS = st.text('a{}[]",\\\n é', max_size=6)
VALUES = TEXTS | st.none() | st.lists(TEXTS, max_size=2) | st.dictionaries(TEXTS, TEXTS, max_size=2)
OBJECTS = st.lists(st.dictionaries(TEXTS, VALUES, max_size=2), min_size=1, max_size=3)
MESSAGES: list[dict[str, Any]] = [
    {"key": f"%{number}", "value": {"text": "a } b", "list": [{"x": number}]}}
    for number in range(4)
]
PRINTED = "".join(f"{json.dumps(message, indent=2)}\n\n" for message in MESSAGES)


@settings(deadline=None)
@given(
    OBJECTS,
    st.sampled_from([None, 0, 1, 2, "\t"]),
    st.sampled_from(["list", "", "\n", "\n\n", ",\n"]),
    st.integers(1, 40),
    st.sampled_from(["\n", "\r\n"]),
)
def test_objects_are_found_in_any_layout_and_any_pieces(
    objects: list[Any], indent: int | str | None, between: str, size: int, line_end: str
) -> None:
    if between == "list":
        text = json.dumps(objects, indent=indent, ensure_ascii=False)
    else:
        text = between.join(json.dumps(json_object, indent=indent) for json_object in objects)
    data = text.replace("\n", line_end).encode()
    whole = cut_values(data)
    assert [json.loads(line) for line in whole.lines] == objects
    assert not any(b"\n" in line for line in whole.lines)
    cutter = ValueCutter()
    cuts = [cutter.cut(data[start : start + size]) for start in range(0, len(data), size)]
    cuts.append(cutter.cut(b"", is_last=True))
    assert [line for cut in cuts for line in cut.lines] == list(whole.lines)
    assert [number for cut in cuts for number in cut.numbers] == list(whole.numbers)


def test_each_object_has_the_line_in_which_it_begins() -> None:
    lines = PRINTED.split("\n")
    numbers = cut_values(PRINTED.encode()).numbers
    assert [lines[number - 1] for number in numbers] == ["{"] * len(MESSAGES)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("", True),
        ('{"a":1}\n{"a":2}\n', True),
        ('\n\n{"a":"{"}\n', True),
        ("no JSON at all\n{", True),
        ("{\n", False),
        ('{"a":\n1}', False),
        ('[{"a":1}]', False),
        ('{"a":1}\r{"a":2}\r', False),
        ('{"a":1},\n{"a":2}', False),
        ("  [\n", False),
    ],
)
def test_lines_are_known_by_the_first(text: str, expected: bool) -> None:
    assert is_one_a_line(text.encode()) is expected


def test_an_object_that_was_cut_off_takes_only_itself() -> None:
    cut = cut_values((PRINTED[:50] + "\n" + PRINTED).encode())
    assert [json.loads(line) for line in cut.lines[1:]] == MESSAGES
    assert cut.numbers[0] == 1


def test_what_stands_between_objects_is_not_ignored() -> None:
    cut = cut_values(b'{\n"a":1}\nnonsense\n"text {"\n{"a":2}}\n')
    assert cut.lines == [b'{"a":1}', b'nonsense "text {"', b'{"a":2}', b"}"]
    assert cut.numbers == [1, 3, 5, 5]


def test_no_more_is_kept_than_the_longest_line() -> None:
    cutter = ValueCutter()
    piece = b'"' + b"x" * 100_000 + b'",'
    lengths = [len(line) for _ in range(50) for line in cutter.cut(b'{"a":[' + piece).lines]
    assert lengths, "it is refused long before the end"
    assert max(lengths) == LINE_BYTES_MAX + 1
    assert len(cutter._rest) <= LINE_BYTES_MAX
    cut = cutter.cut(b'\n{"b":1}\n', is_last=True)
    assert cut.lines == [b'{"b":1}']
