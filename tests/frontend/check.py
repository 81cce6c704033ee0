"""Check the scripts, styles and templates of the product. ``make lint`` runs this.

    python tests/frontend/check.py [--format]

Every script must parse in the way that the browser loads it, and its imports must exist. Scripts
and styles must satisfy ESLint and Prettier, and the lines of templates must be short.
No file may need more than the oldest supported browsers have, which ``floor.js`` names.
"""

import argparse
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path, PurePosixPath
from typing import Any, Literal

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "support"))

import needs  # noqa: E402 (found by the line above)

PROJECT = HERE.parents[1]
FOLDERS = ("src", "examples")
LINE_CHARACTERS_MAX = 120
NODE_FLAGS = ("--experimental-vm-modules", "--no-warnings", "--no-opt", "--min-semi-space-size=32")
"""The programs end too soon to gain from optimised code."""

SCRIPT_ELEMENT = re.compile(r"<script\b([^>]*)>(.*?)</script\s*>", re.DOTALL | re.IGNORECASE)
SCRIPT_TYPE = re.compile(r"""(?<![\w-])type=["']?([^"'\s]*)""")
SCRIPT_NAME = re.compile(r"[\w./-]+\.m?js\b")
WORKER_START = re.compile(r"(?:serviceWorker\.register|new \w*Worker|importScripts)\([^;]*")
JINJA_VALUE = re.compile(r"\{\{.*?\}\}", re.DOTALL)
JINJA_STATEMENT = re.compile(r"\{%.*?%\}|\{#.*?#\}", re.DOTALL)

Kind = Literal["module", "classic", "worker", "style", "template"]
KIND_OF_TYPE: dict[str, Kind] = {"module": "module", "": "classic", "text/javascript": "classic"}


@dataclass(frozen=True)
class Source:
    """A script, a style sheet or a template."""

    name: str
    url: str
    kind: Kind
    text: str


def read_files(root: Path, *suffixes: str) -> dict[str, str]:
    """Return the text of the product's files with these suffixes, by their path below the root."""
    paths = (path for folder in FOLDERS for path in (root / folder).rglob("*"))
    chosen = sorted(path for path in paths if path.suffix in suffixes)
    return {path.relative_to(root).as_posix(): path.read_text("utf-8") for path in chosen}


def url_of(name: str) -> str:
    """Return where a file is served, as in ``lichen.web.assets`` but without the digest."""
    match PurePosixPath(name).parts:
        case (*_, "apps", app, "static", file) | (*_, "demo" as app, "static", file):
            return f"/static/{app}/{file}"
        case ("src", *_, "static", file):
            return f"/static/{file}"
    return f"/{name}"


def kind_of_element(attributes: str) -> Kind | None:
    """Return the kind of a ``<script>``, or None if it holds data."""
    stated = SCRIPT_TYPE.search(attributes)
    return KIND_OF_TYPE.get(stated[1].lower() if stated else "")


def find_sources(files: Mapping[str, str], templates: Mapping[str, str]) -> list[Source]:
    """Return scripts and styles. A script is a module unless something loads it in another way."""
    loads: list[tuple[str, Kind]] = []
    for text in templates.values():
        for attributes, _body in SCRIPT_ELEMENT.findall(text):
            if kind_of_element(attributes) == "classic":
                loads += [(name, "classic") for name in SCRIPT_NAME.findall(attributes)]
    for text in files.values():
        for call in WORKER_START.findall(text):
            if not re.search(r"""type:\s*["']module""", call):
                loads += [(name, "worker") for name in SCRIPT_NAME.findall(call)]
    sources = []
    for name, text in files.items():
        url = url_of(name)
        kinds = (kind for loaded, kind in loads if url.endswith(f"/{loaded.lstrip('./')}"))
        kind = "style" if name.endswith(".css") else next(kinds, "module")
        sources.append(Source(name, url, kind, text))
    return sources


def find_inline_scripts(templates: Mapping[str, str]) -> Iterator[Source]:
    """Yield the scripts inside templates, with a name in place of each value of Jinja."""
    for name, text in templates.items():
        for element in SCRIPT_ELEMENT.finditer(text):
            attributes, body = element.groups()
            if body.strip() and (kind := kind_of_element(attributes)):
                line = text.count("\n", 0, element.start()) + 1
                script = JINJA_VALUE.sub("value", JINJA_STATEMENT.sub("", body))
                yield Source(f"{name}:{line}", f"/{name}:{line}", kind, script)


def run_node(program: str, sources: Sequence[Source]) -> list[dict[str, Any]]:
    """Pass sources to one of the programs in this folder, and return its answer."""
    answer = subprocess.check_output(
        [needs.install.NODE, *NODE_FLAGS, HERE / program],
        input=json.dumps([asdict(source) for source in sources]).encode(),
        env=os.environ | {"NODE_PATH": str(needs.install.modules("lint"))},
    )
    return json.loads(answer)


def syntax_problems(sources: Sequence[Source]) -> Iterator[str]:
    """Yield the errors with which a browser would refuse a script."""
    for error in run_node("parser.js", [source for source in sources if source.kind != "style"]):
        yield f"{error['name']}: does not load: {error['text']}"


def lint_problems(sources: Sequence[Source]) -> Iterator[str]:
    """Yield what ESLint and Prettier find, and what the oldest supported browsers lack."""
    for source, result in zip(sources, run_node("linter.js", sources), strict=True):
        for problem in (*result["tooNew"], *result["messages"]):
            yield f"{source.name}:{problem['line']}: {problem['text']}"
        if result["formatted"] != source.text:
            yield f"{source.name}: not formatted; run make format"


def template_problems(templates: Mapping[str, str]) -> Iterator[str]:
    """Yield the lines that are too long."""
    for name, text in templates.items():
        for number, line in enumerate(text.split("\n"), 1):
            if len(line) > LINE_CHARACTERS_MAX:
                yield f"{name}:{number}: longer than {LINE_CHARACTERS_MAX} characters"


def check(root: Path) -> Iterator[str]:
    """Yield every problem. Outside CI, a check whose tools cannot be installed is left out."""
    templates = read_files(root, ".html")
    sources = find_sources(read_files(root, ".js", ".mjs", ".css"), templates)
    scripts = [*sources, *find_inline_scripts(templates)]
    pages = [Source(name, url_of(name), "template", text) for name, text in templates.items()]
    yield from template_problems(templates)
    for name, problems in (
        ("node", syntax_problems(scripts)),
        ("js-lint", lint_problems([*sources, *pages])),
    ):
        need = needs.NEEDS[name]
        if needs.provide(need):
            yield from problems
        elif needs.IS_CI:
            yield f"CI must have {need.what}. {need.remedy}"
        else:
            print(f"Left out: the checks that need {need.what}. {need.remedy}", file=sys.stderr)


def format_files(root: Path) -> None:
    """Format the scripts and styles."""
    files = read_files(root, ".js", ".mjs", ".css")
    for result in run_node("linter.js", find_sources(files, {})):
        if result["formatted"] not in {None, files[result["name"]]}:
            (root / result["name"]).write_text(result["formatted"], "utf-8")
            print(f"formatted {result['name']}")


def main(arguments: Sequence[str], root: Path = PROJECT) -> int:
    """Check or format; return the exit code."""
    parser = argparse.ArgumentParser(description="Check scripts, styles and templates.")
    parser.add_argument("--format", action="store_true", help="format instead of checking")
    if parser.parse_args(arguments).format:
        if needs.main(["js-lint"]):
            return 1
        format_files(root)
        return 0
    problems = list(check(root))
    for problem in problems:
        print(problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
