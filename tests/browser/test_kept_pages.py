"""The pages that a member's phone keeps: their use while the host is off, and their deletion."""

import os
import re
import signal
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from audit import audit_page
from local_sites import join
from peers import wait_until
from playwright.sync_api import Browser, Response, expect
from ports import reserve_port
from public_sites import own_address, trusting
from whole_browser import launch_whole

from lichen.apps.market.paths import expenses_path
from windows import FLAGS, NARROW, MakeWebPeer, WebPeer, new_context

pytestmark = [
    pytest.mark.slow,
    pytest.mark.unix("Windows cannot host"),
    pytest.mark.needs("whole-chromium"),
]

SECRET = "The spare key is under the blue pot."
DAY_MS = 86_400_000
SILENCE_S = 7
"""Between the worker's wait for a page that is kept (5 s) and for one that is not (14 s)."""
KEPT_TEXT = """async () => {
  let text = "";
  for (const name of await caches.keys()) {
    const cache = await caches.open(name);
    for (const key of await cache.keys()) {
      if (/^\\/(static|-)\\//.test(new URL(key.url).pathname)) continue;
      text += (await (await cache.match(key))?.text()) ?? "";
    }
  }
  return text;
}"""
AGE = """async (by_ms) => {
  const cache = await caches.open((await caches.keys()).find((name) => name.startsWith("kept ")));
  const index = await (await cache.match("/-/kept")).json();
  for (const page of Object.values(index.pages)) page.at -= by_ms;
  await cache.put("/-/kept", new Response(JSON.stringify(index)));
}"""
RENEW = """async () => {
  const script = document.querySelector("script[src$='/page.js']");
  return (await import(new URL("kept_renewal.js", script.src))).renewKept();
}"""


class Lane:
    """Ana's circle with a message and a question, and the phone of Bea, whom she hosts."""

    def __init__(self, ana: WebPeer, browser: Browser, folder: Path, stack: ExitStack) -> None:
        self.ana = ana
        address = own_address(folder, "ana.localhost", stack.enter_context(reserve_port()))
        self.origin = f"https://{address.domain}"
        flags = [*FLAGS, "--no-sandbox", trusting(Path(address.certificate))]
        whole = launch_whole(browser, flags)
        self.page = new_context(stack.enter_context(whole), viewport=NARROW).new_page()
        self.errors: list[object] = []
        self.page.on("pageerror", lambda error: self.errors.append(error.stack))
        ana.publish({"type": "about", "about": ana.feed, "name": "Ana"})
        fields = {"domain": address.domain, "certificate": address.certificate}
        ana.call("lichen.startHosting", {"address": fields})
        self.circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
        self.poster = ana.call("poster.make", self.circle)["host_link"]
        join(self.page, self.poster, ana, self.circle, "Bea")
        self.write(SECRET)
        question = {"kind": "choice", "title": "Gate", "options": ["Red", "Blue"]}
        self.poll = ana.call("polls.ask", {**question, "circle": self.circle})["id"]
        expect(self.page.locator(".poll-card")).to_be_visible()

    def write(self, text: str) -> None:
        self.ana.call("groups.write", {"group": "Mill Lane", "text": text})

    def go(self, path: str) -> None:
        self.page.goto(self.origin + path)

    def tab(self, name: str) -> None:
        self.page.get_by_role("navigation").get_by_role("link", name=name).first.click()

    def keep(self) -> None:
        self.go("/settings/this-device")
        self.page.get_by_role("button", name="Keep pages on this device").click()
        expect(self.page.get_by_text("Pages are kept on this device.", exact=True)).to_be_visible()
        assert SECRET in self.kept_text()

    def kept_text(self) -> str:
        return str(self.page.evaluate(KEPT_TEXT))

    def renew(self) -> dict[str, int]:
        """Renew the kept pages, and return the bytes of each response by its path."""
        answers: list[Response] = []

        def note(response: Response) -> None:
            if "kept-version" in response.request.headers or response.url.endswith("/-/kept"):
                answers.append(response)

        self.page.on("response", note)
        assert self.page.evaluate(RENEW)
        self.page.remove_listener("response", note)
        return {
            response.url.removeprefix(self.origin): int(response.headers.get("content-length", 0))
            for response in answers
        }

    def sees(self, *texts: str) -> None:
        for text in texts:
            expect(self.page.get_by_role("main")).to_contain_text(text, use_inner_text=True)


