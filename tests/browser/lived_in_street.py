"""Alder Road after five weeks of use.

Maren hosts four neighbours on her Wi-Fi, and a fifth has moved away. She has named no deputy, has
not written down her recovery words, and her only backup is old.

Peers and browsers get fixed dates in UTC, so no page depends on when a test runs. Maren acts
through the API, and her neighbours send forms.
"""

import datetime as dt
import re
import struct
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import httpx
import orjson
from peers import CALL_S_MAX, port_for, wait_until
from playwright.sync_api import Browser, BrowserContext

from lichen.sdk.web import segment_of
from lichen.web.phone_time import BROWSER_TIME
from windows import WebPeer, confined_context

TODAY = dt.datetime(2025, 5, 14, 18, tzinfo=dt.UTC)
"""A Wednesday evening, when the pages are visited."""
HOUSES = {"Greta": "12a", "Owen": "7", "Priya": "9", "Tom": "4", "Ines": "15"}
IN_UTC = ("env", "TZ=UTC")
AGREE = "0"
DISAGREE = "1"


class Person:
    """Somebody whose browser sends forms and runs no scripts."""

    def __init__(self, origin: str, stack: ExitStack) -> None:
        self.origin = origin
        self._http = stack.enter_context(
            httpx.Client(
                base_url=origin,
                headers={"origin": origin},
                follow_redirects=True,
                verify=httpx.create_ssl_context(verify=False),  # a Wi-Fi site signs for itself
                trust_env=False,
                timeout=CALL_S_MAX,
            )
        )

    @property
    def cookies(self) -> httpx.Cookies:
        return self._http.cookies

    def read(self, path: str) -> str:
        """Return the HTML of a page, which may be an error."""
        return self._http.get(path).text

    def wait_for(self, path: str, text: str) -> None:
        wait_until(lambda: text in self.read(path), every_s=0.1)

    def send(self, path: str, **form: str) -> None:
        response = self._http.post(path, data=form)
        assert response.is_success, (path, response.text)

    def tell_time(self, now_s: float) -> None:
        """Send the browser's time, as the scripts of a page do."""
        self._http.get("/", headers={BROWSER_TIME: str(int(now_s * 1000))})

    def field(self, path: str, name: str) -> str:
        """Return the value that a page gives to a field of its form."""
        return re.findall(rf'name="{name}"[^>]*\svalue="([^"]*)"', self.read(path))[0]


