"""What a browser has sent is published once, or stays in sight."""

import re
from io import BytesIO

import pytest
from audit import audit_page
from loading import at_once
from peers import wait_until
from PIL import Image
from playwright.sync_api import Page, Route, expect
from recordings import PLACE, mp4
from village import Person

from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


MESSAGES = "**/*?part=1"
SIGN_OF_LIFE = "**/-/poll"
KEEP_DATABASE_BUSY = """() => new Promise((begun) => {
  indexedDB.open("outbox").onsuccess = ({ target }) => {
    const items = target.result.transaction("items", "readwrite").objectStore("items");
    const count = () => begun(void (items.count().onsuccess = count));
    items.count().onsuccess = count;
  };
})"""
NOTE_SAVED_ON_LEAVING = """() => {
  navigator.sendBeacon = (_, body) => (localStorage.saved = body);
  dispatchEvent(new Event("pagehide"));
}"""
BROKEN_STORAGE = {
    "full": """IDBObjectStore.prototype.put = () => {
      throw new DOMException("", "QuotaExceededError");
    };""",
    "forbidden": """indexedDB.open = navigator.locks.request = () => {
      throw new DOMException("", "SecurityError");
    };""",
}


@pytest.fixture(scope="module")
def peer(make_web_peer: MakeWebPeer) -> WebPeer:
    return make_web_peer()


def chat_with(number: int) -> str:
    return f"/private/{segment_of(Person(number).id)}"


def send(page: Page, text: str) -> None:
    page.get_by_label("Your text").fill(text)
    page.get_by_label("Your text").press("Enter")


def cut(page: Page, *patterns: str) -> None:
    for pattern in patterns:
        page.route(pattern, lambda route: route.abort())


def attach_photo(page: Page, name: str = "hedge.jpg") -> None:
    photo = BytesIO()
    Image.new("RGB", (60, 40), "green").save(photo, "JPEG")
    page.locator(".files-pick:not(.camera) > input").set_input_files(
        {"name": name, "mimeType": "image/jpeg", "buffer": photo.getvalue()}
    )


