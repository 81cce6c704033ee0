"""A command that cannot publish prints a retry command, which publishes the same in a shell."""

import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.exits import Exit
from lichen.cli.output import AmbiguousId
from lichen.feed.refs import msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.system.shell import join, with_input

Lichen = Callable[..., Any]
FULL = ApiError("limit", "Nothing was written: disk full.", "Make room on the disk.")
STOPPED = ApiError("unreachable", "The peer has stopped.", "Start it again.")
TOO_LONG = ApiError("invalid", "This is about 9 characters too long.", "Shorten it.")
ROOT = msg_id_from_bytes(b"\3" * 32)
TEXTS = [
    "hello",
    "it's  'quoted' \"twice\" $HOME `id` \\n !! \\",
    "two\n\nlines, and a\ttab",
    "grüße, 漢字, 🌿",
    "ends\nTEXT\nTEXT_\nnot here",
    "\x1b \\n \\x41 \\' \\",
    "\x1b[2Jgone \u202eturned\u202c \x07 it's \\ too\r\n",
]


def shell(text: str, directory: Path) -> tuple[list[str], str]:
    """Return the arguments and the input that bash gives to the command ``lichen``."""
    program = directory / "lichen"
    program.write_text(
        f"#!{sys.executable}\nimport sys\nsys.stdin.reconfigure(newline='')\n"
        "print(repr((sys.argv[1:], '' if sys.stdin.isatty() else sys.stdin.read())))\n"
    )
    program.chmod(0o755)
    bash = shutil.which("bash")
    assert bash is not None
    ended = subprocess.run(
        [bash, "-c", text],
        capture_output=True,
        check=True,
        stdin=subprocess.DEVNULL,
        env={"PATH": f"{directory}:/usr/bin:/bin", "LC_ALL": "C.UTF-8", "PYTHONUTF8": "1"},
    )
    arguments, stdin = eval(ended.stdout)
    return arguments, stdin


@pytest.mark.parametrize("text", TEXTS)
@pytest.mark.parametrize("is_piped", [True, False])
@pytest.mark.unix("runs bash")
def test_a_text_is_given_back_whole(
    lichen: Lichen, client: Any, tmp_path: Path, text: str, is_piped: bool
) -> None:
    client.answers["social.post"] = FULL
    argument = "-" if is_piped else text
    line = ["post", argument, "--root", ROOT, "--channel", "a b"]
    fault = lichen(*line, "--json", stdin=text.encode()).fault
    assert (fault["error"], fault["code"]) == ("limit", Exit.LIMIT)
    ended = lichen(*line, stdin=text.encode())
    assert ended.code == Exit.LIMIT
    assert ended.out == ""
    assert ended.err.startswith("Error: Nothing was written: disk full.\nMake room")
    explanation, _, again = ended.err.partition("run this to publish it:\n\n")
    assert "Nothing was published." in explanation
    assert again == fault["again"] + "\n"
    assert not any(char in again for char in "\x1b\x07\r\u202e")
    arguments, piped = shell(again, tmp_path)
    assert arguments[:-1] == ["post", "--root", ROOT, "--channel", "a b"]
    assert (piped.strip() if is_piped else arguments[-1]) == (text.strip() if is_piped else text)


def test_a_refusal_gives_the_text_back_and_promises_no_remedy(lichen: Lichen, client: Any) -> None:
    client.answers["social.post"] = ApiError("refused", "You are no longer in this circle.")
    ended = lichen("post", "Hello")
    assert ended.err.endswith("lichen post Hello\n")
    assert "Once the problem is fixed" not in ended.err


def test_a_text_that_looks_like_an_option_is_none(lichen: Lichen, client: Any) -> None:
    client.answers["social.post"] = FULL
    assert lichen("post", "--json", "--", "-x").fault["again"] == "lichen post -- -x"


@pytest.mark.unix("runs bash")
def test_contents_are_given_back(lichen: Lichen, client: Any, tmp_path: Path) -> None:
    client.answers["lichen.publishMany"] = FULL
    lines = '{"type":"post","text":"it\'s"}\n{"type":"abc","2":1,"a":"grüße"}\n'
    ended = lichen("publish", stdin=lines.encode())
    assert ended.code == Exit.LIMIT
    arguments, piped = shell(ended.err.partition("to publish it:\n\n")[2], tmp_path)
    assert (arguments, piped) == (["publish"], lines)


