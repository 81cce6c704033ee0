"""From meeting a stranger to a private name for them, which is given without scripts."""

from io import BytesIO

import pytest
from audit import audit_page
from PIL import Image
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60


def test_meet_follow_and_name(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    bert = make_web_peer()
    other = make_web_peer()
    picture = BytesIO()
    Image.new("RGB", (64, 64), "green").save(picture, "PNG")
    image = other.add_blob(picture.getvalue())
    other.call("social.setProfile", {"name": "\u0412ert", "image": image})
    bert.call("social.setProfile", {"name": "Bert"})
    root = bert.call("social.post", {"text": "Moss?"})["message"]["key"]
    other.publish({"type": "post", "text": "Here.", "root": root})
    page = open_window(bert).page
    plain = open_window(bert, java_script_enabled=False).page

    page.goto(f"{bert.origin}/network")
    bert.connect(other.address)
    expect(page.locator(".peers")).to_contain_text("\u0412ert look-alike")
    expect(page.locator(".peers img[src^='/blob/']")).to_be_attached()
    assert other.call("social.name", bert.feed) is None, "who is called asks for nothing"

    plain.goto(f"{bert.origin}/network")
    plain.locator(".peers .name").click()
    plain.get_by_role("button", name="Follow", exact=True).click()
    expect(plain.get_by_text("You follow them.")).to_be_visible()
    profile = plain.url
    bert.wait_for({other.feed: other.received(other.feed)})
    page.goto(f"{profile}?show=replies")
    expect(page.locator(".msg-head")).to_contain_text("look-alike")
    audit_page(page)

    plain.get_by_role("link", name="Give them a name").click()
    plain.get_by_label("Private name").fill(HOSTILE)
    plain.get_by_role("button", name="Use privately").click()
    expect(plain.locator(".list b").first).to_have_text(HOSTILE)
    for url in (plain.url, f"{profile}?kind=followers", f"{bert.origin}/people?kind=kept"):
        page.goto(url)
        expect(page.get_by_role("link", name=HOSTILE).first).to_be_visible()
        audit_page(page)
