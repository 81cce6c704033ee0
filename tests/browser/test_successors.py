"""A friend learns of a move by a friend link, and accepts it with one press."""

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.feed.moves import encode_move
from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


OLD = generate_identity(bytes(32))


def test_a_friend_link_leads_to_the_claim(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    mover = make_web_peer()
    friend = make_web_peer()
    mover.publish({"type": "about", "about": mover.feed, "name": "Anna"})
    friend.call("social.follow", OLD.id)
    friend.call("social.setPrivateName", {"id": OLD.id, "name": "Beekeeper"})
    window = open_window(friend)
    page = window.page
    window.go("/network")
    page.get_by_label("Invite or address").fill(
        mover.call("invite.friend", {"local": True})["link"]
    )
    page.get_by_label("Invite or address").press("Enter")
    page.get_by_role("button", name="Accept and follow").click()
    expect(page.get_by_role("link", name="See their messages")).to_be_visible()
    profile = page.context.new_page()
    profile.goto(f"{friend.origin}/people/{segment_of(OLD.id)}")
    mover.publish(encode_move(OLD, FeedId(mover.feed)))
    expect(profile.get_by_role("button", name="Accept")).to_be_visible()
    profile.close()
    expect(page.get_by_role("link", name="Check the claim")).to_be_visible()
    friend.connect(make_web_peer().address)  # the list of connections is fetched again
    expect(page.get_by_role("heading", name="Connected to 2 computers")).to_be_visible()
    page.get_by_role("link", name="Check the claim").click()
    expect(page.locator("#moves")).to_contain_text("a thief could sign too")
    audit_page(page)
    page.get_by_role("button", name="Accept").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Beekeeper")
    expect(page.locator("#moves")).to_contain_text("You accepted")
    audit_page(page)
    mover.call("social.delete", friend.call("social.moves")[0]["claims"][0]["key"])
    expect(page.locator("#moves")).to_contain_text("The claim was withdrawn")
