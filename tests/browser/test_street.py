"""A month of a street at 360 pixels, with real peers that meet only through a real room.

Ana is the steward. Ben has no JavaScript. Cy uses the keyboard, and is away for three weeks. Dee is
Ana's friend, and has the public network on.
Eli joins by a friend link, and Mal is removed; these two act through the API.
``pytest -s`` prints the taps and words of each task, as ``phones.py`` counts them.
"""

import datetime as dt
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import orjson
import pytest
from lichen_room import LichenRoom
from peers import wait_until
from phones import Phone
from playwright.sync_api import expect
from scenes import befriend

from lichen.apps.circles.app import CHECK_S
from windows import MakeWebPeer, OpenWindow, WebPeer, deliver

pytestmark = pytest.mark.slow


STREET = "Mill Lane"
PARTY = "Street party"
ROTA = "Bins rota"
LADDER = "Buy a ladder?"
NOTICE = "Shed code is 9999"
NEW_NOTICE = "Shed code is 1234"
DRILL = "Drill"
TOTALS = "#grid thead td b"
HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60


@pytest.mark.timeout(600)
def test_a_month_of_a_street(street: Street) -> None:
    street.ana_founds_it_and_prints_a_poster()
    street.ben_joins_by_the_poster()
    street.two_ask_while_ana_is_off()
    street.ana_admits_both()
    street.dee_joins_by_invitation()
    street.eli_joins_by_a_friend_link()
    street.go_to_day(2)
    street.ana_asks_for_a_date()
    street.they_say_when_they_can()
    street.ana_adds_a_date()
    street.ben_lends_a_drill()
    street.switch_off(street.cy)
    street.they_vote_on_a_ladder()
    street.switch_off(street.ana)
    street.they_fill_a_rota()
    street.go_to_day(12)
    street.ana_returns_and_the_questions_close()
    street.the_best_date_becomes_the_party()
    street.go_to_day(23)
    street.cy_returns()
    street.go_to_day(28)
    street.mal_is_removed()
    street.nothing_of_it_is_public()


