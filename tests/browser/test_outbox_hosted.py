"""The outboxes of two members who share a phone, while their host gets a new address."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from local_sites import SLOW_MS, join, open_site
from peers import wait_until
from playwright.sync_api import Browser, Page, expect

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

STORED = """async () => {
  const result = (asked) => new Promise((done) => (asked.onsuccess = () => done(asked.result)));
  const tables = (await result(indexedDB.open("outbox"))).transaction(["items", "notes"]);
  const items = await result(tables.objectStore("items").getAll());
  const key = await result(tables.objectStore("notes").get("key"));
  const textOf = (item) => JSON.stringify(item) + new TextDecoder().decode(item.box.data);
  return { items: items.map(textOf), keyOf: key?.owner };
}"""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def test_each_member_sends_only_their_own(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path, stack: ExitStack
) -> None:
    host = make_web_peer()
    host.publish({"type": "about", "about": host.feed, "name": "Ana"})
    old = open_site(host, "old", tmp_path, stack)
    circle = host.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    poster = host.call("poster.make", circle)["host_link"]
    context = new_context(browser, viewport=NARROW, ignore_https_errors=True)
    page = stack.enter_context(context).new_page()
    chat = f"/private/{segment_of(host.feed)}"
    page.route("**/private/key", lambda route: route.abort())  # the page brings it
    join(page, poster, host, circle, "Cy")
    join(page, f"{poster}?new", host, circle, "Bea")
    feeds = {member["name"]: member["feed"] for member in host.call("lichen.hostedMembers")}

    write_in_vain(page, old + chat, "From Bea")
    page.goto(f"{poster}?new")  # a newcomer is not asked about Bea's outbox
    page.get_by_label("Your name").fill("Dee")
    page.route("**/join/**", lambda route: route.fulfill(status=204), times=1)
    with page.expect_request(lambda request: request.method == "POST" and "/join" in request.url):
        page.get_by_role("button", name="Ask to join").click()
    page.goto(f"{old}/account")
    page.get_by_role("button", name="Continue as Cy").click()
    go_on(page, "From Bea")
    wait_until(lambda: page.evaluate(STORED)["keyOf"] == segment_of(feeds["Cy"]))
    expect(page.get_by_text("until its writer signs in")).to_be_visible()
    page.unroute_all()

    new = open_site(host, "new", tmp_path, stack)
    page.goto(new)  # the host sends nobody on before it has seen that this works
    page.goto(old + chat)
    expect(page.get_by_text("Something that Bea wrote")).to_be_visible()
    assert "From Bea" not in page.content()
    page.get_by_role("button", name="Continue as Bea").click()
    page.wait_for_url(new + chat)
    expect(page.get_by_role("article")).to_contain_text(["From Bea"])

    page.route("**/draft*", lambda route: route.abort())
    page.evaluate("() => { navigator.sendBeacon = () => false }")
    page.get_by_label("Your text").fill("Half a thought")
    wait_until(lambda: "private " in page.evaluate("Object.keys(localStorage).join()"))
    former = new
    new = open_site(host, "newer", tmp_path, stack)
    page.goto(new)
    page.unroute_all()
    page.goto(former + chat, wait_until="commit")
    page.wait_for_url(new + chat)
    expect(page.get_by_label("Your text")).to_have_value("Half a thought")

    write_in_vain(page, new + chat, "Good night")
    page.goto(f"{new}/leave")
    page.get_by_role("button", name="Sign out").click()
    go_on(page, "Good night")
    wait_until(lambda: page.evaluate(STORED)["keyOf"] is None)
    (stored_item,) = page.evaluate(STORED)["items"]
    assert "Good night" not in stored_item
    expect(page.get_by_text("until its writer signs in")).to_be_visible()

    page.get_by_role("button", name="Continue as Cy").click()
    write_in_vain(page, new + chat, "Too late")
    host.call("lichen.removeMember", {"member": "Cy"})
    expect(page.get_by_role("heading", name="no longer hosts")).to_be_visible(timeout=SLOW_MS)
    expect(page.get_by_role("region", name="Outbox")).to_contain_text("Too late")
    expect(page.get_by_role("button", name="Send again")).to_be_hidden()


def write_in_vain(page: Page, chat: str, text: str) -> None:
    page.route("**/*?part=1", lambda route: route.abort())
    page.goto(chat)
    page.get_by_label("Your text").fill(text)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("log")).to_contain_text("may have arrived")


def go_on(page: Page, waiting: str) -> None:
    expect(page.get_by_role("dialog")).to_contain_text(waiting)
    with page.expect_navigation():
        page.get_by_role("button", name="Continue anyway").click()
