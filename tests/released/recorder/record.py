"""Write the files of the release that this Python has installed; see the README."""

import gzip
import json
import lzma
import pkgutil
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "harness"))
sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))

from notation import Lenient, WithRecipients, is_variant
from releases import RELEASES, public_names, since
from replay import HARNESS, READING, WRITTEN_S, Machine, ask_server, register_app
from stability import stable
from transcript import Transcript

import lichen
from lichen.moved import MOVED

SOURCE = Path(lichen.__file__).parents[2]
COMMIT = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=SOURCE, text=True)[:8]
RELEASE = since(COMMIT)[0]
RUNS = ((3600, 0), (3000.4, 0), (3333.3, 0), (3900.9, 0), (4300.7, 0.2))
"""The start of each run's clock, and its pause after an answer, as on a slow machine."""
EXAMPLES = (
    "examples",
    *("docs/apps.md", "docs/library.md"),
    *("docs/tutorials/first-app.md", "docs/reference/library.md"),
)
PROGRAM = (
    *("src/lichen/*.py", "src/lichen/*.pyi"),
    *(f":!src/lichen/{name}" for name in ("demo", "lab", "library", "research", "rooms")),
    ":!src/lichen/apps/*/pages/*",
)
SITE = (
    "src/lichen/apps/*/pages/*.py",
    *("src/lichen/web/templates", "src/lichen/web/static"),
    *("src/lichen/features/*/templates/*", "src/lichen/features/*/static/*"),
    *("src/lichen/apps/*/templates/*", "src/lichen/apps/*/static/*"),
)
"""What the web app and a host's site need besides ``PROGRAM``, to serve pages in English."""


def save(name: str, value: Any) -> None:
    data = gzip.compress(json.dumps(value).encode(), mtime=0)
    (RELEASE.folder / f"{name}.json.gz").write_bytes(data)


def modules_of(kind: str) -> list[Any]:
    """Return the scenarios or the questions up to this release, the oldest first."""
    names = [f"{kind}_{release}" for release in RELEASES[: RELEASES.index(RELEASE) + 1]]
    return [import_module(name) for name in names if find_spec(name)]


@contextmanager
def fresh_machine(later_s: float = 3600) -> Iterator[Machine]:
    with tempfile.TemporaryDirectory() as folder, Machine(Path(folder), later_s) as machine:
        machine.unpack(RELEASE)
        yield machine


def record_data() -> None:
    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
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
            scenario = modules_of("scenario")[-1].Scenario(machine)
            scenario.write()
        save("ids", scenario.ids)
        with tarfile.open(RELEASE.folder / "data.tar.gz", "w:gz") as archive:
            for name in scenario.KEPT:
                archive.add(folder / name, name, filter=neutral)
    finally:
        shutil.rmtree(folder)


def ask(questions: dict[str, list[Any]], later_s: float, pause_s: float) -> dict[str, list[Any]]:
    """Ask as the tests do: each group that writes has a peer of its own."""
    answers = defaultdict(list)
    for groups in (READING, *([group] for group in questions if group not in READING)):
        with fresh_machine(later_s) as machine, machine.peer("anna") as peer:
            for group in groups:
                for question in questions[group]:
                    answers[group].append(peer.answer(group, question))
                    time.sleep(0 if group in READING else pause_s)
    return answers


def peer_questions() -> dict[str, list[Any]]:
    """Return all questions, except the variants of calls that an earlier release has answered."""
    questions = defaultdict(list)
    for module in modules_of("questions"):
        is_own = module.__name__.endswith(COMMIT)
        for group, group_questions in module.peer_questions(RELEASE.ids).items():
            questions[group] += [
                question for question in group_questions if is_own or not is_variant(question)
            ]
    return questions


def record_answers() -> None:
    questions = peer_questions()
    for _ in range(2):  # without a dropped call, a later one can have another outcome
        trial = ask(questions, *RUNS[0])
        questions = {
            group: [
                question
                for question, answer in zip(group_questions, trial[group], strict=True)
                if not isinstance(question, Lenient if "error" in answer else WithRecipients)
            ]
            for group, group_questions in questions.items()
        }
    runs = [ask(questions, *run) for run in RUNS]
    saved = defaultdict(list)
    for group, group_questions in questions.items():
        for question, *answers in zip(group_questions, *(run[group] for run in runs), strict=True):
            saved[group].append([question, stable(answers, f"{RELEASE.label(question)} -> ")])
    save("answers", saved)


