"""Measure the cost of other people's private messages: storing them and trying to open them.

python bench/boxes.py [--boxes N]

A box does not name its recipients, so a peer tries every one. The texts are random bytes, which is
how a box looks to others. ``store`` compares importing a log of boxes with one of equally long
posts, each in its own process. ``try`` has a running peer try all boxes again, compared with
ssb-db2 and with the bare function that ssb-db2 calls. Our bare functions follow. Envelopes are
tried with the keys of 100 groups on the first slot and one key on 16 slots, as ssb-box2 does for a
stranger's message.

Two threads are slower than one for envelopes. Each key takes four calls of a few microseconds, and
each call hands Python's global lock to the other thread. A peer therefore tries them in one thread.
"""

import argparse
import asyncio
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from lichen.api.sessions import LOCAL_API

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, machine, medians, print_table
from ingest import run
from scale import sized

import install
from lichen.apps import all_apps
from lichen.feed.boxes.curves import curve_keys
from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.private_box import unbox1_all
from lichen.feed.boxes.recipients import DIRECT_SCHEME, GROUP_SCHEME, Recipient
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed, parse_boxed
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedState
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.store.views.cursors import ViewProgress
from lichen.store.views.private import PRIVATE_FILE, PrivateView

BOXES = sized(100_000, 200)
ENVELOPES_SHARE = 20
RUNS = sized(3, 1)
AUTHORS = 100
CHUNK = 500

OWN = curve_keys(generate_identity(b"o" * 32))
STRANGER = generate_identity(b"s" * 32).id
KEYS = [Recipient(bytes([number]) * 32, GROUP_SCHEME) for number in range(1, 101)]
KEYS.append(Recipient(bytes([200]) * 32, DIRECT_SCHEME))

Open = Callable[[list[bytes]], None]