@pytest.mark.parametrize(
    ("method", "line"),
    [
        ("social.follow", ["follow", ROOT.replace("%", "@").replace("sha256", "ed25519")]),
        ("social.unfollow", ["unfollow", ROOT.replace("%", "@").replace("sha256", "ed25519")]),
        ("social.block", ["block", ROOT.replace("%", "@").replace("sha256", "ed25519")]),
        ("social.setName", ["name", ROOT, "Anna of the mill"]),
    ],
)
def test_every_command_that_publishes_is_given_back(
    lichen: Lichen, client: Any, tmp_path: Path, method: str, line: list[str]
) -> None:
    client.answers[method] = FULL
    home = ["--home", str(tmp_path / "my peer")]
    fault = lichen(*line, *home, "--json").fault
    assert fault["again"] == join(["lichen", *home, *line])
    assert "again" not in lichen(*line, "--dry-run", "--json").fault


def test_what_may_have_been_published_is_not_said_to_be_lost(lichen: Lichen, client: Any) -> None:
    client.answers["social.post"] = STOPPED
    ended = lichen("post", "hello")
    assert ended.code == Exit.UNREACHABLE
    assert "Check with lichen log whether it was published" in ended.err
    assert "Nothing was published" not in ended.err


def test_a_text_at_fault_itself_comes_back_only_where_it_would_be_lost(
    lichen: Lichen, client: Any
) -> None:
    client.answers["social.post"] = TOO_LONG
    assert "again" not in lichen("post", "hello", "--json").fault
    again = lichen("post", "-", "--json", stdin=b"hello").fault["again"]
    assert again == with_input("lichen post -", "hello", is_printable=True)


PIPING = {
    "social.edit": ["edit", ROOT, "-"],
    "articles.publish": ["article", "publish", "--summary", "it's short", "--", "-An oven"],
    "git.issues.create": ["git", "issue", "new", ROOT, "-t", "A crash", "-m", "-"],
    "git.issues.comment": ["git", "pr", "comment", ROOT, "--message=-"],
    "gatherings.edit": ["gathering", "edit", ROOT, "--description", "-"],
}


@pytest.mark.parametrize("method", PIPING)
@pytest.mark.unix("runs bash")
def test_every_piped_text_is_given_back(
    lichen: Lichen, client: Any, tmp_path: Path, method: str
) -> None:
    client.answers[method] = FULL
    line = PIPING[method]
    home = ["--home", str(tmp_path / "my peer")]
    text = "grüße\n\n    it's $HOME\n"
    ended = lichen(*home, *line, stdin=text.encode())
    assert ended.code == Exit.LIMIT
    again = ended.err.partition("to publish it:\n\n")[2]
    assert shell(again, tmp_path) == ([*home, *line], text)


@pytest.mark.unix("expects the syntax of bash")
def test_only_what_is_needed_again_is_given_back(lichen: Lichen, client: Any) -> None:
    client.answers["social.edit"] = FULL
    line = ["edit", "--json", ROOT, "-"]
    text = "grüße".encode("cp850")
    fault = lichen(*line, "--encoding", "cp850", "--home=/a", stdin=text).fault
    assert fault["again"] == f"lichen --home /a edit {shlex.quote(ROOT)} - <<'TEXT'\ngrüße\nTEXT"
    assert "again" not in lichen(*line, "--dry-run", stdin=b"hello").fault
    assert "again" not in lichen("edit", "--json", ROOT, "hello", stdin=b"unread").fault


@pytest.mark.parametrize(
    "line",
    [
        ["post", "-", "--fork"],
        ["publish"],
        ["article", "publish", "An oven", "--attach", "missing.jpg"],
        ["gathering", "new", "Swap", "--description", "-"],
        ["git", "issue", "new", "-m", "-"],
    ],
)
@pytest.mark.unix("expects the syntax of bash")
def test_a_piped_text_is_given_back_before_the_peer_is_asked(
    lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, line: list[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    fault = lichen(*line, "--json", stdin=b"a letter\n").fault
    assert fault["again"] == f"lichen {shlex.join(line)} <<'TEXT'\na letter\nTEXT"


@pytest.mark.unix("expects the syntax of bash")
def test_a_text_in_an_unknown_encoding_is_given_back_as_bytes(lichen: Lichen) -> None:
    fault = lichen("post", "-", "--json", stdin=b"caf\xe9").fault
    assert fault["again"] == r"printf %s $'caf\xe9' | lichen post -"


def test_an_invite_is_not_given_back(lichen: Lichen, client: Any) -> None:
    client.answers["lichen.join"] = FULL
    ended = lichen("join", "-", stdin=b"example.org:8008:@key~secret")
    assert ended.code == Exit.LIMIT
    assert "secret" not in ended.err


@pytest.mark.unix("expects the syntax of bash")
def test_candidates_are_listed_beside_the_text(lichen: Lichen, client: Any) -> None:
    client.answers["social.edit"] = AmbiguousId("@Anna", ["one", "two"], [])
    fault = lichen("edit", ROOT, "-", "--json", stdin=b"hello").fault
    assert fault["candidates"] == ["one", "two"]
    assert "\nhello\n" in fault["again"]
