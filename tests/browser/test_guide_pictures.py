"""Takes the pictures of the guides, in a fictional street of five real peers."""

import datetime as dt
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lichen_room import LichenRoom
from manual_pictures import browser, picture_of, save_picture, side_by_side
from peers import wait_until
from playwright.sync_api import expect
from scenes import befriend

from lichen.apps.market.paths import expenses_path
from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow, WebPeer, Window, deliver

pytestmark = pytest.mark.slow


__all__ = ["browser"]

STREET = "Mill Lane"
NAMES = ("Maren", "Joaquín", "Wanjirũ", "Petter", "Salma")
LAPTOP = {"width": 1060, "height": 786}
PHONE = {"width": 360, "height": 638}
DATES = {"Maren": [1, 2], "Joaquín": [0, 1], "Wanjirũ": [1], "Petter": [1, 2]}
CHAT = (
    ("Joaquín", "Careful, the lane is icy."),
    ("Wanjirũ", "There is a parcel for number 12 at my place."),
    ("Salma", "Thank you! And has anybody got a long ladder?"),
    ("Petter", "It is behind the shed."),
)
OFFERS = {
    "Wanjirũ": {"side": "need", "title": "Jam jars", "area": STREET},
    "Petter": {"title": "Long ladder", "way": "lend", "kind": "tools", "area": STREET},
}
BILLS = (
    ("Petter", "148.50 EUR", "Marquee", "yesterday"),
    ("Wanjirũ", "36 EUR", "Lanterns", "yesterday"),
    ("Maren", "112.40 EUR", "Food and drinks", "today"),
    ("Salma", "12 EUR", "Charcoal", "today"),
)


class Street:
    """Neighbours who follow Maren, and the private circle that she has started."""

    def __init__(self, start: MakeWebPeer) -> None:
        self.peers: dict[str, WebPeer] = {name: start() for name in NAMES}
        maren, *others = self.peers.values()
        for name, peer in self.peers.items():
            peer.publish({"type": "about", "about": peer.feed, "name": name})
        for peer in others:
            befriend(maren, peer)
            peer.connect(maren.address)
        self.circle = self.do("Maren", "circles.create", name=STREET, private=True)
        self.do("Maren", "circles.invite", circle=STREET, people=[peer.feed for peer in others])
        self.group = self.do("Maren", "circles.get", circle=STREET)["group"]
        for name in NAMES[1:]:
            self.do(name, "groups.accept", group=self.group)
            self.do(name, "circles.join", circle=self.circle["id"])
        wait_until(lambda: self.do("Maren", "circles.get", circle=STREET)["memberCount"] == 5)

    def do(self, who: str, method: str, **members: object) -> Any:
        """Call a method as somebody who has heard all the news."""
        deliver(*self.peers.values())
        return self.peers[who].call(method, members)

    def ask(self, kind: str, title: str, options: list[str], answers: dict[str, list[int]]) -> None:
        poll = self.do("Maren", "polls.ask", circle=STREET, kind=kind, title=title, options=options)
        for name, choices in answers.items():
            self.do(name, "polls.answer", id=poll["id"], choices=choices)

    def make_plans(self) -> None:
        self.do("Maren", "circles.pin", circle=STREET, text="The water is off on Monday morning.")
        cafe = {"title": "Repair café", "start": on_day(3, 15), "location": "Petter's garage"}
        gathering = self.do("Petter", "gatherings.create", circle=self.circle["id"], **cafe)
        for name in NAMES[:3]:
            self.do(name, "gatherings.attend", id=gathering["id"])
        self.ask("date", "Street party", [on_day(15, 18), on_day(16, 15), on_day(17, 15)], DATES)
        for name, offer in OFFERS.items():
            self.do(name, "market.add", **offer)
        for name, place in zip(NAMES, ("1", "4", "9", "14", "12"), strict=True):
            self.do(name, "circles.setProfile", circle=STREET, place=place)
        self.do("Wanjirũ", "market.add", circle=STREET, title="Tomato plants")
        for name, text in CHAT:
            self.do(name, "groups.write", group=self.group, text=text)
            if "ladder" in text:
                self.do("Petter", "market.add", circle=STREET, title="Ladder, 3 m", way="lend")


