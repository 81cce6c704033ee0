"""Each of the owner's messages shows how many peers have it, and the number updates live."""

from playwright.sync_api import expect
from scenes import befriend
from windows import MakeWebPeer, OpenWindow


def test_the_count_grows_on_an_open_page(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    own, friend = make_web_peer(), make_web_peer()
    befriend(own, friend)
    for peer in (own, friend):
        peer.publish({"type": "post", "text": "The ferry is late."})
    window = open_window(own)
    window.go("/")
    count = window.page.locator(".copies")
    expect(count).to_have_text("No peer has confirmed it yet")
    own.connect(friend.address)
    expect(count).to_have_text("1 peer has it")
    own.wait_for({friend.feed: 2})
    window.go("/")
    expect(window.page.get_by_role("article")).to_have_count(2)
    expect(count).to_have_text(["1 peer has it"])
