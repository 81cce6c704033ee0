"""The steps that all ways of coming back share: a life, its loss, and the return to writing."""

import json
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec
from lichen_peer import LichenPeer
from peers import JsPeer, wait_until
from playwright.sync_api import expect
from scenes import befriend

from lichen.features.recovery.words import words_of
from lichen.node.runtime.home import Home, load_identity
from windows import OpenWindow, WebPeer, Window

LAST_POST = "The bees have swarmed."
PICTURE = b"\x89PNG\r\n\x1a\n" + bytes(range(256)) * 8


class Life(msgspec.Struct):
    """A person, and the JavaScript peer that has their messages and their picture."""

    peer: WebPeer
    js_peer: JsPeer
    feed: str
    words: str
    picture: str


@contextmanager
def living(peer: WebPeer, folder: Path) -> Iterator[Life]:
    """Let a peer publish a name, a picture and a follow, and exchange a private message."""
    js_peer = JsPeer("modern", folder / "js").start()
    try:
        identity = load_identity(Home(peer.home))
        assert identity is not None
        picture = js_peer.add_blob(PICTURE)
        peer.publish({"type": "about", "about": peer.feed, "name": "Maren", "image": picture})
        befriend(peer, js_peer)
        peer.publish({"type": "post", "text": "For us two.", "recps": [peer.feed, js_peer.feed]})
        peer.connect(js_peer.address)
        yield Life(peer, js_peer, peer.feed, " ".join(words_of(identity)), picture)
    finally:
        js_peer.kill()


def lose(life: Life, open_window: OpenWindow, *friends: LichenPeer) -> Window:
    """Publish a last post, delete the folder once all have it, and begin at a new peer's Welcome.

    The ``friends`` must follow the person, and be connected.
    """
    peer = life.peer
    peer.publish({"type": "post", "text": LAST_POST})
    for friend in (life.js_peer, *friends):
        friend.wait_for({life.feed: peer.received(life.feed)})
    peer.kill()
    shutil.rmtree(peer.home)
    window = open_window(peer.start())
    window.page.get_by_role("link", name="I already have an identity").click()
    expect(window.page.get_by_role("heading", level=1)).to_have_text("I already have an identity")
    return window


def confirm(life: Life, window: Window) -> None:
    """Recognise the id, say that it runs nowhere else, and wait for the peer to restart."""
    page = window.page
    expect(page.get_by_text(life.feed)).to_be_visible()
    page.get_by_label("I no longer use it anywhere else").check()
    page.get_by_role("button", name="Use this identity").click()
    expect(page.get_by_role("heading", name="Publishing is paused")).to_be_visible()


def reach(window: Window, invite: str) -> None:
    """Paste an address, or accept a friend link, on the page that shows the progress."""
    page = window.page
    page.get_by_label("Invite or address").fill(invite)
    with page.expect_navigation():
        page.locator("#invite").get_by_role("button", name="Connect").click()
    if not invite.startswith("net:"):
        page.get_by_role("button", name="Accept and follow").click()
    expect(page.get_by_text("What has come back")).to_be_visible()


def allow_publishing(window: Window) -> None:
    """See the last post, from the only peer that was asked, and type the override."""
    page = window.page
    expect(page.get_by_text("has as many of your messages as this computer")).to_be_visible()
    page.get_by_text("Decide yourself").click()
    expect(page.get_by_text(LAST_POST)).to_be_visible()
    page.locator("#words").fill("this key publishes only here and I have its newest message")
    page.get_by_role("button", name="Allow publishing").click()


def write_again(life: Life, window: Window) -> None:
    """Publish once the page allows it; the JavaScript peer must accept that as the next message."""
    page = window.page
    js_peer = life.js_peer
    count = life.js_peer.received(life.feed)
    expect(page.get_by_role("heading", name="You can publish")).to_be_visible()
    page.get_by_role("main").get_by_role("link", name="Write").click()
    page.get_by_label("Your text").fill("I am back.")
    page.get_by_role("button", name="Publish").click()
    wait_until(lambda: js_peer.received(life.feed) > count)
    assert json.loads(js_peer.messages(life.feed)[count][1])["content"]["text"] == "I am back."
