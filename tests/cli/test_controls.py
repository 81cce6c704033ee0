"""Control and direction characters never reach a terminal, and are never lost in a pipe."""

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import structlog
from hypothesis import given
from hypothesis import strategies as st

from lichen.cli.output import Output, json_line, print_error
from lichen.node.errors import ApiError
from lichen.node.logs import log

HOSTILE = "a\x1b[2J\x9b2J\x7f\x85\r\u202eb\u2066\u200f\u061c\u2028\U000e0041"
ESCAPED = r"a\u001b[2J\u009b2J\u007f\u0085\r\u202eb\u2066\u200f\u061c\u2028\udb40\udc41"
ORDINARY = "Grüße\tمی\u200cخواهم 👩\u200d🌾\r\n"  # noqa: RUF001


@pytest.fixture
def terminal(capfdbinary: object, monkeypatch: pytest.MonkeyPatch) -> Callable[[], Output]:
    def terminal() -> Output:
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
        return Output(is_json=False, colour="always")

    return terminal


def written(out: Output, capfdbinary: pytest.CaptureFixture[bytes]) -> bytes:
    out.flush()
    return capfdbinary.readouterr().out


def test_json_escapes_controls_and_nothing_else() -> None:
    assert json_line({HOSTILE: "ü👩\u200d🌾"}).decode() == f'{{"{ESCAPED}":"ü👩\u200d🌾"}}\n'


@given(st.text(st.sampled_from([*HOSTILE, *ORDINARY, "\\", '"', "u"])))
def test_json_keeps_its_value(text: str) -> None:
    assert json.loads(json_line(text)) == text


def test_json_of_an_error_is_escaped(capfd: pytest.CaptureFixture[str]) -> None:
    print_error(ApiError("failed", HOSTILE), is_json=True)
    assert ESCAPED in capfd.readouterr().err


def test_log_as_json_is_escaped(lichen: Callable[..., Any], tmp_path: Path) -> None:
    home = ("--home", str(tmp_path / "home"))
    content = json.dumps({"type": "note", "text": HOSTILE})
    assert lichen(*home, "publish", stdin=content.encode()).code == 0
    ended = lichen(*home, "log", "--json")
    assert ESCAPED in ended.out
    assert ended.lines[0]["value"]["content"]["text"] == HOSTILE


def test_entry_of_the_log_is_escaped(capfd: pytest.CaptureFixture[str]) -> None:
    log.to_stderr("warning")
    try:
        log.warning("refused", reason=HOSTILE)
    finally:
        log.reset()
        structlog.reset_defaults()
    assert ESCAPED in capfd.readouterr().err


def test_document_is_exact_in_a_pipe(capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    out = Output(is_json=False)
    out.document(HOSTILE)
    out.document(b"\xff\x9b")
    assert written(out, capfdbinary) == HOSTILE.encode() + b"\xff\x9b"


def test_document_is_escaped_on_a_terminal(
    terminal: Callable[[], Output], capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    out = terminal()
    out.document(ORDINARY)
    for byte in HOSTILE.encode() + b"\x9b":  # a piece can end inside a character
        out.document(bytes([byte]))
    assert written(out, capfdbinary).decode() == ORDINARY + ESCAPED + r"\x9b"


def test_text_is_escaped_on_a_terminal_except_for_its_style(
    terminal: Callable[[], Output], capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    out = terminal()
    out.text(out.style(HOSTILE, "bold") + "\x1b[8m")
    assert written(out, capfdbinary).decode() == f"\x1b[1m{ESCAPED}\x1b[0m\\u001b[8m\n"
