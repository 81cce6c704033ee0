"""A private group, a deletion and a block on Windows, which deletes no file that is open."""

from pathlib import Path

import httpx
import pytest
from lichen_peer import LichenPeer
from peers import wait_until
from wine_peer import COMMAND_S_MAX, Start, WinePeer

from lichen.feed.uris import to_uri
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.campaign


def test_links_show_nothing_that_was_deleted_or_removed(
    windows: WinePeer, start: Start, folder: Path
) -> None:
    linux = start(LichenPeer(folder / "linux"))
    notes = folder / "notes.txt"
    notes.write_text("Seeds to swap")
    linux.follow(windows.start().feed)
    kept_post = linux.command("post", "--attach", str(notes), "Still here")[0]["message"]
    regretted = linux.command("post", "Said in haste")[0]["message"]
    blob = kept_post["value"]["content"]["mentions"][0]["link"]
    windows.command("follow", linux.feed)
    windows.command("connect", linux.address)

    windows.command("group", "new", "Garden", "--invite", linux.feed)
    secret = windows.command("group", "write", "Garden", "Behind the shed")[0]["message"]
    linux.wait_for({windows.feed: secret["value"]["sequence"]})
    wait_until(lambda: linux.command("group list"))
    linux.command("group accept", "Garden")
    wait_until(lambda: "Behind the shed" in str(linux.command("group show", "Garden")))

    with httpx.Client(
        base_url=windows.origin, follow_redirects=True, trust_env=False, timeout=COMMAND_S_MAX
    ) as browser:

        def page(ref: str) -> str:
            answer = browser.get("/link", params={"uri": to_uri(ref)})
            assert answer.status_code < httpx.codes.INTERNAL_SERVER_ERROR
            return answer.text

        browser.get(windows.link())
        assert "Behind the shed" in page(secret["key"])
        wait_until(lambda: "Said in haste" in page(regretted["key"]))
        linux.command("delete", regretted["key"])
        wait_until(lambda: "Said in haste" not in page(regretted["key"]))

        wait_until(lambda: browser.get(f"/blob/{segment_of(blob)}").text == "Seeds to swap")
        assert "Still here" in page(kept_post["key"])
        windows.command("block", linux.feed, "--remove", "--yes")
        windows.command("compact")
        assert "Still here" not in page(kept_post["key"]) + page(linux.feed)

    assert kept_post["key"] not in windows.messages()
    assert not any(path.is_file() for path in (windows.home / "blobs").rglob("*"))
    windows.command("fsck", "--full")
