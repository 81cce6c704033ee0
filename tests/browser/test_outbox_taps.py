"""A tap on a bad line never vanishes without a sign, and the outbox lists only what matters."""

import re

import pytest
from loading import at_once
from playwright.sync_api import Locator, Page, Route, expect
from village import Person

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


PROBE = """async () => {
  const { probe } = await import(document.querySelector("link[href$='/reach.js']").href);
  await probe();
}"""
STORED = """import(document.querySelector("link[href$='/outbox_store.js']").href)
  .then((store) => store.stored())"""
SIGN_OF_LIFE = "**/-/poll"


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    return make_web_peer()


def ask(peer: WebPeer, title: str, **details: object) -> str:
    question = {"kind": "choice", "options": ["Red", "Blue"], "to": [peer.feed]}
    return str(peer.call("polls.ask", {**question, "title": title, **details})["id"])


def outbox_of(page: Page) -> Locator:
    return page.get_by_role("region", name="Outbox")


def go_away(page: Page) -> None:
    """Make a page find that its peer cannot be reached."""
    page.route(SIGN_OF_LIFE, lambda route: route.abort())
    page.evaluate(PROBE)


def wait_until_stored(page: Page) -> None:
    page.evaluate(STORED)


def come_back(page: Page) -> None:
    page.unroute_all()
    page.evaluate("dispatchEvent(new Event('online'))")


@pytest.mark.parametrize("arrives", [False, True], ids=["lost", "arrives"])
@pytest.mark.parametrize("script", ["loading", "failed"])
def test_a_tap_without_the_scripts_is_counted_or_reported(
    peer: WebPeer, open_window: OpenWindow, script: str, *, arrives: bool
) -> None:
    key = ask(peer, "Door")
    path = f"/questions/{segment_of(key)}"
    window = open_window(peer, is_fresh=True)
    page = window.page
    is_tapped = False

    def hinder(route: Route) -> None:
        if is_tapped:
            route.continue_()
        elif script == "failed":
            route.abort("connectionreset")

    page.route("**/outbox_store.js", hinder)
    page.goto(peer.origin + path, wait_until="load" if script == "failed" else "commit")
    button = page.locator(".poll-card").get_by_role("button", name="Red")
    button.wait_for()
    expect(page.locator("#script-failed")).to_be_attached()  # the end of the page
    is_tapped = True
    if not arrives:
        page.route(f"**{path}", lambda route: route.abort("connectionreset"), times=1)
    with page.expect_event("load"):
        at_once(button.press, "Enter")
    window.go("/")
    assert len(peer.call("polls.get", key)["answers"]) == arrives
    if arrives:
        page.wait_for_function("() => !/unsent /.test(Object.keys(localStorage))")
        expect(outbox_of(page)).to_be_hidden()
    else:
        expect(page.locator("[data-peer]")).to_contain_text("Check before you send it again.")
        expect(outbox_of(page)).to_contain_text("Not confirmed.")
        expect(outbox_of(page).get_by_role("link")).to_have_attribute("href", peer.origin + path)


