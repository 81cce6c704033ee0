"""Write the data and the answers of the release that this Python has installed; see the README."""

import gzip
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "harness"))
sys.path += [str(Path(__file__).resolve().parents[2] / name) for name in ("support", "browser")]

from questions import reading_calls, server_questions
from releases import since
from replay import WRITTEN_S, Machine, ask_server
from scenario_expenses import Scenario
from stability import stable

import lichen

SOURCE = Path(lichen.__file__).parents[2]
COMMIT = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=SOURCE, text=True)[:8]
RELEASE = since(COMMIT)[0]
STARTS_S = (3600, 3000.4, 3333.3, 3900.9, 4300.7)
"""The questions are asked once for each of these times after the data was written."""


def save(name: str, value: Any) -> None:
    data = gzip.compress(json.dumps(value).encode(), mtime=0)
    (RELEASE.folder / f"{name}.json.gz").write_bytes(data)


@contextmanager
def fresh_machine(later_s: float) -> Iterator[Machine]:
    with tempfile.TemporaryDirectory() as folder, Machine(Path(folder), later_s) as machine:
        machine.unpack(RELEASE)
        yield machine


def record_data() -> None:
    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        if entry.name.endswith("pub/reserve"):  # megabytes of random bytes that nothing reads
            return None
        entry.mtime = WRITTEN_S
        entry.uid = 0
        entry.gid = 0
        entry.uname = ""
        entry.gname = ""
        return entry

    folder = Path("/tmp/lichen")  # the data contains its path
    folder.mkdir()
    try:
        with Machine(folder, later_s=0) as machine:
            scenario = Scenario(machine)
            scenario.write()
        save("ids", scenario.ids)
        with tarfile.open(RELEASE.folder / "data.tar.gz", "w:gz") as archive:
            for name in scenario.KEPT:
                archive.add(folder / name, name, filter=neutral)
    finally:
        shutil.rmtree(folder)


def record_answers() -> None:
    calls = reading_calls(RELEASE.ids)
    runs = []
    for later_s in STARTS_S:
        with fresh_machine(later_s) as machine, machine.peer("anna") as peer:
            runs.append([peer.answer_call(*call) for call in calls])
    reads = [
        [call, stable(answers, f"{RELEASE.label(call)} -> ")]
        for call, *answers in zip(calls, *runs, strict=True)
    ]
    save("answers", {"reads": reads})


def record_servers() -> None:
    saved = {}
    for kind in ("room", "pub"):
        questions = server_questions(kind, RELEASE.ids)
        runs = []
        for later_s in STARTS_S:
            with fresh_machine(later_s) as machine:
                runs.append(ask_server(machine, kind, questions))
        saved[kind] = [questions, stable(runs, f"{kind} -> ")]
    save("servers", saved)


STEPS = {"data": record_data, "answers": record_answers, "servers": record_servers}

if __name__ == "__main__":
    # Without bytecode on disk, each of the many processes would compile all that it imports.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    RELEASE.folder.mkdir(exist_ok=True)
    for step in sys.argv[1:] or STEPS:
        STEPS[step]()
