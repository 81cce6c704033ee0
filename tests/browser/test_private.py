"""Private conversations of two people, each with a peer and a browser, live and by forms."""

import re
from pathlib import Path

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Locator, Page, Route, expect
from village import Person, bring

from lichen.appkit.chat import PAGE_SIZE
from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer, Window

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


LONG = "Donaudampfschifffahrtsgesellschaftskapitänswitwenrentenauszahlungsstelle"
SET_HIDDEN = """(value) => {
  Object.defineProperty(document, "hidden", { value, configurable: true });
  document.dispatchEvent(new Event("visibilitychange"));
}"""


def send(page: Page, text: str) -> None:
    """Write in the conversation that is open."""
    page.get_by_label("Your text").fill(text)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()


def choose(page: Page, text: str) -> Locator:
    """Open the menu of the first message with a text, and return that message."""
    line = page.get_by_role("article").filter(has_text=text).first
    line.get_by_role("button", name="Options for this message").click()
    return line


def until_there(window: Window, text: str) -> None:
    """Open the page again until a text is on it."""
    for _attempt in range(100):
        if window.page.get_by_text(text).count():
            return
        window.page.wait_for_timeout(100)
        window.reload()
    raise AssertionError(f"{text!r} never came")


@pytest.mark.vital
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
    expect(ada.page.get_by_text("Only you two can read this.")).to_be_visible()
    send(ada.page, "The heron is back.")

    private = bo.page.get_by_role("navigation").get_by_role("link", name="Chats")
    if has_scripts:
        expect(private.first).to_contain_text("1")
    else:
        bo.go("/private")
        until_there(bo, "The heron is back.")
    private.first.click()
    bo.page.get_by_role("main").get_by_role("link", name="Ada The heron").click()
    choose(bo.page, "heron").get_by_role("link", name="Reply").click()
    send(bo.page, "Where does she stand?")

    def arrives(window: Window, text: str) -> None:
        if not has_scripts:
            until_there(window, text)
        expect(window.page.get_by_role("log").get_by_text(text).first).to_be_visible()

    arrives(ada, "Where does she stand?")
    expect(ada.page.get_by_role("article")).to_have_count(2)
    choose(ada.page, "Where").get_by_role("button", name="😮").click()
    choose(ada.page, "heron").get_by_role("link", name="Edit").click()
    expect(ada.page.get_by_label("Your text")).to_have_value("The heron is back.")
    if has_scripts:
        expect(ada.page.get_by_label("Your text")).to_be_focused()
    ada.page.get_by_label("Your text").fill("The heron is gone.")
    ada.page.get_by_role("button", name="Save").click()
    arrives(bo, "The heron is gone.")
    expect(bo.page.get_by_role("link", name="In reply to Ada The heron is gone.")).to_be_visible()
    expect(bo.page.get_by_role("button", name="😮 1 Ada")).to_be_visible()
    line = choose(ada.page, "heron")
    line.get_by_text("Delete", exact=True).click()
    line.get_by_role("button", name="Delete this message").click()
    arrives(bo, "This message was deleted.")
    assert "heron" not in bo.page.content()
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
    for box in page.get_by_role("checkbox").all()[6:]:  # other tests add people
        box.uncheck()
    page.get_by_role("button", name="Write to them").click()
    page.get_by_label("Your text").fill(f"{LONG * 5}\n\n```\n{'code ' * 99}\n```")
    page.get_by_role("button", name="More to send").click()
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_role("heading", name="As they will see it")).to_be_visible()
    audit_page(page)
    page.get_by_role("button", name="Send encrypted").click()
    line = choose(page, LONG)
    audit_page(page)
    line.get_by_role("link", name="Reply").click()
    expect(page.get_by_text("In reply to")).to_be_visible()
    audit_page(page)
    window.go("/private")
    audit_page(page)


@pytest.mark.vital
def test_a_draft_is_kept_until_it_is_sent(window: Window, crowd: WebPeer) -> None:
    page = window.page
    path = f"/private/{segment_of(crowd.feed)}"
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


def test_an_earlier_draft_that_was_not_saved_does_not_replace_the_preview(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer())
    page = window.page
    path = f"/private/{segment_of(window.peer.feed)}"
    window.go(path)
    page.route("**/draft", lambda route: route.abort())  # as leaving the page does
    page.get_by_label("Your text").fill("half")
    expect(page.get_by_text("Draft saved in this browser")).to_be_visible()
    page.unroute("**/draft")
    page.get_by_label("Your text").evaluate("""(field) => {
      field.value = "half a thought";
      document.querySelector("[value=preview]").click();
    }""")
    expect(page.get_by_role("region", name="Preview")).to_contain_text("half a thought")
    page.wait_for_function("() => !Object.keys(localStorage).some((key) => /^private /.test(key))")
    expect(page.get_by_role("region", name="Preview")).to_be_visible()
    window.go(path)
    expect(page.get_by_label("Your text")).to_have_value("half a thought")


