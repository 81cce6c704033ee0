"""Measure warm queries at two log sizes against ssb-db2, and a start on the larger log.

python bench/queries.py                             100,000 messages, then 1,000,000
python bench/queries.py --messages 20000 --large 0  smaller, and no second log
python bench/queries.py --log DIR --lines FILE      a log that is there, and the file it came from

Both logs are generated with the same people, so each person's feed grows with the log. Message
queries return and parse the same messages on both sides, and use only ssb-db2. Page queries use
ssb-threads with ssb-friends and ssb-about-self, as Manyverse does. Ours return more: who bumped a
thread, what is unread and hidden, gaps and side threads, and for a profile the names given by
others, mutual contacts and look-alikes. "growth" is our median at the larger log divided by that at
the smaller; "of theirs" is ours at either size divided by theirs at the smaller.

Between queries Lichen caches only whom the viewer follows and blocks, until a contact arrives; one
row bypasses that cache. ssb-db2 caches the bitmaps of each query. folding.py measures building the
views and indexes. ssb-db2 is queried only at the smaller log: with a million messages it exhausts 4
GB of memory before it answers, and with these plugins usually 10 GB.
"""

import argparse
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import Any

import msgspec

from lichen.people.faces import lookalikes

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import figures
from handshake import shake_hands
from lichen_peer import LichenPeer
from scale import sized

import install
from lichen.apps import all_apps
from lichen.apps.social.queries import people, profiles, threads, timeline
from lichen.apps.social.queries.reactions import reactions
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import parse_secret_file
from lichen.feed.message import FeedId, MsgId
from lichen.feed.votes import parse_vote
from lichen.lab.corpus import generate_corpus
from lichen.node.interface.app import views_of
from lichen.people.network import network_of, read_network
from lichen.sdk.entries import read_entry
from lichen.store.binding import read_binding
from lichen.store.log import Stored
from lichen.store.schema import delete_database
from lichen.store.store import Store
from lichen.store.views.queries import LogPage

MESSAGES = sized(100_000, 600)
LARGE = sized(1_000_000, 800)
AUTHORS = sized(1_000, 20)
SEED = 2020
RUNS = sized(200, 2)
STARTS = sized(5, 1)
SETTLE_S_MAX = 600
REPLIES = 5
LIKES = 5
"""Of the thread and the message that is asked about."""


class Subjects(msgspec.Struct, frozen=True):
    """The subjects of the queries."""

    own: FeedId
    author: FeedId
    root: MsgId
    liked: MsgId


def main() -> None:
    """Run the chosen measurements."""
    parser = argparse.ArgumentParser(description="Measure folding and questions.")
    parser.add_argument("--messages", type=int, default=MESSAGES, help="of the smaller log")
    parser.add_argument("--large", type=int, default=LARGE, help="of the larger log; 0 for none")
    parser.add_argument("--log", type=Path, help="a data folder; its views are rebuilt")
    parser.add_argument(
        "--lines", type=Path, help="the same messages as JSON lines, for the baseline"
    )
    parser.add_argument("--large-log", type=Path, help="a data folder of the larger log")
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    chosen = parser.parse_args()
    show = figures.print_json if chosen.json else figures.print_table
    install.install_all()
    show([figures.machine()])
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as name:
        folder = Path(name)
        logs = [(chosen.log, chosen.lines)]
        if chosen.log is None:
            logs = [prepare(folder / "small", chosen.messages)]
        if chosen.large_log is not None:
            logs.append((chosen.large_log, None))
        elif chosen.large:
            logs.append((prepare(folder / "large", chosen.large)[0], None))
        for rows in tables(folder, logs):
            show(rows)


def measure(folder: Path, messages: int, large: int) -> list[figures.Row]:
    """Return all rows, for ``make bench``."""
    logs = [prepare(folder / "small", messages)]
    if large:
        logs.append((prepare(folder / "large", large)[0], None))
    return [row for rows in tables(folder, logs) for row in rows]


def prepare(folder: Path, messages: int) -> tuple[Path, Path | None]:
    """Make a peer's data folder from a corpus, with nothing folded; return its lines as well."""
    home = folder / "home"
    corpus = folder / "corpus"
    generate_corpus(messages, AUTHORS, SEED, corpus)
    home.mkdir(mode=0o700)
    shutil.copy(corpus / "secret", home / "secret")
    lines = corpus / "corpus.jsonl.gz"
    command = [sys.executable, "-m", "lichen", "import", "--home", str(home)]
    wanted = ["--no-views", "--wait-audit", str(lines)]
    subprocess.run([*command, *wanted], check=True, capture_output=True)
    return home, lines


