"""A private group of two people, each with a peer and a browser, from creation to leaving."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import Page, expect
from village import Person, bring

from windows import MakeWebPeer, OpenWindow, WebPeer, Window

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


LONG = "Donaudampfschifffahrtsgesellschaftskapitänswitwenrentenauszahlungsstelle"


def send(page: Page, text: str) -> None:
    """Post in the open group."""
    page.get_by_label("Your text").fill(text)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()


def until_there(window: Window, text: str) -> None:
    """Open the page again until a text is on it."""
    for _attempt in range(100):
        if window.page.get_by_role("main").get_by_text(text).count():
            return
        window.page.wait_for_timeout(100)
        window.reload()
    raise AssertionError(f"{text!r} never came")


@pytest.mark.vital
@pytest.mark.parametrize("has_scripts", [True, False], ids=["live", "by-forms"])
def test_two_people_share_a_group(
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
    ada.go("/private")
    ada.page.locator("main summary").click()
    ada.page.get_by_role("link", name="New group").click()
    ada.page.get_by_label("Name of the group").fill("Harbour")
    ada.page.get_by_role("checkbox", name="Bo").check()
    ada.page.get_by_role("button", name="Start the group").click()
    expect(ada.page.get_by_text("2 members can read this.")).to_be_visible()
    send(ada.page, "The heron is back.")

    groups = bo.page.get_by_role("navigation").get_by_role("link", name="Chats")
    if has_scripts:
        expect(groups.first).to_contain_text("1")
    else:
        bo.go("/groups")
        until_there(bo, "invites you to a group")
    groups.first.click()
    bo.page.get_by_role("link", name="Look at it").click()
    expect(bo.page.get_by_text("Ada invites you to a group.")).to_be_visible()
    bo.page.get_by_role("button", name="Accept").click()
    until_there(bo, "The heron is back.")
    send(bo.page, "Where does she stand?")

    if not has_scripts:
        until_there(ada, "Where does she stand?")
    expect(ada.page.get_by_role("article")).to_have_count(2)
    sealed = [text for _key, text in ada.peer.messages(ada.peer.feed) if "heron" in text]
    assert sealed == []

    stale = bo.page.context.new_page()
    if has_scripts:
        stale.goto(bo.page.url)
    bo.page.get_by_role("link", name="2 members").click()
    bo.page.get_by_role("link", name="Leave the group").click()
    expect(bo.page.get_by_text("Leaving is final")).to_be_visible()
    bo.page.get_by_role("button", name="Leave for good").click()
    expect(bo.page.get_by_text("You are no longer in this group.")).to_be_visible()
    if has_scripts:
        stale.get_by_label("Your text").fill("One more thing")
        stale.get_by_role("button", name="Send encrypted").click()
        expect(stale.locator(".outbox-stopped")).to_contain_text("One more thing")
        expect(stale.get_by_role("button", name="Send again")).to_be_hidden()
    ada.page.locator("#chat-readers a").click()
    until_there(ada, "no longer a member, but can still read")


@pytest.fixture
def crowd(make_web_peer: MakeWebPeer, tmp_path: Path) -> WebPeer:
    """Return a peer whose owner follows people with long names."""
    peer: WebPeer = make_web_peer()
    people = [Person(220 + number, f"{number} {LONG}") for number in range(8)]
    bring(peer, tmp_path / "people.jsonl", *people)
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
    page.locator("main summary").click()
    audit_page(page)
    page.get_by_role("link", name="New group").click()
    page.get_by_label("Find somebody").fill("nobody is called so")
    page.get_by_role("button", name="Find").click()
    audit_page(page)
    page.get_by_label("Find somebody").fill("")
    page.get_by_role("button", name="Find").click()
    for box in page.get_by_role("checkbox").all()[:5]:
        box.check()
    page.get_by_label("Name of the group").fill(LONG)
    audit_page(page)
    page.get_by_role("button", name="Start the group").click()
    audit_page(page)
    page.get_by_label("Your text").fill(f"{LONG * 5}\n\n```\n{'code ' * 99}\n```")
    page.get_by_role("button", name="Send encrypted").click()
    line = page.get_by_role("article").get_attribute("id") or ""
    audit_page(page)
    group = page.url
    page.goto(f"{group}/thread/{line.removeprefix('m-')}")
    audit_page(page)
    for name in ("people", "invite", "leave"):
        page.goto(f"{group}/{name}")
        audit_page(page)
    window.go("/private")
    audit_page(page)


def test_a_group_is_created_and_written_to_by_keyboard(window: Window) -> None:
    page = window.page
    window.go("/groups/new")
    page.get_by_label("Name of the group").focus()
    page.keyboard.type("By hand")
    page.keyboard.press("Tab")
    page.keyboard.type("3 donau")
    page.keyboard.press("Enter")
    chosen = page.get_by_role("checkbox")
    expect(chosen).to_have_count(1)
    chosen.focus()
    page.keyboard.press("Space")
    page.keyboard.press("Tab")
    page.keyboard.press("Tab")
    expect(page.get_by_role("button", name="Start the group")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.get_by_label("Your text")).to_be_focused()
    page.keyboard.type("All by keys")
    page.keyboard.press("Enter")
    expect(page.get_by_role("article").filter(has_text="All by keys")).to_be_visible()


def test_a_group_among_circles_with_long_words(window: Window) -> None:
    page = window.page
    peer = window.peer
    window.go("/groups/new")
    page.get_by_label("Name of the group").fill("Harbour")
    page.get_by_role("button", name="Start the group").click()
    expect(page.get_by_role("link", name="Chats").first).to_have_attribute("aria-current", "page")
    to = {"recps": [page.locator("input[name=group]").first.input_value()]}
    peer.publish({"type": "post", "text": LONG, **to})
    peer.publish({"type": "circle", "name": LONG, **to})
    window.reload()
    audit_page(page)
    page.get_by_role("link", name=LONG).first.click()
    expect(page.locator("#circle-chat")).to_be_visible()
    peer.publish({"type": "post", "text": "Supper at eight", **to})
    expect(page.get_by_role("link", name="Supper at eight")).to_be_visible()
    audit_page(page)
    page.get_by_role("link", name="Supper at eight").click()
    expect(page.get_by_role("article").last).to_contain_text("Supper at eight")
    page.get_by_role("link", name="Back").click()
    peer.publish({"type": "post", "text": "Or at nine", **to})
    expect(page.get_by_role("link", name="Harbour You: Or at nine")).to_be_visible()
