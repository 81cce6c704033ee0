"""An open page whose peer does not answer keeps what is typed, and sends it when it is back."""

import os
import signal

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Page, Route, expect
from village import Person

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer

pytestmark = pytest.mark.slow


NOTE_PROGRESS = """import(document.querySelector("link[href$='/reach.js']").href)
  .then((reach) => reach.noteProgress())"""
NOTE_COUNT = """async () => {
  const result = (asked) => new Promise((done) => (asked.onsuccess = () => done(asked.result)));
  const notes = (await result(indexedDB.open("outbox"))).transaction("notes").objectStore("notes");
  return (await result(notes.getAllKeys())).filter((key) => key.startsWith("unsent")).length;
}"""
STALL_DATABASE = """async () => {
  const result = (asked) => new Promise((done) => (asked.onsuccess = () => done(asked.result)));
  const database = await result(indexedDB.open("outbox"));
  const notes = database.transaction("notes", "readwrite").objectStore("notes");
  const keepBusy = () => (notes.get("key").onsuccess = keepBusy);
  await result(notes.get("key")).then(keepBusy);
}"""
"""Makes all pages wait for the outbox's database, as a slow disk does, until this one closes."""
DOUBT = "may have arrived"
PUBLISH = "[data-gathering] .do"


def pair(page: Page, peer: WebPeer) -> str:
    """Pair a browser as the device Pocket, and return the origin of its pages."""
    status = peer.call("web.pairDevice")
    page.goto(status["origins"][0])
    page.get_by_label("Code").fill(status["pairing"]["code"])
    page.get_by_label("A name for this device").fill("Pocket")
    page.keyboard.press("Enter")
    peer.call("web.confirmDevice", page.locator("#number").inner_text())
    return str(status["origins"][0])


def keep_waiting_form(page: Page) -> None:
    """Neither a link, nor another form, nor typing drops a form on a silent line."""
    page.evaluate("() => { window.asked = []; window.confirm = (text) => !asked.push(text); }")
    page.locator("[name=title]").fill("Supper")
    page.get_by_label("Starts").fill("2099-05-17T18:00")
    silent: list[Route] = []
    page.route("**/-/poll", lambda route, _request: silent.append(route))
    page.locator(PUBLISH).click()
    page.locator(".brand").click()
    page.evaluate("document.body.appendChild(document.createElement('form')).requestSubmit()")
    assert [text.split()[-1] for text in page.evaluate("asked")] == ["anyway?", "instead?"]
    page.locator("[name=title]").fill("Late supper")
    for route in silent:
        route.continue_()
    page.unroute("**/-/poll")
    expect(page.locator(PUBLISH)).to_have_attribute("aria-busy", "true")


def lose_answer(page: Page, peer: WebPeer) -> None:
    """The next pages tell of a lost answer, and the same form is not published twice."""

    def deliver(route: Route) -> None:
        route.fetch(max_redirects=0)
        route.abort()

    strip = page.locator("[data-peer]")
    form = page.url
    count = peer.received(peer.feed)
    page.route(form, deliver, times=1)
    with page.expect_event("load"):
        strip.get_by_role("button", name="Send", exact=True).click()
    page.go_back()
    expect(strip).to_contain_text(DOUBT)
    page.evaluate("scrollTo(0, 0)")
    edge = "(element, side) => element.getBoundingClientRect()[side]"
    assert strip.evaluate(edge, "bottom") <= page.locator("main").evaluate(edge, "top")
    published = peer.received(peer.feed)
    assert published > count
    wait_until(lambda: page.evaluate(NOTE_COUNT) == 0)  # the peer has confirmed the form
    page.goto(form)
    page.locator(PUBLISH).click()
    page.wait_for_url("**/*saved=*")
    assert peer.received(peer.feed) == published
    expect(strip).not_to_contain_text(DOUBT)


def close_with_forms(page: Page, origin: str) -> None:
    """Chats lists the forms whose page was closed unasked, as on iOS, and no answered one."""
    form = f"{origin}/gatherings/new"
    rows = page.get_by_role("region", name="Outbox").get_by_role("listitem")

    def begin(tab: Page, title: str) -> None:
        tab.goto(form)
        tab.locator("[name=title]").fill(title)
        tab.get_by_label("Starts").fill("2099-05-18T08:00")

    tab = page.context.new_page()
    begin(tab, "Lunch")
    tab.route(form, lambda route: route.fulfill(status=204), times=1)  # no page follows
    with tab.expect_response(form):
        tab.locator(PUBLISH).click()
    wait_until(lambda: page.evaluate(NOTE_COUNT) == 1)
    tab.route("**/-/poll", lambda route: route.abort())
    tab.locator("[name=title]").fill("Breakfast")
    tab.locator(PUBLISH).click()
    wait_until(lambda: page.evaluate(NOTE_COUNT) == 2)
    page.evaluate("localStorage.clear()")  # a killed browser has not written it yet
    page.goto(f"{origin}/private")
    expect(rows).to_have_count(0)
    tab.close()
    expect(rows.filter(has_text="Lunch")).to_contain_text(DOUBT)
    expect(rows.filter(has_text="Breakfast")).to_contain_text("Not sent.")

    # Both pages are left before they can change the database.
    staller = page.context.new_page()
    staller.goto(f"{origin}/gatherings")
    staller.evaluate(STALL_DATABASE)
    rows.filter(has_text="Lunch").get_by_role("button", name="Discard").click()
    begin(page, "Breakfast")
    page.locator(PUBLISH).click()
    page.wait_for_url("**/*saved=*")
    staller.close()
    wait_until(lambda: page.evaluate(NOTE_COUNT) == 0)