@pytest.fixture
def lane(browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path) -> Iterator[Lane]:
    with ExitStack() as stack:
        lane = Lane(make_web_peer(), browser, tmp_path, stack)
        stack.callback(lane.ana.kill)
        yield lane
        assert lane.errors == []


def test_a_member_reads_and_writes_while_the_host_is_off(lane: Lane) -> None:
    page = lane.page
    lane.go("/settings/this-device")
    lane.sees("No pages are kept on this device.")
    assert not page.evaluate(RENEW)
    assert lane.kept_text() == ""
    lane.keep()
    audit_page(page)
    page.set_viewport_size(NARROW)  # type: ignore[arg-type]
    loads_only_changes(lane)

    lane.ana.kill()
    page.context.new_cdp_session(page).send("Network.clearBrowserCache")
    lane.go("/")
    expect(page.locator("#kept b")).to_have_text(re.compile(r"As of \d\d?:\d\d$"))
    expect(page.locator("[data-peer]")).to_contain_text("Ana's computer cannot be reached.")
    page.get_by_role("button", name="Blue").press("Enter")
    lane.sees("Not sent yet")
    audit_page(page)
    page.set_viewport_size(NARROW)  # type: ignore[arg-type]
    # By keyboard, since a card that has just moved ignores taps.
    page.get_by_role("link", name="Gate").first.press("Enter")
    expect(page.get_by_role("heading", level=1)).to_contain_text("Gate")
    lane.tab("People")
    lane.sees("As of", "Ana", "Bea")
    page.evaluate(AGE, DAY_MS)
    for _time in range(2):  # the same words twice are two messages
        lane.go("/private")
        page.locator(".chat-item", has_text="Mill Lane").click()
        lane.sees(SECRET, "Bins go out tonight.")
        page.get_by_role("textbox").fill("Thanks!")
        page.keyboard.press("Control+Enter")
        expect(page.locator("[data-outbox] .chat-line").last).to_contain_text("Not sent yet")
    expect(page.locator("#kept b")).to_have_text(re.compile(r"As of \w+,? \d+ \w+.* \d\d?:\d\d$"))

    lane.ana.start()
    expect(page.locator("#kept")).to_have_count(0)
    expect(page.locator("#chat-lines article", has_text="Thanks!")).to_have_count(2)
    expect(page.locator("[data-outbox] .chat-line")).to_have_count(0)
    wait_until(lambda: lane.ana.call("polls.get", {"id": lane.poll})["answers"])
    (answer,) = lane.ana.call("polls.get", {"id": lane.poll})["answers"]
    assert answer["choices"] == [1]
    wait_until(lambda: page.evaluate(RENEW) and "Thanks!" in lane.kept_text())
    expires_and_is_turned_off(lane)


def loads_only_changes(lane: Lane) -> None:
    wait_until(lambda: [*lane.renew()] == ["/-/kept"])
    lane.write("Bins go out tonight.")
    expect(lane.page.locator("nav a[href='/private'] .count").first).to_be_visible()
    sizes: dict[str, int] = {}

    def has_message() -> bool:
        sizes.update({path: size for path, size in lane.renew().items() if size})
        return "Bins go out tonight." in lane.kept_text()

    wait_until(has_message)
    assert not [path for path in sizes if path.startswith("/questions") or "/people" in path]
    assert [path for path in sizes if path.startswith("/groups/")]


