"""A person deletes their data folder, and three friends of five bring them back."""

from pathlib import Path

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import expect
from recovery import allow_publishing, confirm, living, lose, reach, write_again
from scenes import befriend

from windows import MakeWebPeer, OpenWindow, Window

pytestmark = [pytest.mark.slow, pytest.mark.needs("js")]


def help_friend(window: Window, request: str, words: list[str]) -> str:
    page = window.page
    window.go("/activity")
    page.get_by_role("listitem").filter(has_text="gave you a share").get_by_text("Open").click()
    page.get_by_role("link", name="Help a friend").click()
    page.get_by_label("Maren").check()
    page.get_by_label("Paste their request").fill(f"Help!\n> {request[:40]}\n> {request[40:]}")
    page.get_by_role("button", name="Continue").click()
    expect(page.locator("#six-words li")).to_have_text(words)
    page.get_by_label("the same six words").check()
    page.get_by_role("button", name="Make the answer").click()
    return page.get_by_label("Text to send").input_value()


def test_three_friends_of_five_bring_a_person_back(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, tmp_path: Path
) -> None:
    *online, late = friends = [make_web_peer() for _ in range(5)]
    with living(make_web_peer(), tmp_path) as life:
        for number, friend in enumerate(friends):
            friend.publish({"type": "about", "about": friend.feed, "name": f"Friend {number}"})
            befriend(life.peer, friend)
            life.peer.connect(friend.address)
            life.peer.wait_for({friend.feed: friend.received(friend.feed)})
        window = open_window(life.peer)
        page = window.page
        window.go("/recovery")
        page.get_by_role("link", name="Give shares").click()
        for number in range(5):
            page.get_by_label(f"Friend {number}").check()
        page.get_by_label("I trust these friends").check()
        audit_page(page)
        page.get_by_role("button", name="Give shares").click()
        late.wait_for({life.feed: life.peer.received(life.feed)})
        late.kill()
        page.get_by_role("button", name="Check the shares").click()
        expect(page.get_by_text("Enough shares are confirmed: 4 of 5, 3 needed.")).to_be_visible()
        audit_page(page)
        window.close()

        window = lose(life, open_window, *online)
        page = window.page
        page.get_by_role("link", name="Friends keep shares for me").click()
        page.get_by_role("button", name="Make a request").click()
        request = page.get_by_label("Text to send").input_value()
        words = page.locator("#six-words li").all_inner_texts()
        for friend in (*online[:2], late):
            if friend is late:  # the next day
                expect(page.get_by_text("Answers so far: 2, 3 needed.")).to_be_visible()
                window.close()
                life.peer.kill()
                window = open_window(life.peer.start())
                window.go("/recovery/shares/recover")
                page = window.page
                late.start()
            answer = help_friend(open_window(friend), request, words)
            page.get_by_label("Paste an answer").fill(answer)
            page.get_by_role("button", name="Add the answer").click()
        expect(page.get_by_role("heading", name="Maren")).to_be_visible()
        audit_page(page)
        page.get_by_role("button", name="Continue").click()
        confirm(life, window)
        wait_until(lambda: not [*life.peer.home.glob("share-request*")])
        reach(window, life.js_peer.address)
        allow_publishing(window)
        write_again(life, window)