def leave_preview(page: Page, origin: str) -> None:
    """A form that only leads to a page leaves no note when its answer is lost."""

    def lose_page(route: Route) -> None:
        if route.request.is_navigation_request() and route.request.method == "POST":
            route.fulfill(status=204)
        else:
            route.fallback()

    page.route("**", lose_page)
    for label in "Ask a question", "Preview":
        page.goto(f"{origin}/private/{segment_of(Person(1).id)}")
        page.get_by_role("button", name="More to send").click()
        with page.expect_response(lambda response: response.request.is_navigation_request()):
            page.get_by_role("button", name=label).click()
        assert not page.evaluate("/unsent /.test(Object.keys(localStorage))"), label
    page.close()


def test_a_device_holds_a_form_back_until_the_computer_answers(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    page = open_window(peer, is_let_in=False, ignore_https_errors=True).page
    page.set_viewport_size(NARROW)  # type: ignore[arg-type]
    page.clock.install()
    origin = pair(page, peer)
    page.wait_for_url(f"{origin}/welcome")
    strip = page.locator("[data-peer]")
    name = page.get_by_label("What is your name?")

    # Asleep: the connection stays open, and is silent.
    os.kill(peer.pid, signal.SIGSTOP)
    wait_until(lambda: page.clock.fast_forward(5000) or strip.inner_text())
    for _step in range(12):  # a photo that fills the line for a minute
        page.evaluate(NOTE_PROGRESS)
        page.clock.fast_forward(5000)
    expect(strip).to_have_text("No answer yet. The connection may be slow.")
    page.clock.fast_forward(31_000)
    expect(strip).to_contain_text("Your computer cannot be reached.")
    name.fill("Maren")
    name.press("Enter")
    expect(strip).to_contain_text("Not sent yet")
    strip.get_by_role("button", name="Do not send it").click()
    page.get_by_role("link", name="Public, unless").click()
    os.kill(peer.pid, signal.SIGCONT)
    expect(page.locator(".bar-state")).to_have_text("Not connected")
    expect(name).to_have_value("Maren")

    page.context.set_offline(True)
    expect(strip).to_contain_text("You are offline.")
    page.context.set_offline(False)
    expect(strip).to_have_text("Connected again.")
    assert "Your computer cannot be reached." in page.request.get(f"{origin}/-/offline").text()

    # Only a reverse proxy answers, and the page learns of it with the form.
    page.route("**/-/poll", lambda route: route.fulfill(status=502))
    name.press("Enter")
    expect(strip).to_contain_text("Not sent yet")
    audit_page(page)
    assert peer.call("social.names", {"ids": [peer.feed]}) == {}
    page.unroute("**/-/poll")
    expect(page.get_by_label("Join with a link")).to_be_visible()
    assert peer.call("social.names", {"ids": [peer.feed]}) == {peer.feed: "Maren"}

    # A page with a false clock cannot tell how it was reached.
    other = open_window(peer, is_let_in=False, ignore_https_errors=True).page
    other.context.add_cookies(page.context.cookies())  # type: ignore[arg-type]
    other.set_viewport_size(NARROW)  # type: ignore[arg-type]
    other.goto(f"{origin}/gatherings", referer=origin)
    other.goto(f"{origin}/gatherings/new")
    keep_waiting_form(other)
    lose_answer(other, peer)
    close_with_forms(other, origin)
    leave_preview(other, origin)

    # Revoked while only the browser has a message and a draft.
    page.route("**/*?part=1", lambda route: route.abort())
    page.goto(f"{origin}/private/{segment_of(peer.feed)}")
    page.get_by_label("Your text").fill("From a thief")
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("log")).to_contain_text(DOUBT)
    page.goto(f"{origin}/write")
    page.route("**/draft", lambda route: route.abort())
    page.get_by_label("Your text").fill("Only for me.")
    expect(page.get_by_text("Draft saved in this browser")).to_be_visible()
    peer.call("lichen.revokeDevice", "Pocket")
    expect(page.get_by_role("heading", name="Connect to your Lichen")).to_be_visible()
    assert page.evaluate("localStorage.length + sessionStorage.length") == 0

    page.unroute_all()
    count = peer.received(peer.feed)
    pair(page, peer)
    outbox = page.get_by_role("region", name="Outbox")
    expect(outbox).to_contain_text("before this device was connected again")
    assert peer.received(peer.feed) == count
    expect(outbox.get_by_role("button", name="Send again")).to_be_hidden()
    outbox.get_by_role("button", name="Send it anyway").click()
    wait_until(lambda: peer.received(peer.feed) == count + 1)
