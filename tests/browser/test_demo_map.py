"""Plays the seven scenes of the demo, and compares the map with the peers' own logs."""

import asyncio
import re
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from audit import audit_page
from playwright.sync_api import Browser, Locator, Page, expect
from reader_terminals import Terminals

from lichen.api.socket_client import running_peer
from lichen.demo.script import EVERYBODY, MEMBERS, VISITOR
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home
from windows import NARROW, confined_context

pytestmark = pytest.mark.slow


SCENE_MS = 120_000
CLIPPED_LABELS = """(texts) => texts.filter((text) => {
  const { left, right, top, bottom } = text.getBoundingClientRect();
  return ["foreignObject", "svg"].some((name) => {
    const box = text.closest(name).getBoundingClientRect();
    return Math.max(box.left - left, right - box.right, box.top - top, bottom - box.bottom) > 1;
  });
}).map((text) => text.textContent)"""


class Peers:
    """Asks the peers of a demo as any local program would, without the demo's own records."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.feeds = {name: self.call(name, "whoami")["id"] for name in EVERYBODY}

    def call(self, name: str, method: str, *args: Any, is_source: bool = False) -> Any:
        """Return a result; None if the peer is off or knows nothing of it."""

        async def ask() -> Any:
            async with running_peer(Home(self.folder / name.lower())) as client:
                if client and is_source:
                    return [record async for record in client.source(method, *args)]
                return client and await client.call(method, *args)

        try:
            with ThreadPoolExecutor() as thread:  # Playwright has the event loop of this one
                return thread.submit(asyncio.run, ask()).result()
        except ApiError as error:
            if error.slug != "not-found":
                raise
            return None

    def log(self, name: str) -> list[Any]:
        """Return a peer's messages, decrypted if it can."""
        return self.call(name, "createLogStream", {"private": True}, is_source=True) or []

    def newest(self, name: str, text: str) -> Any:
        """Return the last message in a peer's log that has a text, or None."""
        messages = [
            message for message in self.log(name) if text in str(message["value"]["content"])
        ]
        return messages[-1] if messages else None

    def contents_with(self, name: str, *keys: str) -> dict[str, Any]:
        """Wait until a peer has some messages, and return all its contents by key."""
        while True:
            contents = {message["key"]: message["value"]["content"] for message in self.log(name)}
            if contents.keys() >= {*keys}:
                return contents
            time.sleep(0.2)

    def connections(self) -> set[frozenset[str]]:
        names = {feed: name for name, feed in self.feeds.items()}
        return {
            frozenset((name, names[connection["peer"]]))
            for name in EVERYBODY
            for connection in self.call(name, "conn.peers") or ()
        }


class Map:
    """The map in a window."""

    def __init__(self, page: Page, peers: Peers) -> None:
        self.page = page
        self.peers = peers
        self.drawing = page.get_by_role("group", name="The peers and their links")
        self.status = page.locator("#status")

    def press(self, label: str) -> None:
        """Use a button by keyboard."""
        self.page.get_by_role("button", name=label).press("Enter")

    def play(self, title: str, button: str, ends: str = "none") -> None:
        with self.page.expect_navigation():
            self.page.get_by_role("link", name=title).press("Enter")
        self.page.wait_for_load_state()
        self.press(button)
        expect(self.page.locator(".tour-result > p")).to_be_visible(timeout=SCENE_MS)
        self.wait_for(ends)

    def wait_for(self, kind: str) -> None:
        expect(self.status).to_have_attribute("data-kind", kind, timeout=SCENE_MS)
        expect(self.drawing.locator("[data-state=dialling]")).to_have_count(0, timeout=SCENE_MS)

    def face(self, name: str) -> Locator:
        return self.drawing.locator(f"[data-name={name}]")

    def expect_answer(self, name: str, text: str) -> None:
        expect(self.face(name).locator("span")).to_have_text(text, timeout=SCENE_MS)

    def lines(self, selector: str) -> list[dict[str, str]]:
        return self.drawing.locator(selector).evaluate_all("all => all.map(e => ({...e.dataset}))")

    def check_lines(self) -> None:
        drawn = {frozenset(line["link"].split()) for line in self.lines("[data-state=up]")}
        assert drawn == self.peers.connections()

    def check_post(self, author: str, text: str) -> set[str]:
        """Compare arrows and answers with the logs, and return who has the post."""
        self.check_lines()
        stored = {name: message for name in EVERYBODY if (message := self.peers.newest(name, text))}
        arrows = self.lines("[data-state=up][data-receiver]")
        assert sorted(arrow["receiver"] for arrow in arrows) == sorted(stored.keys() - {author})
        for arrow in arrows:
            receiver = arrow["receiver"]
            (sender,) = {*arrow["link"].split()} - {receiver}
            assert stored[sender]["timestamp"] < stored[receiver]["timestamp"]
            self.expect_answer(receiver, "from you" if sender == VISITOR else f"from {sender}")
        for name in {*EVERYBODY} - stored.keys():
            self.expect_answer(name, "no copy")
        return {*stored}


