"""The navigation: everything beside the page, and on a phone never more than five tabs."""

import re

import pytest

from lichen.web.app import WEB_APP
from lichen.web.navigation import Tab
from lichen.web.rendering import Renderer
from lichen.words import words_for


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
    made = Renderer((WEB_APP,))._environment(words_for("en"))
    text = '{% from "web/places.html" import places with context %}{{ places(tabs) }}'
    return made.from_string(text).render(tabs=tabs)


@pytest.mark.parametrize(("count", "tabs", "behind"), [(5, 5, 0), (6, 4, 2), (12, 4, 8)])
def test_a_phone_has_five_tabs_and_the_last_opens_the_rest(
    count: int, tabs: int, behind: int
) -> None:
    beside, button, others = draw(count).partition("<button")
    assert beside.count("<li") - bool(button) == count
    assert beside.count('<li class="wide"') == count - tabs
    assert others.count("<li") == behind


@pytest.mark.parametrize("writing", [1, 6])
def test_writing_is_one_of_the_five_tabs(writing: int) -> None:
    beside, _, others = draw(10, writing=writing).partition("<button")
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
