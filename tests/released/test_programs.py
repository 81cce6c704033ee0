"""Apps and programs that were written against the release run unchanged."""

import json
import re
from pathlib import Path

import pytest
from releases import Release
from replay import Machine, Peer, attempts, register_app

APP_FILES = re.compile(r"(?ms)^(?:### |\*\*)`([^`]+)`\**\n\n```\w+\n(.*?)^```$")
GUIDE = "docs/apps.md"
TUTORIAL = "docs/tutorials/first-app.md"
"""The example app is in the guide of 385b0c59, and in the tutorial of later releases."""


@pytest.fixture(scope="module")
def folder(release: Release, shared_machine: Machine) -> Path:
    return release.unpack("examples", shared_machine.folder)


@pytest.fixture(scope="module")
def peer(shared_machine: Machine, folder: Path) -> Peer:
    """Run the saved peer with the example app of the release's manual, and with the probe."""
    installed = shared_machine.installed
    (page,) = filter(Path.exists, (folder / GUIDE, folder / TUTORIAL))
    for name, text in APP_FILES.findall(page.read_text("utf-8")):
        (installed / name).parent.mkdir(parents=True, exist_ok=True)
        (installed / name).write_text(text, "utf-8")
    for package in ("lichen_seeds", "probe"):
        register_app(installed, package)
    running = shared_machine.enter_context(shared_machine.peer("anna"))
    running.sign_in()
    return running


def test_objects_given_to_apps_have_their_members_and_parameters(
    release: Release, peer: Peer
) -> None:
    assert peer.probe(release.ids, saved=json.dumps(release.load("interface")["objects"])) == []


def test_the_saved_draft_is_in_the_composer(peer: Peer) -> None:
    assert "Half a thought" in peer.http.get("/write").text


def test_the_example_app(peer: Peer, folder: Path) -> None:
    if (folder / GUIDE).exists():
        use_the_app_of_the_guide(peer, folder)
    else:  # the tutorial has its own tests of methods, commands and pages
        tests = ("-m", "pytest", "installed/tests")
        assert " passed" in peer.machine.python(*tests, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")


def use_the_app_of_the_guide(peer: Peer, folder: Path) -> None:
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
    (page,) = folder.glob("docs/**/library.md")
    (code,) = re.findall(r"(?s)```python\n(.*?)```", page.read_text("utf-8"))
    home = str(folder / "anna")
    assert peer.machine.python("-c", code, LICHEN_HOME=home).startswith(f"{peer.id} 'hello'\n")
    assert peer.machine.python("examples/latest.py", home).startswith(f"{peer.id[:9]} 'hello'\n")


def test_the_example_bot(peer: Peer, folder: Path) -> None:
    key = peer.client.publish({"type": "post", "text": "!roll"}).key
    with peer.machine.process("examples/dice_bot.py", folder / "anna") as bot:
        assert bot.stdout.readline().startswith(f"{key} You rolled")


def test_the_example_with_two_peers(shared_machine: Machine, folder: Path) -> None:
    assert shared_machine.python("examples/two_peers.py") == "readings b'06:00,11.5'\n"
