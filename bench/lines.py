"""Measure transfers on a slow and a far line, beside ssb-server. Needs root.

python bench/lines.py                         all cases, as tables
python bench/lines.py photos-far --runs 3     the medians of one case

Each program fetches from its own kind, in a network namespace (``shaped_line.py``). The clock
starts at the dial. ``line_share`` is the time that the content alone needs on the line, divided by
the time taken. Meanwhile the sender posts about twice a second; ``post_s`` is the median time until
a receiver has a post. The programs take turns. On the slow line alone they run side by side,
because they hardly use the processor there.
"""

import argparse
import os
import random
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "namespaces"))

import corpora
import figures
import gitssb
import orjson
from lichen_peer import LichenPeer
from networks import namespace, within
from peers import JsPeer, Peer, wait_until
from program import PYTHON
from scale import sized
from shaped_line import FAR, SLOW, Shape, line_to
from working import Work, lichen_environment

SUBJECTS = ("lichen", "ssb-server")
TRANSFER_S_MAX = 280
SETTLE_S = 1.5
"""The pause before dialling, in which the JavaScript peers read their follow graph."""
REPOSITORY_BYTES = sized(4_500_000, 200_000)


class Run:
    """The peers of one program in one namespace, and what was measured of them."""

    def __init__(self, subject: str, shapes: Sequence[Shape], stack: ExitStack) -> None:
        self.subject = subject
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self._namespace = stack.enter_context(namespace())
        self.within = within(self._namespace)
        self._stack = stack
        self._payload_per_s = sum(shape.payload_per_s for shape in shapes)
        self.senders = [self._start(shape.name) for shape in shapes]
        self._addresses = [
            stack.enter_context(line_to(sender.address, shape, self._namespace))
            for sender, shape in zip(self.senders, shapes, strict=True)
        ]
        self.receivers: list[Peer] = []
        self.figures: dict[str, float] = {}

    def _start(self, name: str) -> Peer:
        peer: Peer
        home = self.folder / name
        if self.subject == "lichen":
            serving = ("--host", "127.0.0.1", "--no-lan", "--no-pubs", "--no-web")
            peer = LichenPeer(home, hops=1, within=self.within, serving=serving)
        else:
            peer = JsPeer("legacy", home, hops=1, within=self.within, **gitssb.server_settings())
        self._stack.callback(peer.kill)
        return peer.start()

    def add_receiver(self) -> Peer:
        """Start a friend of the senders."""
        receiver = self._start(f"receiver-{len(self.receivers)}")
        for sender in self.senders:
            sender.follow(receiver.feed)
            receiver.follow(sender.feed)
        self.receivers.append(receiver)
        return receiver

    @contextmanager
    def timed(self, content_bytes: int) -> Iterator[None]:
        """Connect the peers, and measure the block, which waits for the content."""
        time.sleep(SETTLE_S)
        for receiver in self.receivers:
            receiver.watch()
        began = time.monotonic()
        for receiver in self.receivers:
            for address in self._addresses:
                receiver.connect(address)
        author = self.senders[-1]
        with _posting(author) as posts:
            yield
            seconds = time.monotonic() - began
        delays = [
            delay for receiver in self.receivers for delay in _delays(receiver, author, posts)
        ]
        self.figures = {
            "seconds": seconds,
            "line_share": content_bytes / self._payload_per_s / seconds,
            "post_s": statistics.median(delays),
            "post_max_s": max(delays),
        }


@contextmanager
def _posting(author: Peer) -> Iterator[dict[int, int]]:
    """Post while the block runs. Yield the time of each post by its sequence."""
    posts: dict[int, int] = {}
    is_done = threading.Event()
    first = author.received(author.feed) + 1

    def post() -> None:
        rng = random.Random(1)  # a fixed interval could coincide with that of the files
        while not is_done.wait(rng.uniform(0.2, 0.8)):
            posts[first + len(posts)] = author.publish({"type": "post", "text": "Hello"})

    thread = threading.Thread(target=post)
    thread.start()
    try:
        yield posts
    finally:
        is_done.set()
        thread.join()


def _delays(receiver: Peer, author: Peer, posts: dict[int, int]) -> Iterator[float]:
    missing = dict(posts)
    while missing:
        feed, sequence, at = receiver.seen.get(timeout=TRANSFER_S_MAX)
        if feed == author.feed and sequence in missing:
            yield (at - missing.pop(sequence)) / 1e9


def fetch_files(count: int, size: int, run: Run, receiver_count: int = 1) -> None:
    """Let each receiver fetch the files that all senders have."""
    files = [random.Random(number).randbytes(size) for number in range(count)]
    blobs = dict.fromkeys(sender.add_blob(data) for sender in run.senders for data in files)
    for _ in range(receiver_count):
        receiver = run.add_receiver()
        for blob in blobs:
            receiver.want_blob(blob)
    with run.timed(count * size * receiver_count):
        for receiver in run.receivers:
            for blob in blobs:
                wait_until(partial(receiver.has_blob, blob), TRANSFER_S_MAX)


