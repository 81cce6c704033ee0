"""The same calls go to ssb-server 16 and to Lichen, and the answers are compared."""

import json
from collections.abc import Iterator
from typing import Any

import differences
import pytest
from both_servers import Servers, both_servers
from comparison import all_calls

pytestmark = [pytest.mark.slow, pytest.mark.needs("js-programs")]

CALLS = all_calls()


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    with both_servers(tmp_path_factory.mktemp("both")) as started:
        yield started


@pytest.fixture(scope="module")
def answers(servers: Servers, request: pytest.FixtureRequest) -> dict[str, Any]:
    """Make the selected calls in the order of the tables, since tests run in any order."""
    selected = {item.name for item in request.session.items}
    by_row: dict[str, Any] = {}
    for row, call in CALLS.items():
        if f"test_answer[{row}]" in selected:
            try:
                by_row[row] = servers.answers(call)
            except AssertionError as failure:
                by_row[row] = failure
    return by_row


def result_of(answer: dict[str, Any]) -> Any:
    return answer if "error" in answer else answer.get("items", answer.get("value"))


@pytest.mark.parametrize("row", CALLS)
def test_answer(answers: dict[str, Any], row: str) -> None:
    call = CALLS[row]
    if isinstance(answers[row], AssertionError):
        raise answers[row]
    their_answer, our_answer = answers[row]
    for label, value in (
        ("asked", call.asked),
        ("ssb-server", their_answer),
        ("Lichen", our_answer),
    ):
        print(f"{label}: {json.dumps(value)}")
    if "error" in our_answer:
        assert our_answer["error"]["stack"]
        assert "Internal error" not in our_answer["error"]["message"]
    if call.ours is not None:
        assert our_answer != their_answer, "the difference is gone"
        assert call.ours(result_of(our_answer))
    elif call.error is not None:
        assert "error" in their_answer
        assert "error" in our_answer
        for member in call.error:
            assert our_answer["error"][member] == their_answer["error"][member]
    else:
        assert not {"error", "ended"} & {*their_answer, *our_answer}
        assert call.view(result_of(our_answer)) == call.view(result_of(their_answer))


def kinds_of(manifest: dict[str, Any], prefix: str = "") -> Iterator[tuple[str, str]]:
    for name, kind in manifest.items():
        if isinstance(kind, dict):
            yield from kinds_of(kind, f"{prefix}{name}.")
        else:
            yield prefix + name, "async" if kind == "sync" else kind


def test_every_method_is_compared_or_documented_as_missing(servers: Servers) -> None:
    their_methods = dict(kinds_of(servers.theirs.call("manifest")))
    our_methods = dict(kinds_of(servers.ours.call("manifest")))
    missing = differences.not_offered()
    assert {
        name for name, kind in their_methods.items() if our_methods.get(name) != kind
    } == missing
    assert their_methods.keys() - {call.name for call in CALLS.values()} - {"manifest"} == missing


def test_every_tolerated_difference_is_documented() -> None:
    documented = differences.table_under(differences.COMPARED)
    assert documented == differences.table_of_calls(), f"run: python {differences.__file__}"
