"""What one chat message costs: the CPU time of both peers, and the time until it is shown.

Two peers share a conversation and a private circle, each with more than a page of messages. Both
have the chat open in a browser.
"""

import statistics
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from browsers import SEEN_MS_MAX, WARM_UP, _open_browser, _origin
from chat import NOTE_TIMES, ROUNDS, RUN
from figures import Row, cpu_s
from lichen_peer import LichenPeer
from pages import FOLD_S_MAX, WITH_WEB
from peers import wait_until
from playwright.sync_api import Playwright, sync_playwright

from lichen.sdk.web import segment_of

CONVERSATION = "conversation"
CIRCLE = "private circle's chat"
SETTLE_S = 0.8
"""After a message is shown, for its delivery mark, its read mark and the counters."""
SEND = """text => {
  document.querySelector("#text").value = text;
  document.querySelector("[data-send]").click();
}"""
"""Without typing, so that no round saves a draft and another does not."""


class Cost(NamedTuple):
    """The cost of a message, in milliseconds."""

    writer_cpu: float
    reader_cpu: float
    latency: float


class Pair:
    """A writer and a reader, each with a browser."""

    def __init__(self, stack: ExitStack, playwright: Playwright, folder: Path) -> None:
        self.peers = [_start(stack, folder / name) for name in ("writer", "reader")]
        self._paths = _talk(*self.peers)
        self._pages = [_open_browser(playwright, peer, NOTE_TIMES) for peer in self.peers]

    def open(self, kind: str) -> None:
        """Open a chat in both browsers."""
        for page, path in zip(self._pages, self._paths[kind], strict=True):
            page.goto(_origin(page) + path)

    def send(self, text: str) -> Cost:
        """Send a message, and wait until both peers are done with it."""
        writing, reading = self._pages
        before = [cpu_s(peer.pid) for peer in self.peers]
        writing.evaluate(SEND, text)
        for page in (reading, writing):
            page.wait_for_function("text => seen[text]", arg=text, polling=100, timeout=SEEN_MS_MAX)
        time.sleep(SETTLE_S)
        writer_s, reader_s = (
            cpu_s(peer.pid) - used for peer, used in zip(self.peers, before, strict=True)
        )
        latency_ms = reading.evaluate("text => seen[text]", text) - writing.evaluate("pressed")
        return Cost(1000 * writer_s, 1000 * reader_s, latency_ms)


def measure(folder: Path) -> list[Row]:
    """Return a row for each kind of chat."""
    with ExitStack() as stack, sync_playwright() as playwright:
        pair = Pair(stack, playwright, folder)
        return [
            Row("one chat message", kind, _typical_cost(pair, kind))
            for kind in (CONVERSATION, CIRCLE)
        ]


def _typical_cost(pair: Pair, kind: str) -> dict[str, float]:
    """Return the median latency, and the mean CPU times: the system counts those in ticks."""
    pair.open(kind)
    costs = [pair.send(f"round {number} in a quiet moment") for number in range(WARM_UP + ROUNDS)]
    writer, reader, latency = zip(*costs[WARM_UP:], strict=True)
    return {
        "writer_cpu_ms": statistics.mean(writer),
        "reader_cpu_ms": statistics.mean(reader),
        "latency_ms": statistics.median(latency),
    }


def _start(stack: ExitStack, home: Path) -> LichenPeer:
    peer = LichenPeer(home, hops=1, serving=(*WITH_WEB, "--no-pubs"))
    stack.callback(peer.kill)
    return peer.start()


def _talk(writer: LichenPeer, reader: LichenPeer) -> dict[str, list[str]]:
    """Fill both chats; return the writer's and the reader's path of each."""
    writer.follow(reader.feed)
    reader.follow(writer.feed)
    reader.connect(writer.address)
    group, root = found_circle(writer, reader)
    posts = [
        {"type": "post", "text": f"Message {number} of this chat", "recps": recps}
        for recps in ([writer.feed, reader.feed], [group])
        for number in range(RUN)
    ]
    for author, receiver in 2 * [(writer, reader), (reader, writer)]:
        receiver.wait_for({author.feed: author.publish_many(posts)})
    for peer in (writer, reader):
        peer.wait_until_ready(FOLD_S_MAX)
    return {
        CONVERSATION: [f"/private/{segment_of(other.feed)}" for other in (reader, writer)],
        CIRCLE: 2 * [f"/groups/{segment_of(root)}"],
    }


def found_circle(steward: LichenPeer, member: LichenPeer) -> tuple[str, str]:
    """Make a private circle of two; return the id and the root of its group."""
    request = {"name": "Harbour", "private": True, "people": [member.feed]}
    circle = {"circle": steward.call("circles.create", request)["id"]}
    member.wait_for({steward.feed: steward.received(steward.feed)})
    wait_until(lambda: member.call("groups.invitations"))
    (group,) = steward.call("groups.list")
    member.call("groups.accept", {"group": group["id"]})
    member.wait_until_ready(FOLD_S_MAX)
    member.call("circles.join", circle)
    wait_until(lambda: len(member.call("circles.get", circle)["members"]) > 1)
    return group["id"], group["root"]
