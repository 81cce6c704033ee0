"""Measure the web app: ``make bench-web``, or some of it by name.

python bench/web.py                     pages, paint, typing, rival, seen, flood and chat
python bench/web.py open start          idle pages and start-up, only by name or in a small run
python bench/web.py pages --json        one benchmark, a line of JSON for each row

The exit code is 1 if a target of chat is missed.
"""

import argparse
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import browsers
import chat
import figures
import flood
import pages
import start
from lichen_peer import LichenPeer
from peers import Peer
from scale import IS_SMALL, sized
from sync import make_peer
from visitor import Visitor

import install

MESSAGES = sized(100_000, 600)
WITHOUT_WEB = ("--host", "127.0.0.1", "--no-lan", "--no-web")


PARTS: dict[str, Callable[[pages.Fixture, Path], list[figures.Row]]] = {
    "pages": pages.measure,
    "paint": browsers.measure_paint,
    "typing": pages.measure_typing,
    "rival": pages.measure_baseline,
    # These add messages to the log.
    "seen": lambda fixture, folder: browsers.measure_seen(fixture.peer, folder),
    "flood": lambda fixture, folder: flood.measure(fixture.peer, folder),
    "open": lambda fixture, _folder: browsers.measure_open_pages(fixture.peer),
}


def main() -> int:
    """Run the chosen benchmarks."""
    known = [*PARTS, "chat", "start"]
    parser = argparse.ArgumentParser(description="Measure the web app.")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(known))
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each row")
    parser.add_argument("--messages", type=int, default=MESSAGES, help="in the peer's log")
    chosen = parser.parse_args()
    names = set(chosen.names or sized({*known} - {"open", "start"}, {*known}))
    if unknown := names - set(known):
        parser.error(f"no benchmark is called {', '.join(sorted(unknown))}")
    show = figures.print_json if chosen.json else figures.print_table
    if names != {"chat"}:
        install.install_all()
    show([figures.machine()])
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder:
        if "start" in names:
            show(measure_start(Path(folder) / "start"))
        if parts := [name for name in PARTS if name in names]:
            fixture = pages.settle(Path(folder) / "village", chosen.messages)
            try:
                for name in parts:
                    show(PARTS[name](fixture, Path(folder) / name))
            finally:
                fixture.peer.kill()
        rows = chat.measure(Path(folder) / "chat") if "chat" in names else []
        if rows:
            show(rows)
    return int(not IS_SMALL and any(map(chat.is_missed, rows)))


def measure_start(folder: Path) -> list[figures.Row]:
    """Return starting and idling with and without the web app, beside the JavaScript peers."""
    folder.mkdir(parents=True, exist_ok=True)
    lichen = LichenPeer(folder / "web", serving=pages.WITH_WEB)
    peers: dict[str, Peer] = {
        "lichen": lichen,
        "lichen --no-web": LichenPeer(folder / "no-web", serving=WITHOUT_WEB),
        "ssb-server": make_peer("legacy", folder / "legacy"),
    }
    rows = [start.measure_peer(subject, peer) for subject, peer in peers.items()]
    rows[0].figures["first_page_ms"] = statistics.median(_time_first_pages(lichen))
    return rows


def _time_first_pages(peer: LichenPeer) -> Iterator[float]:
    """Yield how long after its start a peer has shown a page."""
    for _ in range(start.STARTS):
        began = time.monotonic()
        peer.start()
        with Visitor(peer.open_web()) as visitor:
            visitor.get("/welcome")
        yield (time.monotonic() - began) * 1000
        peer.kill()


if __name__ == "__main__":
    sys.exit(main())
