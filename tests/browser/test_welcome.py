"""Starting at login, and notifications. A script takes the place of systemctl."""

import tomllib
from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect

from lichen.node.runtime.autostart import unit_for
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


SYSTEMCTL = """#!/bin/sh
echo "$2" >> "$0.calls"
wants="$XDG_CONFIG_HOME/systemd/user/default.target.wants"
case $2 in
enable) /bin/mkdir -p "$wants" && /bin/ln -s "../$3.service" "$wants";;
disable) /bin/rm "$wants/$3.service";;
esac
"""
ASKING = """window.Notification = class {
  static permission = "default";
  static requestPermission = async () => (Notification.permission = window.answer);
};"""
"""A browser whose user answers the question about notifications with ``window.answer``."""


def test_starting_with_the_computer_and_notifications(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    (tmp_path / "systemctl").write_text(SYSTEMCTL)
    (tmp_path / "systemctl").chmod(0o700)
    for name in ("PATH", "HOME", "XDG_CONFIG_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    peer = make_web_peer(serving=("--host", "127.0.0.1", "--no-lan", "--blob-limit", "9"))
    window = open_window(peer)
    page = window.page
    unit = unit_for(peer.home)
    page.add_init_script(ASKING)
    window.go("/welcome/start")
    audit_page(page)

    page.get_by_role("button", name="Start when I log in").click()
    expect(page.get_by_role("button", name="Do not start by itself")).to_be_in_viewport()
    assert unit.path.read_text() == unit.text
    config = tomllib.loads((peer.home / "config.toml").read_text())
    assert (config["host"], config["blob_limit"]) == ("127.0.0.1", 9)
    assert "hops" not in config, "the peer saves it, and it may have changed since the start"
    page.get_by_role("button", name="Do not start by itself").click()
    expect(page.get_by_role("button", name="Start when I log in")).to_be_visible()
    assert not unit.path.exists()
    calls = (tmp_path / "systemctl.calls").read_text().split()
    assert calls == ["show-environment", "enable", "disable"], "nothing was started or stopped"

    window.go("/activity/settings")
    done = page.get_by_text("Notifications are on in this browser.")
    expect(done).to_be_hidden()
    page.evaluate("answer = 'granted'")
    page.get_by_role("button", name="Turn on notifications").click()
    expect(done).to_be_visible()
    page.get_by_role("button", name="Turn off notifications").click()
    page.evaluate("answer = 'denied'")
    page.get_by_role("button", name="Turn on notifications").click()
    expect(page.get_by_text("The browser blocks notifications.")).to_be_visible()
    expect(done).to_be_hidden()