def play(story: Any, later_s: float, pause_s: float) -> dict[str, Any]:
    with fresh_machine(later_s) as machine:
        transcript = Transcript(machine, RELEASE.ids, pause_s)
        story(transcript)
    return transcript.answers


def record_stories() -> None:
    if RELEASE not in since("d883760c"):
        return
    saved = {}
    stories = import_module("replayed_stories")
    for name, story in stories.STORIES.items():
        if RELEASE not in since(stories.FIRST_RELEASES.get(name, "d883760c")):
            continue
        runs = [play(story, *run) for run in RUNS]
        saved[name] = {
            label: stable([run[label] for run in runs], f"{label} -> ") for label in runs[0]
        }
    save("stories", saved)


def record_servers() -> None:
    saved = {}
    for kind in ("room", "pub"):
        questions = defaultdict(list)
        runs = []
        for module in modules_of("questions"):
            for group, group_questions in module.server_questions(kind, RELEASE.ids).items():
                questions[group] += group_questions
        for later_s, _ in RUNS:
            with fresh_machine(later_s) as machine:
                runs.append(ask_server(machine, kind, questions))
        saved[kind] = [questions, stable(runs, f"{kind} -> ")]
    save("servers", saved)


def describe_names(machine: Machine, objects: dict[str, Any]) -> dict[str, Any]:
    """Describe what the release lists as public, or else the names in ``offered.txt``."""

    def describe(names: Iterable[str]) -> dict[str, Any]:
        return json.loads(machine.python(HARNESS / "surface.py", "describe", *names))

    def only(members: dict[str, Any], wanted: set[str]) -> dict[str, Any]:
        return {name: parameters for name, parameters in members.items() if name in wanted}

    if not (file := SOURCE / "tests/sdk/public.txt").exists():
        offered = (RELEASE.folder / "offered.txt").read_text().split()
        return {"names": describe(offered), "objects": objects}
    public = public_names(shutil.copyfile(file, RELEASE.folder / "public.txt"))
    anywhere = set().union(*public.values())
    return {
        "names": {name: only(members, public[name]) for name, members in describe(public).items()},
        "objects": {code: only(members, anywhere) for code, members in objects.items()},
    }


def record_interface() -> None:
    files = sorted((SOURCE / "src").glob("lichen/**/*.py"))
    modules = [".".join(file.relative_to(SOURCE / "src").with_suffix("").parts) for file in files]
    modules = [name.removesuffix(".__init__") for name in modules if "__main__" not in name]
    modules = [name for name in modules if name != "lichen.system.windows"]
    for old, new in MOVED.items():
        children = pkgutil.iter_modules(getattr(pkgutil.resolve_name(new), "__path__", []))
        modules += [old, *(f"{old}.{child.name}" for child in children)]
    with fresh_machine() as machine:
        surface = HARNESS / "surface.py"
        failed = json.loads(machine.python(surface, "import", text=json.dumps(modules)))
        assert not failed, failed
        saved = {
            "modules": modules,
            "commands": json.loads(machine.python(surface, "commands")),
            "synonyms": json.loads(machine.python(surface, "synonyms")),
        }
        with machine.peer("anna") as peer:
            saved |= {"methods": peer.kinds, "routes": peer.routes()}
        register_app(machine.installed, "probe")
        with machine.peer("anna") as peer:
            peer.sign_in()
            saved |= describe_names(machine, peer.probe(RELEASE.ids))
    save("interface", saved)


def record_examples() -> None:
    paths = [path for path in EXAMPLES if (SOURCE / path).exists()]
    command = ["git", "archive", "-o", RELEASE.folder / "examples.tar.gz", COMMIT, *paths]
    subprocess.run(command, cwd=SOURCE, check=True)


def record_program() -> None:
    """Save the code of a peer without the web app, and of a site, exactly as it was committed."""
    for name, paths, first in ("program", PROGRAM, "d883760c"), ("site", SITE, "a7f43747"):
        if RELEASE in since(first):
            archive = subprocess.check_output(["git", "archive", COMMIT, "--", *paths], cwd=SOURCE)
            (RELEASE.folder / f"{name}.tar.xz").write_bytes(lzma.compress(archive))


STEPS = {
    "data": record_data,
    "answers": record_answers,
    "stories": record_stories,
    "servers": record_servers,
    "interface": record_interface,
    "examples": record_examples,
    "program": record_program,
}

if __name__ == "__main__":
    RELEASE.folder.mkdir(exist_ok=True)
    for step in sys.argv[1:] or STEPS:
        STEPS[step]()