class LivedInStreet:
    """Builds the street, whose peers end with the stack."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder = folder
        self._stack = stack
        self._clock = folder / "clock"
        self._clock.touch()
        self.neighbours: dict[str, Person] = {}

        self._go_to(days_ago=35)
        self._host = self._peer("maren").start()
        self._found_circle()
        self._live_first_week()
        self._live_last_week()
        self._go_to(days_ago=0)
        self.maren = self._sign_in(self._host)

    def _found_circle(self) -> None:
        host = self._host
        self._sign_in(host).send("/welcome/name", name="Maren")
        self._circle = host.call("circles.create", {"name": "Alder Road", "private": True})["id"]
        host.call("circles.setProfile", {"circle": self._circle, "place": "1"})
        self._group = host.call("circles.get", self._circle)["group"]
        (chat,) = host.call("groups.list")
        self._chat_path = f"/groups/{segment_of(chat['root'])}"
        site = host.call("lichen.hostOnWifi", {"port": port_for(host)})["site"]
        poster_link = host.call("poster.make", self._circle)["host_link"]
        for name, house in HOUSES.items():
            neighbour = self.neighbours[name] = Person(site["origin"], self._stack)
            neighbour.send(poster_link, name=name, place=house)
        wait_until(lambda: len(host.call("poster.requests", self._circle)) == len(HOUSES))
        feeds = [request["feed"] for request in host.call("poster.requests", self._circle)]
        host.call("poster.admit", self._circle, feeds, {"shareHistory": True})
        self._say("Maren", "Welcome, everybody. Bins go out on Tuesdays.")

    def _live_first_week(self) -> None:
        self._say("Greta", "Thank you for setting this up!")
        self._say("Ines", "Does anybody know a good plumber?")
        bench = self._ask("proposal", "A bench under the lime tree", until="2025-04-16")
        self._answer(bench, "Greta", "Owen", "Priya", "Tom", "Ines", choice=AGREE)
        colour = self._ask(
            "choice", "Which colour for the gate?", options=["Green", "Blue"], until="2025-04-16"
        )
        self._answer(colour, "Greta", "Owen", "Tom", choice="0")
        self._offer("Drill")
        self._ladder_path = self._offer("Ladder, 3 m")

        self._go_to(days_ago=27)
        self._say("Ines", "We are moving on Friday. Goodbye, all!")
        self._wait_until_closed(bench, colour)
        ines = self.neighbours.pop("Ines")
        terms = ines.field("/circles/moving-away", "sure")
        ines.send("/circles/moving-away", act="begin", sure=terms)
        wait_until(lambda: "left" in {member["state"] for member in self._members()})
        backup = self._folder / "backup"
        self._run(self._host, "backup", str(backup))

    def _live_last_week(self) -> None:
        self._go_to(days_ago=6)
        mower = self._ask("proposal", "Buy a shared mower", until="2025-05-13 12:00")
        self._answer(mower, "Greta", "Owen", "Tom", choice=AGREE)
        self._answer(mower, "Priya", choice=DISAGREE)
        rota = self._ask("sign-up", "Put the bins out", options=["2025-05-20 07:00: 1"], weeks=4)
        self._answer(rota, "Owen", add="0")
        sundays = self._ask("proposal", "Close the street to cars on Sundays", until="2025-05-24")
        self._answer(sundays, "Greta", "Priya", choice=AGREE)
        dates = ["2025-06-14 15:00", "2025-06-21 15:00"]
        party = self._ask("date", "Street party", options=dates, until="2025-05-28")
        self._answer(party, "Greta", "Owen", "Tom", add="0")
        swap = {"title": "Plant swap", "start": "2025-05-25T11:00", "location": "At the lime tree"}
        self._host.call("gatherings.create", {"circle": self._circle, **swap})
        self._lend_ladder()

        self._go_to(days_ago=1)
        self._say("Owen", "I will bring the ladder back on Saturday.")
        self._wait_until_closed(mower)
        self._go_to(days_ago=0.1)
        self._say("Greta", "Whose cat is this in my kitchen?")
        self._say("Maren", "Not mine.")
        self._say("Priya", "Grey? That one belongs to Owen.")
        self._say("Tom", "He was at ours this morning.")

    def _lend_ladder(self) -> None:
        owen = self.neighbours["Owen"]
        owen.wait_for(self._ladder_path, "Ladder")
        owen.send(f"{self._ladder_path}/ask")
        wait_until(lambda: self._list("market.mine"))
        (loan,) = self._list("market.mine")
        self._host.call("market.step", {"id": loan["deal"]["id"], "act": "agree"})

    def _say(self, name: str, text: str) -> None:
        """Write in the chat, and wait until everybody has the message, which fixes the order.

        The text must have no character that HTML escapes.
        """
        if name == "Maren":
            self._host.call("groups.write", {"group": self._group, "text": text})
        else:
            self.neighbours[name].send(self._chat_path, text=text)
        for neighbour in self.neighbours.values():
            neighbour.wait_for(self._chat_path, text)

    def _ask(self, kind: str, title: str, **details: Any) -> str:
        """Open a question as Maren, and return its id."""
        request = {"circle": self._circle, "kind": kind, "title": title, **details}
        return str(self._host.call("polls.ask", request)["id"])

    def _answer(self, poll_id: str, *names: str, **form: str) -> None:
        """Tap a question's card as each of some neighbours, in that order."""
        path = _question_path(poll_id)
        count = self._poll(poll_id)["answerCount"]
        for name in names:
            self.neighbours[name].wait_for(path, self._poll(poll_id)["title"])
            self.neighbours[name].send(f"{path}/card", **form)
            count += 1
            wait_until(lambda count=count: self._poll(poll_id)["answerCount"] == count)

    def _offer(self, title: str) -> str:
        """Offer to lend a thing as Maren, and return the offer's path."""
        offer = self._host.call(
            "market.add", {"circle": self._circle, "title": title, "way": "lend"}
        )
        return f"/market/offers/{segment_of(offer['id'])}"

    def _wait_until_closed(self, *poll_ids: str) -> None:
        """Wait for the host to close questions by itself."""
        wait_until(lambda: all(self._poll(poll_id)["state"] == "checked" for poll_id in poll_ids))

    def _poll(self, poll_id: str) -> dict[str, Any]:
        return self._host.call("polls.get", poll_id)

    def _list(self, method: str) -> list[dict[str, Any]]:
        return [orjson.loads(item) for item in self._host.source(method, {})]

    def _members(self) -> list[dict[str, Any]]:
        return self._host.call("lichen.hostedMembers")

    def _go_to(self, *, days_ago: float) -> None:
        """Set the clock of all peers. It runs on from there."""
        now_s = (TODAY - dt.timedelta(days=days_ago)).timestamp()
        with self._clock.open("r+b") as file:  # peers have mapped it, so it must not be emptied
            file.write(struct.pack("d", now_s - time.time()))
        # A host closes no question until a phone agrees that the deadline has passed.
        for neighbour in self.neighbours.values():
            neighbour.tell_time(now_s)

    def _peer(self, name: str) -> WebPeer:
        """Return a peer on the street's clock, which is not started yet."""
        peer = WebPeer(
            self._folder / name,
            within=IN_UTC,
            serving=("--host", "127.0.0.1", "--no-lan", "--no-pubs"),
        )
        peer.program = (str(Path(__file__).with_name("lived_in_peer.py")), str(self._clock))
        self._stack.callback(peer.kill)
        return peer

    def _run(self, peer: WebPeer, *arguments: str) -> None:
        """Run a command with the street's clock, which ``peer.command`` lacks."""
        program = [*IN_UTC, sys.executable, *peer.program]
        command = [*program, *arguments, "--home", str(peer.home)]
        ended = subprocess.run(command, capture_output=True, timeout=CALL_S_MAX, check=False)
        assert ended.returncode == 0, ended.stderr

    def _sign_in(self, peer: WebPeer) -> Person:
        owner = Person(peer.origin, self._stack)
        owner.read(peer.open_web())
        return owner


def _question_path(poll_id: str) -> str:
    return f"/questions/{segment_of(poll_id)}"


def context_for(browser: Browser, person: Person) -> BrowserContext:
    """Return a browser context at the street's date, signed in as a person."""
    context = confined_context(browser, ignore_https_errors=True, timezone_id="UTC")
    context.clock.set_fixed_time(TODAY)
    for name, value in person.cookies.items():
        context.add_cookies([{"name": name, "value": value, "url": person.origin}])
    return context
