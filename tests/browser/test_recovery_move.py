"""From a real fork to a new identity that two friends accept."""

import shutil

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import expect

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = pytest.mark.slow


def fork(mia: WebPeer, friend: WebPeer) -> None:
    """Publish from a copy of the folder to a friend, and something else from the folder itself."""
    mia.stop()
    twin = WebPeer(shutil.copytree(mia.home, mia.home.with_name("twin"))).start()
    try:
        twin.call("lichen.confirmOnlyCopy")
        twin.publish({"type": "post", "text": "From the copy"})
        twin.connect(friend.address)
        friend.wait_for({mia.feed: 4})
    finally:
        twin.kill()
    mia.command("post", "From the original")
    mia.start().connect(friend.address)
    wait_until(lambda: mia.call("status")["paused"])


def follows(peer: WebPeer) -> set[str]:
    """Return whom a peer follows. Its edges change at once, its hops a moment later."""
    edges = peer.call("friends.get", {"source": peer.feed})
    return {feed for feed, is_followed in edges.items() if is_followed}


def test_after_a_fork_friends_accept_the_new_identity(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    mia = make_web_peer()
    ana = make_web_peer()
    bo = make_web_peer()
    old = mia.feed
    for peer, name in (mia, "Mia"), (ana, "Ana"), (bo, "Bo"):
        peer.call("social.setProfile", {"name": name})
        for other in {mia, ana, bo} - {peer}:
            peer.follow(other.feed)
    mia.connect(ana.address)
    bo.connect(ana.address)
    mia.wait_for({ana.feed: 3, bo.feed: 3})
    bo.wait_for({old: 3})
    fork(mia, ana)

    window = open_window(mia)
    page = window.page
    page.locator("#pause").get_by_role("link", name="What to do").click()
    page.get_by_role("link", name="Move to a new identity").click()
    expect(page.locator("#public")).to_contain_text("Ana")
    audit_page(page)
    page.get_by_role("button", name="Move now").click()
    expect(page.get_by_role("heading", name="You have moved")).to_be_visible()
    expect(page.locator("#pause")).to_have_count(0)
    audit_page(page)

    (moved,) = mia.command("identity move")
    new = moved["new"]
    host_and_port = mia.address.split("~")[0].removeprefix("net:")
    (invite,) = mia.command("invite create", "--address", host_and_port)
    ana.call("lichen.join", invite["link"])
    bo.wait_for({new: 4})  # through Ana, his only connection
    assert ana.received(old) == 4
    assert follows(bo) == {old, ana.feed}, "nobody is switched automatically"
    for friend, other in (ana, bo), (bo, ana):
        friend_window = open_window(friend)
        friend_window.go(f"/people/{segment_of(old)}")
        if friend is bo:
            expect(friend_window.page.get_by_text("Accepted by Ana")).to_be_visible()
        friend_window.page.get_by_role("button", name="Accept").click()
        expect(friend_window.page.get_by_role("button", name="Undo")).to_be_visible()
        assert follows(friend) == {new, other.feed}
        other.wait_for({friend.feed: friend.received(friend.feed)})