def sync(count: int, run: Run) -> None:
    """Let a peer without messages get those of the sender."""
    corpus = corpora.write_typical(count, run.folder)
    values = [orjson.loads(line)["value"] for line in corpus.read_bytes().splitlines()]
    clock = {value["author"]: value["sequence"] for value in values}
    (sender,) = run.senders
    receiver = run.add_receiver()
    for peer in (sender, receiver):
        peer.publish_many([{"type": "contact", "contact": f, "following": True} for f in clock])
    sender.load(corpus)
    if isinstance(sender, LichenPeer):
        sender.wait_until_ready(TRANSFER_S_MAX)
    with run.timed(sum(len(orjson.dumps(value)) for value in values)):
        wait_until(lambda: receiver.seen.qsize() >= count, TRANSFER_S_MAX)  # costs the peer nothing
        receiver.wait_for(clock, TRANSFER_S_MAX)


def clone(run: Run) -> None:
    """Clone a repository with the default waits. A clone that fails has no figures."""
    (sender,) = run.senders
    receiver = run.add_receiver()
    work = _work_of(sender, run).init("master")
    work.commit("Add data", {"data": random.Random(1).randbytes(REPOSITORY_BYTES)})
    create = "lichen git create" if run.subject == "lichen" else "git ssb create-id --name bench"
    url = work.run(*run.within, *create.split()).stdout.decode().strip()
    work.run(*run.within, "git", "push", url, "master")
    pushed = {sender.feed: sender.received(sender.feed)}
    copy = _work_of(receiver, run)
    with run.timed(REPOSITORY_BYTES):
        receiver.wait_for(pushed, TRANSFER_S_MAX)
        copy.run(*run.within, "git", "clone", url, ".")
    if not (copy.path / "data").exists():
        run.figures = {}


def _work_of(peer: Peer, run: Run) -> Work:
    if isinstance(peer, LichenPeer):
        environment = lichen_environment(peer.home, PYTHON) | {"LICHEN_GIT_WAIT": ""}
    else:
        environment = gitssb.gitssb_environment(peer)
    return Work(run.folder / f"{peer.home.name}-work", environment)


class Case(NamedTuple):
    """One transfer, with a sender behind each of its lines."""

    title: str
    shapes: tuple[Shape, ...]
    transfer: Callable[[Run], None]


def _files_case(shapes: tuple[Shape, ...], count: int, size: int, receiver_count: int = 1) -> Case:
    title = f"{count} files of {size // 1000:,} kB"
    if receiver_count > 1:
        title += f" to each of {receiver_count}"
    return Case(title, shapes, partial(fetch_files, count, size, receiver_count=receiver_count))


def _sync_case(shape: Shape, count: int) -> Case:
    return Case(f"first sync of {count:,} messages", (shape,), partial(sync, count))


def _clone_case(shape: Shape) -> Case:
    return Case(f"clone of {REPOSITORY_BYTES / 1e6:g} MB", (shape,), clone)


# Even a small transfer lasts long enough for one post.
CASES = {
    "small-far": _files_case((FAR,), sized(200, 10), 20_000),
    "photos-far": _files_case((FAR,), sized(30, 1), 300_000),
    "sync-far": _sync_case(FAR, sized(20_000, 200)),
    "clone-far": _clone_case(FAR),
    "two-lines": _files_case((SLOW, FAR), sized(6, 2), sized(4_000_000, 300_000)),
    "small-slow": _files_case((SLOW,), sized(200, 10), 20_000),
    "photos-slow": _files_case((SLOW,), sized(30, 1), 300_000),
    "four-slow": _files_case((SLOW,), sized(8, 1), 300_000, receiver_count=sized(4, 2)),
    "sync-slow": _sync_case(SLOW, sized(5_000, 200)),
    "clone-slow": _clone_case(SLOW),
}


def _run_once(case: Case, subject: str) -> dict[str, float]:
    with ExitStack() as stack:
        run = Run(subject, case.shapes, stack)
        case.transfer(run)
        return run.figures


def measure(case: Case, subjects: list[str], runs: int) -> Iterator[figures.Row]:
    """Yield the medians of each program, and its time as a multiple of the first one's."""
    with ProcessPoolExecutor(len(subjects) if case.shapes == (SLOW,) else 1) as pool:
        results = list(pool.map(partial(_run_once, case), subjects * runs))
    title = f"{case.title}, {' and '.join(shape.name for shape in case.shapes)}"
    first_s = 0.0
    for index, subject in enumerate(subjects):
        done = [run for run in results[index :: len(subjects)] if run]
        medians = figures.medians(done) if done else {}
        if done:
            first_s = first_s or medians["seconds"]
            medians["ratio"] = medians["seconds"] / first_s
        note = f"failed in {runs - len(done)} of {runs} runs" if len(done) < runs else ""
        yield figures.Row(title, subject, medians, note)


def main() -> None:
    """Run the chosen cases."""
    parser = argparse.ArgumentParser(description="Measure transfers on a slow and a far line.")
    parser.add_argument("names", nargs="*", metavar="CASE", help=", ".join(CASES))
    parser.add_argument("--only", action="append", choices=SUBJECTS, help="measure this program")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    if unknown := set(chosen.names) - set(CASES):
        parser.error(f"no case is called {', '.join(sorted(unknown))}")
    if os.geteuid():
        parser.error("network namespaces need root")
    show = figures.print_json if chosen.json else figures.print_table
    show([figures.machine()])
    for name in chosen.names or CASES:
        show(measure(CASES[name], chosen.only or [*SUBJECTS], chosen.runs))


if __name__ == "__main__":
    main()
