"""The bytes that a peer writes for one received message, while no page is open.

Both peers have the log of a small community and share a private circle. The messages arrive a
minute apart by the receiver's clock, so its periodic work counts too. So does a checkpoint of the
write-ahead logs if one is due, and a page at the end, which has everything indexed. The
baseline is the size of the message itself.
"""

import os
import signal
import time
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path

import community
import psutil
import stepped_clock
from chat_cost import found_circle
from figures import Row, written_bytes
from lichen_peer import LichenPeer
from pages import FOLD_S_MAX, WITH_WEB
from peers import wait_until
from scale import sized
from visitor import Visitor

from lichen.lab.corpus.rng import CorpusRng
from lichen.lab.corpus.texts import write_words

LOG_MESSAGES = sized(10_000, 300)
ROUNDS = sized(30, 1)
APART_S = 60
STEP_PAUSE_S = 0.1


class SteppedPeer(LichenPeer):
    """Lichen with a clock that can be advanced."""

    def _start_command(self) -> list[str]:
        command = super()._start_command()
        index = command.index("-m")
        command[index : index + 2] = ["-P", stepped_clock.__file__]
        return command

    def pass_time(self, seconds: int) -> None:
        """Advance the clock in steps, between which the timers run."""
        for _ in range(seconds // stepped_clock.STEP_S):
            time.sleep(STEP_PAUSE_S)
            os.kill(self.pid, signal.SIGUSR1)


def measure(folder: Path) -> list[Row]:
    """Return the rows of a post, and of a message in the circle's chat."""
    corpus = community.write_community(LOG_MESSAGES, folder / "corpus")
    sender = LichenPeer(folder / "sender", serving=(*WITH_WEB, "--no-pubs"))
    receiver = SteppedPeer(folder / "receiver", serving=sender.serving)
    with ExitStack() as stack:
        for peer in (sender, receiver):
            stack.callback(peer.kill)
            peer.start().load(corpus)
            peer.wait_until_ready(FOLD_S_MAX)
        sender.follow(receiver.feed)
        receiver.follow(sender.feed)
        receiver.connect(sender.address)
        group, _root = found_circle(sender, receiver)
        bench = "written for one received message"
        return [
            Row(bench, "a post", _receive(sender, receiver, {})),
            Row(bench, "in a circle's chat", _receive(sender, receiver, {"recps": [group]})),
        ]


def _receive(
    sender: LichenPeer, receiver: SteppedPeer, more: Mapping[str, object]
) -> dict[str, float]:
    rng = CorpusRng(community.SEED)
    _search(receiver)
    receiver.pass_time(2 * APART_S)
    # The writes of a worker process are added to those of the peer when it exits.
    wait_until(lambda: not psutil.Process(receiver.pid).children(), FOLD_S_MAX)
    before = written_bytes(receiver.pid)
    for _ in range(ROUNDS):
        sequence = sender.publish_many([{"type": "post", "text": write_words(rng, 20), **more}])
        receiver.wait_for({sender.feed: sequence})
        receiver.pass_time(APART_S)
    _search(receiver)
    written_kb = (written_bytes(receiver.pid) - before) / ROUNDS / 1000
    texts = [text for _key, text in sender.messages(sender.feed)[-ROUNDS:]]
    message_kb = sum(len(text.encode()) for text in texts) / ROUNDS / 1000
    return {"written_kb": written_kb, "message_kb": message_kb, "ratio": written_kb / message_kb}


def _search(peer: LichenPeer) -> None:
    with Visitor(peer.open_web()) as visitor:
        visitor.get("/search?q=garden")
