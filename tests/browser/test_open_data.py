"""Without scripts: subscribe to a friend, make and revoke a token, back up, download."""

import zipfile
from pathlib import Path

import httpx
import pytest
from audit import audit_page
from playwright.sync_api import expect
from scenes import befriend

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = "<img src=x onerror=alert(1)>" + "W" * 30


def test_taking_data_out(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    own = make_web_peer()
    friend = make_web_peer()
    befriend(own, friend)
    friend.publish({"type": "about", "about": friend.feed, "name": HOSTILE})
    for peer in (own, friend):
        peer.publish({"type": "post", "text": "The ferry is late."})
    own.connect(friend.address)
    own.wait_for({friend.feed: 3})
    window = open_window(own, java_script_enabled=False)
    page = window.page
    person = f"/people/{segment_of(friend.feed)}"
    window.go(person)
    page.get_by_role("link", name="News reader").click()
    addresses = [page.get_by_label("Address for the news reader").input_value()]
    window.go("/settings")
    page.get_by_role("link", name="Storage").click()
    page.get_by_role("link", name="Backup, export and access keys").click()
    page.get_by_label("Name of a new access key").fill(HOSTILE)
    page.keyboard.press("Enter")
    token = page.get_by_label("Copy the access key now").input_value()
    addresses.append(f"{own.origin}{person}.json?token={token}")
    for address in addresses:
        assert "The ferry is late." in httpx.get(address, trust_env=False).text

    page.get_by_label("Folder on this computer").fill(str(tmp_path))
    page.keyboard.press("Enter")
    expect(page.get_by_text("The backup is complete and checked.")).to_be_visible()
    with page.expect_download() as download:
        page.get_by_role("link", name="Download your messages").press("Enter")
    assert download.value.suggested_filename.startswith("lichen-feed-")
    with zipfile.ZipFile(download.value.path()) as archive:
        assert b"The ferry is late." in archive.read("index.html")

    scripted = open_window(own)
    for path in (f"/subscribe{person}", "/settings/data?done=backup"):
        scripted.go(path)
        audit_page(scripted.page)
    for button, notice in (("Revoke", "access key"), ("Revoke all addresses", "The old addresses")):
        page.get_by_role("button", name=button, exact=True).press("Enter")
        expect(page.get_by_role("status").filter(has_text=notice)).to_be_visible()
    assert [httpx.get(address, trust_env=False).status_code for address in addresses] == [401, 401]
