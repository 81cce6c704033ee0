"""What people expect from other SSB apps: a pub's invite, completed mentions, visible tabs."""

from pathlib import Path

import pytest
from audit import audit_page
from lichen_room import LichenRoom
from playwright.sync_api import Route, expect
from scenes import befriend

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


def test_a_newcomer_follows_the_pub_of_an_invite_link(
    open_window: OpenWindow,
    make_web_peer: MakeWebPeer,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    with LichenRoom(tmp_path, "pub", has_tls=False) as pub:
        member = make_web_peer()
        member.publish({"type": "post", "text": "Welcome to the mill :smile:"})
        member.command("join", pub.invite())
        with pub.book() as db:
            link = db.settings.site.invite_link(db.invites.create(pub.feed))

        window = open_window(make_web_peer())
        page = window.page
        window.go("/welcome")
        page.get_by_label("What is your name?").fill("Nora")
        page.get_by_role("button", name="Continue").click()
        page.get_by_label("Join with a link").fill(link)
        page.get_by_role("button", name="Join").click()
        expect(page.get_by_text("You have joined the pub.")).to_be_visible()
        audit_page(page)
        page.get_by_role("button", name="Follow the pub").click()
        expect(page.get_by_text("Welcome to the mill 😄").first).to_be_visible()


def test_enter_and_tab_complete_a_mention(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    anna = make_web_peer()
    bert = make_web_peer()
    befriend(anna, bert)
    bert.publish({"type": "about", "about": bert.feed, "name": "Bert"})
    anna.connect(bert.address)
    anna.wait_for({bert.feed: 2})
    window = open_window(anna)
    page = window.page
    text = page.get_by_label("Your text")
    chosen = page.get_by_role("option", selected=True)

    window.go("/write")
    text.fill("@be")
    expect(chosen).to_contain_text("Bert")
    text.press("Tab")
    expect(text).to_have_value(f"[@Bert]({bert.feed}) ")
    expect(text).to_be_focused()
    text.press("Tab")
    expect(text).not_to_be_focused()
    text.fill("Soon :smi")
    expect(page.get_by_role("option").first).to_be_visible()
    text.press("Enter")
    expect(text).to_have_value("Soon :smi\n")
    text.fill("Soon :seedl")
    expect(page.get_by_role("option")).to_contain_text("🌱")
    text.press("Tab")
    expect(text).to_have_value("Soon 🌱 ")
    expect(text).to_be_focused()

    window.go(f"/private/{segment_of(bert.feed)}")
    text.fill("Hello @b")
    expect(chosen).to_contain_text("Bert")
    held: list[Route] = []
    page.route("**/suggest", lambda route: held.append(route))  # noqa: PLW0108 (not a builtin)
    with page.expect_request("**/suggest"):
        text.press("e")
    text.press("Enter")  # before the answer
    expect(text).to_have_value("Hello @be")
    page.unroute("**/suggest")  # lets the request go on
    expect(text).to_have_value("Hello @Bert ")
    text.fill("Hello :se")
    expect(page.get_by_role("option").first).to_be_visible()
    page.route("**/suggest", lambda route: held.append(route))  # noqa: PLW0108
    with page.expect_request("**/suggest"):
        page.keyboard.insert_text("edl")
    text.press("Tab")
    page.unroute("**/suggest")
    expect(text).to_have_value("Hello 🌱 ")
    assert anna.received(anna.feed) == 1
    text.press("Enter")
    bert.wait_for({anna.feed: 2})


def test_every_tab_of_activity_is_visible_in_a_wide_window(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    peer.publish({"type": "post", "text": "Hello"})
    for language in ("ar", "de", "en", "es", "fr", "pt"):
        window = open_window(peer, locale=language, viewport={"width": 1280, "height": 800})
        page = window.page
        window.go("/activity")
        expect(page.locator("html")).to_have_attribute("lang", language)
        tabs = page.locator("main .tabs a")
        expect(tabs.last).to_be_visible()
        for tab in tabs.all():
            expect(tab).to_be_in_viewport(ratio=0.99)
        if language == "en":
            assert len({tab.evaluate("tab => tab.offsetTop") for tab in tabs.all()}) == 1
