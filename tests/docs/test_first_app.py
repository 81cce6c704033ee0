"""The app of the tutorial, written step by step from the page, with the page's commands."""

import ast
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest

pytestmark = pytest.mark.slow


ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs" / "tutorials" / "first-app.md").read_text("utf-8")
STEP = re.compile(
    r"^\*\*`(?P<file>[^`]+)`\*\*\n\n```\w+\n(?P<text>.*?)^```$"
    r"|^```sh\n(?P<commands>.*?)^```$(?:\n\n```text\n(?P<output>.*?)^```$)?",
    re.MULTILINE | re.DOTALL,
)
SET_UP, *STEPS = STEP.finditer(PAGE)


class Reader:
    """A reader's project folder and terminal, after the set-up."""

    def __init__(self, folder: Path) -> None:
        self.project = folder / "lichen-seeds"
        self.installed = folder / "installed"
        self.environment = {
            "HOME": str(folder),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": os.pathsep.join((str(self.installed), os.environ["PYTHONPATH"])),
            "BROWSER": "true",
            "LICHEN_HOME": str(folder / "home"),
            "LICHEN_LANGUAGE": "en",
        }

    def write(self, name: str, text: str) -> None:
        (self.project / name).parent.mkdir(parents=True, exist_ok=True)
        (self.project / name).write_text(text, "utf-8")

    def run(self, *command: str) -> str:
        ended = subprocess.run(
            command,
            cwd=self.project,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        assert ended.returncode == 0, ended.stdout
        return ended.stdout

    def install(self, arguments: list[str]) -> None:
        """Install without a network, into a folder of this test."""
        flags = ("--no-index", "--no-build-isolation", "--target", str(self.installed))
        self.run(sys.executable, "-m", *arguments, *flags)
        # Python reads the paths of editable packages only in its own site-packages.
        (paths,) = self.installed.glob("*.pth")
        self.environment["PYTHONPATH"] += os.pathsep + paths.read_text().strip()

    def browse(self, command: str) -> str:
        """Start the peer, and return the app's page."""
        with subprocess.Popen(
            ["bash", "-c", f"exec {command}"],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as peer:
            try:
                links = (re.search(r"http://\S+/enter/\S+", line) for line in peer.stdout)
                link = httpx.URL(next(filter(None, links))[0])
                with httpx.Client(follow_redirects=True, trust_env=False, timeout=60) as browser:
                    browser.get(link)
                    return browser.get(link.join("/seeds")).text
            finally:
                peer.send_signal(signal.SIGINT)
                peer.communicate()


def imported_modules(source: str) -> Iterator[str]:
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield node.module or ""


def test_every_block_of_the_page_is_a_step() -> None:
    assert "```" not in STEP.sub("", PAGE)
    assert "export LICHEN_HOME=" in SET_UP["commands"]


def test_the_steps_do_what_the_page_says(tmp_path: Path) -> None:
    reader = Reader(tmp_path)
    page = ""
    for step in STEPS:
        commands = step["commands"]
        if step["file"]:
            reader.write(step["file"], step["text"])
        elif commands.startswith("pip install"):
            reader.install(commands.split())
        elif commands.startswith("lichen start"):
            page = reader.browse(commands)
        else:
            output = reader.run("bash", "-e", "-o", "pipefail", "-c", commands)
            expected = ".*".join(map(re.escape, step["output"].rstrip().split("…")))
            assert re.search(expected, output), output
    assert re.search(r'aria-current="page">.*Seeds.*Marigold.*Runner beans', page, re.DOTALL)
    (icon,) = set(re.findall(r'href="/seeds".*?#(i-[\w-]+)"', page))
    assert f'id="{icon}"' in (ROOT / "src/lichen/web/static/icons.svg").read_text("utf-8")


def test_the_app_imports_only_the_sdk() -> None:
    sources = [step["text"] for step in STEPS if (step["file"] or "").endswith(".py")]
    modules = {module for source in sources for module in imported_modules(source)}
    own = {"lichen_seeds", *sys.stdlib_module_names}
    assert {module for module in modules if module.partition(".")[0] not in own} == {
        "lichen.sdk",
        "lichen.sdk.cli",
        "lichen.sdk.testing",
        "lichen.sdk.web",
        "click",
        "msgspec",
        "pytest",
    }


@pytest.mark.timeout(300)
def test_the_app_passes_strict_type_checks(tmp_path: Path) -> None:
    reader = Reader(tmp_path)
    for step in STEPS:
        if step["file"]:
            reader.write(step["file"], step["text"])
    # With the cache and the options of `make lint`, mypy need not analyse Lichen again.
    cache = Path(".mypy_cache", f"{sys.version_info.major}.{sys.version_info.minor}")
    if (ROOT / cache).exists():
        shutil.copytree(ROOT / cache, reader.project / cache)
    options = ("--strict", "--untyped-calls-exclude=distributed")
    reader.run(sys.executable, "-m", "mypy", *options, "lichen_seeds", "tests")
