"""The pages of expenses in a browser: every state, the preview of shares, and the outbox."""

from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from itertools import count
from typing import Any

import pytest
from audit import audit_page
from peers import wait_until
from phones import Phone
from playwright.sync_api import Locator, Page, expect
from scenes import befriend

from lichen.apps.market.paths import expense_path, expenses_path
from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer, Window, deliver

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


NAMES = ("Ana", "Bea" + "W" * 60, "Cy" + "W" * 60)
LONG_NOTE = '"><b>x' + "W" * 90
LARGEST = "999,999,998.99"
"""As wide as an amount can be: one above 999,999,999 is refused."""
# A list that clips its rows would hide a row that is too wide from the audit.
CUT_OFF = """() => [...document.querySelectorAll(
    "main :is(.expense-figure b, .account-amount, [data-share], .btn, input, select)")]
  .filter((element) => {
    const { left, right } = element.getBoundingClientRect();
    return element.checkVisibility() && (left < 0 || right > innerWidth);
  }).map((element) => element.outerHTML.slice(0, 200))"""

_circle_numbers = count(1)


class Lake:
    """A new private circle of Ana, Bea and Cy."""

    def __init__(self, ana: WebPeer, bea: WebPeer, cy: WebPeer) -> None:
        self.ana = ana
        self.bea = bea
        self.cy = cy
        self.peers = (ana, bea, cy)
        name = f"Lake {next(_circle_numbers)} {'W' * 40}"
        self.id = self.call(
            ana, "circles.create", name=name, private=True, people=[bea.feed, cy.feed]
        )["id"]
        for guest in bea, cy:
            guest.call("groups.acceptCircle", {"circle": name})
        for peer in self.peers:
            wait_until(lambda peer=peer: peer.call("circles.get", self.id)["memberCount"] == 3)
        deliver(*self.peers)
        self.path = expenses_path(self.id)

    def call(self, peer: WebPeer, method: str, **members: object) -> Any:
        """Call a method, and wait until everybody has what it published."""
        result = peer.call(method, members)
        deliver(*self.peers)
        return result

    def add_bill(self, payer: WebPeer, amount: str, note: str, **members: object) -> str:
        method = "market.expenses.create"
        bill = self.call(payer, method, circle=self.id, amount=amount, note=note, **members)
        return str(bill["key"])

    def bills(self) -> list[dict[str, Any]]:
        return list(self.ana.call("market.expenses.list", {"circle": self.id}))


@pytest.fixture(scope="module")
def friends(make_web_peer: MakeWebPeer) -> list[WebPeer]:
    ana, *guests = peers = [make_web_peer() for _name in NAMES]
    for peer, name in zip(peers, NAMES, strict=True):
        peer.publish({"type": "about", "about": peer.feed, "name": name})
    for guest in guests:
        befriend(ana, guest)
        guest.connect(ana.address)
    return peers


@pytest.fixture
def lake(friends: list[WebPeer]) -> Lake:
    return Lake(*friends)


def audit(window: Window, path: str | None, text: str) -> None:
    """Audit the page at a path, or the open one, after checking that it is in the meant state."""
    page = window.page
    if path:
        window.go(path)
    expect(page.get_by_role("main")).to_contain_text(text)
    audit_page(page)
    page.set_viewport_size(NARROW)
    assert page.evaluate(CUT_OFF) == [], page.url


def press(page: Page, name: str) -> None:
    with page.expect_navigation():
        page.get_by_role("button", name=name).click()


@contextmanager
def unreachable(page: Page) -> Iterator[Locator]:
    """Make a page find that its peer is away, and yield the list of the outbox."""
    page.route("**/-/poll", lambda route: route.abort())
    page.evaluate("""async () => {
      const { probe } = await import(document.querySelector("link[href$='/reach.js']").href);
      await probe();
    }""")
    yield page.get_by_role("region", name="Outbox")
    page.unroute("**/-/poll")
    page.evaluate("dispatchEvent(new Event('online'))")


