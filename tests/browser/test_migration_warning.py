"""The warning about the old server, with a path that has no place to break a line."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


@pytest.mark.campaign
def test_the_warning_passes_axe_and_fits_a_phone(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    peer = make_web_peer()
    old = tmp_path / ("W" * 60)
    (old / "flume").mkdir(parents=True)
    (old / "secret").symlink_to(peer.home / "secret")
    peer.command("import", str(old))
    page = open_window(peer).page
    page.goto(f"{peer.origin}/write")
    expect(page.locator("#fork-warning")).to_contain_text(old.name)
    audit_page(page)
