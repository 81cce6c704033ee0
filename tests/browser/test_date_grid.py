"""No mark of a date poll vanishes, however taps, the script and live updates follow each other."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from playwright.sync_api import Page, Route, expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, Window

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


# Like a tap in Safari, this leaves the focus where it is.
TAP_YES = """(indexes) => {
  for (const index of indexes) document.querySelector(`[name=date-${index}][value=yes]`).click();
}"""
CHECKED = "() => [...document.querySelectorAll('.grid-own :checked')].map((radio) => radio.value)"
OUTBOX_EMPTIED = """async () => {
  const { src } = document.querySelector("script[src*='/grid.js']");
  const { watch } = await import(new URL("../outbox_store.js", src));
  await new Promise((resolve) => watch((items) => items.length === 0 && resolve()));
}"""


class Picnic:
    """A date poll that the owner has not answered."""

    def __init__(self, window: Window) -> None:
        self.window = window
        self.page: Page = window.page
        self.peer = window.peer
        dates = [f"2099-05-1{day}" for day in range(3)]
        question = {"kind": "date", "title": "Picnic", "options": dates, "to": [self.peer.feed]}
        self.id = self.peer.call("polls.ask", question)["id"]
        self.path = f"/questions/{segment_of(self.id)}"

    @contextmanager
    def holding(self, pattern: str) -> Iterator[None]:
        """Keep the responses to some requests from the page until the block ends."""
        held: list[Route] = []
        # Playwright takes no built-in method as a handler.
        self.page.route(pattern, lambda route: held.append(route))  # noqa: PLW0108
        yield
        for route in held:
            route.continue_()
        self.page.unroute(pattern)

    def expect_saved(self, choices: list[int]) -> None:
        marks = ["yes" if index in choices else "no" for index in range(3)]
        counts = [str(marks[index].count("yes")) for index in range(3)]
        expect(self.page.locator("#grid thead td b")).to_have_text(counts)
        assert self.page.evaluate(CHECKED) == marks
        (answer,) = self.peer.call("polls.get", {"id": self.id})["answers"]
        assert answer["choices"] == choices


class Update:
    """A live update whose response is held, with the table as it was when the page asked."""

    def __init__(self, picnic: Picnic) -> None:
        self._page = picnic.page
        self.pattern = f"**{picnic.path}"
        self._routes: list[Route] = []
        # Playwright takes no built-in method as a handler.
        self._page.route(self.pattern, lambda route: self._routes.append(route))  # noqa: PLW0108
        with self._page.expect_request(self.pattern):
            picnic.peer.call("polls.ask", {"kind": "proposal", "title": "Bins?"})
        self._body = self._page.request.get(picnic.peer.origin + picnic.path).text()

    def deliver(self) -> None:
        """Send the response, changed as if somebody else had answered. Later updates stay held."""
        body = self._body.replace("Can come", "Can come now")
        self._routes.pop().fulfill(body=body, content_type="text/html")

    def arrive(self) -> None:
        """Deliver the response, and wait until the page shows it."""
        self.deliver()
        expect(self._page.locator("#grid thead")).to_contain_text("Can come now")

    def resume(self) -> None:
        """Let later updates through."""
        self._page.unroute(self.pattern)


@pytest.fixture
def picnic(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> Picnic:
    return Picnic(open_window(make_web_peer(), viewport=NARROW, has_touch=True))


@pytest.mark.parametrize("early", [[], [2], [2, 1]])
def test_quick_taps_of_a_first_answer_are_saved_also_before_the_script(
    picnic: Picnic, early: list[int]
) -> None:
    page = picnic.page
    with picnic.holding("**/grid.js*"):
        page.goto(picnic.peer.origin + picnic.path, wait_until="commit")
        page.locator("#grid-notes").wait_for(state="attached")
        page.evaluate(TAP_YES, early)
    page.wait_for_load_state()
    page.evaluate(TAP_YES, [index for index in (2, 1) if index not in early])
    picnic.expect_saved([1, 2])


def test_an_update_leaves_the_mark_of_a_tap_that_is_on_its_way(picnic: Picnic) -> None:
    page = picnic.page
    picnic.window.go(picnic.path)
    update = Update(picnic)
    with picnic.holding("**/card?*"):
        page.evaluate(TAP_YES, [2])
        update.arrive()
        assert page.evaluate(CHECKED) == ["no", "no", "yes"]
        page.evaluate(TAP_YES, [1])
    update.resume()
    picnic.expect_saved([1, 2])


def test_an_update_from_before_a_saved_tap_leaves_its_mark(picnic: Picnic) -> None:
    page = picnic.page
    picnic.window.go(picnic.path)
    update = Update(picnic)
    page.evaluate(TAP_YES, [2])
    expect(page.locator("#grid")).to_contain_text(re.compile("Saved: .*12"))
    page.evaluate(OUTBOX_EMPTIED)
    # The page asks for the next update only when it has dealt with this one.
    with page.expect_request(update.pattern):
        update.deliver()
    assert page.evaluate(CHECKED) == ["no", "no", "yes"]
    page.evaluate(TAP_YES, [1])
    update.resume()
    picnic.expect_saved([1, 2])


def test_an_update_under_the_finger_does_not_swallow_the_tap(picnic: Picnic) -> None:
    page = picnic.page
    picnic.window.go(picnic.path)
    update = Update(picnic)
    box = page.get_by_role("radio", name="Yes").nth(1).bounding_box()
    assert box
    finger = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
    screen = page.context.new_cdp_session(page)
    screen.send("Input.dispatchTouchEvent", {"type": "touchStart", "touchPoints": [finger]})
    update.arrive()
    screen.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})
    update.resume()
    picnic.expect_saved([1])
