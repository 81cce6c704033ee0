"""A bicycle is bought from a neighbour who is offline in between. The seller has no scripts."""

import json

import pytest
from audit import audit_page
from playwright.sync_api import Page, expect
from scenes import befriend

from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = pytest.mark.slow


NOTE = '"><img src=x onerror=alert(1)>' + "W" * 60


def press(page: Page, name: str) -> None:
    """Press a button, and wait for the page that no longer has it."""
    with page.expect_navigation():
        page.get_by_role("button", name=name).click()
    expect(page.get_by_role("button", name=name)).to_have_count(0)


def deliver(sender: WebPeer, receiver: WebPeer) -> None:
    receiver.wait_for({sender.feed: sender.received(sender.feed)})


def test_the_bicycle(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    seller_peer = make_web_peer()
    buyer_peer = make_web_peer()
    befriend(seller_peer, buyer_peer)
    seller_peer.connect(buyer_peer.address)
    seller = open_window(seller_peer, java_script_enabled=False).page
    buyer = open_window(buyer_peer).page
    account = seller_peer.call(
        "market.accounts.propose", {"people": [buyer_peer.feed], "limit": "100 EUR"}
    )
    seller.goto(f"{seller_peer.origin}/market/add")
    seller.get_by_label("What?").fill("Green bicycle")
    seller.get_by_label("Price").fill("80 EUR")
    press(seller, "Publish")
    deliver(seller_peer, buyer_peer)
    seller_peer.stop()

    buyer_peer.call("market.accounts.agree", {"id": account["id"], "limit": "100 EUR"})
    buyer.goto(f"{buyer_peer.origin}/market")
    buyer.get_by_role("link", name="Green bicycle").click()
    buyer.get_by_role("link", name="I would like this").click()
    buyer.get_by_label("Note").fill(NOTE)
    buyer.get_by_label("Price").fill("70")
    audit_page(buyer)
    press(buyer, "Send the request")
    expect(buyer.get_by_text("Not agreed yet")).to_be_visible()

    seller_peer.start().connect(buyer_peer.address)
    deliver(buyer_peer, seller_peer)
    seller.goto(f"{seller_peer.origin}/market/mine")
    seller.get_by_role("link", name="Green bicycle").click()
    expect(seller.locator("q")).to_have_text(NOTE)
    expect(seller.locator("#terms .notice")).to_contain_text("80 EUR")
    press(seller, "I agree")
    press(seller, "I have given it")
    expect(buyer.get_by_text("Your turn")).to_be_visible()
    expect(buyer.locator("[data-watch='market.waiting']").first).to_have_text("1")
    audit_page(buyer)
    for name in ("I have received it", "Enter it in the account", "Thank you"):
        press(buyer, name)
    deliver(buyer_peer, seller_peer)
    seller.reload()
    press(seller, "Confirm the payment")
    expect(buyer.get_by_role("link", name="Paid: 70 EUR")).to_be_visible()

    (case,) = map(json.loads, seller_peer.source("market.mine", {"all": True}))
    deal = case["deal"]["id"]
    offer = case["offer"]["id"]
    assert (case["deal"]["state"], case["offer"]["state"]) == ("done", "closed")
    assert buyer_peer.call("market.deal", {"id": deal})["deal"] == case["deal"]
    assert (
        buyer_peer.call("market.thing", {"offer": offer})["holdings"][0]["owner"] == buyer_peer.feed
    )
