"""A gathering between two peers: the host without scripts, the guest with them."""

import time
from pathlib import Path

import pytest
from audit import audit_page
from PIL import Image
from playwright.sync_api import Page, Route, expect
from scenes import befriend

from lichen.sdk.web import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60


def attend_over_a_bad_line(page: Page) -> None:
    """Tap twice while the peer is away, leave the page, and lose the first answer."""

    def lose_answer(route: Route) -> None:
        route.fetch()
        route.abort()

    page.route("**/-/poll", lambda route: route.abort())
    page.evaluate("""async () => {
      const { probe } = await import(document.querySelector("link[href$='/reach.js']").href);
      await probe();
    }""")
    outbox = page.get_by_role("region", name="Outbox")
    for _ in range(2):
        page.get_by_role("button", name="I will attend").click()
        expect(outbox).to_be_focused()
    page.reload()
    expect(outbox.get_by_role("listitem")).to_contain_text("I will attend")
    page.route("**/attend", lose_answer, times=1)
    with page.expect_event("requestfailed", lambda request: request.url.endswith("/attend")):
        page.unroute("**/-/poll")
        page.evaluate("dispatchEvent(new Event('online'))")
    page.evaluate("dispatchEvent(new Event('online'))")
    expect(outbox).to_be_hidden()


def test_announce_attend_change_and_remind(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    host_peer = make_web_peer()
    other = make_web_peer()
    befriend(host_peer, other)
    host_peer.connect(other.address)
    host = open_window(host_peer, java_script_enabled=False).page
    guest = open_window(other).page
    Image.new("RGB", (300, 100), "green").save(tmp_path / "hall.png")

    host.goto(f"{host_peer.origin}/gatherings/new")
    for label in ("Title", "Place (", "Description", "What the picture shows", "Time zone"):
        host.get_by_label(label).fill(HOSTILE)
    start = time.strftime("%Y-%m-%dT%H:%M", time.gmtime(time.time() + 15 * 3600))
    host.get_by_label("Starts").fill(start)
    host.get_by_label("Choose a picture").set_input_files(tmp_path / "hall.png")
    host.get_by_role("button", name="Publish").click()
    expect(host.get_by_role("alert")).to_contain_text("There is no time zone")
    host.get_by_label("Time zone").fill("Asia/Tokyo")
    host.get_by_role("button", name="Publish").click()
    expect(host.get_by_role("heading", level=1)).to_have_text(HOSTILE)

    other.wait_for({host_peer.feed: host_peer.received(host_peer.feed)})
    guest.goto(f"{other.origin}/gatherings")
    audit_page(guest)
    guest.get_by_role("link", name=HOSTILE).click()
    expect(guest.get_by_alt_text(HOSTILE)).to_have_js_property("naturalWidth", 300)
    expect(guest.locator(".voice").last).to_have_text(HOSTILE)
    published = other.received(other.feed)
    attend_over_a_bad_line(guest)
    assert other.received(other.feed) == published + 1
    expect(guest.get_by_role("heading", name="2 going")).to_be_visible()
    number = guest.locator("[data-watch='gatherings.due']").first
    expect(number).to_have_text("1")
    audit_page(guest)
    host.get_by_role("button", name="I cannot attend").click()
    expect(guest.get_by_role("heading", name="1 going")).to_be_visible()
    guest.get_by_role("button", name="Dismiss reminder").click()
    expect(number).to_be_hidden()

    guest.get_by_role("link", name="Edit gathering").click()
    guest.wait_for_url("**/edit")
    guest.get_by_label("Title").fill("Seed swap")
    guest.reload()
    expect(guest.get_by_text("You started this earlier")).to_be_visible()
    audit_page(guest)
    guest.get_by_role("button", name="Publish").click()
    guest.wait_for_url(lambda url: "saved=" in url)
    assert "Seed swap" not in guest.evaluate("JSON.stringify(localStorage)")
    guest.get_by_role("link", name="Discussion").click()
    expect(guest.locator(".gathering-kind a")).to_have_text("Seed swap")
    expect(guest.locator(".gathering-kind [data-title]")).to_contain_text(":")
    guest.goto(f"{other.origin}/gatherings/calendar")
    audit_page(guest)

    host_peer.wait_for({other.feed: other.received(other.feed)})
    with host.expect_download() as download:
        host.get_by_role("link", name="Add to calendar").click()
    assert download.value.suggested_filename == "gathering.ics"
    assert b"SUMMARY:Seed swap\r\n" in download.value.path().read_bytes()


def test_a_private_gathering_leaves_no_draft_in_the_browser(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    group = peer.call("groups.create", {"name": "Kin"})["id"]
    circle = peer.call("publish", {"type": "circle", "name": HOSTILE, "recps": [group]})["key"]
    page = open_window(peer).page
    page.goto(f"{peer.origin}/gatherings?circle={segment_of(circle)}")
    page.get_by_role("button", name="New gathering").click()
    page.get_by_label("Title").fill("Quince supper")
    page.get_by_label("Starts").fill("2131-05-17T18:30")
    page.locator("#end").fill("2131-05-17T20:00")
    page.get_by_label("Starts").fill("2131-05-24T18:30")
    expect(page.locator("#end")).to_have_value("2131-05-24 20:00")
    audit_page(page)
    assert "Quince" not in page.evaluate("JSON.stringify(localStorage)")
    page.get_by_role("button", name="Send").click()
    expect(page.get_by_text("You are attending.")).to_be_visible()
    expect(page.get_by_role("main").get_by_text("Private", exact=True)).to_be_visible()
    expect(page.get_by_text("Your answer is public.")).to_have_count(0)
    audit_page(page)
    page.go_back()
    expect(page.get_by_label("Title")).to_be_visible()
