"""From the applications menu, through an ``ssb:`` link, to quitting."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.feed.uris import to_uri
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.autostart import entry_for
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


def test_the_menu_a_link_and_quitting(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for name in ("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    peer = make_web_peer()
    window = open_window(peer)
    page = window.page
    entry = entry_for(peer.home)
    window.go("/welcome/start")
    for button in ("Add Lichen to the menu", "Remove from the menu", "Add Lichen to the menu"):
        assert entry.path.exists() == button.startswith("Remove")
        with page.expect_navigation():
            page.get_by_role("button", name=button).click()
    expect(page.get_by_role("button", name="Remove from the menu")).to_be_in_viewport()

    file = Path(peer.call("web.open", {"link": to_uri(peer.feed)})["file"])
    page.goto(file.as_uri())
    page.wait_for_url(f"{peer.origin}/people/{segment_of(peer.feed)}")
    window.faults = [fault for fault in window.faults if fault != f"request: {file.as_uri()}"]
    window.go("/settings")
    expect(page.get_by_role("link", name="Devices 1 browser")).to_be_visible()

    page.get_by_role("link", name="Quit Lichen").click()
    page.get_by_role("button", name="Quit Lichen").click()
    expect(page.get_by_text("Choose Lichen in the applications menu.")).to_be_visible()
    audit_page(page)
    assert peer._process.popen.wait(60) == 0, (
        "a service manager restarts it after any other exit code"
    )
