"""A person deletes their data folder and comes back, by words and by an encrypted backup."""

import json
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import expect
from recovery import LAST_POST, allow_publishing, confirm, living, lose, reach, write_again
from scenes import befriend

from lichen.features.recovery.words import read_words
from lichen.node.runtime import automatic
from lichen.sdk.web import segment_of
from lichen.store.maintenance.encrypted import EncryptedBackup
from windows import MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.needs("js")]


def test_words_and_two_friends_bring_everything_back(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    friend = make_web_peer()
    with living(make_web_peer(), tmp_path) as life:
        befriend(life.peer, friend)
        life.peer.publish({"type": "circle", "name": "The oven"})
        life.peer.connect(friend.address)
        window = lose(life, open_window, friend)
        page = window.page
        words = life.words.split()
        page.get_by_label("Recovery words").fill(" ".join([*words[:-1], "zzzz"]))
        page.get_by_role("button", name="Continue").click()
        expect(page.get_by_role("alert")).to_contain_text("Word 24")
        page.get_by_label("Recovery words").fill(life.words.upper())
        page.get_by_role("button", name="Continue").click()
        expect(page.get_by_text("Does this identity still run elsewhere?")).to_be_visible()
        audit_page(page)
        confirm(life, window)
        reach(window, friend.call("invite.friend", {"local": True})["link"])
        page.get_by_text("Decide yourself").click()
        expect(page.get_by_text(LAST_POST)).to_be_visible()
        expect(page.get_by_role("heading", name="Publishing is paused")).to_be_visible()
        reach(window, life.js_peer.address)
        expect(page.locator("#counts dd")).to_have_text(["6", "2", "1", "1", "1 / 1"])
        expect(page.get_by_role("button", name="Yes, it is the last")).to_be_visible()
        audit_page(page)
        write_again(life, window)


def test_a_chat_sends_a_first_message_once_its_warning_is_accepted(
    make_web_peer: MakeWebPeer, open_window: OpenWindow
) -> None:
    peer = make_web_peer()
    peer.publish({"type": "circle", "name": "The oven"})
    peer.stop()
    with closing(sqlite3.connect(peer.home / "local.db")) as db, db:
        wait = json.dumps({"feed": peer.feed})
        db.execute("REPLACE INTO settings VALUES(?,?)", (automatic.SETTING, wait))
    peer.start()
    window = open_window(peer)
    page = window.page
    window.go(f"/private/{segment_of(peer.feed)}")
    page.get_by_label("Your text").fill("I am back")
    page.get_by_label("Your text").press("Enter")
    expect(page.locator("[data-outbox]")).to_contain_text("Lichen may have published more for you")
    with page.expect_response(lambda answer: answer.status == 403):
        page.get_by_role("button", name="Send again").click()  # still warned, so it asks again
    assert peer.received(peer.feed) == 1
    page.get_by_role("button", name="Publish anyway").click()
    expect(page.get_by_role("article")).to_contain_text(["I am back"])


def test_an_older_encrypted_backup_is_completed_by_a_friend(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, tmp_path: Path
) -> None:
    stick = tmp_path / "stick"
    stick.mkdir()
    with living(make_web_peer(), tmp_path) as life:
        wait_until(lambda: life.peer.received(life.js_peer.feed))
        identity = read_words(life.words)
        now_ms = time.time() * 1000
        list(EncryptedBackup(life.peer.home, stick, identity, program="", now_ms=now_ms).run())
        window = lose(life, open_window)
        page = window.page
        page.get_by_label("Folder of a backup").fill(str(stick))
        page.get_by_role("button", name="Continue").click()
        expect(page.get_by_role("alert")).to_contain_text("needs your recovery words")
        page.get_by_label("Recovery words").fill(life.words)
        page.get_by_role("button", name="Continue").click()
        confirm(life, window)
        allow_publishing(window)  # the backup knows the address of the JavaScript peer
        write_again(life, window)