def test_a_tap_waits_and_is_sent_while_an_upload_holds_the_outbox(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    key = ask(peer, "Gate")
    window = open_window(peer, is_fresh=True)
    page = window.page
    stalled: list[Route] = []
    page.route("**/files", lambda route, _request: stalled.append(route))
    window.go(f"/private/{segment_of(Person(1).id)}")
    page.locator(".files-pick:not(.camera) > input").set_input_files(
        {"name": "plan.txt", "mimeType": "text/plain", "buffer": b"The plan"}
    )
    page.get_by_label("Your text").fill("Here it is")
    page.get_by_label("Your text").press("Enter")
    expect(page.get_by_role("log")).to_contain_text("Keep Lichen open")
    wait_until_stored(page)
    with page.expect_request("**/files"):
        window.go(f"/questions/{segment_of(key)}")

    page.route(SIGN_OF_LIFE, lambda route: route.abort("connectionreset"))
    card = page.locator(".poll-card")
    card.get_by_role("button", name="Red").click()
    expect(card).to_contain_text("Not sent yet")
    page.unroute(SIGN_OF_LIFE)
    expect(card.locator("[aria-pressed=true]")).to_contain_text("Red")


def test_a_refused_tap_stays_off_other_pages(peer: WebPeer, open_window: OpenWindow) -> None:
    key = ask(peer, "Fence")
    fete = peer.call("gatherings.create", {"title": "Fete", "start": "2099-01-20 12:00"})["id"]
    other = peer.call("gatherings.create", {"title": "Walk", "start": "2099-03-01 12:00"})["id"]
    window = open_window(peer, is_fresh=True, viewport=NARROW)
    page = window.page
    rows = outbox_of(page).get_by_role("listitem")
    window.go(f"/questions/{segment_of(key)}")
    go_away(page)
    # The strip has just moved the card, so steady.js would ignore a pointer for a moment.
    page.get_by_role("button", name="Red").press("Enter")
    expect(page.locator(".poll-card")).to_contain_text("Not sent yet")
    wait_until_stored(page)
    window.go(f"/gatherings/{segment_of(fete)}")
    page.evaluate(PROBE)
    page.get_by_role("button", name="I cannot attend").click()
    expect(rows).to_have_count(2)
    peer.call("polls.change", {"id": key, "title": "Wall"})
    peer.call("gatherings.edit", {"id": fete, "start": "2099-02-25 12:00"})
    come_back(page)
    # A row that left this page now would look as if it had been sent.
    expect(rows).to_contain_text(["question has changed", "has been moved"])
    expect(rows.get_by_role("button")).to_have_text(["Discard", "Discard"])

    window.reload()
    expect(rows).to_contain_text(["has been moved"])
    expect(rows).to_have_count(1)
    window.go(f"/gatherings/{segment_of(other)}")
    go_away(page)
    page.get_by_role("button", name="I cannot attend").click()
    expect(rows).to_have_text([re.compile("Walk")])
    wait_until_stored(page)
    window.go("/")
    expect(rows).to_have_count(3)


def test_only_the_last_answer_is_listed(peer: WebPeer, open_window: OpenWindow) -> None:
    key = ask(peer, "Picnic", kind="date", options=["2099-05-17", "2099-05-18"])
    # A gathering that is announced like this has no answer yet, so both buttons are there.
    supper = peer.call("lichen.publishMany", [{"type": "gathering"}])[0]["key"]
    peer.call("gatherings.edit", {"id": supper, "title": "Supper", "start": "2099-01-20 19:00"})
    window = open_window(peer, is_fresh=True, viewport=NARROW)
    page = window.page
    rows = outbox_of(page).get_by_role("listitem")
    window.go(f"/gatherings/{segment_of(supper)}")
    go_away(page)
    for answer in "I will attend", "I cannot attend", "I will attend":
        page.get_by_role("button", name=answer).click()
        expect(rows).to_have_text([re.compile(answer)])
    rows.get_by_role("button", name="Discard").click()
    expect(outbox_of(page)).to_be_hidden()

    window.go(f"/questions/{segment_of(key)}")
    page.evaluate(PROBE)
    rows = page.locator("#grid").get_by_role("listitem")
    for radio in page.get_by_role("radio", name="Yes").all():
        radio.check()
    expect(rows).to_have_count(2)
    page.get_by_text("Add a reason to your answer").click()
    page.locator("#reason").fill("After lunch")
    page.get_by_role("button", name="Save").click()
    expect(rows).to_have_text([re.compile(r"17.* · .*18.*After lunch", re.DOTALL)])


def test_the_question_before_signing_out_opens_at_its_heading(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer, is_fresh=True, viewport=NARROW)
    page = window.page
    window.go(f"/private/{segment_of(Person(2).id)}")
    go_away(page)
    for count in range(1, 7):
        page.get_by_label("Your text").fill("A long message. " * 20)
        page.get_by_label("Your text").press("Enter")
        expect(page.locator("[data-outbox] > *")).to_have_count(count)
    wait_until_stored(page)
    window.go("/settings/devices")
    page.get_by_role("button", name="Sign out this browser").click()
    expect(page.get_by_role("dialog").get_by_role("heading")).to_be_in_viewport()
