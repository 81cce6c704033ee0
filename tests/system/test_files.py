"""Files that another program holds, and file systems without hard links."""

import errno
import os
from pathlib import Path
from typing import Any

import pytest

from lichen.feed.identity import generate_identity
from lichen.node.runtime.home import Home, load_identity, write_secret
from lichen.system import files


def hold(monkeypatch: pytest.MonkeyPatch, name: str, times: int) -> list[object]:
    """Let a function of ``os`` fail as it does on Windows for an open file."""
    perform = getattr(os, name)
    refused = []

    def refuse(*arguments: Any, **options: Any) -> Any:
        if len(refused) < times:
            refused.append(arguments)
            raise PermissionError(errno.EACCES, "used by another process")
        return perform(*arguments, **options)

    monkeypatch.setattr(os, name, refuse)
    monkeypatch.setattr(files, "HAS_BUSY_FILES", True)
    monkeypatch.setattr(files, "BUSY_PAUSES_S", (0, 0, 0))
    return refused


@pytest.mark.parametrize("name", ["open", "replace", "unlink"])
def test_a_busy_file_is_tried_again(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "config.toml"
    path.write_bytes(b"old")
    refused = hold(monkeypatch, name, 3)
    files.write_file(path, b"one\ntwo\n")
    assert (len(refused), path.read_bytes()) == (3, b"one\ntwo\n")
    assert [*tmp_path.iterdir()] == [path]


def test_a_file_that_stays_busy_is_an_error_and_keeps_its_content(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "export.json"
    path.write_bytes(b"old")
    hold(monkeypatch, "replace", 100)
    with pytest.raises(PermissionError), files.atomic_file(path) as file:
        file.write(b"new")
    assert (path.read_bytes(), [*tmp_path.iterdir()]) == (b"old", [path])


def test_reading_at_a_place_keeps_the_position(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(b"ab\r\n\x1aef")
    with (tmp_path / "log").open("rb", buffering=0) as file:
        file.read(1)
        assert (files.read_at(file.fileno(), 2, 4), file.read(1)) == (b"\r\n\x1ae", b"b")


@pytest.mark.parametrize("error", [None, errno.EACCES], ids=["no function", "forbidden"])
def test_termux_gets_an_identity_without_hard_links(
    error: int | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def forbid(*_paths: object) -> None:
        raise OSError(error, "forbidden")

    if error is None:
        monkeypatch.delattr(os, "link")
    else:
        monkeypatch.setattr(os, "link", forbid)
    home = Home(tmp_path)
    identity = generate_identity(b"\1" * 32)
    write_secret(home, identity)
    assert (load_identity(home).id, [*tmp_path.iterdir()]) == (identity.id, [home.secret])
    files.link_or_copy(home.secret, tmp_path / "copy")
    with pytest.raises(FileExistsError):
        files.place_file(tmp_path / "copy", home.secret)
