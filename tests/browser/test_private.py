"""Private conversations of two people, each with a peer and a browser, live and by forms."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import Page, expect
from village import Person, bring
from windows import MakeWebPeer, OpenWindow, WebPeer, Window

from lichen.node.paths import segment_of

LONG = "Donaudampfschifffahrtsgesellschaftskapitänswitwenrentenauszahlungsstelle"


def send(page: Page, text: str) -> None:
    """Write in the conversation that is open."""
    page.get_by_label("Your text").fill(text)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()


def until_there(window: Window, text: str) -> None:
    """Open the page again until a text is on it."""
    for _attempt in range(100):
        if window.page.get_by_text(text).count():
            return
        window.page.wait_for_timeout(100)
        window.reload()
    raise AssertionError(f"{text!r} never came")


@pytest.mark.parametrize("has_scripts", [True, False], ids=["live", "by-forms"])
def test_two_people_write_to_each_other(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, has_scripts: bool
) -> None:
    ada = open_window(make_web_peer(), java_script_enabled=has_scripts)
    bo = open_window(make_web_peer(), java_script_enabled=has_scripts)
    for window, other, name in ((ada, bo, "Ada"), (bo, ada, "Bo")):
        window.peer.publish({"type": "about", "about": window.peer.feed, "name": name})
        window.peer.follow(other.peer.feed)
    ada.peer.connect(bo.peer.address)
    ada.peer.wait_for({bo.peer.feed: 2})
    bo.peer.wait_for({ada.peer.feed: 2})

    bo.go("/people")
    ada.go(f"/people/{segment_of(bo.peer.feed)}")
    ada.page.get_by_role("link", name="Write privately").click()
    expect(ada.page.get_by_text("To Bo", exact=True)).to_be_visible()
    send(ada.page, "The heron is back.")

    private = bo.page.get_by_role("navigation").get_by_role("link", name="Private")
    if has_scripts:
        expect(private.first).to_contain_text("1")
    else:
        bo.go("/private")
        until_there(bo, "The heron is back.")
    private.first.click()
    bo.page.get_by_role("main").get_by_role("link", name="Ada", exact=True).click()
    if has_scripts:
        ada.page.get_by_label("Your text").blur()
    send(bo.page, "Where does she stand?")
    if has_scripts:
        ada.page.get_by_role("link", name="1 new message").click()
    else:
        until_there(ada, "Where does she stand?")
    expect(ada.page.get_by_role("article")).to_have_count(2)
    sealed = [text for _key, text in ada.peer.messages(ada.peer.feed) if "heron" in text]
    assert sealed == []


@pytest.fixture(scope="module")
def crowd(make_web_peer: MakeWebPeer, tmp_path_factory: pytest.TempPathFactory) -> WebPeer:
    """Return a peer whose owner follows people with long names."""
    peer: WebPeer = make_web_peer()
    people = [Person(200 + number, f"{number} {LONG}") for number in range(8)]
    bring(peer, Path(tmp_path_factory.mktemp("crowd")) / "people.jsonl", *people)
    for person in people:
        peer.follow(person.id)
    return peer


@pytest.fixture
def window(crowd: WebPeer, open_window: OpenWindow) -> Window:
    """Return a window at this peer."""
    return open_window(crowd)


def test_each_page_with_many_people_and_long_words(window: Window) -> None:
    page = window.page
    window.go("/private")
    audit_page(page)
    window.go("/private/new")
    page.get_by_label("Find somebody").fill("nobody is called so")
    page.get_by_role("button", name="Find").click()
    audit_page(page)
    window.go("/private/new")
    for box in page.get_by_role("checkbox").all():
        box.check()
    page.get_by_role("button", name="Write to them").click()
    expect(page.get_by_role("alert")).to_contain_text("at most 6")
    audit_page(page)
    for box in page.get_by_role("checkbox").all()[:2]:
        box.uncheck()
    page.get_by_role("button", name="Write to them").click()
    page.get_by_label("Your text").fill(f"{LONG * 5}\n\n```\n{'code ' * 99}\n```")
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_role("heading", name="As they will see it")).to_be_visible()
    audit_page(page)
    page.get_by_role("button", name="Send encrypted").click()
    page.get_by_role("link", name="Reply").click()
    expect(page.get_by_text("Replying to your own message:")).to_be_visible()
    audit_page(page)
    window.go("/private")
    audit_page(page)


def test_a_draft_is_kept_until_it_is_sent(window: Window, crowd: WebPeer) -> None:
    page, path = window.page, f"/private/{segment_of(crowd.feed)}"
    window.go(path)
    page.get_by_label("Your text").fill("half a thought")
    expect(page.get_by_text("Draft saved on this computer, encrypted.")).to_be_visible()
    window.go("/private")
    audit_page(page)
    expect(page.get_by_text("half a thought")).to_be_visible()
    window.go("/write")
    expect(page.get_by_text("half a thought")).to_have_count(0)
    window.go(path)
    expect(page.get_by_label("Your text")).to_have_value("half a thought")
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("article").filter(has_text="half a thought")).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("")
    window.reload()
    expect(page.get_by_label("Your text")).to_have_value("")


def test_while_the_peer_is_away_a_browser_keeps_nothing_that_can_be_read(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    window = open_window(peer)
    page, path = window.page, f"/private/{segment_of(peer.feed)}"
    window.go(path)
    page.get_by_label("Your text").fill("begun")
    expect(page.get_by_text("Draft saved on this computer, encrypted.")).to_be_visible()
    peer.stop()
    page.get_by_label("Your text").fill("half a thought")
    expect(page.get_by_text("Draft saved in this browser, encrypted,")).to_be_visible()
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_text("so this has not been sent yet")).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("half a thought")
    # The window is closed, and somebody who is not signed in uses this browser.
    kept = page.evaluate("Object.entries(localStorage).flat().join()")
    assert "private" in kept
    assert "half" not in kept
    page.close()
    peer.start()
    window.page = page = window.context.new_page()
    cookies = window.context.cookies()
    window.context.clear_cookies()
    window.go(path)
    expect(page.get_by_role("heading", name="Sign in to Lichen")).to_be_visible()
    assert "half a thought" not in page.content()
    window.context.add_cookies(cookies)
    window.go(path)
    expect(page.get_by_label("Your text")).to_have_value("half a thought")
    assert page.evaluate("localStorage.length") == 0


def test_going_back_after_signing_out_shows_nothing_private(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer())
    page, path = window.page, f"/private/{segment_of(window.peer.feed)}"
    window.go(path)
    send(page, "The heron is back.")
    window.go("/settings")
    page.get_by_role("button", name="Sign out this browser").click()
    expect(page.get_by_role("heading", name="Sign in to Lichen")).to_be_visible()
    page.go_back()
    page.go_back()
    expect(page.get_by_role("heading", name="Sign in to Lichen")).to_be_visible()
    assert "heron" not in page.content()


def test_a_conversation_is_created_by_keyboard(window: Window) -> None:
    page = window.page
    window.go("/private/new")
    page.get_by_label("Find somebody").focus()
    page.keyboard.type("3 donau")
    page.keyboard.press("Enter")
    chosen = page.get_by_role("checkbox")
    expect(chosen).to_have_count(1)
    chosen.focus()
    page.keyboard.press("Space")
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name="Write a note to yourself")).to_be_focused()
    page.keyboard.press("Tab")
    expect(page.get_by_role("button", name="Write to them")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_text(f"To 3 {LONG}")).to_be_visible()
