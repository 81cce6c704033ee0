"""Edits, articles, tags and bookmarks between two peers: one without scripts, one with them."""

import hashlib

import pytest
from audit import audit_page
from playwright.sync_api import expect
from scenes import befriend

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60


def test_edit_tag_bookmark_write_and_delete(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    author = make_web_peer()
    other = make_web_peer()
    befriend(author, other)
    author.connect(other.address)
    plain = open_window(author, java_script_enabled=False).page
    page = open_window(other).page
    post = segment_of(author.call("social.post", {"text": "At eight"})["message"]["key"])

    def look_at(path: str) -> None:
        other.wait_for({author.feed: author.received(author.feed)})
        page.goto(other.origin + path)
        audit_page(page)

    plain.goto(author.origin)
    plain.get_by_role("link", name="More actions").click()
    plain.get_by_text("Tags", exact=True).click()
    plain.get_by_label("Name of a tag").fill(HOSTILE[:40])
    plain.get_by_role("button", name="Add tag").click()
    expect(plain.get_by_role("button", name=HOSTILE[:40])).to_be_visible()
    plain.get_by_role("link", name="Edit", exact=True).click()
    plain.get_by_label("Your text").fill(HOSTILE)
    plain.get_by_role("button", name="Publish").click()
    plain.wait_for_url("**/thread/**")
    look_at(f"/message/{post}/history")
    expect(page.locator("article .voice")).to_have_text([HOSTILE, "At eight"])
    look_at(f"/message/{post}")
    page.get_by_role("button", name="Add bookmark").click()
    expect(page.get_by_role("button", name="Remove bookmark")).to_be_visible()
    look_at("/bookmarks")
    look_at("/tags")

    page.goto(f"{other.origin}/articles/write")
    for label in ("Title", "Summary"):
        page.get_by_label(label).fill(HOSTILE)
    page.get_by_label("Your text").fill(":seedl")
    page.get_by_role("option", name=":seedling:").click()
    expect(page.get_by_label("Your text")).to_have_value("🌱 ")
    with page.expect_response(lambda sent: "lastword" in (sent.request.post_data or "")):
        page.get_by_label("Your text").fill(f"## Clay\n\n{HOSTILE} lastword")
    look_at("/articles/write")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("heading", level=1)).to_have_text(HOSTILE)
    expect(page.locator("#article")).to_contain_text(f"{HOSTILE} lastword")
    article = page.url.rpartition("/")[2]
    look_at(f"/articles/{article}")
    look_at(f"/message/{article}/delete")

    late = blob_id_from_bytes(hashlib.sha256(b"It has come").digest())
    author.publish({"type": "blog", "title": "Delayed", "blog": late})
    look_at("/articles")
    page.get_by_role("link", name="Delayed").click()
    expect(page.locator("#article")).to_contain_text("not here yet")
    author.add_blob(b"It has come")
    expect(page.locator("#article")).to_contain_text("It has come")

    plain.get_by_role("link", name="More actions").click()
    plain.get_by_role("link", name="Delete").click()
    plain.get_by_role("button", name="Delete").click()
    plain.wait_for_url("**/thread/**")
    other.wait_for({author.feed: author.received(author.feed)})
    page.goto(f"{other.origin}/bookmarks")
    expect(page.get_by_role("link", name="Deleted by its author.")).to_be_visible()
