"""Measure git: push, fetch and clone of about 5,000 objects with plain git, git-ssb and Lichen.

python bench/git.py            a table of medians
python bench/git.py --json     a line of JSON for each row

The three take turns. Plain git uses a ``file://`` URL, so it packs as the others do. For the clone
from another peer the two are connected and have the messages, but no blob has travelled. The page
of a folder with 1,000 files and a readme is requested 300 times after a first request.
"""

import argparse
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import figures
import gitssb
from lichen_peer import LichenPeer
from peers import JsPeer, Peer
from program import PYTHON
from scale import sized
from visitor import Visitor
from working import Work, lichen_environment

from lichen.node.interface.paths import segment_of

COMMITS = sized(960, 5)
FILES = sized(1_000, 10)
VISITS = sized(300, 2)
SUBJECTS = ("git", "git-ssb", "lichen")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--runs", type=int, default=sized(3, 1))
    options = parser.parse_args()
    runs: dict[str, list[dict[str, float]]] = {subject: [] for subject in SUBJECTS}
    for _ in range(options.runs):
        for subject in SUBJECTS:
            with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
                runs[subject].append(measure(subject, Path(folder), stack))
    show = figures.print_json if options.json else figures.print_table
    show([figures.machine()])
    show(figures.Row("git", subject, figures.medians(runs[subject])) for subject in SUBJECTS)
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        show([measure_page(Path(folder), stack)])


def measure_page(folder: Path, stack: ExitStack) -> figures.Row:
    peer = LichenPeer(folder / "one", serving=("--host", "127.0.0.1", "--no-lan", "--web-port=0"))
    stack.callback(peer.start().kill)
    work = Work(folder / "work", lichen_environment(peer.home, PYTHON)).init()
    files = {f"many/file-{number}.txt": f"{number}\n" for number in range(FILES)}
    work.commit("Add files", files | {"many/README.md": "# Many files"})
    url = work.run("lichen", "git", "create").stdout.decode().strip()
    work.git("push", url, "main")
    visitor = stack.enter_context(Visitor(peer.open_web()))
    path = f"/git/{segment_of(url.removeprefix('ssb://'))}?path=many"
    first = visitor.get(path)
    assert first.body.count(b"<bdi>file-") == FILES
    times = [visitor.get(path).ms for _ in range(VISITS)]
    timings = {f"p{share}_ms": figures.percentile(times, share / 100) for share in (50, 99)}
    timings["first_ms"] = first.ms
    return figures.Row("git pages", f"folder of {FILES:,} files", timings, "target: p99_ms <= 100")


def start(subject: str, home: Path, stack: ExitStack) -> tuple[Peer, dict[str, str]]:
    is_ours = subject == "lichen"
    peer: Peer = LichenPeer(home) if is_ours else JsPeer("legacy", home, **gitssb.server_settings())
    stack.callback(peer.start().kill)
    return peer, lichen_environment(home, PYTHON) if is_ours else gitssb.gitssb_environment(peer)


def measure(subject: str, folder: Path, stack: ExitStack) -> dict[str, float]:
    peer, environment = (None, {}) if subject == "git" else start(subject, folder / "one", stack)
    work = Work(folder / "work", environment).init("master")
    work.grow(COMMITS, tags=0)
    work.git("repack", "-adfq")
    if subject == "git":
        url = (folder / "bare").as_uri()
        work.git("init", "--bare", "-b", "master", "../bare")
    elif subject == "git-ssb":
        url = work.git("ssb", "create-id", "--name", "bench")
    else:
        url = work.run("lichen", "git", "create").stdout.decode().strip()
    # git-ssb often exits with 1 after its work; the clone shows that the push was whole.
    run = work.run if subject == "git-ssb" else lambda _git, *arguments: work.git(*arguments)
    timings = {
        "objects": float(len(work.git("rev-list", "--objects", "--all").splitlines())),
        "push_s": timed(lambda: run("git", "push", url, "master")),
        "fetch_nothing_s": timed(lambda: run("git", "fetch", url, "master")),
        "clone_s": clone(work, url, Work(folder / "here", environment)),
    }
    if peer is not None:
        # By file: a peer that follows the other would fetch its blobs before the clock starts.
        other, environment = start(subject, folder / "two", stack)
        messages = folder / "messages.jsonl"
        messages.write_text("".join(f"{text}\n" for _key, text in peer.messages(peer.feed)))
        other.load(messages)
        other.connect(peer.address)
        timings["clone_from_peer_s"] = clone(work, url, Work(folder / "there", environment))
    return timings


def clone(work: Work, url: str, copy: Work) -> float:
    seconds = timed(lambda: copy.run("git", "clone", url, "."))
    assert copy.refs() == work.refs()
    return seconds


def timed(step: Callable[[], object]) -> float:
    began = time.perf_counter()
    step()
    return time.perf_counter() - began


if __name__ == "__main__":
    main()