def tables(folder: Path, logs: Sequence[tuple[Path, Path | None]]) -> Iterator[list[figures.Row]]:
    """Yield the rows of folding, of each query, and of starting on the last log."""
    folded: list[figures.Row] = []
    answers: list[tuple[int, dict[str, list[float]], dict[str, Any]]] = []
    for log, lines in logs:
        lichen_answers, folding, subjects = measure_lichen(log)
        size = int(folding.pop("messages"))
        folded.append(figures.Row("logs", f"lichen, {size:,}", folding))
        baseline_answers = {}
        if lines is not None:
            result = ask_baseline(folder / "rival", log, lines, subjects)
            baseline_answers = result.pop("answers")
            folded.append(figures.Row("logs", f"ssb-db2, {size:,}", result, "asked each once"))
        answers.append((size, lichen_answers, baseline_answers))
    yield folded
    for name in answers[0][1]:
        rows = [
            row_of(name, f"lichen, {size:,}", lichen_answers[name])
            for size, lichen_answers, _ in answers
        ]
        for row in rows[1:]:
            row.figures["growth"] = row.figures["median_ms"] / rows[0].figures["median_ms"]
        size, _, baseline_answers = answers[0]
        if name in baseline_answers:
            baseline = row_of(name, f"ssb-db2, {size:,}", baseline_answers[name]["taken"])
            for row in rows:
                row.figures["of_theirs"] = row.figures["median_ms"] / baseline.figures["median_ms"]
            rows.insert(1, baseline)
        yield rows
    yield [measure_start(logs[-1][0], answers[-1][0])]


def measure_lichen(log: Path) -> tuple[dict[str, list[float]], dict[str, float], Subjects]:
    """Fold a log in a process of its own, then ask; return milliseconds, and what folding cost."""
    command = [sys.executable, str(Path(__file__)), "--fold", str(log)]
    done = subprocess.run(command, check=True, stdout=subprocess.PIPE)
    result = json.loads(done.stdout)
    return result["answers"], result["folding"], msgspec.convert(result["subjects"], Subjects)


def fold_and_ask(log: Path) -> None:
    """Fold and query for ``measure_lichen``, and print the results."""
    delete_database(log / "views.db")
    own = parse_secret_file((log / "secret").read_text()).id
    with open_store(log) as store:
        cpu = time.process_time()
        began = time.perf_counter()
        store.hold_folding(False)
        store.wait_folded().result()
        folding = {
            "seconds": time.perf_counter() - began,
            "cpu_seconds": time.process_time() - cpu,
        }
        subjects = choose(store, own)
        questions = questions_of(store, subjects)
        for ask in questions.values():
            ask()
        answers = {name: timed(ask) for name, ask in questions.items()}
        total = store.log.last_no
    # After closing, all data is in the main database files.
    folding["messages"] = total
    folding["view_bytes_per_message"] = (log / "views.db").stat().st_size / total
    folding["log_bytes_per_message"] = (log / "log.db").stat().st_size / total
    folding["peak_memory_mib"] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    result = {"answers": answers, "folding": folding, "subjects": msgspec.to_builtins(subjects)}
    print(json.dumps(result))


class open_store:  # noqa: N801 (used as a function)
    """Open a data folder with all views of the peer but some, for a ``with``."""

    def __init__(self, log: Path, without: Collection[str] = ()) -> None:
        binding = read_binding(log)
        assert binding is not None, "the log was made by an import"
        every = views_of(all_apps())
        views = [view for view in every if view.name not in without]
        formats = {"classic": ClassicFormat(binding.hmac_key)}
        self._store = Store.open(log, binding=binding, formats=formats, views=views)

    def __enter__(self) -> Store:
        return self._store

    def __exit__(self, *_error: object) -> None:
        self._store.close()


def choose(store: Store, own: FeedId) -> Subjects:
    """Choose subjects of about the same size in every log."""
    others = [clock_entry for clock_entry in store.log.clock().items() if clock_entry[0] != own]
    author = max(others, key=lambda clock_entry: clock_entry[1])[0]
    cards = timeline.home_page(store, own, limit=50).cards
    card = min(cards, key=lambda candidate: abs(candidate.reply_count - REPLIES))
    votes = map(read_entry, store.views.by_type("vote", LogPage(limit=200)))
    targets = [MsgId(vote.link) for vote in (parse_vote(entry.content) for entry in votes) if vote]
    likes = {
        key: sum(reaction.count for reaction in target_reactions)
        for key, target_reactions in reactions(store, own, targets).items()
    }
    liked = min(likes, key=lambda key: abs(likes[key] - LIKES))
    return Subjects(own, author, card.thread, liked)


