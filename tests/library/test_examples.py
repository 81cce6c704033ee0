"""The examples and the documentation. ``make lint`` checks the types of the examples."""

import re
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from lichen import library
from lichen.library import blocking

pytestmark = pytest.mark.slow


ROOT = Path(__file__).resolve().parents[2]
DOCS = (ROOT / "docs" / "reference" / "library.md").read_text("utf-8")


def test_two_peers(capsys: pytest.CaptureFixture[str]) -> None:
    runpy.run_path(str(ROOT / "examples" / "two_peers.py"))
    assert capsys.readouterr().out == "readings b'06:00,11.5'\n"


def test_readers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("LICHEN_HOME", str(tmp_path))
    monkeypatch.setattr(sys, "argv", ["latest.py"])
    (code,) = re.findall(r"```python\n(.*?)```", DOCS, re.DOTALL)
    with blocking.open_peer(tmp_path) as peer:
        own = peer.publish({"type": "post", "text": "hello"}).author
        exec(code, {})
        runpy.run_path(str(ROOT / "examples" / "latest.py"))
    assert capsys.readouterr().out == f"{own} 'hello'\n{own[:9]} 'hello'\n"


def test_bot_answers_each_post_once(tmp_path: Path) -> None:
    command = [sys.executable, ROOT / "examples" / "dice_bot.py", tmp_path]
    roll = {"type": "post", "text": "!roll"}
    with blocking.open_peer(tmp_path) as peer:
        peer.publish({"type": "post", "text": "answered", "branch": peer.publish(roll).key})
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as bot:
            assert bot.stdout is not None
            try:
                for _ in range(2):
                    key = peer.publish(roll).key
                    assert bot.stdout.readline().startswith(f"{key} You rolled")
            finally:
                bot.terminate()


def test_every_method_is_documented_and_has_a_blocking_form() -> None:
    methods = {name for name in dir(library.Client) if not name.startswith("_")}
    assert [name for name in methods if not re.search(rf"[`.]{name}\(", DOCS)] == []
    assert methods - set(dir(blocking.Client)) == {"duplex"}


def test_imports_wait_for_their_first_use() -> None:
    code = """if True:
        import sys, lichen
        assert not {"asyncio", "lichen.library"} & set(sys.modules)
        from lichen import connect, Peer
        assert not {"lichen.store.store", "lichen.web", "lichen.cli"} & set(sys.modules)
    """
    subprocess.run([sys.executable, "-c", code], check=True)
