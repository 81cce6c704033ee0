"""Commands of an installed app: they keep the promises of all commands, and break no other."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


FILES = {
    "commands.py": """
from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {_("Seeds"): {"seeds": ("terminal", _("List the seeds to give away."))}},
    lines={"seeds-offer": "terminal"},
)
""",
    "terminal.py": '''
import click

from lichen.sdk.cli import DATA_EXITS, MESSAGE, Exit, _, command, resolve_id, safe_line


@command(
    "seeds",
    examples=("lichen seeds", "lichen seeds %Kwa6Ey --json"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("offer", metavar="ID", required=False)
async def seeds_command(session, offer):
    """List the seeds to give away, or one offer."""
    async with session.client() as client:
        key = None if offer is None else await resolve_id(client, offer, MESSAGE)
        found = [each for each in await client.call("seeds.list") if key in {None, each["key"]}]
    for each in found:
        session.out.value(each, safe_line(each["name"]))
    return Exit.DONE if found else Exit.NOT_FOUND


def seeds_offer_line(content, author, names):
    return _("gives away: {name}").format(name=content["name"]) + "\\n" + names.name(author)
''',
}
IMPORT = "from lichen.cli.app import Commands\n"
Ended = subprocess.CompletedProcess[str]
Lichen = Callable[..., Ended]
ON_LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--no-lan")


def path_with(folder: Path) -> str:
    return os.pathsep.join((str(folder), os.environ["PYTHONPATH"]))


@pytest.fixture
def installed(example_folder: Path, tmp_path: Path) -> Path:
    """Return a folder with the example, to which its commands are added."""
    folder = tmp_path / "installed"
    shutil.copytree(example_folder, folder)
    for name, text in FILES.items():
        (folder / "lichen_seeds" / name).write_text(text)
    return folder


@pytest.fixture
def lichen(installed: Path, tmp_path: Path) -> Lichen:
    """Return what runs a command where the folder's packages are installed."""
    home = {"PYTHONPATH": path_with(installed), "LICHEN_HOME": str(tmp_path / "home")}

    def lichen(*arguments: str, stdin: str = "", language: str = "en") -> Ended:
        return subprocess.run(
            [sys.executable, "-m", "lichen", *arguments],
            env={**os.environ, **home, "LICHEN_LANGUAGE": language},
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )

    return lichen


