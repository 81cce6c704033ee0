"""A circle's repository in the browser: a failed check, a leaver and a hand-over."""

from pathlib import Path

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import expect
from scenes import befriend
from working import Work, lichen_environment

from windows import MakeWebPeer, OpenWindow, deliver

pytestmark = pytest.mark.slow


ODD = '"><b>x](y)' + "W" * 40


def test_a_check_a_removal_and_a_hand_over(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    ana = make_web_peer()
    ben = make_web_peer()
    befriend(ana, ben)
    ana.connect(ben.address)
    ben.call("social.setProfile", {"name": ODD})
    mill = ana.call("circles.create", {"name": "Mill", "private": True, "people": [ben.feed]})["id"]
    deliver(ana, ben)
    ben.call("groups.acceptCircle", {"circle": "Mill"})
    wait_until(lambda: ana.call("circles.get", mill)["members"][1:])
    window = open_window(ana)
    page = window.page
    plain = open_window(ana, java_script_enabled=False).page

    window.go("/git")
    audit_page(page)
    page.get_by_label("Name", exact=True).fill("notes")
    page.get_by_label("Circle that can read it").select_option(label="Mill")
    page.get_by_role("button", name="Create repository").click()
    url = page.get_by_text("git remote add").inner_text().split()[4]
    people = f"{page.url}/people"
    audit_page(page)
    page.get_by_role("link", name="Mill").click()
    expect(page.locator("#repositories")).to_contain_text("notes")
    audit_page(page)
    plain.goto(people)
    plain.get_by_label("Name or id", exact=True).fill(ben.feed)
    plain.get_by_role("button", name="Add as maintainer").click()
    plain.get_by_label("Name or id of the checker").fill(ben.feed)
    plain.get_by_role("button", name="Add as checker").click()
    ana_work, ben_work = (
        Work(tmp_path / "work", lichen_environment(peer.home)) for peer in (ana, ben)
    )
    ana_work.init().commit("First")
    ana_work.git("push", url, "main")
    deliver(ana, ben)
    ben_work.commit("Second")
    ben_work.git("push", url, "main")
    deliver(ben, ana)
    ana_work.commit("Third")
    ana_work.git("push", url, "HEAD:refs/for/main")
    deliver(ana, ben)
    (pull,) = ben.command("git pr list", url)
    ben.call("git.issues.comment", {"id": pull["id"], "verdict": "changes", "text": "It fails."})
    deliver(ben, ana)

    window.go("/activity")
    expect(page.get_by_text("requested changes")).to_be_visible()
    audit_page(page)
    page.get_by_role("link", name="notes: Third").click()
    expect(page.get_by_text("Checks failed").first).to_be_visible()
    audit_page(page)
    page.get_by_label("Your text").fill("Not now")
    page.get_by_role("button", name="Close", exact=True).click()
    expect(page.get_by_text("This is not published yet.")).to_be_visible()
    expect(page.get_by_label("Your text")).to_have_value("Not now")
    page.get_by_role("link", name="Discussion").click()
    page.get_by_role("button", name="Reopen").click()
    page.get_by_role("button", name="Merge revision 1").click()
    expect(page.get_by_role("heading", name="Merge it all the same?")).to_be_visible()
    audit_page(page)
    page.get_by_role("button", name="Merge anyway").click()
    expect(page.locator("#discussion .chip").first).to_have_text("Merged")

    page.goto(people)
    audit_page(page)
    page.get_by_role("button", name="Remove").first.click()
    expect(page.get_by_text("still reads this repository")).to_be_visible()
    audit_page(page)
    page.get_by_text("Was their key stolen?").click()
    page.get_by_label("What to cancel").select_option(index=1)
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_role("heading", name="and cancel their work?")).to_be_visible()
    audit_page(page)
    plain.goto(people)
    plain.get_by_role("button", name="Remove").first.click()
    plain.get_by_role("button", name="Remove").click()
    expect(plain.get_by_text("earlier work counts")).to_be_visible()

    window.go("/recovery/move")
    expect(page.get_by_label("over to my new identity")).to_be_visible()
    audit_page(page)
    plain.get_by_text("Hand the repository over").click()
    plain.get_by_label("Name or id of the new owner").fill(ben.feed)
    plain.get_by_role("button", name="Preview").click()
    page.goto(plain.url)
    audit_page(page)
    plain.get_by_role("button", name="Change the owner").click()
    expect(plain.get_by_text("Hand the repository over")).to_have_count(0)
    assert ana.call("git.who", {"repo": url})["owner"] == ben.feed
    assert ana_work.git("ls-remote", url, "main").split()[0] == ana_work.git("rev-parse", "HEAD")
