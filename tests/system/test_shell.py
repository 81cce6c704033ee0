"""Quoting for PowerShell. ``tests/cli/test_retry.py`` runs the commands for Unix in a shell."""

import pytest

from lichen.system import shell


@pytest.fixture(autouse=True)
def _powershell(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shell, "IS_POWERSHELL", True)


@pytest.mark.parametrize(
    ("word", "quoted"),
    [
        (r"C:\Users\Zoë\lichen", r"C:\Users\Zoë\lichen"),
        (r"C:\Zoë's files", '"C:\\Zoë\'s files"'),
        ("@abc=.ed25519", '"@abc=.ed25519"'),
        ("", '""'),
        ("-x.y", '"-x.y"'),
        ("it's $5", "'it''s $5'"),
        ("“it\u2019s”", "'“it\u2019\u2019s”'"),
    ],
)
def test_a_word_stays_one_word(word: str, quoted: str) -> None:
    assert shell.quote(word) == quoted


def test_input_is_piped_as_utf8_and_controls_are_escaped() -> None:
    line = shell.with_input("lichen post -", "\x1b$🌿", is_printable=False)
    assert line == (
        "$OutputEncoding = [Text.UTF8Encoding]::new(); "
        '"$([char]0x001b)$([char]0x0024)$([char]0xd83c)$([char]0xdf3f)" | lichen post -'
    )
