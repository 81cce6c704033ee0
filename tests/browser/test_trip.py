"""Ten friends type the 33 rows of a Splitwise export into Lichen, and pay each other back.

Ana, Ben and Hugo have laptops, and Ana hosts the phones of the others. The expected balances are
the export's own last row, which Lichen never reads here.
"""

import csv
import random
import re
from collections.abc import Iterable
from contextlib import ExitStack
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple

import pytest
from local_sites import SLOW_MS, join, open_site
from peers import wait_until
from playwright.sync_api import Browser, Locator, Page, expect
from scenes import befriend

from lichen.apps.market.paths import expenses_path
from lichen.sdk.web import segment_of
from windows import NARROW, MakeWebPeer, deliver, new_context

pytestmark = [pytest.mark.campaign, pytest.mark.unix("Windows cannot host")]

EXPORT = Path(__file__).parents[1] / "apps" / "market" / "expenses" / "exports" / "trip.csv"
PHONE_OWNERS = ("Chloé", "Dev", "Emma", "Femi", "Greta", "Ines", "Jonas")


class Row(NamedTuple):
    """A row of the export."""

    date: str
    note: str
    is_payment: bool
    cost: Decimal
    changes: dict[str, Decimal]
    """What the row adds to each person's balance."""

    @property
    def payer(self) -> str:
        return max(self.changes, key=self.changes.__getitem__)

    @property
    def shares(self) -> dict[str, Decimal]:
        shares = {name: -change for name, change in self.changes.items()}
        shares[self.payer] += self.cost
        return {name: share for name, share in shares.items() if share}


def read_export() -> tuple[list[Row], dict[str, Decimal]]:
    """Return the rows, and each person's total balance."""
    header, *lines, total_line = filter(None, csv.reader(EXPORT.read_text("utf-8").splitlines()))

    def by_name(line: list[str]) -> dict[str, Decimal]:
        return dict(zip(header[5:], map(Decimal, line[5:]), strict=True))

    rows = [
        Row(line[0], line[1], line[2] == "Payment", Decimal(line[3]), by_name(line))
        for line in lines
    ]
    return rows, by_name(total_line)


class Friend(NamedTuple):
    feed: str
    page: Page
    origin: str

    def go(self, path: str) -> None:
        self.page.goto(self.origin + path)

    def press(self, control: Locator) -> None:
        """Press a control that leads to another page."""
        with self.page.expect_navigation():
            control.click()

    def press_on_card(self, control: Locator) -> None:
        """Like ``press``, by keyboard: a card of the plan ignores a tap just after it has moved."""
        with self.page.expect_navigation():
            control.press("Enter")

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    def sees(self, text: str | re.Pattern[str]) -> None:
        main = self.page.get_by_role("main")
        expect(main).to_contain_text(text, use_inner_text=True, timeout=SLOW_MS)


