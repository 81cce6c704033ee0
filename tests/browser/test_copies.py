"""Each of the owner's messages shows who has it, and that updates live."""

import pytest
from playwright.sync_api import Request, expect
from scenes import befriend

from lichen.apps.private.pages.paths import path_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_the_count_grows_on_an_open_page(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    own = make_web_peer()
    friend = make_web_peer()
    befriend(own, friend)
    for peer in (own, friend):
        peer.publish({"type": "post", "text": "The ferry is late."})
    window = open_window(own)
    window.go("/")
    count = window.page.locator(".copies [data-title]")
    expect(count).to_have_text("No copy on another computer yet")
    own.connect(friend.address)
    expect(count).to_have_text("Copied to 1 other computer")
    own.wait_for({friend.feed: 2})
    window.go("/")
    expect(window.page.get_by_role("article")).to_have_count(2)
    expect(count).to_have_text(["Copied to 1 other computer"])


def test_an_open_chat_follows_a_message_to_its_reader(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    own = make_web_peer()
    bystander = make_web_peer()
    cleo = make_web_peer()
    befriend(own, bystander)
    befriend(own, cleo)
    window = open_window(own)
    requests = list[Request]()
    with window.page.expect_response(lambda got: "private.fresh" in (got.request.post_data or "")):
        window.go(path_of([cleo.feed]))
    window.page.on("request", lambda request: requests.append(request))  # noqa: PLW0108
    window.page.get_by_label("Your text").fill("The ferry is late.")
    window.page.keyboard.press("Enter")
    status = window.page.locator(".copies")
    warning = window.page.locator(".route")

    def expect_state(state: str, text: str) -> None:
        expect(status.locator("summary")).to_have_text(text)
        expect(status.locator("[data-state]:visible")).to_have_attribute("data-state", state)

    expect_state("waiting", "Waiting")
    expect(warning).to_contain_text("Lichen knows no way to reach")
    own.connect(bystander.address)
    expect_state("on-its-way", "Sent")
    status.locator("summary").press("Enter")
    expect(status.get_by_text("may already have it")).to_be_visible()
    own.connect(cleo.address)
    expect_state("delivered", "Delivered")
    expect(status).to_contain_text("Delivered to")
    expect(warning).to_be_hidden()
    bystander.call("private.write", {"people": [own.feed], "text": "So is the bus."})
    expect(window.page.get_by_role("link", name="Chats").first).to_contain_text("1")
    assert {request.method for request in requests if "stream=" in request.url} == {"POST"}, (
        "it stays open"
    )