def questions_of(store: Store, about: Subjects) -> dict[str, Callable[[], object]]:
    """Return the queries, as pages and programs make them."""
    views = store.views
    own = about.own
    ten = LogPage(limit=10)
    fifty = LogPage(limit=50)
    thousand = LogPage(limit=1000)
    middle = store.log.last_no // 2

    def profile() -> object:
        network = network_of(store, own)
        return (
            profiles.open_profile(store, own, about.author, network=network),
            lookalikes(store, own, about.author, network=network),
            timeline.profile_page(store, own, about.author, network=network),
        )

    messages = {
        "the latest 10 posts": lambda: views.by_type("post", ten),
        "the roots of 12 threads": lambda: islice(threads.newest_roots(store), 12),
        "the replies of a thread": lambda: views.by_link(about.root, thousand, rel="root"),
        "the latest 50 of an author": lambda: views.by_author(about.author, fifty),
        "50 of an author long ago": lambda: views.by_author(
            about.author, LogPage(limit=50, before=middle)
        ),
        "the latest 50 posts of an author": lambda: views.by_author(
            about.author, fifty, kind="post"
        ),
        "the latest 50 of a type": lambda: views.by_type("contact", fifty),
        "the latest 50 mentions": lambda: views.by_link(own, fifty, rel="mentions.link"),
    }
    pages = {
        "a page of 12 threads": lambda: timeline.home_page(store, own),
        "a page of 12 threads, with the network read again": lambda: timeline.home_page(
            store, own, network=read_network(store, own)
        ),
        "a page of threads of long ago": lambda: timeline.home_page(store, own, before=middle),
        "a page of a thread": lambda: threads.open_thread(store, own, about.root),
        "a page of a profile": profile,
        "a page of a channel": lambda: timeline.channel_page(store, own, "gardening"),
        "who likes a message": lambda: reactions(store, own, [about.liked]),
        "a page of whom one follows": lambda: people.people(store, own),
        "a page of friends of friends": lambda: people.people(store, own, "nearby"),
    }
    return {name: reading(ask) for name, ask in messages.items()} | pages


def reading(ask: Callable[[], Iterable[Stored]]) -> Callable[[], object]:
    """Wrap a query so that it also parses each message."""
    return lambda: [read_entry(stored) for stored in ask()]


def timed(ask: Callable[[], object]) -> list[float]:
    """Return the milliseconds of each run."""
    taken = []
    for _ in range(RUNS):
        began = time.perf_counter()
        ask()
        taken.append(1000 * (time.perf_counter() - began))
    return taken


def row_of(name: str, subject: str, taken: list[float]) -> figures.Row:
    result = {
        "median_ms": round(statistics.median(taken), 3),
        "p99_ms": round(figures.percentile(taken, 0.99), 3),
    }
    return figures.Row(f"question: {name}", subject, result)


def measure_start(home: Path, messages: int) -> figures.Row:
    """Return how long it takes from a process's start to its answer to a handshake.

    The first start is not timed, because it decrypts the private messages. The owner wrote a
    twentieth of this log, so each start includes the longest wait for the scan of the own feed
    (``node/net/blob_sharing.py``). ``cold.py`` measures a peer that has written nothing.
    """
    peer = LichenPeer(home).start()
    peer.wait_until_ready(SETTLE_S_MAX)
    peer.stop()
    times = []
    used = []
    for _ in range(STARTS):
        began = time.monotonic()
        peer.start()
        shake_hands(peer.address)
        times.append(time.monotonic() - began)
        used.append(figures.cpu_s(peer.pid))
        memory = figures.memory_mib(peer.pid)
        peer.stop()
    result = {
        "cold_start_ms": statistics.median(times) * 1000,
        "start_cpu_ms": statistics.median(used) * 1000,
        "memory_mib": memory,
    }
    return figures.Row(f"start with {messages:,} messages", "lichen", result, "target: <= 1,000 ms")


def ask_baseline(path: Path, log: Path, lines: Path, about: Subjects) -> dict[str, Any]:
    """Ask ssb-db2 for messages, and its plugins for pages."""
    run_baseline("folding.js", {"path": str(path), "lines": str(lines)})
    request = {"path": str(path), "secret": str(log / "secret"), "runs": RUNS}
    return run_baseline("queries.js", request | msgspec.to_builtins(about))


def run_baseline(script: str, request: dict[str, Any]) -> dict[str, Any]:
    """Run a script of ssb-db2, and return what it answers."""
    install.install("modern")
    environment = os.environ | {"NODE_PATH": str(install.modules("modern"))}
    command = [str(install.NODE), str(Path(__file__).with_name(script)), json.dumps(request)]
    done = subprocess.run(command, env=environment, check=True, stdout=subprocess.PIPE)
    result: dict[str, Any] = json.loads(done.stdout)
    return result


if __name__ == "__main__":
    if sys.argv[1:2] == ["--fold"]:
        fold_and_ask(Path(sys.argv[2]))
    else:
        main()