def expires_and_is_turned_off(lane: Lane) -> None:
    page = lane.page
    lane.ana.kill()
    lane.go("/")
    page.evaluate(AGE, 13 * DAY_MS)
    lane.tab("Chats")
    lane.sees("As of", "Mill Lane")
    page.locator("#kept").get_by_role("link", name="Details").click()
    lane.sees("Waiting for a connection", "Pages are kept on this device.")
    page.evaluate(AGE, DAY_MS + 60_000)
    page.get_by_role("link", name="Read them").click()
    lane.sees("The pages are saved as soon as")
    assert lane.kept_text() == ""

    lane.ana.start()
    lane.sees("Gate")
    wait_until(lambda: SECRET in lane.kept_text())
    lane.ana.kill()
    lane.go("/settings/this-device")
    page.get_by_role("button", name="Stop and delete them").click()
    lane.sees("No pages are kept on this device.")
    assert lane.kept_text() == ""


def test_a_page_that_is_kept_only_without_its_query_gets_the_long_wait(lane: Lane) -> None:
    lane.keep()
    os.kill(lane.ana.pid, signal.SIGSTOP)
    waking = threading.Timer(SILENCE_S, os.kill, (lane.ana.pid, signal.SIGCONT))
    waking.start()
    try:
        response = lane.page.goto(f"{lane.origin}/?from=bookmark")
    finally:
        waking.join()
    assert response
    assert response.from_service_worker
    assert response.ok  # the offline page has the status 503
    lane.sees("Gate")


def test_kept_pages_go_with_their_reader(lane: Lane) -> None:
    page = lane.page
    ana = lane.ana

    # A shared tablet: Cy joins on it, and has agreed to nothing.
    lane.keep()
    join(page, f"{lane.poster}?new", ana, lane.circle, "Cy")
    lane.go("/settings/this-device")
    lane.sees("No pages are kept on this device.")
    assert lane.kept_text() == ""

    # The steward removes Cy.
    lane.keep()
    (cy,) = (member for member in ana.call("lichen.hostedMembers") if member["name"] == "Cy")
    ana.call("circles.remove", {"circle": lane.circle, "people": [cy["feed"]]})
    wait_until(lambda: page.evaluate(RENEW) and SECRET not in lane.kept_text())
    assert "Gate" not in lane.kept_text()

    # The host stops hosting Cy, who still has an empty Home and list of chats.
    assert lane.kept_text()
    ana.call("lichen.removeMember", {"member": cy["feed"]})
    expect(page.get_by_role("button", name="Continue as Bea")).to_be_visible()
    assert lane.kept_text() == ""

    # Bea signs out, and the page after that never gets its script.
    page.get_by_role("button", name="Continue as Bea").click()
    expect(page.locator(".poll-card")).to_be_visible()
    lane.keep()
    page.context.route(
        "**/signed_out.js", lambda route: route.fulfill(content_type="text/javascript")
    )
    lane.go("/leave")
    page.get_by_role("button", name="Sign out").click()
    page.wait_for_url("**/sign-in")
    wait_until(lambda: lane.kept_text() == "")


def test_a_member_sees_the_expenses_and_adds_a_bill_while_the_host_is_off(lane: Lane) -> None:
    page = lane.page
    circle = {"circle": lane.circle}
    lane.ana.call("market.expenses.create", circle | {"amount": "90 EUR", "note": "Paint"})
    lane.go(expenses_path(lane.circle))
    lane.sees("You owe Ana 45.00 EUR")
    lane.keep()
    lane.ana.kill()
    page.context.new_cdp_session(page).send("Network.clearBrowserCache")
    lane.go(expenses_path(lane.circle))
    lane.sees("As of", "You owe Ana 45.00 EUR")
    page.get_by_role("link", name="Add a bill").click()
    page.get_by_label("Amount", exact=True).fill("30")
    page.get_by_label("What for").fill("Brushes")
    expect(page.locator("[data-share]")).to_have_text(["15.00", "15.00"])
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("region", name="Outbox")).to_contain_text("Brushes: 30.00 EUR")

    lane.ana.start()
    wait_until(lambda: len(lane.ana.call("market.expenses.list", circle)) == 2)
    page.wait_for_url(f"**{expenses_path(lane.circle)}")
    lane.sees("You owe Ana 30.00 EUR")
