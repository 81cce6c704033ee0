"""Typed text survives whatever happens to the window or the peer, and is published once."""

import re

import pytest
from audit import audit_page
from playwright.sync_api import Page, expect
from village import Person, bring

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, WebPeer, Window

pytestmark = pytest.mark.slow


STRIP = "[data-peer]"
SLOW_LOCKS = """{
  const request = navigator.locks.request.bind(navigator.locks);
  const answered = new Promise((resolve) => (window.answerLocks = resolve));
  navigator.locks.request = (...asked) => answered.then(() => request(...asked));
}"""
"""A busy browser: it answers no request for a lock until ``answerLocks()`` is called."""


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    writer: WebPeer = make_web_peer()
    writer.publish({"type": "post", "text": "The first words here."})
    return writer


def words(page: Page) -> str:
    return page.get_by_label("Your text").input_value()


def own_posts(peer: WebPeer, text: str) -> int:
    return sum(text in message for _key, message in peer.messages(peer.feed))


def test_a_window_that_is_closed_while_typing_loses_nothing(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer)
    for path in ("/write", f"/people/{segment_of(peer.feed)}/edit"):
        window.go(path)
        field = window.page.locator("textarea")
        field.press_sequentially("typed to the last letter")
        window.page.close(run_before_unload=True)
        window.page = window.context.new_page()
        window.go(path)
        expect(window.page.locator("textarea")).to_have_value("typed to the last letter")
        audit_page(window.page)
        window.page.locator("textarea").fill("")
        expect(window.page.get_by_text("Draft saved on this computer.")).to_be_visible()


def test_going_back_shows_what_was_typed(open_window: OpenWindow, peer: WebPeer) -> None:
    window = open_window(peer)
    window.go("/write")
    window.page.get_by_label("Your text").press_sequentially("on the way")
    window.page.get_by_role("link", name="People", exact=True).click()
    expect(window.page.get_by_role("heading", name="People")).to_be_visible()
    window.page.go_back()
    expect(window.page.get_by_label("Your text")).to_have_value("on the way")
    window.page.get_by_role("button", name="Publish").click()
    expect(window.page.get_by_role("article")).to_contain_text("on the way")


def test_two_windows_write_two_drafts(open_window: OpenWindow, peer: WebPeer) -> None:
    window = open_window(peer)
    window.go("/write")
    window.page.get_by_label("Your text").press_sequentially("one thought")
    expect(window.page.get_by_text("Draft saved on this computer.")).to_be_visible()
    other = window.context.new_page()
    other.goto(f"{peer.origin}/write")
    expect(other.get_by_label("Your text")).to_have_value("")
    other.get_by_label("Your text").press_sequentially("another")
    expect(other.get_by_text("Draft saved on this computer.")).to_be_visible()
    window.page.get_by_label("Your text").press_sequentially(" goes on")
    other.close()
    window.go("/")
    window.go("/write")
    begun = [
        words(window.page),
        window.page.locator("section[aria-labelledby=begun] bdi").inner_text(),
    ]
    assert sorted(begun) == ["another", "one thought goes on"]
    audit_page(window.page)
    for _draft in begun:
        window.page.get_by_role("button", name="Publish").click()
        expect(window.page.get_by_role("article")).to_be_visible()
        window.go("/write")
    assert words(window.page) == ""
    assert [own_posts(peer, text) for text in ("one thought goes on", "another")] == [1, 1]


def test_a_slow_browser_is_not_taken_for_a_second_window(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer)
    page = window.page
    page.add_init_script(SLOW_LOCKS)
    page.clock.install()
    window.go("/write")
    draft_field = page.locator("form[data-keep] [name=draft]")
    draft_id = draft_field.input_value()
    page.clock.run_for(10_000)
    assert draft_field.input_value() == draft_id
    page.get_by_label("Your text").fill("Slowly does it.")
    page.evaluate("answerLocks()")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("article")).to_contain_text("Slowly does it.")


