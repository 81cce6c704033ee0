"""Several apps in one peer: no name twice, and the failing work of one stops nothing."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any

import pytest

from lichen.api.methods import methods_of
from lichen.apps import all_apps
from lichen.features import load_features
from lichen.node.errors import ApiError
from lichen.node.interface.app import App, Call, Item, Kind, NavItem, answer
from lichen.node.interface.page import Answer, Moved, Page, Watch
from lichen.node.interface.page import Visit as Asked
from lichen.node.runtime.apps import check_names, run_app_work
from lichen.program.web_app import TAKEN, WEB_APP
from lichen.words import N_

Visit = Callable[[Callable[[Any], Awaitable[None]]], None]


class Table:
    """A view of one table."""

    version = 1

    def __init__(self, name: str, table: str) -> None:
        self.name = name
        self.schema = f"create table if not exists {table}(a INTEGER) STRICT;"

    def fold(self, db: Any, rows: Any) -> None:
        """Keep nothing."""


async def ask(call: Call) -> Item:
    return None


async def show(visit: Asked) -> Answer:
    return Moved("/")


@pytest.mark.parametrize(
    ("brought", "told"),
    [
        ({"methods": {"social.thread": answer(ask)}}, "social and new.* method: social.thread"),
        ({"methods": {"publish": answer(ask)}}, "lichen and new.* method: publish"),
        ({"methods": {"publish.it": answer(ask)}}, "lichen and new.* method: publish"),
        ({"methods": {"web.open": answer(ask)}}, "lichen and new.* method: web.open"),
        ({"pages": (Page("/people/{who}", show),)}, r"social and new.* page: GET /people/\{\}"),
        ({"pages": (Page("/live", show),)}, "lichen and new.* page: GET /live"),
        ({"pages": (Page("/status", show),)}, "web and new.* page: GET /status"),
        ({"views": (Table("abouts", "new"),)}, "lichen and new.* view: abouts"),
        ({"views": (Table("new", "social_votes"),)}, "social and new.* table: social_votes"),
        ({"watches": (Watch("web.state", show),)}, "web and new.* watch: web.state"),
        ({"places": (NavItem("/", N_("Home"), "home"),)}, "social and new.* navigation: /"),
        ({"kinds": (Kind("post", N_("Post"), str),)}, "social and new.* message: post"),
    ],
)
def test_a_name_that_is_taken_names_both(brought: dict[str, Any], told: str) -> None:
    check_names([WEB_APP, *all_apps()], methods_of(()), load_features(), TAKEN)
    with pytest.raises(ApiError, match=f"The apps {told}$"):
        check_names(
            [WEB_APP, *all_apps(), App("new", "new", **brought)],
            methods_of(()),
            load_features(),
            TAKEN,
        )


def test_work_that_fails_stops_nothing(visit: Visit, capsys: pytest.CaptureFixture[str]) -> None:
    seen = []
    is_broken = asyncio.Event()

    @asynccontextmanager
    async def breaks(_service: Any) -> AsyncIterator[None]:
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(fail())
                yield
        finally:
            is_broken.set()

    async def fail() -> None:
        raise ValueError("out of paper")

    @asynccontextmanager
    async def works(_service: Any) -> AsyncIterator[None]:
        seen.append("begun")
        yield
        seen.append("ended")

    async def scene(site: Any) -> None:
        site.service.apps = (App("a", "a", work=breaks), App("b", "b", work=works))
        async with run_app_work(site.service):
            await is_broken.wait()
            assert seen == ["begun"]
        assert seen == ["begun", "ended"]
        output = capsys.readouterr().out
        assert "task-failed" in output
        assert "in fail" in output
        assert "ValueError" in output
        assert "out of paper" not in output, "the text of an exception may quote a private message"

    visit(scene)