class Trip:
    """The circle, its members' browsers, and the steps of the story."""

    def __init__(
        self, browser: Browser, start: MakeWebPeer, folder: Path, stack: ExitStack
    ) -> None:
        self._browser = browser
        self._stack = stack
        self.script_errors: list[str] = []
        self.ana, self.ben, self.hugo = start(), start(), start()
        self.laptops = {"Ana": self.ana, "Ben": self.ben, "Hugo": self.hugo}
        self.friends: dict[str, Friend] = {}
        for name, peer in self.laptops.items():
            peer.publish({"type": "about", "about": peer.feed, "name": name})
            self.friends[name] = Friend(peer.feed, self._new_page(), peer.origin)
            self.friends[name].page.goto(peer.link())
        self.circle = self._found_circle()
        self.expenses = expenses_path(self.circle)
        self.site = open_site(self.ana, "trip", folder, stack)
        self.poster = self.ana.call("poster.make", self.circle)["host_link"]
        for name in PHONE_OWNERS:
            page = self._new_page(viewport=NARROW, ignore_https_errors=True)
            join(page, self.poster, self.ana, self.circle, name)
            self._add_phone(name, page)

    def _new_page(self, **settings: object) -> Page:
        page = self._stack.enter_context(new_context(self._browser, **settings)).new_page()
        page.on("pageerror", lambda error: self.script_errors.append(str(error)))
        return page

    def _add_phone(self, name: str, page: Page) -> None:
        hosted = {member["feed"] for member in self.ana.call("lichen.hostedMembers")}
        (feed,) = hosted - {friend.feed for friend in self.friends.values()}
        self.friends[name] = Friend(feed, page, self.site)

    def _found_circle(self) -> str:
        guests = self.ben, self.hugo
        for guest in guests:
            befriend(self.ana, guest)
            guest.connect(self.ana.address)
        request = {"name": "Snow", "private": True, "people": [guest.feed for guest in guests]}
        circle = str(self.ana.call("circles.create", request)["id"])
        for guest in guests:
            deliver(self.ana, guest)
            guest.call("groups.acceptCircle", {"circle": "Snow"})
        wait_until(lambda: self.hugo.call("circles.get", circle)["memberCount"] == 3)
        return circle

    def open_form(self, name: str) -> Friend:
        """Open the form for a bill, once that person's peer knows everybody's present key."""
        friend = self.friends[name]
        expected = {segment_of(member.feed) for member in self.friends.values()}

        def lists_everybody() -> bool:
            friend.go(f"{self.expenses}/add")
            rows = friend.page.locator("[data-person]")
            return {*rows.evaluate_all("rows => rows.map(row => row.dataset.person)")} == expected

        wait_until(lists_everybody)
        return friend

    def fill_form(self, page: Page, row: Row) -> None:
        page.get_by_label("Amount", exact=True).fill(str(row.cost))
        page.get_by_label("Currency").select_option("EUR")
        page.get_by_label("What for").fill(row.note)
        page.get_by_label("Who paid").select_option(segment_of(self.friends[row.payer].feed))
        page.get_by_label("Date").fill(row.date)
        # Splitwise gives the odd cents of an equal split to other people than Lichen does.
        is_equal = len({*row.shares.values()}) == 1
        page.get_by_role("radio", name="Equally" if is_equal else "By amounts").check()
        for name, friend in self.friends.items():
            segment = segment_of(friend.feed)
            if is_equal:
                page.locator(f"[name='to-{segment}']").set_checked(name in row.shares)
            else:
                page.locator(f"[name='amount-{segment}']").fill(str(row.shares.get(name, "")))

    def enter(self, rows: Iterable[Row]) -> None:
        """Let each payer enter their row. Ana does that for Hugo."""
        entered = set()
        for row in rows:
            if row.is_payment:
                self._enter_payment(row)
                continue
            friend = self.open_form("Ana" if row.payer == "Hugo" else row.payer)
            self.fill_form(friend.page, row)
            friend.press(friend.button("Save"))
            if (row.payer, row.cost, row.date) in entered:
                friend.press(friend.button("Save a second bill"))
            entered.add((row.payer, row.cost, row.date))
            expect(friend.page).to_have_url(friend.origin + self.expenses)

    def _enter_payment(self, row: Row) -> None:
        (payee,) = (self.friends[name] for name in row.shares)
        payee.go(f"{self.expenses}/pay")
        payee.page.get_by_label("Amount").fill(str(row.cost))
        payee.page.get_by_role("radio", name="Received").check()
        payee.page.get_by_label("The other person").select_option(label=row.payer)
        payee.press(payee.button("Save"))
        # The bills that it repays may not be entered yet.
        if payee.button("Save anyway").count():
            payee.press(payee.button("Save anyway"))
        expect(payee.page).to_have_url(f"{payee.origin}{self.expenses}/settle")

    def enter_while_apart(self, of_ben: Row, of_phone: list[Row]) -> None:
        """Enter bills while Ana's laptop, which connects everybody, is off."""
        self.open_form("Ben")
        phone = self.open_form(of_phone[0].payer)
        self.ana.stop()
        phone.page.context.set_offline(True)
        self.enter([of_ben])
        outbox = phone.page.get_by_role("region", name="Outbox")
        for count, row in enumerate(of_phone, 1):
            self.fill_form(phone.page, row)
            phone.button("Save").click()
            expect(outbox.get_by_role("listitem")).to_have_count(count)
        self.ana.start()
        for guest in self.ben, self.hugo:
            guest.connect(self.ana.address)
        phone.page.context.set_offline(False)
        expect(phone.page).to_have_url(phone.origin + self.expenses, timeout=SLOW_MS)
        expect(outbox).to_be_hidden()

    def give_new_key(self, name: str) -> None:
        """Let somebody who has lost their phone come back by the poster."""
        lost = self.friends[name]
        lost.page.close()
        page = self._new_page(viewport=NARROW, ignore_https_errors=True)
        page.goto(self.poster)
        page.get_by_role("link", name="I was here before").click()
        page.get_by_label("Ask for my old place").wait_for()
        page.get_by_label("Your name").fill(name)
        page.get_by_role("button", name="Ask to join").click()
        code = page.locator(".number").inner_text()
        wait_until(lambda: self.ana.call("poster.requests", self.circle))
        self.ana.call("circles.replace", {"circle": self.circle, "person": code, "old": lost.feed})
        page.get_by_role("link", name="Chats").first.wait_for(timeout=SLOW_MS)
        self._add_phone(name, page)

    def check_balances(self, expected: dict[str, Decimal]) -> None:
        """Wait until these people's overviews show these balances."""
        for name, balance in expected.items():
            friend = self.friends[name]
            friend.go(self.expenses)
            direction = "(You get back|owes you)" if balance > 0 else r"You owe( \w+)?"
            friend.sees(re.compile(rf"{direction}\s+{abs(balance):,.2f} EUR"))

    def leave(self, name: str) -> None:
        leaver = self.friends[name]
        leaver.go(f"/circles/{segment_of(self.circle)}/settings")
        leaver.page.locator("summary", has_text="Leave the circle").click()
        leaver.press(leaver.button("Leave, but stay in the chat"))
        for other_name, friend in self.friends.items():
            if other_name != name:
                friend.go(f"{self.expenses}/settle")
                friend.sees(re.compile(f"{name}(, who)? has left"))

    def settle_up(self, leaver: str) -> None:
        """Let one of its two people enter each proposed payment, in a shuffled order.

        One of the leaver's debts is forgiven, and the others are received.
        """
        names = {friend.feed: name for name, friend in self.friends.items()}
        (plan,) = self.ana.call("market.expenses.settle", {"circle": self.circle})["currencies"]
        payments = sorted(
            (names[payment["payer"]], names[payment["payee"]], Decimal(payment["amount"]))
            for payment in plan["payments"]
        )
        random.Random(1).shuffle(payments)
        forgiver = next(payee for payer, payee, _amount in payments if payer == leaver)
        for index, (payer, payee, amount) in enumerate(payments):
            is_by_payer = payer != leaver and index % 2 == 0
            friend = self.friends[payer if is_by_payer else payee]
            friend.go(f"{self.expenses}/settle")
            direction = f"to {payee}" if is_by_payer else f"from {payer}"
            card = friend.page.get_by_role("listitem").filter(
                has_text=f"{amount:,.2f} EUR {direction}"
            )
            if (payer, payee) == (leaver, forgiver):
                friend.press_on_card(card.get_by_role("link", name="Forgive"))
                friend.press(friend.button("Save"))
            else:
                friend.press_on_card(
                    card.get_by_role("button", name="I have paid" if is_by_payer else "Received")
                )


@pytest.mark.timeout(600)
def test_ten_friends_enter_their_trip_and_end_at_zero(
    browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path
) -> None:
    rows, totals = read_export()
    assert (len(rows), len(totals)) == (33, 10)
    fuel = rows[2]
    bakeries = [row for row in rows if row.note == "Bakery"]
    others = [row for row in rows if row not in (fuel, *bakeries)]
    with ExitStack() as stack:
        trip = Trip(browser, make_web_peer, tmp_path, stack)
        trip.enter(others[:4])
        trip.enter_while_apart(fuel, bakeries)
        trip.enter(others[4:15])
        trip.give_new_key("Chloé")
        trip.enter(others[15:])
        trip.check_balances(totals)

        trip.leave("Jonas")
        trip.settle_up(leaver="Jonas")
        for friend in trip.friends.values():
            friend.go(trip.expenses)
            friend.sees("Everybody is even")
        assert trip.script_errors == []