@pytest.fixture
def shown(browser: Browser, tmp_path: Path) -> Iterator[Map]:
    with ExitStack() as stack:
        terminals = Terminals(tmp_path, stack)
        page = stack.enter_context(confined_context(browser)).new_page()
        faults: list[object] = []
        page.on("pageerror", lambda error: faults.append(error))  # noqa: PLW0108 (no built-in)
        printed = terminals.run(f"lichen demo --open --folder {tmp_path / 'demo'}")
        page.goto(re.findall(r"http://\S+", printed)[0])
        page.wait_for_url("**/demo?scene=1*")
        yield Map(page, Peers(tmp_path / "demo"))
        terminals.stop_peer()
    assert faults == []


@pytest.mark.unix("Windows cannot host git repositories")
@pytest.mark.timeout(600)
def test_the_map_shows_what_the_peers_have(shown: Map, browser: Browser) -> None:
    shown.play("Gossip", "Post it")
    assert shown.check_post(VISITOR, "Hello, neighbours!") == {*EVERYBODY}
    go_round_a_cut(shown)
    give_nicknames(shown)
    meet_the_stranger(shown)
    buy_the_bicycle(shown)
    clone_the_repository(shown)
    complete_the_pledge(shown)
    visit_without_scripts(shown, browser)
    visit_in_arabic(shown, browser)


def go_round_a_cut(demo_map: Map) -> None:
    demo_map.play("A way round", "Cut and post")
    assert demo_map.check_post(VISITOR, "Can you still hear me?") == {*EVERYBODY}
    demo_map.expect_answer("Cladonia", "from Parmelia")
    audit_page(demo_map.page)

    demo_map.press("Cut the link You \u2013 Usnea")
    expect(demo_map.drawing.get_by_label("Mend the link You \u2013 Usnea")).to_be_focused()
    demo_map.page.get_by_label("Your text").fill("Anybody there?")
    demo_map.press("Cut and post")
    demo_map.wait_for("stuck")
    assert demo_map.check_post(VISITOR, "Anybody there?") == {VISITOR, "Snail"}
    demo_map.press("Mend it")
    demo_map.wait_for("none")
    assert demo_map.check_post(VISITOR, "Anybody there?") == {*EVERYBODY}


def give_nicknames(demo_map: Map) -> None:
    demo_map.play("Three names", "Give nicknames")
    demo_map.expect_answer("Snail", "says “Pelly”")
    peers = demo_map.peers
    called = {name: peers.call(name, "social.name", peers.feeds["Peltigera"]) for name in EVERYBODY}
    assert {*called.values()} == {"Peltigera (demo)", "Pelly", "Little one"}
    for name, nickname in called.items():
        expect(demo_map.face(name)).to_contain_text(f"“{nickname.removesuffix(' (demo)')}”")

    demo_map.face("Lobaria").press("Enter")
    with demo_map.page.context.expect_page() as opened:
        demo_map.press("Open Lobaria's app")
    with opened.value as tab:
        tab.wait_for_url("**/people/**")
        expect(tab.get_by_role("heading", level=1)).to_contain_text("Little one")
        tab.get_by_role("link", name="Back to the map").click()
        expect(tab.locator("#question")).to_have_text("What is Peltigera called?")


def meet_the_stranger(demo_map: Map) -> None:
    demo_map.play("A stranger", "Let Snail shout")
    # A later message has crossed the same link, so the insult has had time to.
    later = demo_map.peers.call(VISITOR, "social.post", {"text": "All quiet"})
    demo_map.peers.contents_with("Snail", later["message"]["key"])
    assert demo_map.check_post("Snail", "only mould") == {"Snail"}
    demo_map.press("Follow Snail")
    expect(demo_map.page.locator("#count")).to_have_text("6 of 7", timeout=SCENE_MS)
    assert demo_map.check_post("Snail", "only mould") == {*EVERYBODY} - {"Peltigera"}


