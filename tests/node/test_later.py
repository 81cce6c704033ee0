"""A process imports only what it needs."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from lichen.apps import all_apps
from lichen.node.logs import log

pytestmark = pytest.mark.slow


LISTING_MODULES = (
    sys.executable,
    "-c",
    (
        "import atexit, sys; from lichen.cli.main import main;"
        "atexit.register(lambda: print(*sys.modules)); main()"
    ),
)
"""Runs ``lichen``, and then prints the modules that it has imported."""


@pytest.fixture(scope="module")
def running_home(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    home = tmp_path_factory.mktemp("peer")
    options = "--host 127.0.0.1 --port 0 --no-lan --no-pubs --no-web --json --home"
    command = [sys.executable, "-m", "lichen", "start", *options.split(), str(home)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as peer:
        try:
            assert "started" in peer.stdout.readline()
            yield home
        finally:
            peer.kill()


def imported_by(program: str) -> set[str]:
    command = [sys.executable, "-c", f"import sys; {program}; print(*sys.modules)"]
    return set(subprocess.run(command, check=True, capture_output=True, text=True).stdout.split())


def test_a_peer_starts_without_pages_and_methods() -> None:
    modules = imported_by("import lichen.daemon, lichen.apps; lichen.apps.all_apps()")
    assert "lichen.apps.social.view" in modules
    assert not modules & {"structlog", "markdown_it", "jinja2", "lichen.api.methods"}
    of_apps = {name for name in modules if name.startswith("lichen.apps.")}
    assert not {name for name in of_apps if name.endswith((".pages", ".service"))}


def test_a_client_of_a_running_peer_imports_no_peer() -> None:
    modules = imported_by("import lichen.api.socket_client, lichen.node.runtime.home")
    assert not modules & {"lichen.store.log", "lichen.gossip", "lichen.node.interface.app"}


@pytest.mark.unix("stops the peer with a signal")
@pytest.mark.parametrize("command_line", ["status", "post Hello"])
def test_a_command_beside_a_running_peer_imports_no_peer(
    command_line: str, running_home: Path
) -> None:
    command = [*LISTING_MODULES, *command_line.split(), "--home", str(running_home)]
    modules = subprocess.check_output(command, text=True).splitlines()[-1].split()
    assert "lichen.api.socket_client" in modules
    assert not {"lichen.node.runtime.service", "lichen.gossip.node", "lichen.store.log"} & {
        *modules
    }


def test_every_function_that_an_app_names_exists() -> None:
    for app in all_apps():
        of_kinds = [function for kind in app.kinds for function in (kind.title, kind.path)]
        for function in (app.private_path, app.message_part, app.newest_posts, *of_kinds):
            assert function is None or function.__name__


def test_log_writes_warnings_and_leaves_out_the_rest(capsys: pytest.CaptureFixture[str]) -> None:
    log.to_stderr("warning")
    log.info("usual")
    log.warning("unusual", count=2)
    output = capsys.readouterr()
    assert not output.out
    assert output.err.partition(" ")[2] == "level=warning event=unusual count=2\n"