def main() -> None:
    """Measure both kinds of box; the programs take turns."""
    parser = argparse.ArgumentParser(description="Measure how fast others' boxes are passed over.")
    parser.add_argument("--boxes", type=int, default=BOXES)
    count = parser.parse_args().boxes
    print_table([machine()])
    with tempfile.TemporaryDirectory() as folder:
        _measure_peer(Path(folder), count)
        for kind, open_all, rivals in (
            (BoxKind.BOX1, _open_boxes, ("ssb-box", "ssb-keys")),
            (BoxKind.BOX2, _open_envelopes, ("envelope-js",)),
        ):
            texts = _write_texts(kind, count if kind is BoxKind.BOX1 else count // ENVELOPES_SHARE)
            file = Path(folder) / kind.name
            file.write_bytes(b"".join(text[1:-1] + b"\n" for text in texts))
            subjects = {
                f"lichen, {n} {'threads' if n > 1 else 'thread'}": partial(
                    _ours, texts, open_all, n
                )
                for n in (1, 2)
            }
            subjects |= {name: partial(_theirs, name, file) for name in rivals}
            print_table(
                _compare(f"{len(texts):,} texts{kind.value} of others", len(texts), subjects)
            )


def _measure_peer(folder: Path, count: int) -> None:
    """Measure a peer that gets so many boxes; its home is that of the last run."""
    texts = _write_texts(BoxKind.BOX1, count)
    file = folder / "texts"
    file.write_bytes(b"".join(text[1:-1] + b"\n" for text in texts))
    posts = [b'{"type":"post","text":"%b"}' % text[1:-5] for text in texts]
    logs = {"all boxed": texts, "posts as long": posts}
    for name, contents in logs.items():
        _write_log(folder / name, contents)
    subjects = {name: partial(_store, folder / name, folder) for name in logs}
    stored = _compare(f"store {count:,} messages", count, subjects)
    ratio = stored[0].figures["seconds"] / stored[1].figures["seconds"]
    print_table([*stored, Row(stored[0].bench, "boxed to plain", {"ratio": ratio})])
    _run_node("unbox", {"path": str(folder / "db2"), "lines": str(folder / "all boxed")})
    subjects = {
        "lichen": partial(_try_all, folder / "all boxed.home", count),
        "ssb-db2": partial(_run_node, "unbox", {"path": str(folder / "db2")}),
        "ssb-box alone": partial(_theirs, "ssb-box", file),
    }
    tried = _compare(f"try {count:,} boxes of others", count, subjects)
    ratio = tried[0].figures["per_s"] / tried[1].figures["per_s"]
    print_table([*tried, Row(tried[0].bench, "lichen to ssb-db2", {"ratio": ratio})])


def _write_log(file: Path, contents: Sequence[bytes]) -> None:
    form = ClassicFormat()
    identities = [generate_identity(number.to_bytes(32, "big")) for number in range(AUTHORS)]
    states: list[FeedState | None] = [None] * AUTHORS
    with file.open("wb") as lines:
        for number, content in enumerate(contents):
            author = number * AUTHORS // len(contents)
            message = form.create(content, identities[author], states[author], 1.6e12 + number)
            states[author] = FeedState(message.sequence, message.key)
            lines.write(b'{"key":"%b","value":%b}\n' % (message.key.encode(), message.data))


def _store(file: Path, folder: Path) -> dict[str, float]:
    home = folder / f"{file.name}.home"
    shutil.rmtree(home, ignore_errors=True)
    command = [sys.executable, "-m", "lichen", "--home", str(home), "import", "--no-views"]
    seconds, used, _peak_mib, _printed = run([*command, "--json", str(file)], dict(os.environ))
    return {"seconds": seconds, "cpu_s": used.ru_utime + used.ru_stime}


def _try_all(home: Path, count: int) -> dict[str, float]:
    """Have a peer go through its log for private messages once more."""

    async def go() -> dict[str, float]:
        service = Service(
            Home(home), Settings(port=0, host="127.0.0.1", lan="off"), all_apps(), LOCAL_API
        )
        await service.open()
        try:
            store = service.store
            view = PrivateView.name
            assert store.log.count() == count
            await asyncio.wrap_future(store.wait_folded())
            await asyncio.wrap_future(store.wait_folded(*(v.name for v in _private_views(service))))
            await asyncio.wrap_future(store.rebuild([view]))
            used = time.process_time()
            began = time.perf_counter()
            await asyncio.wrap_future(store.wait_folded(view))
            return {"seconds": time.perf_counter() - began, "cpu_s": time.process_time() - used}
        finally:
            await service.close()

    return asyncio.run(go())


def _private_views(service: Service) -> Sequence[ViewProgress]:
    return service.store.extra_views[PRIVATE_FILE].progress()


def _compare(
    bench: str, count: int, subjects: Mapping[str, Callable[[], dict[str, float]]]
) -> Sequence[Row]:
    runs: dict[str, list[dict[str, float]]] = {name: [] for name in subjects}
    for _ in range(RUNS):
        for name, measure in subjects.items():
            runs[name].append(measure())
    rows = []
    for name, measured in runs.items():
        median_figures = medians(measured)
        rates = {
            "per_s": count / median_figures["seconds"],
            "cpu_us_each": median_figures["cpu_s"] / count * 1e6,
        }
        rows.append(Row(bench, name, median_figures | rates))
    return rows


def _write_texts(kind: BoxKind, count: int) -> list[bytes]:
    """Return texts as long as a post of 100 to 1,500 bytes for two people."""
    rng = random.Random(1)
    return [
        encode_boxed(Boxed(kind, rng.randbytes(rng.randrange(270, 1670)))) for _ in range(count)
    ]


def _ours(texts: list[bytes], open_all: Open, threads: int) -> dict[str, float]:
    parts = [texts[start : start + CHUNK] for start in range(0, len(texts), CHUNK)]
    with ThreadPoolExecutor(threads) as pool:
        used = time.process_time()
        began = time.perf_counter()
        list(pool.map(open_all, parts))
        return {"seconds": time.perf_counter() - began, "cpu_s": time.process_time() - used}


def _open_boxes(texts: list[bytes]) -> None:
    assert not any(unbox1_all(_data_of(texts), OWN))


def _open_envelopes(texts: list[bytes]) -> None:
    assert not any(unbox2(data, STRANGER, None, KEYS) for data in _data_of(texts))


def _data_of(texts: list[bytes]) -> list[bytes]:
    return [boxed.data for boxed in map(parse_boxed, texts) if boxed is not None]


def _theirs(name: str, file: Path) -> dict[str, float]:
    return _run_node("boxes", name, str(file))


def _run_node(script: str, *arguments: str | dict[str, str]) -> dict[str, float]:
    """Run a script of this folder, and return its figures."""
    argument_texts = [
        argument if isinstance(argument, str) else json.dumps(argument) for argument in arguments
    ]
    command = [str(install.NODE), str(Path(__file__).with_name(f"{script}.js")), *argument_texts]
    environment = os.environ | {"NODE_PATH": str(install.modules("modern"))}
    done = subprocess.run(command, env=environment, check=True, stdout=subprocess.PIPE)
    figures: dict[str, float] = json.loads(done.stdout)
    return figures


if __name__ == "__main__":
    main()
