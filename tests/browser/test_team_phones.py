"""Two hosted phones in a circle that has a repository and splits a bill."""

from contextlib import ExitStack
from pathlib import Path

import pytest
from local_sites import join, open_site
from playwright.sync_api import Browser, expect

from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]


def test_phones_split_a_bill_and_see_no_issue_in_their_chat(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    host = make_web_peer()
    host.publish({"type": "about", "about": host.feed, "name": "Ana"})
    with ExitStack() as stack:
        site = open_site(host, "mill", tmp_path, stack)
        circle = host.call("circles.create", {"name": "Mill", "private": True})["id"]
        poster = host.call("poster.make", circle)["host_link"]
        contexts = (new_context(browser, viewport=NARROW, ignore_https_errors=True) for _ in "12")
        bea, cy = (stack.enter_context(context).new_page() for context in contexts)
        join(bea, poster, host, circle, "Bea")
        join(cy, poster, host, circle, "Cy")
        repo = host.call("git.create", {"name": "sundial", "circle": circle})["id"]
        issue = host.call("git.issues.create", {"repo": repo, "title": "Gnomon is bent"})["id"]
        host.call("git.issues.comment", {"id": issue, "text": "The gnomon needs a hammer"})
        group = host.call("circles.get", circle)["group"]
        host.publish({"type": "post", "text": "Lunch at noon", "recps": [group]})

        # The post is later in the same feed, so the comment has arrived too.
        bea.goto(site)
        bea.locator("main a[href^='/groups/']").first.click()
        expect(bea.get_by_role("article").filter(has_text="Lunch at noon")).to_be_visible()
        assert "gnomon" not in bea.content().lower()
        bea.goto(f"{site}/search?q=hammer")
        bea.locator("main a[href^='/thread/']").click()
        expect(bea.get_by_text("This is part of a repository")).to_be_visible()

        bea.goto(f"{site}/market/circles/{segment_of(circle)}/split")
        bea.get_by_label("I paid").fill("86€50")
        bea.get_by_label("What for").fill("Flour")
        bea.get_by_role("button", name="Send", exact=True).click()
        expect(bea.get_by_role("heading", name="2 have not confirmed")).to_be_visible()

        cy.goto(site)
        expect(cy.get_by_text("Your share: 28.83 EUR")).to_be_visible()
        cy.get_by_role("button", name="Agree").click()
        expect(bea.get_by_role("heading", name="1 has not confirmed")).to_be_visible()
        expect(bea.get_by_role("heading", name="You are owed 28.83 EUR")).to_be_visible()
