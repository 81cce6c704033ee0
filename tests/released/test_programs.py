"""Apps and programs that were written against the release run unchanged."""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from replay import Machine, Peer, attempts, load, register_app, unpack

APP_FILES = re.compile(r"^### `([^`]+)`\n\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return unpack("examples", unpack("data", tmp_path_factory.mktemp("released")))


@pytest.fixture(scope="module")
def peer(folder: Path) -> Iterator[Peer]:
    """Run the saved peer with the example app of the release's guide, and with the probe."""
    installed = folder / "installed"
    for name, text in APP_FILES.findall((folder / "docs/apps.md").read_text("utf-8")):
        (installed / name).parent.mkdir(parents=True, exist_ok=True)
        (installed / name).write_text(text, "utf-8")
    for package in ("lichen_seeds", "probe"):
        register_app(installed, package)
    with Machine(folder, path=[installed]).peer("anna") as running:
        running.sign_in()
        yield running


def test_objects_given_to_apps_have_their_members_and_parameters(peer: Peer) -> None:
    assert peer.probe(load("ids"), saved=json.dumps(load("interface")["objects"])) == []


def test_the_saved_draft_is_in_the_composer(peer: Peer) -> None:
    assert "Half a thought" in peer.http.get("/write").text


def test_the_example_app(peer: Peer, folder: Path) -> None:
    assert peer.http.post("/seeds", data={"name": " "}).status_code == 400
    assert peer.http.post("/seeds", data={"name": "Marigold"}).headers["location"] == "/seeds"
    (offer,) = peer.call("seeds.list")
    assert peer.http.get("/seeds.json").json()["offers"] == [[offer["key"], "Marigold"]]

    page = peer.http.get("/seeds").text
    assert 'data-watch="seeds.count">1<' in page
    (path,) = re.findall(r'<a href="(/seeds/[^"]+)">Marigold</a>', page)
    assert "<h1>Marigold</h1>" in peer.http.get(path).text
    assert '<p class="seeds-offer">' in peer.http.get(path.replace("seeds", "thread", 1)).text
    assert "<h1>Samen</h1>" in peer.http.get("/seeds", headers={"accept-language": "de"}).text
    (styles,) = re.findall(r'href="([^"]+/seeds/styles.css)"', page)
    assert ".seeds-offer" in peer.http.get(styles).text
    assert "seeds/icons.svg#i-packet" in page
    for _ in attempts():
        if (folder / "anna/apps/seeds/offers.txt").exists():  # written by its background work
            break


def test_the_examples_that_read(peer: Peer, folder: Path) -> None:
    peer.client.publish({"type": "post", "text": "hello"})
    (code,) = re.findall(
        r"(?s)```python\n(.*?)```", (folder / "docs/library.md").read_text("utf-8")
    )
    home = str(folder / "anna")
    assert peer.machine.python("-c", code, LICHEN_HOME=home).startswith(f"{peer.id} 'hello'\n")
    assert peer.machine.python("examples/latest.py", home).startswith(f"{peer.id[:9]} 'hello'\n")


def test_the_example_bot(peer: Peer, folder: Path) -> None:
    command = [sys.executable, folder / "examples/dice_bot.py", folder / "anna"]
    key = peer.client.publish({"type": "post", "text": "!roll"}).key
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as bot:
        try:
            assert bot.stdout is not None
            assert bot.stdout.readline().startswith(f"{key} You rolled")
        finally:
            bot.terminate()


def test_the_example_with_two_peers(folder: Path) -> None:
    assert Machine(folder).python("examples/two_peers.py") == "readings b'06:00,11.5'\n"
