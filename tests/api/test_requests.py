"""The requests of Lichen's own methods travel in the forms that released programs and peers use."""

import asyncio
from typing import Any

import pytest
from command_line import FakeClient
from msgspec import UNSET, UnsetType

from lichen.api.requests import Number, OwnRequest, Record
from lichen.node.errors import ApiError
from lichen.node.values import to_json


class Lamp(Record, frozen=True):
    lit_at: Number | None
    colour: str | UnsetType | None = UNSET


class Switch(OwnRequest[Lamp]):
    METHOD = "lichen.switch"
    POSITIONAL = ("on", "name")

    on: bool
    name: str = ""
    wait_s: float = 0
    colour: str | UnsetType | None = UNSET


def result_for(answer: Any) -> Lamp:
    client = FakeClient()
    client.answers[Switch.METHOD] = answer
    return asyncio.run(Switch(on=True).call(client))


@pytest.mark.parametrize(
    ("switch", "args"),
    [
        (Switch(on=False), [False]),
        (Switch(on=True, name="hall"), [True, "hall"]),
        (Switch(on=True, wait_s=2), [True, None, {"waitS": 2}]),
        (Switch(on=True, colour=None), [True, None, {"colour": None}]),
    ],
)
def test_positional_members_travel_bare(switch: Switch, args: list[Any]) -> None:
    assert switch.to_args() == args
    assert Switch.parse(args) == switch


def test_texts_count_as_numbers_and_unknown_members_are_ignored() -> None:
    parsed = Switch.parse([{"on": "true", "waitS": "2", "name": None, "other": 1}])
    assert parsed == Switch(on=True, wait_s=2)


@pytest.mark.parametrize("args", [[], [None], [{"on": None}], ["perhaps"]])
def test_a_missing_switch_does_not_mean_off(args: list[Any]) -> None:
    with pytest.raises(ApiError, match="`on`"):
        Switch.parse(args)


@pytest.mark.parametrize("answer", [{"litAt": 1}, {"litAt": 1.5}, {"litAt": None, "colour": None}])
def test_a_result_is_printed_as_it_came(answer: Any) -> None:
    assert repr(to_json(result_for(answer))) == repr(answer)


def test_an_unreadable_result_is_an_error_that_names_the_member() -> None:
    with pytest.raises(ApiError, match=r"lichen\.switch cannot be read.*litAt"):
        result_for({})
