"""Text in pipes and in a console, and output that nobody reads."""

import json
import locale
import os
import subprocess
import sys

import pytest
from windows_user import CONSOLE, WAIT_S_MAX, User

from lichen.node.runtime.home import load_identity

TEXT = "Grüße, Dvořák, привет"
"""No legacy code page has all of these letters."""
FLOOD = """
import sys
from lichen.cli.stderr import NonBlockingStderr

errors = NonBlockingStderr(sys.stderr)
for _ in range(5000):
    errors.write("a warning " * 100 + "\\n")
print("done")
"""


def in_console(user: User, *arguments: str, prompt: str = "", typed: str = "") -> str:
    """Run a command in a console of its own, and return the screen."""
    done = subprocess.run(
        [sys.executable, CONSOLE, "answer", prompt, *user.command(*arguments)],
        input=typed.encode(),
        capture_output=True,
        timeout=WAIT_S_MAX,
        creationflags=subprocess.CREATE_NO_WINDOW,
        check=False,
    )
    assert done.returncode == 0, done
    return done.stdout.decode()


def test_pipes_carry_utf_8(user: User) -> None:
    assert locale.getencoding() not in {"cp65001", "utf-8"}
    legacy = {"env": os.environ | {"PYTHONUTF8": "0"}}
    assert user.run("post", "-", input=f"{TEXT} 🌱".encode(), **legacy).returncode == 0
    assert f"{TEXT} 🌱" in user.run("log", **legacy).stdout.decode()
    assert TEXT in user.run("import", TEXT, **legacy).stderr.decode()


def test_a_console_shows_every_letter(user: User) -> None:
    user.do("post", TEXT)
    assert TEXT in in_console(user, "log")


def test_a_console_hides_pasted_recovery_words(
    user: User, capsys: pytest.CaptureFixture[str]
) -> None:
    first = User(user.home.directory.with_name("first"))
    first.do("post", TEXT)
    capsys.readouterr()
    first.do("identity", "words", "--reveal", "--json")
    words = json.loads(capsys.readouterr().out)["words"]
    pasted = f"{' '.join(words[:12])}\r{' '.join(words[12:])}\r"
    screen = in_console(user, "identity", "import", "--yes", prompt="Word 1", typed=pasted)
    assert load_identity(user.home).id == load_identity(first.home).id
    assert not any(" ".join(words[at : at + 3]) in screen for at in (0, 12))


def test_unread_output_does_not_stop_the_peer(user: User) -> None:
    user.start("--no-web", "--json", "--verbose")
    for number in range(100):
        user.call("publish", {"type": "post", "text": f"{number} " * 1000})
    assert user.call("status")["messages"] == 100
    user.call("lichen.stop")
    assert user.peer.wait(WAIT_S_MAX) == 0
    assert 0 < user.peer.stdout.read().count(b'"topic":"message"') < 100, "the pipe was full"


def test_unread_errors_block_neither_a_program_nor_its_exit() -> None:
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen([sys.executable, "-c", FLOOD], **pipes) as process:
        try:
            assert process.wait(WAIT_S_MAX) == 0
            assert process.stdout.read().strip() == b"done"
        finally:
            process.kill()
