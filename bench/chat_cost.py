"""What one chat message costs: the CPU time of both peers, and the time until it is shown.

Each program runs two peers, which share a conversation and a private circle, each with more than a
page of messages. Both have the chat open in a browser. The programs take turns, a message each.
"""

import statistics
import time
from collections.abc import Mapping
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
    """A writer and a reader that run one program, each with a browser."""

    def __init__(self, stack: ExitStack, playwright: Playwright, folder: Path, python: str) -> None:
        folder.mkdir(parents=True)
        self.peers = [_start(stack, folder / name, python) for name in ("writer", "reader")]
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


def measure(folder: Path, programs: Mapping[str, str]) -> list[Row]:
    """Return a row for each chat and program.

    ``programs`` maps a label to a Python executable. The first is the baseline of the ratios.
    """
    with ExitStack() as stack, sync_playwright() as playwright:
        pairs = {
            label: Pair(stack, playwright, folder / str(number), python)
            for number, (label, python) in enumerate(programs.items())
        }
        return [row for kind in (CONVERSATION, CIRCLE) for row in _compare(pairs, kind)]


def _compare(pairs: Mapping[str, Pair], kind: str) -> list[Row]:
    for pair in pairs.values():
        pair.open(kind)
    rounds = [
        [pair.send(f"round {number} in a quiet moment") for pair in pairs.values()]
        for number in range(WARM_UP + ROUNDS)
    ]
    costs = [_typical(pair_costs) for pair_costs in zip(*rounds[WARM_UP:], strict=True)]
    return [
        Row(f"one message in a {kind}", label, _figures(cost, costs[0]))
        for label, cost in zip(pairs, costs, strict=True)
    ]


def _typical(costs: tuple[Cost, ...]) -> Cost:
    """Return the median latency, and the mean CPU times: the system counts those in ticks."""
    writer, reader, latency = zip(*costs, strict=True)
    return Cost(statistics.mean(writer), statistics.mean(reader), statistics.median(latency))


def _figures(cost: Cost, baseline: Cost) -> dict[str, float]:
    figures: dict[str, float] = {}
    for name, cost_ms, baseline_ms in zip(Cost._fields, cost, baseline, strict=True):
        figures |= {f"{name}_ms": cost_ms, f"{name}_ratio": cost_ms / baseline_ms}
    return figures


def _start(stack: ExitStack, home: Path, python: str) -> LichenPeer:
    peer = LichenPeer(home, hops=1, serving=(*WITH_WEB, "--no-pubs"))
    peer.python = python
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