@pytest.mark.vital
def test_while_the_peer_is_away_a_browser_keeps_nothing_that_can_be_read(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    window = open_window(peer)
    page = window.page
    path = f"/private/{segment_of(peer.feed)}"
    window.go(path)
    page.get_by_label("Your text").fill("begun")
    expect(page.get_by_text("Draft saved on this computer, encrypted.")).to_be_visible()
    peer.stop()
    page.get_by_label("Your text").fill("half a thought")
    expect(page.get_by_text("Draft saved in this browser, encrypted,")).to_be_visible()
    # The window is closed, and somebody who is not signed in uses this browser.
    storage = page.evaluate("Object.entries(localStorage).flat().join()")
    assert "private" in storage
    assert "half" not in storage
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

    # On a silent line no request fails, and the second change waits behind the first.
    page.route("**/draft", lambda _route: None)
    page.evaluate("() => { navigator.sendBeacon = () => true; }")
    with page.expect_request("**/draft"):
        page.get_by_label("Your text").fill("a whole")
    page.get_by_label("Your text").fill("a whole thought" * 100)
    page.wait_for_function("() => Object.values(localStorage).join().length > 1500")
    page.close()
    window.page = page = window.context.new_page()
    window.go(path)
    expect(page.get_by_label("Your text")).to_have_value("a whole thought" * 100)


@pytest.mark.vital
def test_each_message_is_sent_once_and_a_refused_one_comes_back(
    window: Window, tmp_path: Path
) -> None:
    page = window.page
    peer = window.peer
    twins = [Person(n, "Anna") for n in (240, 241)]
    bring(peer, tmp_path / "twins.jsonl", *twins)
    for twin in twins:
        peer.follow(twin.id)
    window.go(f"/private/{segment_of(twins[0].id)}")
    text = page.get_by_label("Your text")
    lines = page.get_by_role("article")
    count = peer.received(peer.feed)

    def lose_response(route: Route) -> None:
        route.fetch(max_redirects=0)
        route.abort()

    page.route("**/*?part=1", lose_response, times=1)
    page.keyboard.type("ok\nok\none")
    page.keyboard.press("Shift+Enter")
    page.keyboard.type("two")
    text.dispatch_event("keydown", {"key": "Enter", "isComposing": True, "bubbles": True})
    expect(lines).to_have_count(2)
    expect(text).to_have_value("one\ntwo")
    expect(text).to_be_focused()
    assert peer.received(peer.feed) == count + 2

    window.go(f"/private/{segment_of(Person(242).id)}")
    bubble = page.locator("[data-outbox] .chat-line")
    held = list[Route]()
    page.route("**/*?part=1", lambda route: held.append(route), times=1)  # noqa: PLW0108
    page.keyboard.type("Ask @Anna now\n")
    expect(bubble).to_have_text("Ask @Anna now Sending …", use_inner_text=True)
    expect(text).to_have_value("")
    while not held:
        page.wait_for_timeout(10)
    page.keyboard.type("Queued behind it\n")
    held.pop().continue_()
    expect(lines).to_contain_text(["Queued behind it"])
    page.get_by_role("radio").first.check()
    expect(bubble).to_have_count(0)
    expect(text).to_have_value("Ask @Anna now")
    text.press("Enter")
    expect(lines.get_by_role("link", name="@Anna")).to_be_visible()
    expect(bubble).to_have_count(0)
    expect(page.get_by_role("radio")).to_have_count(0)


def test_on_a_phone_nothing_moves_while_one_reads_further_up(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    ada = make_web_peer()
    bo = make_web_peer()
    ada.follow(bo.feed)
    bo.connect(ada.address)

    def write(text: str) -> None:
        bo.call("private.write", {"people": [ada.feed], "text": text})

    def unread() -> int:
        return int(ada.call("private.conversations")[0]["unread"])

    for number in range(PAGE_SIZE + 20):
        bo.publish({"type": "post", "text": f"Number {number}.", "recps": [ada.feed, bo.feed]})
    ada.wait_for({bo.feed: PAGE_SIZE + 20})
    window = open_window(ada, has_touch=True, is_mobile=True)
    page = window.page
    lines = window.page.get_by_role("article")
    page.set_viewport_size(NARROW)
    window.go(f"/private/{segment_of(bo.feed)}")
    expect(lines.last).to_be_in_viewport()
    read = lines.filter(has_text="Number 20.")
    top = read.evaluate("(line) => (line.scrollIntoView(), line.getBoundingClientRect().top)")
    expect(lines).to_have_count(PAGE_SIZE + 20)
    write("Are you there?")
    button = page.get_by_role("button", name="New messages")
    expect(button).to_be_visible()
    assert abs(read.evaluate("(line) => line.getBoundingClientRect().top") - top) < 2
    assert unread() == 1
    expect(page).to_have_title(re.compile(r"^\(1\) "))
    button.tap()
    expect(page).not_to_have_title(re.compile(r"^\("))
    expect(lines.last).to_be_in_viewport()
    wait_until(lambda: unread() == 0)

    page.evaluate(SET_HIDDEN, True)
    write("Hello?")
    wait_until(lambda: unread() == 1)
    page.evaluate(SET_HIDDEN, False)
    expect(page.locator("#new + article")).to_contain_text("Hello?")
    wait_until(lambda: unread() == 0)

    page.set_viewport_size({**NARROW, "height": 380})  # with its keyboard
    page.get_by_label("Your text").tap()
    page.keyboard.type("Yes\nI am")
    page.get_by_role("button", name="Send encrypted").tap()
    expect(lines.last).to_contain_text("Yes I am")
    expect(lines.last).to_be_in_viewport()
    expect(page.get_by_label("Your text")).to_be_in_viewport(ratio=1)
    expect(page.get_by_label("Your text")).to_be_focused()


@pytest.mark.vital
def test_going_back_after_signing_out_shows_nothing_private(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    window = open_window(make_web_peer())
    page = window.page
    path = f"/private/{segment_of(window.peer.feed)}"
    window.go(path)
    send(page, "The heron is back.")
    window.go("/settings/devices")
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
    expect(page.get_by_role("heading", name=f"3 {LONG}")).to_be_visible()


def test_a_reply_moves_a_request_to_chats(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, tmp_path: Path
) -> None:
    window = open_window(make_web_peer())
    eve = Person(300, "Eve")
    text = f"May I borrow this? ![a ladder](&{'A' * 43}=.sha256)"
    eve.post(60_000, text, recps=[eve.id, window.peer.feed])
    bring(window.peer, tmp_path / "eve.jsonl", eve)
    page = window.page
    window.go(f"/private/{segment_of(eve.id)}")
    expect(page.get_by_text("This is a request")).to_be_visible()
    audit_page(page)
    window.go("/private")
    expect(page.get_by_text("No private messages yet")).to_be_visible()
    window.go(f"/private/{segment_of(eve.id)}")
    page.locator("#request").get_by_role("link", name="Reply").click()
    expect(page.get_by_label("Your text")).to_be_focused()
    send(page, "Of course.")
    expect(page.get_by_text("This is a request")).to_have_count(0)
    window.go("/private")
    expect(page.get_by_role("main").get_by_role("link", name="Eve")).to_be_visible()


def test_enter_during_an_upload_waits_for_the_file(window: Window) -> None:
    page = window.page
    held = list[Route]()
    window.go(f"/private/{segment_of(Person(301, 'Cy').id)}")
    field = page.get_by_label("Your text")
    lines = page.get_by_role("article")
    page.route("**/files", lambda route: held.append(route))  # noqa: PLW0108

    def enter(text: str, *names: str) -> Route:
        page.locator(".files-pick:not(.camera) > input").set_input_files(
            [{"name": name, "mimeType": "text/plain", "buffer": b"words"} for name in names]
        )
        field.fill(text)
        field.press("Enter")
        while not held:
            page.wait_for_timeout(10)
        return held.pop()

    upload = enter("First", "a.txt")
    field.fill("Second")
    field.press("Enter")
    field.fill("Half a thought")
    upload.continue_()
    expect(lines).to_contain_text(["First a.txt", "Second"])
    expect(field).to_have_value("Half a thought")
    enter("", "b.txt").continue_()
    expect(lines.last).to_contain_text("b.txt")
    enter("Not without it", "1.txt", "2.txt", "3.txt", "4.txt")
    field.fill("Urgent")
    field.press("Enter")
    expect(lines.last).to_contain_text("Urgent")
    page.get_by_role("button", name="Discard").first.click()
    expect(page.get_by_text("Not without it")).to_have_count(0)

    choose(page, "Second").get_by_role("link", name="Edit").click()
    page.wait_for_url(lambda url: "edit=" in url)
    enter("Edited", "e.txt").continue_()
    expect(lines.nth(1)).to_contain_text("Edited e.txt")
    expect(lines).to_have_count(4)


def test_direction_avatar_and_reply_bar(window: Window) -> None:
    page = window.page
    window.go(f"/private/{segment_of(Person(302, 'Di').id)}")
    send(page, "https://example.org שלום לכולם")
    link, text, face = (
        page.locator(selector).evaluate("(each) => each.getBoundingClientRect().toJSON()")
        for selector in ("article .voice a", "article .voice p", ".chat-head .ava")
    )
    assert link["right"] == pytest.approx(text["right"], abs=1)
    assert face["width"] == face["height"]

    choose(page, "שלום").get_by_role("link", name="Reply").click()
    bar = page.locator("[data-answering] [data-words]")
    expect(bar).to_have_css("direction", "rtl")
    line = choose(page, "שלום")
    line.get_by_text("Delete", exact=True).click()
    line.get_by_role("button", name="Delete this message").click()
    expect(bar).to_have_text("This message was deleted.")