@pytest.mark.vital
def test_a_photo_outlives_its_page_and_leaves_no_draft(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(chat_with(1))
    page.get_by_label("Your text").fill("The hed")
    expect(page.get_by_text("Draft saved")).to_be_attached()
    cut(page, "**/files", "**/draft")
    attach_photo(page)
    page.get_by_label("Your text").fill("The hedge <b>")
    page.evaluate("""() => {
      document.querySelector("[data-send]").click();
      document.querySelector(".chat-head > a").click();
    }""")
    waiting = page.get_by_role("region", name="Outbox")
    expect(waiting).to_contain_text("The hedge <b>")
    audit_page(page)

    waiting.get_by_role("link").click()
    expect(page.get_by_role("log")).to_contain_text("Not sent yet")
    expect(page.get_by_label("Your text")).to_have_value("")
    send(page, "Behind it")
    expect(page.get_by_role("log")).to_contain_text("It is sent after the files above.")
    page.get_by_role("link", name="Back").click()
    expect(waiting.get_by_role("listitem")).to_contain_text(["hedge.jpg", "Behind it"])

    stalled: list[Route] = []
    page.route("**/files", lambda route, _request: stalled.append(route))
    window.go(chat_with(7))
    send(page, "Passing by")
    expect(page.get_by_role("article")).to_contain_text("Passing by")
    with page.expect_request("**/files"):
        page.get_by_role("link", name="Back").click()
    expect(waiting).to_contain_text("Sending … Keep Lichen open")
    expect(waiting.get_by_role("progressbar")).to_be_visible()
    stalled[-1].continue_()
    expect(waiting).to_be_hidden()
    window.go(chat_with(1))
    expect(page.get_by_role("article")).to_contain_text(["The hedge", "Behind it"])
    expect(page.locator("article .photo")).to_have_count(1)
    assert not window.faults


def test_early_text_is_saved_and_an_early_close_is_reported(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page

    def type_first(route: Route) -> None:
        at_once(page.get_by_label("Your text").fill, "Before the script")
        route.continue_()

    page.route("**/chat_composer.js", type_first, times=1)
    window.go(chat_with(8))
    expect(page.get_by_text("Draft saved")).to_be_attached()
    page.evaluate("() => { crypto.subtle.encrypt = () => new Promise(() => {}); }")
    page.get_by_label("Your text").press("Enter")
    url = page.url
    page.close()
    later = window.context.new_page()
    later.goto(url.rpartition("/")[0])
    expect(later.get_by_role("region", name="Outbox")).to_contain_text("Not sent. Open its page")
    later.get_by_role("link", name="From a page that was closed").click()
    expect(later.get_by_label("Your text")).to_have_value("Before the script")


def close_while_storing(page: Page, text: str) -> list[list[str]]:
    """Send a text and close the page before the database has it. Return what localStorage had."""
    page.evaluate(KEEP_DATABASE_BUSY)
    send(page, text)
    page.wait_for_function("() => Object.keys(localStorage).some((key) => /^storing /.test(key))")
    left: list[list[str]] = page.evaluate("Object.entries(localStorage)")
    page.close()
    return left


@pytest.mark.vital
def test_a_message_outlives_a_page_that_closes_while_it_is_stored(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    window.go(chat_with(10))
    url = window.page.url
    send(window.page, "First")
    expect(window.page.get_by_role("article")).to_have_count(1)
    left = close_while_storing(window.page, "Gone at once")
    assert "Gone at once" not in str(left)
    page = window.context.new_page()
    page.goto(url)
    expect(page.get_by_role("article")).to_contain_text(["First", "Gone at once"])
    expect(page.get_by_label("Your text")).to_have_value("")

    cut(page, "**/files")
    with page.expect_request("**/files"):
        attach_photo(page)
    page.evaluate("() => { File.prototype.arrayBuffer = () => new Promise(() => {}); }")
    attach_photo(page)
    left = close_while_storing(page, "Two hedges")
    page = window.context.new_page()
    page.goto(url.rpartition("/")[0])
    waiting = page.get_by_role("region", name="Outbox")
    expect(waiting.get_by_role("listitem")).to_contain_text(["Two hedges"])
    expect(waiting).to_contain_text("Files missing: 1 of 2")
    waiting.get_by_role("button", name="Discard").click()
    expect(waiting).to_be_hidden()

    # A killed browser may not have deleted the copy.
    page.evaluate("left => left.forEach((entry) => localStorage.setItem(...entry))", left)
    page.goto(url)
    send(page, "Last")
    expect(page.get_by_role("article")).to_contain_text(["First", "Gone at once", "Last"])
    expect(page.locator("[data-outbox] > *")).to_have_count(0)


@pytest.mark.vital
def test_chosen_photos_are_kept_and_none_is_left_out_unasked(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    window.go(chat_with(9))
    cut(page, "**/files")
    with page.expect_request("**/files"):
        attach_photo(page)
    page.evaluate("() => { File.prototype.arrayBuffer = () => new Promise(() => {}); }")
    attach_photo(page, "gate.jpg")
    send(page, "Two hedges")
    expect(page.get_by_role("log")).to_contain_text("Files added: 0 of 2")
    page.wait_for_function("() => !/(unsent|storing) /.test(Object.keys(localStorage))")
    url = page.url
    page.evaluate(NOTE_SAVED_ON_LEAVING)
    page.close()
    later = window.context.new_page()
    later.goto(url)
    assert "Two+hedges" not in later.evaluate("localStorage.saved")
    log = later.get_by_role("log")
    expect(log).to_contain_text("The page was closed before all files were saved.")
    expect(log).to_contain_text("(\u2068gate.jpg\u2069)")
    expect(log).to_contain_text(re.compile(r"No messages yet.*Files missing: 1 of 2", re.DOTALL))
    expect(later.locator("[data-outbox]:below(#chat-lines)")).to_be_visible()
    log.get_by_role("button", name="Send without these files").click()
    expect(later.locator("article .photo")).to_have_count(1)


def test_a_second_tab_takes_over_from_one_that_stands_still(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    first = window.page
    first.add_init_script("window.setInterval = () => 0")  # no timer of a frozen page runs
    window.go(chat_with(2))
    count = peer.received(peer.feed)
    first.route(MESSAGES, lambda route: route.fetch())  # it arrives, and the reply does not
    with first.expect_request(MESSAGES):
        send(first, "okay!")
    send(first, "okay!")
    second = window.context.new_page()
    second.goto(first.url)
    send(second, "And mine")
    expect(second.get_by_role("article")).to_contain_text(["okay!", "okay!", "And mine"])
    for page in first, second:
        expect(page.locator("[data-outbox] > *")).to_have_count(0)
    assert peer.received(peer.feed) == count + 3


def test_doubtful_and_refused_messages_wait_for_a_tap(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    window.go(chat_with(3))
    lines = page.get_by_role("article")
    bubbles = page.locator("[data-outbox] > *")
    page.route(SIGN_OF_LIFE, lambda route: route.fulfill(headers={"outbox-epoch": "earlier"}))
    page.route(MESSAGES, lambda route: route.abort(), times=1)
    send(page, "Before the restore")
    expect(page.get_by_role("button", name="Send again")).to_be_visible()
    page.unroute_all()
    too_long = "word " * 2000
    send(page, too_long)
    send(page, "After it")
    expect(lines).to_contain_text(["After it"])
    window.reload()
    expect(bubbles).to_contain_text(["Before the restore", "too long"])
    audit_page(page)
    bubbles.first.get_by_role("button", name="Send again").click()
    expect(lines).to_contain_text(["After it", "Before the restore"])
    bubbles.get_by_role("button", name="Edit").click()
    expect(page.get_by_label("Your text")).to_have_value(too_long)
    expect(bubbles).to_have_count(0)

    cut(page, SIGN_OF_LIFE)
    lines.last.locator(".chat-more").press("Enter")
    lines.last.get_by_text("Delete", exact=True).click()
    lines.last.get_by_role("button", name="Delete this message").click()
    expect(bubbles).to_contain_text("Before the restore Not sent yet")
    page.unroute_all()
    expect(lines.last).to_contain_text("This message was deleted.")

    page.locator(".files-pick:not(.camera) > input").set_input_files(
        {"name": "fete.mp4", "mimeType": "video/mp4", "buffer": b""}
    )
    expect(page.locator(".files-fault")).to_be_visible()
    send(page, "Watch this")
    expect(page.get_by_text("Remove it to send the rest.")).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("Watch this")


def test_taps_wait_on_their_cards(peer: WebPeer, open_window: OpenWindow) -> None:
    question = {"kind": "choice", "options": ["Red", "Blue"], "to": [peer.feed]}
    keys = [
        peer.call("polls.ask", {**question, "title": title})["id"] for title in ("Door", "Gate")
    ]
    window = open_window(peer)
    page = window.page
    window.go(f"/private/{segment_of(peer.feed)}")
    door, gate = (page.locator(".poll-card", has_text=title) for title in ("Door", "Gate"))
    cut(page, "**/card?*")
    for card, colour in (gate, "Red"), (gate, "Blue"), (door, "Red"), (door, "Blue"):
        card.get_by_role("button", name=colour).press("Enter")
    expect(door).to_contain_text("may have arrived")
    window.reload()
    expect(gate).to_contain_text("may have arrived")
    expect(gate.locator("[data-wanted=true]")).to_contain_text("Blue")
    peer.call("polls.close", {"id": keys[0], "anyway": True})
    page.unroute_all()
    expect(gate.locator("[aria-pressed=true]")).to_contain_text("Blue")
    expect(door.get_by_role("listitem")).to_contain_text("Blue")
    expect(door.get_by_role("listitem")).to_contain_text("closed")
    expect(door.get_by_role("button", name="Send again")).to_be_hidden()

    cut(page, SIGN_OF_LIFE)
    gate.get_by_role("button", name="Red").press("Enter")
    expect(gate).to_contain_text("Not sent yet")
    peer.call("polls.close", {"id": keys[1], "anyway": True})
    page.unroute_all()
    gate.get_by_role("button", name="Discard").click()
    expect(gate.get_by_role("listitem")).to_have_count(0)
    window.go("/")
    waiting = page.get_by_role("region", name="Outbox")
    expect(waiting.get_by_role("listitem")).to_contain_text("Door")
    waiting.get_by_role("button", name="Discard").click()
    expect(waiting).to_be_hidden()


def test_the_grid_shows_waiting_taps_and_its_answer_waits_too(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    dates = ["2099-05-17", "2099-05-18", "2099-05-19"]
    date_poll = {"kind": "date", "title": "Picnic", "options": dates, "to": [peer.feed]}
    key = peer.call("polls.ask", date_poll)["id"]
    window = open_window(peer)
    page = window.page
    window.go(f"/private/{segment_of(peer.feed)}")
    cut(page, SIGN_OF_LIFE)
    card = page.locator(".poll-card", has_text="Picnic")
    card.locator(".poll-row").first.press("Enter")
    expect(card).to_contain_text("Not sent yet")
    expect(page.locator("[data-peer]")).to_contain_text("Your messages are sent later.")
    card.get_by_role("link", name="Picnic").click()
    waiting = page.locator("#grid").get_by_role("listitem")
    yes, maybe = (page.get_by_role("radio", name=label) for label in ("Yes", "If need be"))
    expect(waiting).to_contain_text(["Not sent yet"])
    expect(yes.first).to_be_checked()
    waiting.get_by_role("button", name="Discard").click()
    expect(yes.first).not_to_be_checked()

    yes.nth(1).check()
    maybe.nth(2).check()
    expect(waiting).to_contain_text(["18", re.compile(r"19.*\(If need be\).*Not sent yet")])
    page.get_by_text("Add a reason to your answer").click()
    page.get_by_role("button", name="Save").click()
    expect(waiting.last).to_contain_text(re.compile(r"18.* · .*19.*\(If need be\).*Not sent yet"))
    audit_page(page)
    window.reload()
    expect(maybe.nth(2)).to_be_checked()
    page.locator(".brand").click()
    expect(page.get_by_role("region", name="Outbox")).to_contain_text("Picnic")
    window.go(f"/private/{segment_of(peer.feed)}")
    expect(card.locator(".poll-row[data-wanted=true]")).to_contain_text(["18", "19"])

    window.go(f"/questions/{segment_of(key)}")
    page.unroute_all()
    expect(page.locator("#grid thead td b")).to_have_text(["0", "1", "1"])
    expect(waiting).to_have_count(0)
    expect(maybe.nth(2)).to_be_checked()

    # An answer that has waited does not replace one that its sender never saw.
    window.reload()
    cut(page, SIGN_OF_LIFE)
    page.evaluate("dispatchEvent(new Event('offline'))")
    expect(page.locator("[data-peer]")).to_contain_text("not responding")
    yes.first.check()
    expect(waiting).to_contain_text(["Not sent yet"])
    peer.call("polls.answer", {"id": key, "choices": [2]})
    page.unroute_all()
    expect(waiting).to_contain_text(["Another answer of yours arrived first."])
    expect(waiting.get_by_role("button", name="Send again")).to_be_hidden()
    waiting.get_by_role("button", name="Replace my other answer").click()
    expect(page.locator("#grid thead td b")).to_have_text(["1", "0", "1"])


@pytest.mark.parametrize(("number", "storage"), [(4, "full"), (5, "forbidden")])
def test_without_storage_the_page_sends_from_memory(
    peer: WebPeer, open_window: OpenWindow, number: int, storage: str
) -> None:
    window = open_window(peer)
    page = window.page
    page.add_init_script(BROKEN_STORAGE[storage])
    window.go(chat_with(number))
    cut(page, "**/files")
    attach_photo(page)
    send(page, "From memory")
    expect(page.get_by_role("log")).to_contain_text("Keep this page open")
    page.get_by_role("link", name="Back").click()
    expect(page.get_by_role("dialog")).to_contain_text("it is lost")
    page.get_by_role("dialog").get_by_role("button", name="Cancel").click()
    page.unroute_all()
    expect(page.locator("article .photo")).to_have_count(1)
    page.get_by_role("link", name="Back").click()
    page.wait_for_url("**/private")
    assert not window.faults


def test_what_the_peer_puts_off_is_in_doubt_only_once_an_answer_is_lost(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    window.go(chat_with(41))
    attempts: list[Route] = []
    page.route(MESSAGES, lambda route: attempts.append(route))  # noqa: PLW0108 (takes no builtin)
    bubble = page.locator("[data-outbox] > *")

    def next_attempt() -> Route:
        wait_until(lambda: page.wait_for_timeout(50) or attempts)
        return attempts.pop()

    send(page, "Put off")
    next_attempt().fulfill(headers={"outbox-result": "later", "outbox-reason": "Paused."})
    repeat = next_attempt()
    expect(bubble).to_contain_text("Not sent yet. Paused.")
    expect(bubble.get_by_role("button", name="Discard")).to_be_visible()
    repeat.abort()
    expect(bubble).to_contain_text("may have arrived")


@pytest.mark.vital
def test_signing_out_asks_and_an_old_message_needs_a_tap(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    window.go(chat_with(6))
    cut(page, MESSAGES)
    send(page, "See you soon")
    expect(page.get_by_role("log")).to_contain_text("may have arrived")
    expect(page.get_by_role("button", name="Stop trying")).to_be_visible()
    window.go("/settings/devices")
    page.get_by_role("button", name="Sign out this browser").click()
    expect(page.get_by_role("dialog")).to_contain_text("See you soon")
    audit_page(page)
    page.get_by_role("button", name="Continue anyway").click()
    expect(page.get_by_role("heading", name="Sign in to Lichen")).to_be_visible()
    page.unroute_all()
    page.add_init_script("{ const { now } = Date; Date.now = () => now() + 15 * 86_400_000; }")
    window.come_in().go(chat_with(6))
    expect(page.get_by_role("log")).to_contain_text("more than two weeks")
    expect(page.get_by_role("button", name="Send again")).to_be_hidden()
    page.get_by_role("button", name="Send it anyway").click()
    expect(page.get_by_role("article")).to_contain_text("See you soon")


@pytest.mark.vital
def test_a_location_is_sent_only_by_a_button_that_names_it(
    peer: WebPeer, open_window: OpenWindow
) -> None:
    window = open_window(peer)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(chat_with(11))
    bubble = page.locator("[data-outbox] > *")

    def send_before_the_upload_ends() -> None:
        cut(page, "**/files")
        page.locator(".files-pick:not(.camera) > input").set_input_files(
            {"name": "garden.mp4", "mimeType": "video/mp4", "buffer": mp4(b"vide", beside=PLACE)}
        )
        send(page, "The garden")
        expect(bubble).to_contain_text("Not sent yet")
        page.unroute_all()
        expect(bubble).to_contain_text("says where it was made")
        expect(bubble.get_by_role("button", name="Send again")).to_be_hidden()

    send_before_the_upload_ends()
    bubble.get_by_role("button", name="Edit").click()
    expect(page.locator("#write").get_by_text("says where it was made")).to_be_visible()
    page.locator("#write").get_by_role("button", name="Remove").click()

    send_before_the_upload_ends()
    window.reload()
    bubble.get_by_role("button", name="Send with the location").click()
    expect(page.get_by_role("article")).to_contain_text(["The garden"])
    assert not window.faults


@pytest.mark.vital
def test_sending_again_does_not_agree_to_a_public_message(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    key = peer.call("gatherings.create", {"title": "Picnic", "start": "2099-05-17 12:00"})["id"]
    window = open_window(peer)
    page = window.page
    window.go("/settings/public-network")
    page.get_by_role("button", name="Turn off").click()
    wait_until(lambda: not peer.call("social.hasPublicNetwork"))
    count = peer.received(peer.feed)
    window.go(f"/gatherings/{segment_of(key)}")
    cut(page, SIGN_OF_LIFE)
    page.evaluate("dispatchEvent(new Event('offline'))")
    expect(page.locator("[data-peer]")).to_contain_text("not responding")
    page.locator("form[data-tap] button").first.click()
    waiting = page.get_by_role("region", name="Outbox")
    expect(waiting).to_contain_text("Not sent yet")
    page.unroute_all()
    expect(waiting).to_contain_text("This needs your confirmation")
    expect(waiting.get_by_role("button")).to_have_text(["Discard"])
    assert peer.received(peer.feed) == count
