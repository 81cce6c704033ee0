"""Typed requests: what they accept, what they refuse, and how they become methods."""

from collections.abc import AsyncIterator

import msgspec
import pytest
from msgspec import UNSET, UnsetType

from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.methods import method_table
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import Json, Request, StreamRequest
from lichen.sdk.testing import peers


class Plant(msgspec.Struct, frozen=True, rename="camel"):
    name: str
    is_hardy: bool = False


class Sow(Request[Plant]):
    METHOD = "garden.sow"
    POSITIONAL = ("name",)
    name: str
    is_hardy: bool = True
    rows: int = 1
    note: str | UnsetType | None = UNSET
    beside: tuple[str, ...] = ()
    extra: Json = None


class Harvest(StreamRequest[Plant]):
    METHOD = "garden.harvest"
    READS = "always"
    count: int = 2


@pytest.mark.parametrize(
    ("args", "wanted"),
    [
        (["kale"], Sow("kale")),
        (["kale", {"rows": 2.0}], Sow("kale", rows=2)),
        ([{"name": 1984, "unknown": []}], Sow("1984")),
        ([{"name": "a", "isHardy": None}], Sow("a", is_hardy=False)),
        ([{"name": "a", "isHardy": 0}], Sow("a", is_hardy=False)),
        ([{"name": "a", "isHardy": 1, "rows": None}], Sow("a")),
        ([{"name": "a", "note": None}], Sow("a", note=None)),
        ([{"name": "a", "beside": ["b", 7]}], Sow("a", beside=("b", "7"))),
        ([{"name": "a", "extra": {"b": [None]}, "recps": None}], Sow("a", extra={"b": [None]})),
    ],
)
def test_loose_forms_are_accepted_and_sent_again_unchanged(args: list, wanted: Sow) -> None:
    assert Sow.parse(args) == wanted
    assert Sow.parse(wanted.to_args()) == wanted


@pytest.mark.parametrize(
    ("members", "named"),
    [
        ({}, "`name`"),
        ({"name": ["secret"]}, "`name`"),
        ({"name": True}, "`name`"),
        ({"name": "a", "isHardy": "secret"}, "`isHardy`"),
        ({"name": "a", "isHardy": 2}, "`isHardy`"),
        ({"name": "a", "rows": 1.5}, "`rows`"),
        ({"name": "a", "beside": [{}]}, "`beside[0]`"),
        ({"name": "secret", "recps": ["@somebody"]}, "recps"),
    ],
)
def test_a_wrong_member_is_named_and_not_quoted(members: dict, named: str) -> None:
    with pytest.raises(ApiError) as refused:
        Sow.parse([members])
    assert refused.value.slug == "usage"
    assert named in refused.value.message
    assert "secret" not in refused.value.message


def test_a_method_that_only_reads_ignores_recps() -> None:
    assert Harvest.parse([{"recps": ["@somebody"]}]) == Harvest()
    assert Harvest().to_args() == []


def test_handlers_answer_requests_and_json() -> None:
    async def sow(peer: Peer, request: Sow) -> Plant:
        return Plant(request.name, request.is_hardy)

    async def harvest(peer: Peer, request: Harvest) -> AsyncIterator[Plant]:
        for number in range(request.count):
            yield Plant(str(number))

    with peers(1, apps=[App("garden", "lichen.sdk", methods=method_table(sow, harvest))]) as (ana,):
        assert ana.call(Sow("kale", beside=("bean",))) == Plant("kale", is_hardy=True)
        assert ana.call("garden.sow", "kale") == {"name": "kale", "isHardy": True}
        assert ana.call(Harvest()) == [Plant("0"), Plant("1")]
        with pytest.raises(ApiError, match="`count`"):
            ana.call("garden.harvest", {"count": "all"})


def test_a_handler_must_fit_its_request() -> None:
    async def untyped(peer: Peer, request: dict) -> Plant: ...
    async def other_result(peer: Peer, request: Sow) -> str: ...

    with pytest.raises(TypeError, match="annotate the second parameter of untyped"):
        method_table(untyped)
    with pytest.raises(TypeError, match="does not return the result of Sow"):
        method_table(other_result)