@pytest.fixture
def street(
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Iterator[Street]:
    with LichenRoom(tmp_path / "room") as room:
        monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
        monkeypatch.setenv("SSL_CERT_FILE", str(room.authority))
        yield Street(room, make_web_peer, open_window, tmp_path)


class Street:
    """The neighbours, and the steps of their month in order."""

    def __init__(
        self, room: LichenRoom, start: MakeWebPeer, open_window: OpenWindow, folder: Path
    ) -> None:
        self.room = room
        self.first_day = dt.datetime.now().astimezone().date()
        self.clock = folder / "days"
        self.clock.write_bytes(b"\0")

        class Peer(WebPeer):
            program = (str(Path(__file__).with_name("shifted_peer.py")), str(self.clock))

        self.eli = start(Peer, serving=("--host", "127.0.0.1", "--no-lan", "--no-web"))
        self.mal = start(Peer)
        self.ana = Phone(open_window(start(Peer)))
        self.ben = Phone(open_window(start(Peer), java_script_enabled=False))
        self.cy = Phone(open_window(start(Peer)), by_keyboard=True)
        self.dee = Phone(open_window(start(Peer)))
        self.online = [self.ana.peer]
        """The members whose computers are on."""

    def ana_founds_it_and_prints_a_poster(self) -> None:
        ana = self.ana
        ana.fill("What is your name?", "Ana")
        ana.follow("Continue", "Start a circle")
        ana.fill("Name of the circle", STREET)
        ana.follow("Start the circle", "Make a poster")
        ana.tap("My neighbours all have Lichen on a computer")
        ana.sees("A poster needs a room")
        ana.fill("Invite or address", self.room.invite())
        ana.follow("Connect", ana.main.get_by_role("button", name="Make a poster", exact=True))
        self.poster = ana.main.get_by_label("Link", exact=True).input_value()
        ana.audit()
        ana.follow("Print")
        ana.audit()
        ana.peer.call("circles.pin", {"circle": STREET, "text": NOTICE})

    def ben_joins_by_the_poster(self) -> None:
        ana = self.ana
        ben = self.ben
        self.ask_to_join(ben, "Ben")
        self.open_requests(1)
        ana.sees(ben.main.locator(".number").inner_text())
        ana.follow("Admit")
        self.welcome(ben.peer)
        ben.follow("Check again")
        ben.sees("2 members", NOTICE)
        ben.act("Invite people", "Poster", "Help take requests")
        ben.sees("Stop helping")
        self.sync()

    def two_ask_while_ana_is_off(self) -> None:
        self.switch_off(self.ana)
        self.ask_to_join(self.cy, "Cy")
        self.cy.sees("Delivered. Waiting to be let in.")
        self.cy.audit()
        give_name(self.mal, "Mal")
        self.mal.call("poster.ask", {"link": self.poster, "name": "Mal", "note": HOSTILE})

    def ana_admits_both(self) -> None:
        ana = self.ana
        self.switch_on(ana)
        self.open_requests(2)
        ana.sees(HOSTILE, "can read everything ever written")
        ana.audit()
        ana.follow("Tick all", "Admit")
        self.cy.sees("4 members", NOTICE)  # the waiting page leads on by itself
        self.welcome(self.cy.peer, self.mal)

    def dee_joins_by_invitation(self) -> None:
        ana = self.ana
        dee = self.dee
        dee.fill("What is your name?", "Dee")
        dee.follow("Continue", "Not now")
        befriend(ana.peer, dee.peer)
        dee.peer.call("lichen.join", self.room.invite())
        deliver(ana.peer, dee.peer)
        ana.home()
        ana.act("Invite people")
        ana.tap(ana.main.get_by_role("checkbox", name="Dee"))
        ana.follow("Invite them")
        expect(ana.main.locator("#invited")).to_contain_text("Dee")
        deliver(ana.peer, dee.peer)
        with dee.task("join by invitation") as effort:
            dee.audit()
            dee.follow("Join")
            dee.sees("5 members", NOTICE)
        assert effort.taps <= 2
        assert effort.words <= 50
        self.welcome(dee.peer)

    def eli_joins_by_a_friend_link(self) -> None:
        give_name(self.eli, "Eli")
        invite = self.ana.peer.call("invite.friend", {"circle": STREET, "shareHistory": True})
        self.eli.call("lichen.join", invite["link"], True)
        self.welcome(self.eli)

    def ana_asks_for_a_date(self) -> None:
        ana = self.ana
        with ana.task("make a poll of three dates") as effort:
            ana.act("Ask a question", "Who can when?")
            ana.fill("Title", PARTY)
            for number in (24, 25, 26):
                day = ana.main.locator(f'.calendar button[value="{self.date(number)}"]')
                if not day.is_visible():
                    ana.tap("Next month")
                ana.tap(day)
            ana.tap("Preview")
            preview = ana.page.get_by_role("dialog")
            expect(preview).to_contain_text(f"{self.date(25):%-d %B}")
            ana.follow(preview.get_by_role("button", name="Ask"))
        assert effort.typed == ["Title"]
        self.sync()

    def they_say_when_they_can(self) -> None:
        ana = self.ana
        own = ana.main.get_by_role("radio", name="If need be").nth(1)
        ana.tap(own)
        for phone, dates in (self.dee, (0, 1)), (self.ben, (1, 2)), (self.cy, (0, 1)):
            with phone.task("say yes to two of three dates") as effort:
                phone.answer(PARTY, *dates)
            assert effort.taps <= 3
        answer(self.eli, PARTY, 1)
        expect(ana.main.locator(TOTALS)).to_have_text(["2", "5", "1"])
        expect(own).to_be_checked()

    def ana_adds_a_date(self) -> None:
        ana = self.ana
        ana.follow("Change the question")
        ana.audit()
        ana.tap("Type dates")
        ana.fill("Add dates", f"{self.date(27)} 10-12")
        ana.tap("Preview")
        ana.follow(ana.page.get_by_role("dialog").get_by_role("button", name="Save changes"))
        expect(ana.main.locator(TOTALS)).to_have_text(["2", "5", "1", "0"])
        expect(ana.main.locator("th.best b")).to_have_text(str(self.date(25).day))

    def ben_lends_a_drill(self) -> None:
        ben = self.ben
        cy = self.cy
        with ben.task("offer a thing to lend") as effort:
            ben.act("Lend or give")
            ben.fill("What?", DRILL)
            ben.follow("Send to")
        assert (effort.taps, effort.typed) == (3, ["What?"])
        for phone, button, other, news in (
            (cy, "Ask", ben, "asks to borrow"),
            (ben, "Lend", cy, "said yes"),
            (ben, "It is back", cy, "has it back"),
        ):
            self.sync()
            with phone.task(f"a loan: {button}") as effort:
                phone.follow(phone.main.get_by_role("button", name=button, exact=True))
            assert effort.taps == 1
            self.sync()
            other.home()
            other.follow("Activity")
            other.sees(news, DRILL)
        cy.home()
        expect(cy.main.get_by_role("button", name="Ask", exact=True)).to_be_visible()

    def they_vote_on_a_ladder(self) -> None:
        ana = self.ana
        ben = self.ben
        dee = self.dee
        ana.follow(STREET)
        ana.act("Ask a question", "Proposal")
        ana.fill("Title", LADDER)
        ana.follow("Ask")
        self.sync()
        for phone, vote in (ben, 0), (dee, 1):
            with phone.task("vote on a proposal") as effort:
                phone.answer(LADDER, vote)
            assert effort.taps == 1
        with dee.task("open the street's chat") as effort:
            dee.follow("Chat")
            expect(dee.main.get_by_role("textbox")).to_be_in_viewport()
        assert effort.taps <= 2
        dee.answer(LADDER, 0)  # she changes her mind
        answer(self.eli, LADDER, 0)
        answer(self.mal, LADDER, 1)
        expect(dee.card(LADDER).locator(".poll-count")).to_have_text(["3", "1", "0"])
        expect(dee.main).not_to_contain_text("group", ignore_case=True)
        dee.audit()
        ben.follow("Discussion")
        ben.fill("Your text", "I can fetch it.")
        ben.follow("Send encrypted")
        dee.sees("I can fetch it.")
        dee.home()
        count = dee.main.locator(".agenda-head .count")
        unread = int(count.text_content() or 0)
        ben.fill("Your text", "On Saturday.")
        ben.follow("Send encrypted")
        expect(count).to_have_text(str(unread + 1))
        ana.home()
        ben.fill("Your text", "Or on Sunday.")
        ben.follow("Send encrypted")
        expect(ana.main.locator("#circle-chat")).to_contain_text("Or on Sunday.")

    def they_fill_a_rota(self) -> None:
        ben = self.ben
        ben.home()
        ben.act("Ask a question", "Shifts")
        ben.fill("Title", ROTA)
        shifts = [f"{self.date(number)} 19:00 = 1" for number in (16, 26, 36)]
        ben.fill("What people sign up for", "\n".join(shifts))
        ben.follow("Preview", "Ask")
        self.sync()
        self.dee.home()
        self.dee.answer(ROTA, 0)
        answer(self.mal, ROTA, 2)

    def ana_returns_and_the_questions_close(self) -> None:
        self.switch_on(self.ana)
        wait_until(
            lambda: all(poll(self.eli, title)["verdict"] for title in (LADDER, PARTY)), 2 * CHECK_S
        )
        self.sync()
        for peer in self.online:
            assert result(peer, LADDER) == ("checked", [3, 1, 0, 0])
            assert result(peer, PARTY) == ("checked", [2, 4, 1, 0])

    def the_best_date_becomes_the_party(self) -> None:
        ana = self.ana
        dee = self.dee
        ana.home()
        ana.follow(PARTY, "New gathering")
        assert ana.main.get_by_label("Starts").input_value().startswith(str(self.date(25)))
        ana.follow("Send")
        self.sync()
        dee.home()
        day = self.date(25)
        dee.sees(ROTA, "Your shift", f"{day.day} {day:%b}".upper(), PARTY, NOTICE)

    def cy_returns(self) -> None:
        cy = self.cy
        self.switch_on(cy)
        cy.home()
        expect(cy.main.locator(".poll-waiting .poll-title")).to_have_text([ROTA])
        cy.sees(PARTY)
        cy.answer(ROTA, -1)
        cy.audit()
        expect(cy.main).not_to_contain_text("Closed questions")  # a week has passed
        cy.follow("All questions", "Closed questions", LADDER)
        cy.tap("Details")
        cy.sees("Passed", "has checked the count")

    def mal_is_removed(self) -> None:
        ana = self.ana
        ana.home()
        expect(ana.main.locator("#circle-next")).not_to_contain_text(PARTY)
        ana.follow("Members", "Change: Mal", "Remove for good")
        ana.audit()
        ana.follow("Remove for good")
        self.online.remove(self.mal)
        ana.sees("The circle got a new key.")
        ana.follow(STREET)
        ana.act("Pin a notice")
        ana.fill("Text", NEW_NOTICE)
        ana.follow(ana.main.get_by_role("button", name="Pin", exact=True))
        self.sync()
        self.ben.home()
        self.ben.sees(NEW_NOTICE)
        self.ben.answer(ROTA, -1)  # Mal's shift is free
        assert self.eli.call("circles.get", STREET)["pin"]["text"] == NEW_NOTICE
        file = self.clock.with_name("ana.jsonl")
        file.write_text("".join(f"{text}\n" for _key, text in ana.peer.messages(ana.peer.feed)))
        self.mal.load(file)
        deliver(self.mal)
        assert NEW_NOTICE not in str(self.mal.call("circles.get", STREET))

    def nothing_of_it_is_public(self) -> None:
        ana = self.ana.peer
        dee = self.dee.peer
        eli = self.eli
        friends = {ana: {dee.feed, eli.feed}, dee: {ana.feed}, eli: {ana.feed}}
        for peer in *self.online, self.mal:
            contents = [orjson.loads(text)["content"] for _key, text in peer.messages(peer.feed)]
            follows = [content for content in contents if isinstance(content, dict)]
            if peer in (dee, eli, self.mal):  # they began in public
                assert follows.pop(0).keys() == {"type", "about", "name"}
            assert {follow.get("contact") for follow in follows} == friends.get(peer, set())

    # What several steps do

    def ask_to_join(self, phone: Phone, name: str) -> None:
        with phone.task("from first start to having asked to join") as effort:
            phone.fill("What is your name?", name)
            phone.follow("Continue")
            phone.fill("Join with a link", self.poster)
            phone.follow("Join", "Ask to join")
            expect(phone.main.locator(".number")).to_be_visible()
        assert effort.words <= 100

    def open_requests(self, count: int) -> None:
        wait_until(lambda: self.ana.peer.call("circles.get", STREET)["posterRequests"] == count)
        self.ana.home()
        self.ana.follow("to join")

    def welcome(self, *peers: WebPeer) -> None:
        """Wait until these know that they are members."""
        wait_until(lambda: all(map(is_member, peers)))
        self.online += peers
        self.sync()

    def switch_off(self, phone: Phone) -> None:
        phone.page.goto("about:blank")
        phone.peer.stop()
        self.online.remove(phone.peer)

    def switch_on(self, phone: Phone) -> None:
        self.online.append(phone.peer.start())
        self.sync()

    def sync(self) -> None:
        deliver(*self.online)

    def date(self, number: int) -> dt.date:
        return self.first_day + dt.timedelta(number)

    def go_to_day(self, number: int) -> None:
        """Advance the clocks of all peers. Those of the room and the browser stay."""
        self.sync()
        with self.clock.open("r+b") as file:
            file.write(bytes([number]))


def give_name(peer: WebPeer, name: str) -> None:
    peer.publish({"type": "about", "about": peer.feed, "name": name})


def is_member(peer: WebPeer) -> bool:
    return [orjson.loads(circle)["role"] for circle in peer.source("circles.list")] == ["member"]


def poll(peer: WebPeer, title: str) -> dict[str, Any]:
    """Return the newest poll with a title."""
    polls = map(orjson.loads, peer.source("polls.list"))
    return next(poll for poll in polls if poll["title"] == title)


def result(peer: WebPeer, title: str) -> tuple[str, list[int]]:
    details = poll(peer, title)
    return details["state"], [option["total"] for option in details["options"]]


def answer(peer: WebPeer, title: str, choice: int) -> None:
    peer.call("polls.answer", {"id": poll(peer, title)["id"], "choices": [choice]})
