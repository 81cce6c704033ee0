"""The navigation: at most seven entries beside the page, and five tabs on a phone."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api as circles
from lichen.program.web_app import WEB_APP
from lichen.system import features
from lichen.web.navigation import Tab
from lichen.web.rendering import Renderer
from lichen.words import words_for

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]
NEEDS_GIT = pytest.mark.unix("hosts git")
ALWAYS = ["/", "/private", "/circles", "/people", "/network"]


def draw(count: int, here: int = 0, writing: int | None = None) -> str:
    tabs = [
        Tab(
            "/write" if n == writing else f"/{n}",
            f"Place {n}",
            "home",
            "a.b" if n == 1 else "",
            100 * n,
            is_here=n == here,
        )
        for n in range(count)
    ]
    environment = Renderer((WEB_APP,))._environment(words_for("en"))
    text = '{% from "web/places.html" import places with context %}{{ places(tabs) }}'
    return environment.from_string(text).render(tabs=tabs)


@pytest.mark.parametrize(("count", "tabs", "behind"), [(5, 5, 0), (6, 4, 2), (12, 4, 8)])
def test_a_phone_has_five_tabs_and_the_last_opens_the_rest(
    count: int, tabs: int, behind: int
) -> None:
    beside, button, others = draw(count).partition("data-opens")
    assert beside.count("<li") - bool(button) - beside.count('<li class="wide"') == tabs
    assert others.count("<li") == behind


@pytest.mark.parametrize(("count", "behind"), [(7, 0), (8, 2), (12, 6)])
def test_a_wide_page_has_seven_entries_and_the_last_opens_the_rest(count: int, behind: int) -> None:
    beside, _, others = draw(count).partition("data-opens")
    assert beside.count("<li") - beside.count('<li class="only-narrow') == 7
    assert others.count("<li>") == behind


@pytest.mark.parametrize("writing", [1, 6])
def test_writing_is_one_of_the_five_tabs(writing: int) -> None:
    beside, _, others = draw(10, writing=writing).partition("data-opens")
    assert beside.count("<li") - beside.count('<li class="wide"') == 5
    assert '<li class="only-narrow"><a href="/write"' in beside
    assert "/write" not in others
    assert others.count("<li") == 6


def test_the_tab_that_holds_the_open_page_says_so() -> None:
    assert "others here" in draw(12, here=9)
    assert "others here" not in draw(12, here=2)
    assert len(re.findall("aria-current", draw(12, here=2))) == 1


def test_a_number_is_short() -> None:
    assert 'data-watch="a.b">99+</span>' in draw(3)


async def menu_of(site: Any, path: str = "/guide") -> list[str]:
    """Return the paths of the entries beside a wide page."""
    menu = (await site.get(path)).text.partition('<nav class="nav"')[2].partition("</nav>")[0]
    return re.findall('<li(?: class="wide")?><a href="(.*?)"', menu)


@NEEDS_GIT
def test_market_and_repositories_can_be_added_and_removed(visit: Play) -> None:
    async def switch(site: Any, path: str, visibility: str) -> int:
        return int(
            (await site.post("/settings/menu", {"place": path, "shown": visibility})).status_code
        )

    async def scene(site: Any) -> None:
        assert await menu_of(site) == ALWAYS
        assert "/market" in await menu_of(site, "/market/add")
        switches = (await site.get("/settings/public-network")).text
        assert switches.count('name="shown" value="on"') == 2
        assert [await switch(site, path, "on") for path in ("/market", "/git")] == [303, 303]
        assert await menu_of(site) == [*ALWAYS[:-1], "/market", "/git", "/network"]
        await site.call("market.add", {"side": "need", "title": "A ladder"})
        await switch(site, "/market", "off")
        assert await menu_of(site) == [*ALWAYS[:-1], "/git", "/network"]
        assert await switch(site, "/people", "off") == 404

    visit(scene)


@pytest.mark.parametrize(
    "use",
    [
        "offer",
        "offer in a circle",
        "deal",
        "account",
        *(pytest.param(kind, marks=NEEDS_GIT) for kind in ("repository", "private repository")),
    ],
)
def test_a_place_appears_once_the_owner_uses_it(visit: Play, writer: Any, use: str) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        offer = anna.write(type="market/offer", side="have", way="lend", title="Saw", expires=4e12)
        anna.write(type="git-repo", name="hers")
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        assert await menu_of(site) == ALWAYS
        circle = None
        if use == "offer in a circle":
            circle = (await circles.Create("Mill", True).call(OfflineClient(site.service))).id
        method, request = {
            "offer in a circle": ("market.add", {"title": "Saw", "way": "lend", "circle": circle}),
            "offer": ("market.add", {"side": "need", "title": "A ladder"}),
            "deal": ("market.accept", {"offer": offer}),
            "account": ("market.accounts.propose", {"people": [anna.id], "limit": "5 kg"}),
            "repository": ("git.create", {"name": "mine"}),
            "private repository": ("git.create", {"name": "mine", "recps": [site.own]}),
        }[use]
        await site.call(method, request)
        await site.receive()
        path = "/git" if method == "git.create" else "/market"
        assert await menu_of(site) == [*ALWAYS[:-1], path, "/network"]

    visit(scene)


def test_folded_places_are_tabs_and_keep_their_shortcuts(visit: Play) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome", {})
        home = ["/", "/gatherings", "/channels", "/articles", "/bookmarks"]
        for paths in (home, ["/network", "/status"]):
            for path in paths:
                page = (await site.get(path)).text
                tabs = page.partition('class="tabs sections"')[2].partition("</ul>")[0]
                assert re.findall('href="(.*?)"', tabs) == paths
                assert re.findall('href="([^"]*)" aria-current', tabs) == [path]
                assert ('data-watch="gatherings.due"' in tabs) == (paths == home)
        assert re.findall('bar-place" href="(.*?)"', page) == ["/activity", "/settings"]
        keys = dict(re.findall('<li data-key="(.)"><a href="/(.*?)"', page))
        assert keys.get("i") == ("git" if features.HOSTS_GIT else None)
        assert [keys[letter] for letter in "hapcewgmnstb"] == [
            "", "activity", "private", "circles", "people", "write", "gatherings", "market",
            "network", "settings", "status", "bookmarks",
        ]  # fmt: skip

    visit(scene)
