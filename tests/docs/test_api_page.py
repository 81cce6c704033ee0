"""The reference of the local API describes every method, and renders types as callers see them."""

import re
from collections import Counter
from importlib import import_module
from pathlib import Path
from typing import Any, Literal

import msgspec
import pytest

from lichen.api.methods import methods_of
from lichen.api.ssb_server.methods import METHODS as SSB_METHODS
from lichen.apps import all_apps
from lichen.features.invites.service import SSB_INVITE
from lichen.feed.message import FeedId
from lichen.node.interface.app import Method
from lichen.node.interface.methods import method_table
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import Request

IMITATED = SSB_METHODS | SSB_INVITE
DOCS = Path(__file__).resolve().parents[2] / "docs"


class Seat(msgspec.Struct, rename="camel", omit_defaults=True):
    """A seat."""

    taken_by: FeedId | None = None
    """Who has it."""


class Reserve(Request[list[Seat]]):
    """Reserve ``count`` seats."""

    METHOD = "seats.reserve"
    POSITIONAL = ("row",)
    row: int
    """Counted from 1."""
    side_wanted: Literal["left", "right"] = "left"


@pytest.fixture
def api_page(monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.syspath_prepend(DOCS)
    return import_module("api_page")


def description_of(method: Method) -> str | None:
    return method.request.__doc__ if method.request else method.doc


def read(name: str) -> str:
    return (DOCS / "reference" / name).read_text("utf-8")


def test_every_method_has_a_description() -> None:
    methods = {
        name: method for name, method in methods_of(all_apps()).items() if name not in IMITATED
    }
    assert [name for name, method in methods.items() if not description_of(method)] == []


def test_every_method_of_ssb_server_is_on_its_page() -> None:
    assert IMITATED.keys() - set(re.findall(r"`([\w.]+)`", read("ssb-server.md"))) == set()


def test_no_two_headings_have_the_same_anchor() -> None:
    titles = re.findall(r"^#+ (.+)", read("api.md"), re.MULTILINE)
    anchors = Counter(re.sub(r"[^\w -]", "", title.lower()) for title in titles)
    assert [anchor for anchor, count in anchors.items() if count > 1] == []


def test_a_typed_method_has_its_members_and_result(api_page: Any) -> None:
    async def reserve(_peer: Peer, _request: Reserve) -> list[Seat]:
        return []

    types = api_page.Types()
    method = method_table(reserve)["seats.reserve"]
    section = "\n".join(api_page.method_blocks("seats.reserve", method, types))
    assert "Reserve `count` seats." in section
    assert "| `row` (positional 1) | integer | required | Counted from 1. |" in section
    assert '| `sideWanted` | `"left"` or `"right"` | `"left"` |  |' in section
    assert "Returns list of [Seat](#seat-" in section
    member = "| `takenBy` | feed id or null, may be absent | Who has it. |"
    assert member in "\n".join(types.blocks())