def add_package(folder: Path, package: str, commands: str) -> None:
    """Write a package with commands, as an installer leaves it behind."""
    (folder / package).mkdir()
    (folder / package / "__init__.py").touch()
    (folder / package / "commands.py").write_text(commands)
    described = folder / f"{package}-1.0.dist-info"
    described.mkdir()
    (described / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {package}\nVersion: 1.0\n")
    (described / "entry_points.txt").write_text(f"[lichen.apps]\n{package} = {package}\n")


def test_it_stands_in_the_help_and_has_its_own(lichen: Lichen) -> None:
    assert " seeds," in lichen("--help").stdout
    text = lichen("help", "--all").stdout
    assert "\nSeeds:\n  seeds  List the seeds to give away.\n" in text
    assert text.index("\nIdentity and data:") < text.index("\nSeeds:") < text.index("\nMore:")
    own = lichen("seeds", "--help").stdout
    assert own.startswith("Examples:\n  lichen seeds\n")
    assert "--json" in own
    assert "  4    not found" in own.partition("Exit codes:")[2]
    assert "\nSamen:\n" in lichen("help", "--all", language="de").stdout


def test_it_asks_the_peer_and_finds_ids(lichen: Lichen) -> None:
    assert lichen("seeds").returncode == 4
    offers = [{"type": "seeds-offer", "name": name} for name in ("Beans", "Pe\x1b[2Jas")]
    keys = lichen("publish", stdin="\n".join(map(json.dumps, offers))).stdout.split()
    assert lichen("seeds").stdout == "Beans\nPeas\n"
    (line,) = lichen("seeds", keys[0][:12], "--json").stdout.splitlines()
    assert json.loads(line) == {"key": keys[0], "name": "Beans"}
    ended = lichen("seeds", "%nothing", "--json")
    assert (ended.returncode, ended.stdout) == (4, "")
    assert json.loads(ended.stderr)["error"] == "not-found"
    assert lichen("seeds", "--nothing").returncode == 2


def test_it_tells_its_messages_in_the_log(lichen: Lichen) -> None:
    offers = ({"type": "seeds-offer", "name": "Pe\x1b[2Jas"}, {"type": "seeds-offer"})
    lichen("publish", stdin="\n".join(map(json.dumps, offers)))
    own = lichen("whoami").stdout.strip()
    ended = lichen("log")
    offer, below, _empty, broken = ended.stdout.splitlines()
    assert "  gives away: Peas  %" in offer
    assert below == f"    {own[:7]}…"
    assert "  seeds-offer  %" in broken
    assert ended.stderr.count("line-failed") == 1
    assert "KeyError" in ended.stderr


@pytest.mark.parametrize(
    ("commands", "reason"),
    [
        ("import no_such_library", "no_such_library"),
        ("", "COMMANDS"),
        (
            IMPORT + "COMMANDS = Commands({'Write': {'other': ('x', ''), 'post': ('x', '')}})",
            "lichen.apps.social has a command post, too",
        ),
        (
            IMPORT + "COMMANDS = Commands(lines={'seeds-offer': 'x'})",
            "lichen_seeds tells messages of type seeds-offer, too",
        ),
    ],
    ids=["broken", "empty", "taken command", "taken type"],
)
def test_one_that_cannot_be_used_is_named_and_breaks_nothing(
    commands: str, reason: str, installed: Path, lichen: Lichen
) -> None:
    add_package(installed, "zoo_app", commands)
    text = " ".join(lichen("--help").stdout.split())
    assert "The app zoo_app is left out" in text
    assert reason in text
    assert " seeds," in text
    ended = lichen("other")
    assert ended.returncode == 2
    assert reason in ended.stderr
    assert lichen("post", "hello", "--dry-run").returncode == 0
    assert lichen("seeds").returncode == 4


@pytest.mark.parametrize(
    ("file", "text", "reason"),
    [("commands.py", "COMMANDS = (", "SyntaxError"), ("terminal.py", "", "seeds_")],
)
def test_an_app_with_wrong_commands_is_said_to_run(
    file: str, text: str, reason: str, installed: Path, lichen: Lichen
) -> None:
    (installed / "lichen_seeds" / file).write_text(text)
    findings = map(json.loads, lichen("doctor", "--json").stdout.splitlines())
    (finding,) = (entry for entry in findings if entry["check"] == "apps")
    for report in (finding["words"], lichen("seeds").stderr):
        assert "The app lichen_seeds runs, but has commands that cannot be loaded" in report
        assert reason in report


def test_a_command_that_cannot_be_imported_names_its_app(installed: Path, lichen: Lichen) -> None:
    add_package(installed, "zoo_app", IMPORT + "COMMANDS = Commands({'X': {'x': ('y', '')}})")
    ended = lichen("x", "--json")
    assert ended.returncode == 1
    assert "zoo_app" in json.loads(ended.stderr)["message"]


@pytest.mark.parametrize(
    ("arguments", "unloaded"),
    [
        (["--version"], ["click", "lichen.apps", "lichen.cli.tree"]),
        (["--help"], ["lichen.node.runtime.service", "lichen.apps.social.app"]),
        (["follow", "--help"], ["importlib.metadata", "lichen.node.runtime.service"]),
    ],
    ids=" ".join,
)
def test_nothing_is_loaded_in_vain(
    arguments: list[str], unloaded: list[str], installed: Path
) -> None:
    program = (
        "import sys\n"
        "from lichen.cli.main import run\n"
        f"assert run({arguments}) == 0\n"
        f"print(sorted(set(sys.modules) & set({unloaded})), file=sys.stderr)"
    )
    ended = subprocess.run(
        [sys.executable, "-c", program],
        env={**os.environ, "PYTHONPATH": path_with(installed)},
        capture_output=True,
        text=True,
        check=True,
    )
    assert ended.stderr == "[]\n"


def test_a_peer_says_which_app_it_has_to_do_without(installed: Path, tmp_path: Path) -> None:
    add_package(installed, "zoo_app", IMPORT + "COMMANDS = Commands()")
    with subprocess.Popen(
        [sys.executable, "-m", "lichen", "start", *ON_LOOPBACK, "--no-web"],
        env={
            **os.environ,
            "PYTHONPATH": path_with(installed),
            "LICHEN_HOME": str(tmp_path / "home"),
        },
        stderr=subprocess.PIPE,
        stdout=subprocess.DEVNULL,
        text=True,
    ) as peer:
        assert peer.stderr is not None
        assert "The app zoo_app is left out" in peer.stderr.readline()
        assert "uninstall it" in peer.stderr.readline()
        peer.terminate()


def test_an_app_may_show_books_its_own_way(lichen: Lichen, installed: Path) -> None:
    for file in (installed / "lichen_seeds").glob("*.py"):
        text = file.read_text().replace("seeds-offer", "bookclub")
        file.write_text(text.replace("seeds_offer_line", "bookclub_line"))
    lichen("publish", stdin='{"type": "bookclub", "name": "Walden"}')
    printed = lichen("log")
    assert ("gives away: Walden" in printed.stdout, printed.stderr) == (True, "")