def test_every_state_is_accessible_and_fits_a_phone(lake: Lake, open_window: OpenWindow) -> None:
    ana, bea, cy = lake.peers
    window = open_window(ana)
    page = window.page
    audit(window, lake.path, "No bills yet")
    window.go(f"{lake.path}/add")
    page.get_by_label("Amount", exact=True).fill(LARGEST.replace(",", ""))
    assert page.locator("#amount").evaluate("field => field.scrollWidth <= field.clientWidth")
    for split in ("Equally", "By shares"):
        page.get_by_role("radio", name=split).check()
        audit(window, None, "333333333.00")
    page.get_by_role("radio", name="By amounts").check()
    page.get_by_label("Amount: You").fill("1")
    audit(window, None, "999999997.99 left to share")
    press(page, "Save")
    audit(window, None, "is missing")

    large = lake.add_bill(bea, "5 EUR", "Castle")
    lake.call(bea, "market.expenses.edit", bill=large, amount=f"{LARGEST} EUR", note=LONG_NOTE)
    lake.call(cy, "market.expenses.dispute", bill=large, note=LONG_NOTE)
    lake.add_bill(ana, "99,999,999 JPY", "Tea", people=[cy.feed])
    lake.add_bill(cy, f"{LARGEST} CHF", "Boat", people=[bea.feed])
    lake.call(ana, "market.expenses.pay", circle=lake.id, payee=bea.feed, amount="1000000 EUR")
    deleted = lake.add_bill(ana, "7 EUR", "Twice")
    lake.call(ana, "market.expenses.remove", bill=deleted)
    lake.call(cy, "circles.leave", circle=lake.id)
    audit(window, lake.path, "who has left, owes you")
    audit(window, f"{expense_path(large)}?object", "changed it")
    audit(window, expense_path(deleted), "This is deleted")
    audit(window, f"{lake.path}?deleted", "Twice")
    audit(window, f"{lake.path}/settle", "The others")
    page.get_by_role("link", name="Forgive").click()
    audit(window, None, "Forgive a debt")
    audit(open_window(bea), lake.path, "Ana owes you")


@pytest.mark.parametrize("has_scripts", [True, False])
def test_a_bill_and_its_repayment_by_keyboard(
    lake: Lake, open_window: OpenWindow, *, has_scripts: bool
) -> None:
    ana = Phone(window := open_window(lake.ana, java_script_enabled=has_scripts), by_keyboard=True)
    window.go(lake.path)
    ana.follow("Add a bill")
    ana.fill("Amount", "90")
    ana.fill("What for", "Canoes")
    equally = ana.main.get_by_role("radio", name="Equally")
    ana.tab_to(equally)
    ana.page.keyboard.press("ArrowRight")
    expect(ana.main.get_by_role("checkbox")).to_have_count(0)
    ana.fill("Shares: You", "")
    ana.fill("Shares: Bea", "2")
    ana.follow("Save")
    ana.sees("You get back 90.00")
    ana.follow("Settle up", "Received", "Forgive", "Save")
    ana.sees("Everybody is even")


def test_the_preview_shows_the_shares_that_are_saved(lake: Lake, open_window: OpenWindow) -> None:
    window = open_window(lake.ana)
    page = window.page
    for total, currency, weights in (
        ("100", "EUR", ()),
        ("100,01", "EUR", ("2", "0.5", "1")),
        ("٢٣٣٣", "JPY", ()),
        ("10", "KWD", ("1", "", "2")),
    ):
        window.go(f"{lake.path}/add")
        page.get_by_label("Amount", exact=True).fill(total)
        page.get_by_label("Currency").select_option(currency)
        if weights:
            page.get_by_role("radio", name="By shares").check()
            for field, weight in zip(page.get_by_label("Shares:").all(), weights, strict=True):
                field.fill(weight)
        previewed = {
            row.get_attribute("data-person"): share
            for row in page.locator("[data-person]").all()
            if (share := row.locator("[data-share]").inner_text())
        }
        older = {bill["key"] for bill in lake.bills()}
        press(page, "Save")
        (key,) = {bill["key"] for bill in lake.bills()} - older
        shares = lake.ana.call("market.expenses.get", {"bill": key})["shares"]
        saved = {segment_of(share["person"]): Decimal(share["amount"]) for share in shares}
        assert {person: Decimal(share) for person, share in previewed.items()} == saved


def test_a_second_tap_meets_no_other_payment(lake: Lake, open_window: OpenWindow) -> None:
    for currency in ("CHF", "EUR", "GBP"):
        lake.add_bill(lake.ana, f"30 {currency}", "Fuel")
    window = open_window(lake.ana)
    page = window.page
    page.set_viewport_size(NARROW)
    window.go(f"{lake.path}/settle")
    cards = page.locator(".expense-payment")
    button = cards.nth(4).get_by_role("button")
    button.evaluate("button => button.scrollIntoView({block: 'center', behavior: 'instant'})")
    boxes = [card.bounding_box() for card in cards.all()]
    with page.expect_navigation():
        button.click()
    expect(cards.nth(4)).to_contain_text("Done")
    assert [card.bounding_box() for card in cards.all()] == boxes
    lake.call(lake.bea, "market.expenses.pay", circle=lake.id, payee=lake.ana.feed, amount="10 EUR")
    expect(cards.nth(1)).to_contain_text("Done")
    assert [card.bounding_box() for card in cards.all()] == boxes
    audit(window, None, "Undo")


