"""A thread that a JavaScript peer began: shown in the browser, answered there, and read back."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from peers import JsPeer, wait_until
from playwright.sync_api import Page, expect
from scenes import befriend

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.needs("js")]


@pytest.fixture
def js_peer(tmp_path: Path) -> Iterator[JsPeer]:
    peer = JsPeer("modern", tmp_path / "js").start()
    yield peer
    peer.kill()


def test_thread_of_a_javascript_peer_is_shown_and_answered(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, js_peer: JsPeer
) -> None:
    lichen = make_web_peer()
    befriend(lichen, js_peer)
    js_peer.publish({"type": "about", "about": js_peer.feed, "name": "Node Peer"})
    js_peer.publish({"type": "post", "text": "# Written in JavaScript\n\nDoes it *arrive*? 🌱"})
    lichen.connect(js_peer.address)
    lichen.wait_for({js_peer.feed: js_peer.received(js_peer.feed)})
    window = open_window(lichen)
    page = window.page
    window.go("/")
    post = page.get_by_role("article").filter(has_text="Does it arrive? 🌱")
    expect(post.get_by_role("link", name="Node Peer")).to_be_visible()
    expect(post.get_by_role("heading", name="Written in JavaScript")).to_be_visible()
    post.get_by_role("link", name="Reply").click()
    page.get_by_label("Your text").fill("It does, **whole**.")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("article").filter(has_text="It does, whole.")).to_be_visible()
    page.get_by_role("article").first.get_by_role("button", name="Like").click()
    expect(page.locator(".react.mine")).to_be_visible()

    js_peer.wait_for({lichen.feed: lichen.received(lichen.feed)})
    contents = [json.loads(text)["content"] for _key, text in js_peer.messages(lichen.feed)]
    root = js_peer.messages(js_peer.feed)[-1][0]
    reply, like = contents[-2:]
    assert (reply["text"], reply["root"], reply["branch"]) == ("It does, **whole**.", root, root)
    assert (like["type"], like["vote"]["link"], like["vote"]["value"]) == ("vote", root, 1)

    js_peer.publish(
        {"type": "post", "text": "Read back in JavaScript.", "root": root, "branch": root}
    )
    replies = page.locator("[data-watch^='social.replies']")
    expect(replies).to_have_text("1 new")
    replies.click()
    expect(page.get_by_text("Read back in JavaScript.")).to_be_visible()
    talk_aside(page, lichen, js_peer, root)
    window.go(f"/people/{segment_of(js_peer.feed)}")
    expect(page.get_by_text("You follow each other.")).to_be_visible()
    wait_until(lambda: lichen.feed in js_peer.connected())


def talk_aside(page: Page, lichen: WebPeer, js_peer: JsPeer, root: str) -> None:
    """Begin a side thread with a warning; the JavaScript peer answers from what it has read."""
    aside = js_peer.messages(js_peer.feed)[-1][0]
    page.get_by_role("article").last.get_by_role("link", name="Reply", exact=True).click()
    expect(page.get_by_role("button", name="Start a side thread")).to_be_visible()
    page.get_by_label("Your text").fill("They have eight legs.")
    page.get_by_label("Content warning").fill("Spiders")
    page.get_by_role("button", name="Start a side thread").click()
    expect(page.get_by_role("link", name="go to the main thread")).to_be_visible()
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_text("Content warning: Spiders")).to_be_visible()

    js_peer.wait_for({lichen.feed: lichen.received(lichen.feed)})
    key, text = js_peer.messages(lichen.feed)[-1]
    read = json.loads(text)["content"]
    thread_fields = {"root": aside, "fork": root, "contentWarning": "Spiders"}
    assert (
        read.items() >= (thread_fields | {"branch": aside, "text": "They have eight legs."}).items()
    )
    js_peer.publish({"type": "post", "text": "And eight eyes.", "branch": key, **thread_fields})
    page.locator("[data-watch^='social.replies']").click()
    expect(page.get_by_text("Content warning: Spiders")).to_have_count(2)
    expect(page.get_by_text("And eight eyes.")).to_be_hidden()
    page.get_by_text("Content warning: Spiders").last.click()
    expect(page.get_by_text("And eight eyes.")).to_be_visible()
