"""A host and its members on one core: ``make bench-hosting``. It fails if a target is missed.

The parts ``newcomer`` and ``members`` are here, and the others in ``growth.py``.

``members`` measures an ordinary peer, which then becomes the host of new members. The baseline is
that each member runs such a peer instead. ``chat_kb`` is what a peer writes to its files for a
message. ``chat_disk_kb`` counts whole blocks of the file system instead, with all files flushed
after each message, as the system does by itself if messages are a minute apart. It omits the file
system's journal.

python bench/hosting.py                                  all parts
python bench/hosting.py members --members 5 --messages 2000
python bench/hosting.py chat admission --chat-members 5 --admission-members 15
python bench/hosting.py key rebuild --history 5000 --folder DIR
"""

import argparse
import html
import io
import os
import re
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from queue import SimpleQueue

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))
sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "support"))

import figures
import growth
import httpx
import program
from browsers import launch_chromium
from figures import PeakMemory, Row, Usage, dirtied_bytes, written_bytes
from growth import Figures, Size, Sizes, Streets
from lichen_peer import LichenPeer
from peers import wait_until
from PIL import Image
from playwright.sync_api import sync_playwright
from scale import IS_SMALL, sized
from street_history import POLL
from visitor import LIVE_PATH

from street import QUIET_SHARE, WAIT_S_MAX, Street

PARTS = "newcomer", "members", *growth.PARTS
TARGETS = {
    "peak_mib": 600,
    "idle_percent": 2,
    "chat_s_max": 3,
    "chat_kb": 1540,
    "visit_kb": 200,
    "poll_s": 3,
}
SUMMED = "memory_mib", "idle_percent", "chat_kb", "chat_disk_kb"
"""The figures that add up if each member runs a peer."""
NEWCOMER_MESSAGES = sized(2_000, 30)
CHAT_MESSAGES = sized(100, 1)
"""Enough to include checkpoints, at which SQLite writes changed pages a second time."""
PAUSE_S = 0.1
"""A host has finished with a message once it is quiet for so long."""
IDLE_S = sized(30, 1)
EVENT_S_MAX = 60
PHOTO_PIXELS = 4032, 3024
CHAT_WATCH = "groups.fresh"


def main() -> int:
    """Run the chosen parts."""
    chosen = _parse_arguments()
    LichenPeer.python = program.PYTHON
    sizes = Sizes(
        chat=Size.short(chosen.chat_members),
        admission=Size.short(chosen.admission_members - 1),
        old=Size(chosen.peers - 1, chosen.authors, chosen.history),
        young=Size(chosen.peers - 1, chosen.authors, chosen.young_history),
    )
    figures.print_table([figures.machine()])
    missed: list[str] = []
    with ExitStack() as stack:
        streets = Streets(stack, sizes, chosen.folder)
        for part in chosen.parts or PARTS:
            if part in growth.PARTS:
                figures.print_table([streets.measure(part)])
            else:
                missed += _run(part, chosen.members, chosen.messages)
    if IS_SMALL:
        return 0
    for target in missed:
        print(f"missed: {target}")
    return int(bool(missed))


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Measure a host and its members.")
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    add("--members", type=int, default=sized(30, 2), help="in the part members")
    add("--messages", type=int, default=sized(20_000, 30), help="in each log of that part")
    add("--chat-members", type=int, default=sized(45, 1))
    add("--admission-members", type=int, default=sized(198, 2), help="including the newcomer")
    add("--history", type=int, default=sized(70_500, 520), help="the messages of year three")
    add(
        "--young-history",
        type=int,
        default=sized(5_000, 60),
        help="with which its memory is compared",
    )
    add("--peers", type=int, default=sized(4, 2), help="in year three, including the host")
    add("--authors", type=int, default=sized(30, 4), help="in year three")
    add("--folder", type=Path, help="keeps the prepared streets for the next run")
    chosen = parser.parse_args()
    if unknown := set(chosen.parts) - set(PARTS):
        parser.error(f"no part is called {', '.join(sorted(unknown))}")
    if not 1 < chosen.peers < chosen.authors:
        parser.error("year three needs at least two peers, and more authors than peers")
    return chosen


def _run(part: str, members: int, messages: int) -> list[str]:
    """Measure a part, print its table, and return the targets that it misses."""
    with tempfile.TemporaryDirectory(prefix="lichen-bench-") as folder, ExitStack() as stack:
        if part == "newcomer":
            row = measure_newcomer(Street(stack, Path(folder, part), NEWCOMER_MESSAGES))
            rows = [row]
            measured = row.figures
        else:
            street = Street(stack, Path(folder, part), messages)
            alone, measured = measure_members(street, members, messages)
            summed = {name: members * alone[name] for name in SUMMED}
            ratios = {name: figures.ratio(measured[name], summed[name]) for name in SUMMED}
            bench = f"a circle with {messages:,} messages, on one core"
            rows = [
                Row(bench, "an ordinary peer", alone),
                Row(bench, f"{members} times that", summed),
                Row(bench, f"a host of {members}", measured),
                Row(bench, "ratio of the last two", ratios),
            ]
    targets = {name: float(most) for name, most in TARGETS.items() if name in measured}
    figures.print_table([*rows, Row(rows[0].bench, "target", targets)])
    return [
        f"{part}: {name} <= {most:g}" for name, most in targets.items() if measured[name] > most
    ]


