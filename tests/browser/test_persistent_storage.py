"""Lichen asks for persistent storage when it stores something that the user would miss."""

from contextlib import ExitStack
from pathlib import Path

import local_sites
import pytest
from playwright.sync_api import Browser, expect

from windows import NARROW, MakeWebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

NEVER_ANSWERS = """
window.questionCount = 0;
navigator.storage.persist = () => new Promise(() => (window.questionCount += 1));
"""
LACKS_STORAGE = "delete Navigator.prototype.storage"
KEEP_PAGES = """async () => {
  const folder = document.querySelector("script[src$='/page.js']").src;
  await (await import(new URL("kept_store.js", folder))).startKeeping("somebody");
}"""


def test_only_storing_asks_and_nothing_waits_for_the_answer(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    ana = make_web_peer()
    ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
    circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    with ExitStack() as stack:
        local_sites.open_site(ana, "ana", tmp_path, stack)
        context = new_context(browser, viewport=NARROW, ignore_https_errors=True)
        page = stack.enter_context(context).new_page()
        page.add_init_script(NEVER_ANSWERS)
        local_sites.join(page, ana.call("poster.make", circle)["host_link"], ana, circle, "Bea")

        def send(text: str) -> None:
            page.get_by_label("Your text").fill(text)
            page.get_by_role("button", name="Send encrypted").click()
            expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()

        page.locator("#circle-chat a").click()
        page.locator("#later-readers").wait_for()
        page.wait_for_load_state()
        assert page.evaluate("questionCount") == 0
        send("Hello")
        expect(page.locator("#later-readers")).to_have_count(0)
        send("Anybody there?")
        assert page.evaluate("questionCount") == 1

        page.reload()
        assert page.evaluate("questionCount") == 0
        page.evaluate(KEEP_PAGES)
        page.wait_for_function("() => questionCount === 1")

        page.add_init_script(LACKS_STORAGE)
        page.reload()
        send("From an old browser")
        expect(page.locator("html")).to_have_attribute("data-scripts", "")
