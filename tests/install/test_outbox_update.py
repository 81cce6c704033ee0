"""What a phone has written while its host was off is sent once after the host's update.

The browser has the scripts and the service worker of the release, and is closed in between.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from chromium import find_windowed_browser
from installation import SOURCES, WAIT_S_MAX, Computer
from installed_street import DOMAIN, HOSTS, Street, until
from playwright.sync_api import Page, expect, sync_playwright
from ports import HOST
from public_sites import trusting

from lichen import __version__

pytestmark = [pytest.mark.campaign, pytest.mark.needs("whole-chromium")]

WITH_OUTBOX = [release for release in HOSTS if release != "0.3.0"]
WAIT_MS_MAX = WAIT_S_MAX * 1000
WORKER = "navigator.serviceWorker.getRegistration().then((found) => found?.active?.scriptURL)"
NEWEST_WORKER = """navigator.serviceWorker.getRegistration()
  .then((found) => (found.waiting ?? found.active).scriptURL)"""
HAS_OFFLINE_PAGE = "caches.match('/-/offline').then(Boolean)"
WAITING = """async () => {
  const result = (asked) => new Promise((done) => (asked.onsuccess = () => done(asked.result)));
  const database = await result(indexedDB.open("outbox"));
  return result(database.transaction("items").objectStore("items").count());
}"""


@contextmanager
def open_browser(folder: Path) -> Iterator[Page]:
    """Open a browser that keeps its profile in the folder, and trusts the site's certificate."""
    flags = [
        f"--host-resolver-rules=MAP {DOMAIN} {HOST}, MAP * ~NOTFOUND",
        "--disable-background-networking",
        trusting(folder / f"{DOMAIN}.pem"),
    ]
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch_persistent_context(
            folder / "profile", executable_path=find_windowed_browser(), args=flags, locale="en-GB"
        ) as context,
    ):
        context.set_default_timeout(WAIT_MS_MAX)
        yield context.new_page()


@pytest.mark.parametrize("release", WITH_OUTBOX)
@pytest.mark.parametrize("computer", ["uv"], indirect=True)
def test_waiting_messages_are_sent_once(computer: Computer, street: Street, release: str) -> None:
    texts = ["First, while the host was off", "Second, while the host was off"]
    computer.tool("install", HOSTS[release])
    with computer.peer("--no-pubs"):
        street.found()
        cy = street.join("Cy")

    with open_browser(computer.folder) as bea:
        with street.start(release):
            bea.goto(street.poster)
            bea.get_by_label("Your name").fill("Bea")
            bea.get_by_role("button", name="Ask to join").click()
            street.admit("Bea")
            bea.get_by_role("link", name="Chats").first.wait_for()
            chat = str(cy.base_url.join(cy.find_chat()))
            bea.goto(chat)
            until(lambda: bea.evaluate(HAS_OFFLINE_PAGE))
            old_worker = until(lambda: bea.evaluate(WORKER))
        for count, text in enumerate(texts, 1):
            bea.get_by_label("Your text").fill(text)
            bea.get_by_role("button", name="Send encrypted").click()
            until(lambda count=count: bea.evaluate(WAITING) == count)

    computer.update(SOURCES["wheel"] + "[hosting]")
    with street.start(__version__):
        with open_browser(computer.folder) as bea:
            bea.goto(chat)
            until(lambda: bea.evaluate(WAITING) == 0)
            until(lambda: bea.evaluate(NEWEST_WORKER) != old_worker)
        # Chromium may keep the new worker waiting. A reload then hangs, but only under Playwright.
        with open_browser(computer.folder) as bea:
            bea.goto(chat)
            until(lambda: bea.evaluate(WORKER) != old_worker)
            sent = bea.get_by_role("article").filter(has_text="while the host was off")
            expect(sent).to_contain_text(texts, timeout=WAIT_MS_MAX)
            expect(sent).to_have_count(len(texts))
        cy.wait_for(texts[-1])
