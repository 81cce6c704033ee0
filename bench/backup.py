"""Plain and encrypted backups of one log, in turns and each in a new process.

python bench/backup.py [MESSAGES...]

An encrypted backup is read back before it counts; ``unverified_s`` is its time without that pass.
"""

import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from shutil import rmtree

import corpora
import orjson
from figures import Row, medians, print_table, ratio
from scale import sized

from lichen.feed.identity import generate_identity
from lichen.feed.message import Message
from lichen.store.local import LOCAL_SCHEMA
from lichen.store.log import LOG_SCHEMA, Log, LogWriter
from lichen.store.maintenance.backup import Backup
from lichen.store.maintenance.encrypted import EncryptedBackup
from lichen.store.schema import open_for_writing

MESSAGES = sized((25_000, 100_000), (300,))
RUNS = sized(7, 1)
RATIO_MAX = 1.5
KINDS = ("plain", "encrypted")


def measure(folder: Path, messages: int) -> list[Row]:
    """Return the medians of both kinds, and the ratios of the encrypted one to the plain one."""
    home = folder / "home"
    home.mkdir(parents=True)
    _fill(home, corpora.write_ascii(messages, folder))
    with ProcessPoolExecutor(1, get_context("spawn"), max_tasks_per_child=1) as pool:
        runs = [
            {kind: pool.submit(_back_up, kind, home, folder / "stick").result() for kind in KINDS}
            for _ in range(RUNS)
        ]
    plain, encrypted = (medians([run[kind] for run in runs]) for kind in KINDS)
    ratios = {name: ratio(encrypted[name], plain[name]) for name in plain}
    bench = f"backup of {messages:,} messages, {(home / 'log.db').stat().st_size >> 20} MiB"
    return [
        Row(bench, "plain", plain),
        Row(bench, "encrypted", encrypted),
        Row(bench, "ratio", ratios, f"target: total_s and memory_mib <= {RATIO_MAX}"),
    ]


def _fill(home: Path, corpus: Path) -> None:
    open_for_writing(home / "local.db", LOCAL_SCHEMA).close()
    db = open_for_writing(home / "log.db", LOG_SCHEMA)
    log = Log(home / "log.db")
    writer = LogWriter(db, log)
    with corpus.open("rb") as lines:
        while batch := lines.readlines(1 << 22):
            writer.append([_parse(line) for line in batch], now_ms=time.time() * 1000)
    log.close()
    db.close()


def _parse(line: bytes) -> Message:
    record = orjson.loads(line)
    value = record["value"]
    return Message(
        record["key"], value["previous"], value["author"], value["sequence"], 0.0,
        b"{}", orjson.dumps(value),
    )  # fmt: skip


def _back_up(kind: str, home: Path, stick: Path) -> dict[str, float]:
    stick.mkdir()
    if kind == "plain":
        work = Backup(home, stick, has_secret=False, program="bench", now_ms=0)
    else:
        work = EncryptedBackup(home, stick, generate_identity(bytes(32)), program="bench", now_ms=0)
    began = time.monotonic()
    cpu_before_s = time.process_time()
    verifying = [time.monotonic() for step in work.run() if step.stage == "verify"]
    total_s = time.monotonic() - began
    cpu_s = time.process_time() - cpu_before_s
    rmtree(stick)
    # Unlike getrusage, this does not include the peak of the parent process.
    peak_kib = Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0]
    return {
        "total_s": total_s,
        "unverified_s": total_s - (verifying[-1] - verifying[0] if verifying else 0),
        "cpu_s": cpu_s,
        "memory_mib": int(peak_kib) / 1024,
    }


if __name__ == "__main__":
    for count in map(int, sys.argv[1:] or MESSAGES):
        with tempfile.TemporaryDirectory() as temporary:
            print_table(measure(Path(temporary), count))