def buy_the_bicycle(demo_map: Map) -> None:
    demo_map.play("A bicycle", "Buy the bicycle")
    deal = demo_map.peers.newest(VISITOR, "market/accept")
    keys = {"offer": deal["value"]["content"]["offer"], "deal": deal["key"]}
    readers = {"deal": set(), "offer": set()}
    for name in EVERYBODY:
        contents = demo_map.peers.contents_with(name, *keys.values())
        answer = "cannot read it"
        for kind, key in keys.items():
            if isinstance(contents[key], dict):
                readers[kind].add(name)
                answer = f"can read the {kind}"
        demo_map.expect_answer(name, answer)
    assert readers == {"deal": {VISITOR, "Parmelia"}, "offer": {*MEMBERS}}


def clone_the_repository(demo_map: Map) -> None:
    demo_map.play("Git without a host", "Clone it")
    demo_map.check_lines()
    demo_map.expect_answer(VISITOR, "from Usnea")
    demo_map.expect_answer("Xanthoria", "switched off")
    assert demo_map.peers.call("Xanthoria", "whoami") is None
    push = demo_map.peers.newest("Usnea", "Note the shadow")["value"]["content"]
    for arrow in demo_map.lines("[data-receiver]"):
        assert demo_map.peers.call(arrow["receiver"], "blobs.has", push["packs"][0]["link"])
    folder = demo_map.page.locator(".tour-result > code").inner_text()
    head = subprocess.check_output(["git", "-C", folder, "rev-parse", "HEAD"], text=True)
    assert head.strip() == push["refs"]["refs/heads/main"]
    audit_page(demo_map.page)


def complete_the_pledge(demo_map: Map) -> None:
    demo_map.face("Parmelia").press("Enter")
    demo_map.press("Switch off")
    demo_map.expect_answer("Parmelia", "switched off")
    demo_map.play("Acting together", "I will too", ends="stuck")
    demo_map.press("Switch Parmelia on")
    demo_map.wait_for("none")
    key = demo_map.peers.newest(VISITOR, "Nobody can shift it alone")["key"]
    demo_map.expect_answer("Cladonia", "switched off")
    for name in {*EVERYBODY} - {"Cladonia"}:
        poll = demo_map.peers.call(name, "polls.get", key)
        assert (poll and poll["isReached"]) == (True if name in MEMBERS else None)
        demo_map.expect_answer(name, "enough have pledged" if poll else "cannot read it")

    demo_map.press("Switch Cladonia on")
    for name in MEMBERS:
        expect(demo_map.face(name)).to_contain_text("we will do it", timeout=SCENE_MS)
        assert demo_map.peers.call(name, "polls.get", key)["verdict"]["name"] == "met"


def visit_without_scripts(demo_map: Map, browser: Browser) -> None:
    state = demo_map.page.context.storage_state()
    settings = {"storage_state": state, "java_script_enabled": False, "viewport": NARROW}
    with confined_context(browser, **settings) as context:
        plain = Map(context.new_page(), demo_map.peers)
        plain.page.goto(demo_map.page.url)
        plain.drawing.get_by_label("Cut the link Snail \u2013 You").click()
        expect(plain.drawing.get_by_label("Mend the link Snail \u2013 You")).to_be_visible()
        plain.page.get_by_role("link", name="Gossip").click()
        plain.page.get_by_label("Your text").fill("Without scripts")
        plain.press("Post it")
        plain.wait_for("stuck")
        assert plain.check_post(VISITOR, "Without scripts") == {*EVERYBODY} - {"Snail"}


def visit_in_arabic(demo_map: Map, browser: Browser) -> None:
    state = demo_map.page.context.storage_state()
    with confined_context(browser, storage_state=state, locale="ar", viewport=NARROW) as context:
        page = context.new_page()
        for number in 3, 5, 1:
            page.goto(re.sub(r"scene=\d", f"scene={number}", demo_map.page.url))
            labels = page.locator(".is-tall .tour-label > *")
            expect(labels).to_have_count(2 * len(EVERYBODY))
            assert labels.evaluate_all(CLIPPED_LABELS) == []
        audit_page(page)
