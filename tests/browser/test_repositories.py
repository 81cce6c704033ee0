"""A repository from creation to release without scripts, and its clone with plain git."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect
from sizes import sized
from working import Work, lichen_environment

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60
FILES = {
    "README.md": "# Seeds\nCounts seeds\nin packets. See [the code](src/count.py).\n\n    make\n",
    "src/count.py": 'def count(packets):\n    """Sum up."""\n    return 12 * len(packets)  # all\n',
    HOSTILE: HOSTILE,
}


def test_create_browse_release_and_clone(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    peer = make_web_peer()
    page = open_window(peer, java_script_enabled=False).page
    page.goto(f"{peer.origin}/git")
    page.get_by_label("Name", exact=True).fill("seeds")
    page.get_by_role("button", name="Create repository").click()
    url = page.get_by_text("git remote add").inner_text().split()[4]
    root = page.url
    work = Work(tmp_path / "work", lichen_environment(peer.home)).init()
    sha = work.commit(HOSTILE, FILES)
    work.git("tag", "-am", "First", "v1")
    work.git("push", url, "main", "main:trunk", "v1")

    page.get_by_role("button", name="Star 0").click()
    expect(page.get_by_role("button", name="Star 1")).to_be_visible()
    page.get_by_text("Clone", exact=True).click()
    copy = Work(tmp_path / "copy", {"no_proxy": "*"})
    copy.git("clone", page.get_by_text("git clone http").inner_text().split()[2], ".")
    assert copy.refs() == work.refs()
    assert b"only for fetching" in copy.run("git", "push").stderr
    page.get_by_role("link", name="the code").click()
    page.get_by_role("link", name="Branches").click()
    page.get_by_label("Clones start on this branch").select_option(label="trunk")
    page.get_by_role("button", name="Save").click()
    expect(page.get_by_role("listitem").filter(has_text="default branch")).to_contain_text("trunk")
    page.get_by_role("link", name="Releases").click()
    page.get_by_text("New release", exact=True).click()
    page.get_by_label("Files").set_input_files(work.path / "README.md")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("link", name="README.md")).to_be_visible()
    page.get_by_role("link", name="Forks").click()
    page.get_by_role("button", name="Create fork").click()
    expect(page.get_by_role("link", name="Fork of")).to_be_visible()

    page = open_window(peer).page
    paths = ["", f"/commit/{sha}", "?path=src/count.py", "/branches", "/releases", "/activity"]
    for path in sized(paths[:1], [*paths, "/people", "/forks", "/commits", "/compare"]):
        page.goto(root + path)
        audit_page(page)