def test_the_outbox_empties_the_form_of_a_bill(lake: Lake, open_window: OpenWindow) -> None:
    window = open_window(lake.ana, is_fresh=True, has_touch=True)
    page = window.page
    window.go(f"{lake.path}/add")
    amount = page.get_by_label("Amount", exact=True)
    page.get_by_label("Currency").select_option("EUR")
    with unreachable(page) as outbox:
        for is_refund in (False, True):
            amount.fill("9")
            page.get_by_label("What for").fill("Coffee")
            if is_refund:
                page.get_by_role("button", name="Refund").click()
                page.get_by_role("checkbox", name="Bea").uncheck()
                page.get_by_role("radio", name="By shares").check()
                expect(page.locator("[data-share]")).to_have_text(["4.50", "", "4.50"])
            page.get_by_role("button", name="Save").click()
            expect(amount).to_have_value("")
        expect(outbox).to_contain_text("Coffee: 9.00 EUR")
    expect(page.get_by_role("main")).to_contain_text("You got a refund of 9.00")
    assert len(lake.bills()) == 2


def test_open_pages_follow_a_bill(lake: Lake, open_window: OpenWindow) -> None:
    overview = open_window(lake.ana)
    chat = open_window(lake.ana)
    overview.go(lake.path)
    chat.go(f"/circles/{segment_of(lake.id)}")
    with chat.page.expect_navigation():
        chat.page.locator("main a[href^='/groups/']").first.click()
    headline = overview.page.locator(".expense-figure")
    card = chat.page.locator(".expense-card")
    bill = lake.add_bill(lake.bea, "90 EUR", "Canoes")
    expect(headline).to_have_text("30.00 EUR")
    expect(card).to_contain_text("30.00")
    lake.call(lake.bea, "market.expenses.edit", bill=bill, amount="60 EUR", note="Kayaks")
    expect(headline).to_have_text("20.00 EUR")
    expect(card).to_contain_text("Kayaks")
    expect(card).to_contain_text("20.00")


def test_the_outbox_sends_a_payment(lake: Lake, open_window: OpenWindow) -> None:
    lake.add_bill(lake.bea, "90 EUR", "Canoes")
    window = open_window(lake.ana)
    window.go(f"{lake.path}/settle")
    with unreachable(window.page) as outbox:
        # The notice of being offline has just moved the card, which then ignores taps for a moment.
        window.page.get_by_role("button", name="I have paid").press("Enter")
        expect(outbox.get_by_role("listitem")).to_contain_text("30.00 EUR to Bea")
    expect(outbox).to_be_hidden()
    expect(window.page.get_by_text("You are even")).to_be_visible()
    assert sorted(bill["kind"] for bill in lake.bills()) == ["bill", "payment"]


def test_the_outbox_says_why_a_bill_is_refused(lake: Lake, open_window: OpenWindow) -> None:
    window = open_window(lake.ana, is_fresh=True)
    page = window.page
    window.go(f"{lake.path}/add")
    with unreachable(page) as outbox:
        page.get_by_label("Amount", exact=True).fill("86")
        page.get_by_label("Currency").select_option("EUR")
        page.get_by_label("What for").fill("Dinner")
        page.get_by_role("radio", name="By amounts").check()
        page.get_by_label("Amount: Bea").fill("80")
        page.get_by_role("button", name="Save").click()
        expect(outbox.get_by_role("listitem")).to_contain_text("Dinner")
    expect(outbox).to_contain_text("6.00 EUR is missing")
    assert lake.bills() == []


def test_a_long_circle_name_stays_in_its_chip_in_search_results(
    lake: Lake, open_window: OpenWindow
) -> None:
    lake.add_bill(lake.bea, "30 EUR", "Paddles")
    window = open_window(lake.ana)
    window.page.set_viewport_size(NARROW)
    window.go("/search?q=Paddles")
    chip = window.page.locator(".found .chip").first
    expect(chip).to_contain_text("Lake")
    assert chip.evaluate("chip => chip.scrollWidth <= chip.clientWidth")
