"""Anna uses the pages of the Trip on a broken line, so that her browser fills its outbox."""

from typing import Any

from outbox_browser import count_items, read_outbox, signed_in_page
from outbox_items import browser_key
from playwright.sync_api import Page, Route
from releases import segment_of
from replay import Peer, until

PROBE = """import(document.querySelector("link[href$='/reach.js']").href)
  .then((reach) => reach.probe()).then(() => null)"""
STORED = """import(document.querySelector("link[href$='/outbox_store.js']").href)
  .then((store) => store.stored()).then(() => null)"""


class OfflineBrowser:
    """Pages load, but no form and no sign of life gets through."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self._lets_one_through = False
        self._item_count = 0
        page.route("**/*", self._hinder)

    def _hinder(self, route: Route) -> None:
        request = route.request
        if self._lets_one_through and "outbox-item" in request.headers:
            assert route.fetch().headers["outbox-result"] == "done"
            self._lets_one_through = False
        if request.url.endswith("/-/poll"):
            is_lost = not self._lets_one_through
        else:
            is_lost = request.method == "POST"
        if is_lost:
            route.abort()
        else:
            route.continue_()

    def go(self, path: str) -> None:
        self.page.goto(path)
        self.page.evaluate(PROBE)

    def press(self, button: str) -> None:
        """Press a button, and wait until the outbox has stored its item."""
        self.page.get_by_role("button", name=button).first.press("Enter")
        self._item_count += 1
        until(lambda: count_items(self.page) == self._item_count)

    def lose_the_answer(self) -> None:
        """Let the peer publish the first item, without the browser learning that."""
        self._lets_one_through = True
        self.page.evaluate("dispatchEvent(new Event('online'))")
        until(lambda: count_items(self.page) and not self._lets_one_through)


def fill_outbox(anna: Peer, ids: dict[str, Any]) -> dict[str, str]:
    """Return the rows and the key of the outbox. Only its first item has reached the peer."""
    expenses = f"/market/circles/{segment_of(ids['trip'])}/expenses"
    anna.sign_in()
    with signed_in_page(anna) as page:
        browser = OfflineBrowser(page)

        def add_bill(amount: str, note: str) -> None:
            browser.go(f"{expenses}/add")
            page.fill("#amount", amount)
            page.fill("#note", note)
            browser.press("Save")

        add_bill("21 EUR", "Fuel")
        browser.lose_the_answer()
        add_bill("6 EUR", "Ice cream")

        browser.go(f"/market/expenses/{segment_of(ids['cabin'])}/edit")
        page.fill("#amount", "150")
        browser.press("Save")

        browser.go(f"/market/expenses/{segment_of(ids['food'])}?object")
        page.fill("#note", "I brought my own")
        browser.press("Object")

        browser.go(f"{expenses}/pay")
        page.fill("#amount", "8 EUR")
        page.check("[name=way][value=received]", force=True)
        page.select_option("#person", segment_of(ids["ben"]))
        browser.press("Save")

        browser.go(f"/gatherings/{segment_of(ids['supper'])}")
        browser.press("I cannot attend")

        browser.go(f"/questions/{segment_of(ids['open_choice'])}")
        browser.press("Blue")

        browser.go(f"/groups/{segment_of(ids['trip_root'])}")
        plan = {"name": "plan.txt", "mimeType": "text/plain", "buffer": b"The plan"}
        page.locator(".files-pick:not(.camera) > input").set_input_files(plan)
        page.get_by_label("Your text").fill("Written on the boat")
        browser.press("Send encrypted")
        page.evaluate(STORED)
        return {"tables": read_outbox(page), "key": browser_key(anna.http, "/")}