def test_a_window_that_takes_a_draft_over_keeps_the_focus(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    window = open_window(peer)
    window.go("/write")
    window.page.get_by_label("Your text").fill("begun here")
    expect(window.page.get_by_text("Draft saved on this computer.")).to_be_visible()
    other = window.context.new_page()
    other.goto(f"{peer.origin}/write")
    text = other.get_by_label("Your text")
    expect(text).to_have_value("")
    text.click()
    window.page.close()
    window.page = other
    expect(text).to_have_value("begun here")
    used = other.locator("[data-size-used]")
    before = int(used.inner_text())
    other.keyboard.type(", ended")
    assert words(other) == "begun here, ended"
    expect(used).to_have_text(str(before + len(", ended")))
    window.forget_draft()


def test_what_is_reported_to_a_peer_that_has_stopped_is_sent_when_it_is_back(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    peer.publish({"type": "post", "text": "The first words here."})
    window = open_window(peer)
    page = window.page
    window.go("/write")
    state = page.locator(".bar-state")
    strip = page.locator(STRIP)
    expect(state).to_have_text("Not connected")
    page.get_by_label("Your text").press_sequentially("The peer stops")
    peer.stop()
    expect(strip).to_contain_text("Lichen is not responding")
    expect(state).to_have_text("Lichen is not responding")
    page.get_by_label("Your text").press_sequentially(" while I type.")
    expect(page.get_by_text("Draft saved in this browser")).to_be_visible()
    page.get_by_role("button", name="Publish").click()
    held = page.locator("[data-held]")
    expect(held).to_contain_text("this has not been sent yet")
    page.mouse.move(0, 0)
    audit_page(page)
    page.get_by_role("button", name="Do not send it").click()
    expect(held).to_be_hidden()
    page.get_by_role("button", name="Publish").click()
    expect(held).to_be_visible()
    peer.start()
    expect(page.get_by_role("article")).to_contain_text("The peer stops while I type.")
    assert own_posts(peer, "The peer stops while I type.") == 1
    assert page.evaluate("localStorage.length") == 0


def test_words_typed_while_the_peer_was_gone_outlive_the_window(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    author = Person(93, "Runa")
    peer.follow(author.id)
    root = author.post(1000, "Who comes on Sunday?")
    author.post(900, "And who brings bread?", root=root, branch=root)
    bring(peer, peer.home.parent / "asked.jsonl", author)
    window = open_window(peer)
    page = window.page
    window.go(f"/thread/{segment_of(root)}")
    page.get_by_role("article").first.get_by_role("link", name="Reply").click()
    answered = page.locator(".answered")
    expect(answered).to_contain_text(
        re.compile("Replying to Runa:.*Who comes on Sunday?", re.DOTALL)
    )
    audit_page(page)
    peer.stop()
    page.get_by_label("Your text").press_sequentially("I do.")
    page.close(run_before_unload=True)
    peer.start()
    window.page = page = window.context.new_page()
    window.go(f"/thread/{segment_of(root)}")
    expect(page.get_by_label("Your text")).to_have_value("I do.")
    expect(page.locator(".answered")).to_contain_text("Who comes on Sunday?")
    page.wait_for_function("localStorage.length === 0")

    # "1 new" during a reply.
    author.post(500, "Bread is here.", root=root, branch=root)
    bring(peer, peer.home.parent / "new.jsonl", author)
    page.get_by_label("Your text").press("Control+End")
    page.get_by_label("Your text").press_sequentially(" With bread.")
    page.locator("[data-watch^='social.replies']").click()
    expect(page.get_by_text("Bread is here.")).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("I do. With bread.")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("article").filter(has_text="I do. With bread.")).to_be_visible()
    posts = [text for _key, text in peer.messages(peer.feed) if "With bread." in text]
    assert len(posts) == 1
    assert f'"branch":["{root}",' in re.sub(r"\s", "", posts[0])


def test_a_draft_goes_on_in_another_browser_and_neither_loses_text(
    open_window: OpenWindow, peer: WebPeer
) -> None:
    computer = open_window(peer)
    phone = open_window(peer)

    def add(window: Window, text: str) -> None:
        with window.page.expect_response("**/draft"):
            window.page.get_by_label("Your text").fill(words(window.page) + text)

    computer.go("/write?anew")
    add(computer, "Begun at the desk")
    phone.go("/write")
    add(phone, ", continued outside.")
    add(computer, ", and ended there.")
    phone.page.get_by_role("button", name="Publish").click()
    published = phone.page.get_by_role("article")
    expect(published).to_contain_text("Begun at the desk, continued outside.")
    phone.go("/write")
    assert words(phone.page) == "Begun at the desk, and ended there."

    # Both send the same text, and the first response is lost.
    computer.page.route("**/write?hold", lambda route: (route.fetch(), route.abort()), times=1)
    with computer.page.expect_event("requestfailed", lambda request: "hold" in request.url):
        computer.page.get_by_role("button", name="Publish").click()
    phone.page.get_by_role("button", name="Publish").click()
    expect(published).to_contain_text("and ended there.")
    assert own_posts(peer, "and ended there.") == 1
    phone.go("/write")
    expect(phone.page.get_by_role("main")).not_to_contain_text("Begun at the desk")
