"""Write the files in ``385b0c59/``. Run it with the Python of that release; see the README."""

import gzip
import json
import pkgutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1] / "harness"))

from questions import Lenient, WithRecipients, peer_questions, server_questions
from replay import HARNESS, SAVED, WRITTEN_S, Machine, ask_server, load, register_app, unpack
from saved_answers import ANY, TYPES
from scenario import KEPT, write_data

import lichen
from lichen.moved import MOVED

SOURCE = Path(lichen.__file__).parents[2]
LATER_S = (3600, 3000.4, 4300.7)
"""Each question is asked at these times, in a new folder: a value that differs is not stable."""
MACHINE_KEYS = frozenset(
    {"version", "freeBytes", "free_bytes", "used", "packs", "indexes", "zones"}
)
"""Values that are the same in each run here, but not on another machine or in the next version."""
WORDING_KEYS = {"error": ("message", "hint"), "check": ("words", "remedy", "verdict")}
"""Sentences for people in an error and in a finding of ``lichen doctor``."""


def save(name: str, value: Any) -> None:
    (SAVED / f"{name}.json.gz").write_bytes(gzip.compress(json.dumps(value).encode(), mtime=0))


def stable(values: Sequence[Any], key: str = "") -> Any:
    """Return what the answers of several runs have in common, with placeholders for the rest."""
    first, kind = values[0], TYPES[type(values[0])]
    if any(TYPES[type(each)] != kind for each in values):
        return ANY
    if key in MACHINE_KEYS:
        return kind
    if isinstance(first, dict):
        names = [name for name in first if all(name in each for each in values)]
        common = {name: stable([each[name] for each in values], name) for name in names}
        for mark in first.keys() & WORDING_KEYS:
            common |= {name: TYPES[type(first[name])] for name in first.keys() & WORDING_KEYS[mark]}
        return common
    if isinstance(first, list) and len(set(map(len, values))) == 1:
        return [stable(items) for items in zip(*values, strict=True)]
    return first if all(each == first for each in values) else kind


def record_data() -> None:
    folder = Path("/tmp/lichen")
    save("ids", write_data(folder))

    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.mtime, entry.uid, entry.gid, entry.uname, entry.gname = WRITTEN_S, 0, 0, "", ""
        return entry

    with tarfile.open(SAVED / "data.tar.gz", "w:gz") as archive:
        for name in KEPT:
            archive.add(folder / name, name, filter=neutral)


def ask(questions: dict[str, list[Any]], later_s: float) -> dict[str, list[Any]]:
    """Ask as the tests do: each group that writes has a peer of its own."""
    answers = {}
    for groups in (("reads", "pages", "read commands"), ("write commands",), ("writes",)):
        with (
            tempfile.TemporaryDirectory() as folder,
            Machine(unpack("data", Path(folder)), later_s).peer("anna") as peer,
        ):
            answers |= {group: peer.answers(group, questions[group]) for group in groups}
    return answers


def record_answers() -> None:
    questions = peer_questions(load("ids"))
    for _ in range(2):  # without a dropped call, a later one can have another outcome
        trial = ask(questions, LATER_S[0])
        questions = {
            group: [
                question
                for question, answer in zip(asked, trial[group], strict=True)
                if not isinstance(question, Lenient if "error" in answer else WithRecipients)
            ]
            for group, asked in questions.items()
        }
    runs = [ask(questions, later_s) for later_s in LATER_S]
    save(
        "answers",
        {
            group: [
                [question, stable([run[group][index] for run in runs])]
                for index, question in enumerate(asked)
            ]
            for group, asked in questions.items()
        },
    )


def record_servers() -> None:
    saved = {}
    for kind in ("room", "pub"):
        questions, runs = server_questions(kind, load("ids")), []
        for later_s in LATER_S:
            with tempfile.TemporaryDirectory() as folder:
                machine = Machine(unpack("data", Path(folder)), later_s)
                runs.append(ask_server(machine, kind, questions))
        saved[kind] = [questions, stable(runs)]
    save("servers", saved)


def record_interface() -> None:
    offered = (SAVED / "offered.txt").read_text().split()
    files = sorted((SOURCE / "src").glob("lichen/**/*.py"))
    modules = [".".join(file.relative_to(SOURCE / "src").with_suffix("").parts) for file in files]
    modules = [name.removesuffix(".__init__") for name in modules if "__main__" not in name]
    for old, new in MOVED.items():
        children = pkgutil.iter_modules(getattr(pkgutil.resolve_name(new), "__path__", []))
        modules += [old, *(f"{old}.{child.name}" for child in children)]
    with tempfile.TemporaryDirectory() as name:
        folder = unpack("data", Path(name))
        machine, surface = Machine(folder), HARNESS / "surface.py"
        assert machine.python(surface, "import", text=json.dumps(modules)) == "[]"
        saved = {
            "modules": modules,
            "names": json.loads(machine.python(surface, "describe", *offered)),
            "commands": json.loads(machine.python(surface, "commands")),
        }
        with machine.peer("anna") as peer:
            saved |= {"methods": peer.kinds, "routes": peer.routes()}
        register_app(folder / "installed", "probe")
        with Machine(folder, path=[folder / "installed"]).peer("anna") as peer:
            peer.sign_in()
            saved["objects"] = peer.probe(load("ids"))
    save("interface", saved)


def record_examples() -> None:
    paths = ("docs/apps.md", "docs/library.md", "examples")
    command = ["git", "archive", "-o", SAVED.resolve() / "examples.tar.gz", SAVED.name, *paths]
    subprocess.run(command, cwd=SOURCE, check=True)


STEPS = {
    "data": record_data,
    "answers": record_answers,
    "servers": record_servers,
    "interface": record_interface,
    "examples": record_examples,
}

if __name__ == "__main__":
    for step in sys.argv[1:] or STEPS:
        STEPS[step]()