def measure_newcomer(street: Street) -> Row:
    """Join in Chromium, and count the bytes of all responses until the poll is shown."""
    street.host()
    sizes: list[int] = []
    with sync_playwright() as playwright:
        browser = launch_chromium(playwright, *street.browser_flags())
        page = browser.new_page(**playwright.devices["Pixel 7"])
        network = page.context.new_cdp_session(page)
        network.on("Network.loadingFinished", lambda done: sizes.append(done["encodedDataLength"]))
        network.send("Network.enable")
        page.goto(street.link)
        page.fill("input[name=name]", "Bea")
        page.press("input[name=name]", "Enter")
        street.settle()
        began = street.admit(1)
        page.wait_for_function("text => document.body?.innerText.includes(text)", arg=POLL)
        poll_s = time.monotonic() - began
        page.wait_for_timeout(1000)  # for fonts and icons
    bench = f"a newcomer to a circle with {NEWCOMER_MESSAGES:,} messages"
    return Row(bench, "Chromium", {"visit_kb": sum(sizes) / 1000, "poll_s": poll_s})


def measure_members(street: Street, count: int, messages: int) -> tuple[Figures, Figures]:
    """Return the figures of a peer without members, and those of it as their host."""
    own = street.own_browser()
    alone = _use(street, [own])
    own.close()
    with PeakMemory(street.peer.pid) as peak:
        street.host()
        phones = [street.ask(f"Neighbour {number}") for number in range(count)]
        first_syncs = _admit(street, count, messages)
        used = _use(street, phones)
        _upload_photo(phones[0])
    return alone, used | first_syncs | {"peak_mib": peak.mib}


def _admit(street: Street, count: int, messages: int) -> Figures:
    """Admit all who have asked at once, and return the costs of their first syncs."""
    pid = street.peer.pid
    before = dirtied_bytes(pid)
    with Usage(pid) as sync:
        street.admit(count)
        street.wait_for_logs(count, messages)
    return {"sync_cpu_s": sync.cpu_s, "sync_mb": (dirtied_bytes(pid) - before) / 1e6}


def _use(street: Street, phones: Sequence[httpx.Client]) -> Figures:
    """Open the chat on every phone, write on the first, and then do nothing."""
    streams = [_open_chat(phone, street.chat) for phone in phones]
    street.settle()
    _flush(street)
    before = _written(street)
    times = []
    for _ in range(CHAT_MESSAGES):
        times.append(_send(street, phones, streams))
        _flush(street)
    street.settle()
    after = _written(street)
    return {
        "chat_s": statistics.median(times),
        "chat_s_max": max(times),
        **{name: (after[name] - before[name]) / CHAT_MESSAGES for name in before},
        "idle_percent": 100 * street.load(IDLE_S),
        "memory_mib": figures.memory_mib(street.peer.pid),
    }


def _written(street: Street) -> Figures:
    """Return the kB that a host has written since its start, by the figure that they go into."""
    pid = street.peer.pid
    return {"chat_kb": written_bytes(pid) / 1000, "chat_disk_kb": dirtied_bytes(pid) / 1000}


def _flush(street: Street) -> None:
    """Wait until a host is quiet, and write its databases from the system's cache to the disk."""
    wait_until(lambda: street.load(PAUSE_S) < QUIET_SHARE, WAIT_S_MAX)
    for pattern in "*.db*", "hosting/members/*/*.db*":
        for path in street.peer.home.glob(pattern):
            with path.open("rb") as file:
                os.fsync(file.fileno())


def _open_chat(phone: httpx.Client, path: str) -> SimpleQueue[float]:
    """Subscribe to all watches of the chat's page, and return the times of the chat's events."""
    phone.get("/").raise_for_status()
    page = phone.get(path).raise_for_status().text
    watches = [*map(html.unescape, set(re.findall('data-watch="([^"]+)"', page)))]
    times: SimpleQueue[float] = SimpleQueue()

    def listen() -> None:
        with suppress(httpx.TransportError), phone.stream("GET", LIVE_PATH) as stream:
            lines = stream.iter_lines()
            next(lines)  # the first ping: from now on the stream takes watches
            phone.post(LIVE_PATH, json={"watches": watches}).raise_for_status()
            for line in lines:
                if f'"watch":"{CHAT_WATCH}"' in line:
                    times.put(time.monotonic())

    threading.Thread(target=listen, daemon=True).start()
    times.get(timeout=EVENT_S_MAX)
    return times


def _send(
    street: Street, phones: Sequence[httpx.Client], streams: Sequence[SimpleQueue[float]]
) -> float:
    """Return the time from sending a message until the last stream has reported it."""
    for stream in streams:
        while not stream.empty():
            stream.get()
    began = time.monotonic()
    text = f"Sent at {time.time_ns()}"
    phones[0].post(f"{street.chat}?part=1", data={"text": text}).raise_for_status()
    took_s = max(stream.get(timeout=EVENT_S_MAX) for stream in streams) - began
    for phone in phones:
        assert text in phone.get(f"{street.chat}?part=1&seen=1").text, "everybody can read it"
    return took_s


def _upload_photo(phone: httpx.Client) -> None:
    photo = io.BytesIO()
    Image.effect_noise(PHOTO_PIXELS, 20).convert("RGB").save(photo, "JPEG")
    files = {"files": ("photo.jpg", photo.getvalue())}
    answer = phone.post("/files", data={"private": "1"}, files=files).json()
    assert "markdown" in answer, answer


if __name__ == "__main__":
    sys.exit(main())
