"""A pull request in the browser: the author without scripts, the maintainer with them."""

from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import expect
from scenes import befriend
from working import Work, lichen_environment

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60


def test_request_review_and_merge(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    owner_peer = make_web_peer()
    contributor_peer = make_web_peer()
    befriend(owner_peer, contributor_peer)
    owner_peer.connect(contributor_peer.address)
    repo = owner_peer.call("git.create", {"name": "notes"})
    owner_work, contributor_work = (
        Work(tmp_path / "work", lichen_environment(peer.home))
        for peer in (owner_peer, contributor_peer)
    )
    owner_work.init().commit("First", {"a": "one\ntwo\n"})
    owner_work.git("push", repo["url"], "main")
    contributor_peer.wait_for({owner_peer.feed: owner_peer.received(owner_peer.feed)})
    contributor_work.commit(HOSTILE, {"a": "one\nthree\n", HOSTILE: HOSTILE})
    contributor_work.git("push", repo["url"], "main:fix")
    owner = open_window(owner_peer).page
    author = open_window(contributor_peer, java_script_enabled=False).page
    pulls = f"/git/{segment_of(repo['id'])}/pulls"

    author.goto(f"{contributor_peer.origin}{pulls}/new")
    author.get_by_label("Title").fill(HOSTILE)
    author.get_by_role("button", name="Publish").click()
    expect(author.get_by_role("heading", name=HOSTILE)).to_be_visible()
    owner_peer.wait_for({contributor_peer.feed: contributor_peer.received(contributor_peer.feed)})
    owner.goto(owner_peer.origin + pulls)
    audit_page(owner)
    owner.get_by_role("link", name=HOSTILE).click()
    owner.get_by_role("link", name="Changed files").click()
    owner.get_by_title("Comment on this line").last.click()
    owner.get_by_label("Your text").fill("Why three?")
    owner.get_by_role("button", name="Publish").click()
    expect(owner.locator(".git-note")).to_contain_text("Why three?")
    audit_page(owner)

    owner.get_by_role("link", name="Comment or review").click()
    owner.get_by_label("Your review").select_option("approve")
    owner.get_by_label("Your text").fill("Good")
    expect(owner.locator("[data-draft-state]")).to_contain_text("on this computer")
    author.get_by_label("Your text").fill("It comes next.")
    author.get_by_role("button", name="Publish").click()
    expect(owner.locator("#discussion")).to_contain_text("It comes next.")
    owner.get_by_role("button", name="Publish").click()
    expect(owner.locator("#discussion")).to_contain_text("Approved")
    expect(owner.get_by_label("Your text")).to_be_empty()
    owner.get_by_text("Labels, assignees and title").click()
    owner.get_by_label("Labels, separated").fill("bug، " + "w" * 40)
    owner.get_by_label("Add an assignee").select_option(contributor_peer.feed)
    owner.get_by_role("button", name="Save", exact=True).click()
    expect(owner.locator("#discussion")).to_contain_text("Assigned:")
    expect(owner.get_by_text("bug", exact=True).first).to_be_visible()
    owner.get_by_text("Labels, assignees and title").click()
    audit_page(owner)
    owner.get_by_role("button", name="Merge revision 1").click()
    expect(owner.locator("#discussion .chip").first).to_have_text("Merged")
    contributor_work.commit("Next")
    owner_work.git("push", repo["url"], "main:next")
    commit = owner_work.git("rev-parse", "HEAD~")
    pages = f"?path=a /commits /commit/{commit} /branches /activity /releases /forks /people"
    root = pulls.removesuffix("/pulls")
    for path in (f"{pulls}/new", "/", "/git", root, *(root + suffix for suffix in pages.split())):
        response = owner.goto(owner_peer.origin + path)
        assert response is not None
        assert response.ok, path
        audit_page(owner)


def test_a_missing_base_and_a_missing_request(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    peer = make_web_peer()
    repo = peer.call("git.create", {"name": "notes"})
    work = Work(tmp_path / "work", lichen_environment(peer.home)).init("master")
    work.commit("First")
    work.git("push", repo["url"], "master", "master:main")
    bug = peer.call("git.issues.create", {"repo": repo["id"], "title": HOSTILE})["id"]
    work.commit(f"Mend the roof\n\nFixes {bug[:9]}", {"a": "1"})
    work.git("push", repo["url"], "HEAD:refs/for/master")
    work.git("push", repo["url"], ":master")
    stranger = f"@{'s' * 42}A=.ed25519"
    for letter, origin in (("a", {}), ("b", {"issueAuthor": stranger})):
        item = {"link": f"%{letter * 42}A=.sha256", "open": False, "merged": True, **origin}
        peer.call("publish", {"type": "issue-edit", "repo": repo["id"], "issues": [item]})
    page = open_window(peer).page
    pulls = f"{peer.origin}/git/{segment_of(repo['id'])}/pulls"

    page.goto(pulls)
    audit_page(page)
    page.get_by_role("link", name="2 closed ones are missing here").click()
    expect(page.locator("#missing li")).to_have_count(2)
    audit_page(page)
    page.goto(pulls)
    page.get_by_role("link", name="Mend the roof").click()
    expect(page.locator("#no-base")).to_contain_text("master")
    audit_page(page)
    page.get_by_role("link", name="Choose another base").click()
    page.get_by_label("Merge into").select_option("main")
    page.get_by_role("button", name="Change the base").click()
    expect(page.get_by_role("link", name=HOSTILE)).to_be_visible()
    audit_page(page)
    page.get_by_role("button", name="Merge revision 1").click()
    expect(page.locator("#discussion .chip").first).to_have_text("Merged")
    page.locator("#discussion .voice a").click()
    expect(page.locator("#discussion .chip").first).to_have_text("Closed")
    audit_page(page)

    page.goto(f"{pulls}?state=closed")
    page.get_by_role("button", name="Fetch the author's messages").click()
    expect(page.get_by_role("status").filter(has_text="saved")).to_be_visible()
    assert peer.call("mirror.add", {"ids": [stranger]}) == {"changed": False}
