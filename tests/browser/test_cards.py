"""What the script of a question's card does: it answers in place, and nothing moves."""

import re

import pytest
from playwright.sync_api import Route, expect
from village import Person

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


def test_a_card_in_a_chat_stays_under_the_finger(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"/private/{segment_of(peer.feed)}")
    dates = ["2099-05-17", "2099-05-18", "2099-05-19"]
    question = {"kind": "date", "title": "Supper", "options": dates, "to": [peer.feed]}
    key = peer.call("polls.ask", question)["id"]
    card, rows, counts = map(page.locator, (".poll-card", ".poll-row", ".poll-count"))
    box = card.bounding_box()
    before = peer.received(peer.feed)

    rows.nth(0).dblclick()
    rows.nth(2).click()
    expect(counts).to_have_text(["1", "0", "1", "0"])
    expect(card.locator("[aria-live=polite]")).to_contain_text("Saved")
    assert peer.received(peer.feed) == before + 2

    peer.publish({"type": "post", "text": "Hungry?", "recps": [peer.feed]})
    expect(page.get_by_role("article")).to_have_count(2)
    peer.call("polls.answer", {"id": key, "choices": [0], "maybe": [1]})
    expect(counts).to_have_text(["1", "1(1)", "0", "0"])
    peer.call("polls.change", {"id": key, "body": "Bring a chair."})
    changed = card.get_by_role("button", name="This question has changed")
    expect(changed).to_be_attached()
    expect(rows.nth(2)).to_be_focused()
    assert card.bounding_box() == pytest.approx(box, abs=1)

    changed.click()
    expect(card).to_contain_text("Bring a chair.")
    page.route("**/card?*", lambda route: route.fulfill(body=""))
    rows.nth(2).press("Enter")
    expect(card).to_contain_text("may have arrived")
    page.unroute("**/card?*")
    expect(counts).to_have_text(["1", "1(1)", "1", "0"])
    expect(card.locator(".poll-fault")).to_be_empty()

    box = card.bounding_box()
    peer.call("polls.close", {"id": key, "anyway": True})
    expect(card).to_contain_text("A tie")
    expect(rows.first).to_be_disabled()
    assert card.bounding_box() == pytest.approx(box, abs=1)


def test_a_quiet_home_fills_by_itself(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    window = open_window(peer)
    window.go("/")
    page = window.page
    question = {
        "kind": "date",
        "title": "Supper",
        "options": ["2099-05-17 18:00"],
        "circle": circle,
    }
    key = peer.call("polls.ask", question)["id"]
    expect(page.locator(".poll-card")).to_be_visible()
    tea = peer.call("polls.ask", {**question, "title": "Tea"})["id"]
    expect(page.get_by_text("Show what is new")).to_be_visible()
    expect(page.locator(".poll-card")).to_have_count(1)

    window.go(f"/circles/{segment_of(circle)}")
    peer.call("polls.close", {"id": tea, "anyway": True})
    peer.call("polls.ask", {**question, "title": "Lunch"})
    expect(page.locator("#questions")).to_contain_text("Lunch")
    expect(page.locator(".poll-title", has_text="Tea")).to_have_count(1)
    closed = page.get_by_role("heading", name="Closed questions")
    expect(closed).to_have_count(0)
    page.reload()
    expect(closed).to_be_visible()

    window.go(f"/questions/{segment_of(key)}/change")
    expect(page.locator(".calendar .offered")).to_have_text("17")
    page.locator(".calendar [value='2099-05-18']").click()
    expect(page.locator("#dates")).to_have_value("2099-05-18 18:00")

    window.go(f"/questions/{segment_of(key)}")
    expect(page.get_by_role("radiogroup")).to_have_count(1)


def test_a_tap_on_a_date_is_saved_on_the_page_of_its_question(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    dates = [f"2099-05-1{day}" for day in range(4)]
    question = {"kind": "date", "title": "Picnic", "options": dates, "to": [peer.feed]}
    key = peer.call("polls.ask", question)["id"]
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"/questions/{segment_of(key)}")
    save = page.get_by_role("button", name="Save")
    expect(save).to_be_hidden()
    for index, mark in (0, "Yes"), (1, "Yes"), (1, "If need be"), (0, "No"), (3, "Yes"):
        page.get_by_role("radio", name=mark, exact=True).nth(index).check()
    expect(page.locator("#grid")).to_contain_text(re.compile("Saved: .*13"))
    expect(page.locator("#grid thead td b")).to_have_text(["0", "1", "0", "1"])

    window.reload()
    page.get_by_text("Add a reason to your answer").click()
    page.get_by_label("Add a reason to your answer").fill("After work")
    save.click()
    expect(page.locator("#grid-notes")).to_contain_text("After work")
    page.get_by_role("radio", name="Yes").nth(1).check()
    expect(page.locator("#grid")).to_contain_text(re.compile("Saved: .*11"))
    (answer,) = peer.call("polls.get", {"id": key})["answers"]
    assert (answer["choices"], answer["maybe"], answer["reason"]) == ([1, 3], [], "After work")
    assert not window.faults


def test_leaving_asks_about_companions_that_are_not_saved(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    pledge = {"kind": "pledge", "title": "Mower", "options": ["3"], "to": [Person(1).id]}
    window = open_window(peer)
    page = window.page
    window.go(f"/questions/{segment_of(peer.call('polls.ask', pledge)['id'])}?with")
    may_leave = "dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    page.locator("#with [type=checkbox]").check()
    assert not page.evaluate(may_leave)
    page.locator(".poll-row").click()
    expect(page.locator("#question-answers")).to_contain_text("only with")
    assert page.evaluate(may_leave)


def test_a_chat_shows_what_arrived_before_its_script(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    page = open_window(peer).page
    held: list[Route] = []
    page.route("**/chat_lines.js*", lambda route, _request: held.append(route))
    page.add_init_script(
        """addEventListener("answer", ({ target, detail }) => {
            const shown = target.querySelector("#chat-lines")?.dataset.version;
            if (shown && shown !== detail.version) target.classList.add("outdated");
        })"""
    )
    page.goto(f"{peer.origin}/private/{segment_of(peer.feed)}", wait_until="commit")
    expect(page.get_by_role("log")).to_be_visible()
    peer.call("publish", {"type": "post", "text": "Early", "recps": [peer.feed]})
    expect(page.locator(".chat-scroll.outdated")).to_be_attached()
    held[0].continue_()
    expect(page.get_by_role("log")).to_contain_text("Early")


def test_a_chat_counts_new_readers_and_back_returns_to_its_form(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    circle = peer.call("circles.create", {"name": "Lane", "private": True})["id"]
    window = open_window(peer)
    window.go("/")
    window.page.get_by_role("link", name="Chat", exact=True).click()
    expect(window.page.locator("#chat-readers")).to_contain_text("Only you")
    peer.call("circles.invite", {"circle": circle, "people": [Person(7, "Ben").id]})
    expect(window.page.locator("#chat-readers")).to_contain_text("2 people")

    for label in "More to send", "Ask a question", "Proposal":
        window.page.get_by_role("button", name=label).click()
    expect(window.page.get_by_label("Title")).to_be_visible()
    window.go("/")
    window.page.go_back()
    expect(window.page.locator("form.private").get_by_label("Title")).to_be_visible()
