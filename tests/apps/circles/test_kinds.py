"""Every decision about a kind of poll is one that mypy checks, and every code has a sentence."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import get_args

import msgspec
import pytest

from lichen.apps.circles import api, codes, content, kinds, wording
from lichen.apps.circles.kind_texts import KindTexts, texts_of
from lichen.apps.circles.kinds import NAMES, Kind, Traits
from lichen.feed.canonical import JsonValue

FOLDER = Path(kinds.__file__).parent
QUOTED = rf"""["'](?:{"|".join(NAMES)})["']"""
BY_NAME = re.compile(rf"""kind\b\S* (?:[=!]=|(?:not )?in) [(\[{{]?{QUOTED}|kind\]""")
"""A kind that is compared with a name, or is the key of a mapping."""


def unchecked_lines(source: str) -> Iterator[int]:
    """Yield where a kind is named, other than in the cases of a match that mypy checks."""
    checked: set[ast.AST] = set()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Match(subject, cases):
                if ast.unparse(cases[-1].body[0]) == f"assert_never({ast.unparse(subject)})":
                    checked.update(part for case in cases for part in ast.walk(case.pattern))
            case ast.Attribute(ast.Name("Kind") | ast.Attribute(attr="Kind")):
                if node not in checked:
                    yield node.lineno
            case ast.MatchValue(ast.Constant(value)) if value in NAMES:
                yield node.lineno


def singles_out(source: str) -> bool:
    may_name = re.search(rf"\bKind\.|case {QUOTED}", source)  # parsing all files takes too long
    return bool(BY_NAME.search(source) or (may_name and any(unchecked_lines(source))))


def test_no_code_or_template_singles_out_a_kind() -> None:
    paths = [*FOLDER.rglob("*.py"), *FOLDER.rglob("*.html")]
    assert [path for path in paths if singles_out(path.read_text("utf-8"))] == []


@pytest.mark.parametrize(
    "source",
    [
        "poll.kind is Kind.DATE",
        "labels = {kinds.Kind.DATE: 1}",
        "labels[poll.kind]",
        'form.get("kind") == "task"',
        "{% if poll.kind not in ('date', 'task') %}",
        "match kind:\n case Kind.DATE: pass\n case _: pass",
        "match kind:\n case 'date': pass",
    ],
)
def test_a_decision_that_mypy_would_miss_is_found(source: str) -> None:
    assert singles_out(source)


def test_templates_read_only_traits_that_exist() -> None:
    text = "".join(path.read_text("utf-8") for path in FOLDER.rglob("*.html"))
    assert set() < {*re.findall(r"traits\.(\w+)", text)} <= {*dir(Traits)}


def test_a_new_kind_inherits_nothing() -> None:
    assert Traits.__struct_defaults__ == KindTexts.__struct_defaults__ == ()


@pytest.mark.parametrize("kind", Kind)
def test_the_traits_of_a_kind_fit_together(kind: Kind) -> None:
    traits = kind.traits
    assert content.kind_of({"details": {"type": traits.details_type}}) is kind
    assert len(texts_of(kind).labels) == len(traits.fixed_options)
    meanings_of_numbers = [traits.has_dates, traits.has_steps, traits.has_slots]
    assert sum(meanings_of_numbers) <= (0 if traits.fixed_options else 1)
    assert traits.closer or not traits.can_pass_down  # a report quotes a close
    assert traits.can_be_replaced or not traits.can_change_options


@pytest.mark.parametrize("named", ["dot", "date", "", None, 1, ["task"], {"task": 1}])
def test_any_other_type_of_details_is_no_kind(named: JsonValue) -> None:
    assert content.kind_of({"details": {"type": named}}) is None


def test_the_codes_are_those_that_have_a_sentence() -> None:
    assert {*get_args(codes.Refusal)} == wording.CANNOT_ANSWER.keys()
    notes = (codes.CloseProblem, codes.PollNote, codes.CircleNote)
    assert {code for code_type in notes for code in get_args(code_type)} == wording._notes(
        "", 1
    ).keys()
    assert all(wording.caution(api.Note(code)) for code in get_args(codes.Caution))


def test_a_client_decodes_a_note_of_another_version() -> None:
    assert msgspec.convert({"code": "unheard-of"}, api.Note).code == "unheard-of"
