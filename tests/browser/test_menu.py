"""The menu, rows of tabs and the map, in windows of several widths and with long labels."""

import pytest
from playwright.sync_api import Page, expect
from village import Village

from windows import NARROW, OpenWindow

pytestmark = pytest.mark.slow


FAULTS = """() => {
  const all = (selector) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility());
  const box = (element) => element.getBoundingClientRect();
  const sticksOut = (inner, outer) => box(inner).left < box(outer).left - 1 || box(inner).right > box(outer).right + 1;
  return [
    ...all(".tabs").filter((row) => box(row.lastElementChild).top !== box(row.firstElementChild).top),
    ...all(".nav a > span:not(.count)").filter((e) => e.scrollWidth > e.clientWidth || box(e).height > 30),
    ...all(".map text").filter((name) => sticksOut(name, name.closest(".map"))),
    ...all(".bar a").filter((link) => sticksOut(link, document.body)),
  ].map((element) => element.textContent);
}"""  # noqa: E501


def check_widths(page: Page) -> None:
    for current in page.locator(".tabs [aria-current]").all():
        expect(current).to_be_in_viewport(ratio=0.95)
    for width in (360, 768, 1100, 1280):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate(FAULTS) == [], (page.url, width)
    page.set_viewport_size(NARROW)


def test_labels_stay_whole_and_the_current_tab_is_in_sight(
    open_window: OpenWindow, village: Village
) -> None:
    window = open_window(village.peer, java_script_enabled=False)
    page = window.page
    page.set_viewport_size(NARROW)
    for language in ("de", "ar", "en"):
        page.route(
            "**/*",
            lambda route, _request, language=language: route.continue_(
                headers={**route.request.headers, "accept-language": language}
            ),
        )
        for path in ("/people?kind=blocked", "/git", "/network"):
            window.go(path)
            expect(page.locator("html")).to_have_attribute("lang", language)
            check_widths(page)
    menu = page.get_by_role("navigation", name="Main menu")
    expect(menu.get_by_role("link")).to_contain_text(["Home", "Chats", "Circles", "Write"])
    menu.get_by_role("button", name="More").click()
    menu.get_by_role("link", name="People").click()
    expect(page.get_by_role("heading", name="People")).to_be_visible()