def on_day(days: int, hour: int) -> str:
    return f"{dt.datetime.now().astimezone().date() + dt.timedelta(days)} {hour}:00"


@pytest.fixture
def street(
    make_web_peer: MakeWebPeer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Street]:
    with LichenRoom(tmp_path / "room") as room:
        monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
        monkeypatch.setenv("SSL_CERT_FILE", str(room.authority))
        street = Street(make_web_peer)
        street.peers["Maren"].call("lichen.join", room.invite())
        street.make_plans()
        yield street


def screen_with(text: str, window: Window) -> bytes:
    expect(window.page.get_by_role("main")).to_contain_text(text)
    window.page.mouse.move(0, 0)
    return window.page.screenshot()


def turn_public_network_off(window: Window) -> None:
    window.go("/settings/public-network")
    with window.page.expect_navigation():
        window.page.get_by_role("button", name="Turn off").click()


@pytest.mark.campaign
def test_the_pages_show_the_life_of_a_street(
    street: Street, open_window: OpenWindow, tmp_path: Path
) -> None:
    phone = open_window(street.peers["Salma"], viewport=PHONE, has_touch=True)
    phone.page.set_viewport_size({**PHONE, "height": 810})
    phone.go("/market")
    save_picture("market", screen_with("Long ladder", phone), tmp_path)

    phone.page.set_viewport_size(PHONE)
    turn_public_network_off(phone)
    phone.page.get_by_role("main").get_by_role("link", name="Chat").click()
    phone.page.get_by_text(CHAT[-1][1]).scroll_into_view_if_needed()
    save_picture("chat", screen_with(CHAT[-1][1], phone), tmp_path)

    phone.page.set_viewport_size({**PHONE, "height": 720})
    phone.go("/")
    phone.page.get_by_role("link", name="Repair café").first.click()
    save_picture("gathering", screen_with("Wanjirũ", phone), tmp_path)

    steward = open_window(street.peers["Maren"], viewport=LAPTOP)
    turn_public_network_off(steward)
    page = steward.page
    page.set_viewport_size({**PHONE, "height": 660})
    page.locator("#circle-chat > a").click()
    poll = page.locator(".chat-bubble", has_text="Street party")
    save_picture("date-poll", picture_of(poll), tmp_path)
    steward.go(f"/circles/{segment_of(street.circle['id'])}/poster")
    page.get_by_role("button", name="Make a poster", exact=True).click()
    save_picture("poster", screen_with("Print", steward), tmp_path)


@pytest.mark.campaign
def test_the_pages_show_the_expenses_of_a_street_party(
    make_web_peer: MakeWebPeer, open_window: OpenWindow, tmp_path: Path
) -> None:
    street = Street(make_web_peer)
    for name, amount, note, date in BILLS:
        street.do(
            name, "market.expenses.create", circle=STREET, amount=amount, note=note, date=date
        )
    deliver(*street.peers.values())
    phone = open_window(street.peers["Salma"], viewport={**PHONE, "height": 740}, has_touch=True)
    turn_public_network_off(phone)
    path = expenses_path(street.circle["id"])
    phone.go(path)
    overview = screen_with("Charcoal", phone)
    phone.go(f"{path}/add")
    phone.page.get_by_label("Amount", exact=True).fill("24.00")
    phone.page.get_by_label("What for").fill("Ice cream")
    phone.page.get_by_role("checkbox", name="Petter").uncheck()
    form = screen_with("6.00", phone)
    phone.go(f"{path}/settle")
    plan = screen_with("I have paid", phone)
    save_picture("expenses", side_by_side([overview, form, plan]), tmp_path)
