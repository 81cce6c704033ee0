"""The README's story: laptops on one Wi-Fi form a circle, and go on without their founder.

Each laptop is a network namespace with a peer that has the default settings, and a Chromium.
"""

import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from audit import audit_page
from playwright.sync_api import Browser, expect

from windows import WebPeer, new_context

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from hosted_street import launch
from networks import INTERFACE, Machine, ip, network
from own_screen import Screen, form_circle, join
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("root", "whole-chromium")]

NEWS_AFTER = """(name) => addEventListener(name, () => setTimeout(() => {
  document.querySelector("[data-waiting]").dispatchEvent(new CustomEvent("answer"));
}))"""
"""Gives a waiting page a reason to reload just after an event, while the next page loads."""


class Laptop(Screen):
    """A person's computer, with the web app open."""

    def __init__(
        self, name: str, machine: Machine, browser: Browser, folder: Path, stack: ExitStack
    ) -> None:
        self._namespace = machine.within[3]
        folder.mkdir()
        self.peer = WebPeer(folder / "data", within=machine.within, serving=("--no-pubs",))
        stack.callback(self.peer.kill)
        self.peer.start()
        own_browser = stack.enter_context(launch(browser, machine, folder))
        super().__init__(new_context(own_browser).new_page(), self.peer.link(), name)

    def move_to(self, host: str) -> None:
        """Get an address on another subnet, as on another Wi-Fi, while Lichen keeps running."""
        ip("-n", self._namespace, "address", "flush", "dev", INTERFACE)
        ip("-n", self._namespace, "address", "add", f"{host}/24", "dev", INTERFACE)


@pytest.fixture
def laptops(browser: Browser, tmp_path: Path) -> Iterator[list[Laptop]]:
    with ExitStack() as stack:
        machines = stack.enter_context(network(3))
        yield [
            Laptop(name, machine, browser, tmp_path / name, stack)
            for name, machine in zip(("Ana", "Ben", "Cleo"), machines, strict=True)
        ]


def test_three_laptops_form_a_circle_and_two_go_on_alone(laptops: list[Laptop]) -> None:
    ana, ben, cleo = laptops
    form_circle(steward=ana, newcomer=ben)
    join(cleo, ana)
    for laptop in laptops:
        laptop.open_chat()
    ana.say("Welcome, both of you")
    ben.reads("Welcome, both of you")
    cleo.reads("Welcome, both of you")

    ana.peer.stop()
    ben.say("Ana has closed her laptop")
    cleo.reads("Ana has closed her laptop")

    ben.move_to("192.168.50.7")
    cleo.move_to("192.168.50.8")
    cleo.say("Now we are in the library")
    ben.reads("Now we are in the library")

    cleo.peer.stop()
    ben.page.goto(f"{ben.peer.origin}/network")
    ben.reads("Join the same Wi-Fi as one of them")
    ana.move_to("192.168.50.9")
    ana.peer.start()
    ana.origin = ana.peer.origin
    ana.open_chat()
    ana.reads("Now we are in the library")
    for laptop in (ana, ben):
        own = laptop.peer.messages(laptop.peer.feed)
        assert own
        assert all('"content":"' in text for _key, text in own), "something is public"


def test_a_nameless_newcomer_on_a_phone_screen_asks_and_stops(
    browser: Browser, tmp_path: Path
) -> None:
    with ExitStack() as stack:
        anas, bens = stack.enter_context(network(2))
        ana = Laptop("Ana", anas, browser, tmp_path / "ana", stack)
        ana.peer.command("circle create", "Mill Lane", "--private")
        ana.peer.call("invitation.open", "mill")
        ben = Laptop("", bens, browser, tmp_path / "ben", stack)
        ben.page.set_viewport_size({"width": 360, "height": 740})
        ben.page.goto(f"{ben.peer.origin}/circles")
        title = ben.main.get_by_text("Mill Lane").bounding_box()
        assert title is not None
        assert title["width"] > 2 * title["height"], "the title is on one line"

        ben.page.get_by_label("Your name").fill("Ben")
        ben.press("Ask to join")
        audit_page(ben.page)
        waiting_url = ben.page.url
        ben.page.evaluate(NEWS_AFTER, "click")
        ben.page.get_by_role("link", name="Activity").click()
        expect(ben.page).to_have_url(f"{ben.peer.origin}/activity")

        ben.page.goto(waiting_url)
        ben.page.evaluate(NEWS_AFTER, "submit")
        ben.press("Stop waiting")
        expect(ben.page).to_have_url(f"{ben.peer.origin}/circles")
        wait_until(lambda: not ana.peer.call("poster.requests", "mill"))
