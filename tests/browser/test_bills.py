"""A bill between two phones: the payer's without scripts, the neighbour's with them."""

import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Page, expect
from scenes import befriend

from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, deliver

pytestmark = pytest.mark.slow


ODD = '"><b>x](y)' + "W" * 60


def agree_while_away(page: Page) -> None:
    """Tap Agree while the peer cannot be reached, and wait until the outbox has sent it."""
    page.route("**/-/poll", lambda route: route.abort())
    page.evaluate("""async () => {
      const { probe } = await import(document.querySelector("link[href$='/reach.js']").href);
      await probe();
    }""")
    outbox = page.get_by_role("region", name="Outbox")
    page.get_by_role("button", name="Agree").click()
    expect(outbox.get_by_role("listitem")).to_contain_text("43 EUR")
    page.unroute("**/-/poll")
    page.evaluate("dispatchEvent(new Event('online'))")
    expect(outbox).to_be_hidden()


def test_split_agree_and_pay_back(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    ana = make_web_peer()
    bea = make_web_peer()
    befriend(ana, bea)
    ana.connect(bea.address)
    lane = ana.call("circles.create", {"name": "Lane", "private": True, "people": [bea.feed]})["id"]
    deliver(ana, bea)
    bea.call("groups.acceptCircle", {"circle": "Lane"})
    wait_until(lambda: bea.call("circles.get", lane)["role"] == "member")
    payer = open_window(ana, java_script_enabled=False, viewport=NARROW)
    neighbour = open_window(bea, viewport=NARROW)
    page = neighbour.page
    home = f"/circles/{segment_of(lane)}"
    split_form = f"/market/circles/{segment_of(lane)}/split"

    neighbour.go(split_form)
    audit_page(page)
    neighbour.go(home)
    payer.go(split_form)
    payer.page.get_by_label("I paid").fill("86€00")
    payer.page.get_by_label("What for").fill(ODD)
    payer.page.get_by_label("What for").press("Enter")
    expect(payer.page.get_by_role("heading", name="1 has not confirmed")).to_be_visible()

    expect(page.get_by_text("Your share: 43 EUR")).to_be_visible()
    neighbour.reload()  # nothing is replaced while axe runs
    audit_page(page)
    chat = page.locator("main a[href^='/groups/']").first.get_attribute("href") or ""
    page.get_by_role("link", name="Dispute").click()
    expect(page.get_by_label("What is wrong?")).to_be_visible()
    audit_page(page)
    neighbour.go("/activity")
    audit_page(page)
    agree_while_away(page)

    ana.call("market.accounts.split", {"amount": "10", "note": "Tea", "circle": lane})
    deliver(ana, bea)
    neighbour.go(chat)
    audit_page(page)
    tea = page.locator(".bill-card", has_text="Tea")
    expect(tea).to_contain_text("you owe 48 EUR in this account")
    account = bea.call("market.accounts.list")[0]["id"]
    (share,) = bea.call("market.accounts.statement", {"id": account})["waiting"]
    ana.call("market.accounts.dispute", {"id": share["id"]})
    expect(tea).to_contain_text("withdrawn")

    page.get_by_role("link", name=ODD).click()
    page.get_by_role("link", name="I paid it back").click()
    expect(page.get_by_label("Amount")).to_have_value("43 EUR")
    audit_page(page)
    page.get_by_role("button", name="Send", exact=True).click()
    expect(page.get_by_text("Once it is confirmed, your balance is zero.")).to_be_visible()

    deliver(bea, ana)
    creditor = open_window(ana, viewport=NARROW)
    creditor.go(home)
    audit_page(creditor.page)
    payer.go(home)
    payer.page.get_by_role("button", name="paid you back 43 EUR").click()
    expect(payer.page.get_by_role("heading", name="Your balance: 0 EUR")).to_be_visible()
    for step in ("Statement", "Limits and leaving", "Split a bill"):
        creditor.go(f"/market/accounts/{segment_of(account)}")
        creditor.page.get_by_role("link", name=step).click()
        expect(creditor.page.get_by_role("heading", name=step)).to_be_visible()
        audit_page(creditor.page)
