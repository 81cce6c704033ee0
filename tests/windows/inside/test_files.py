"""Files that Windows will not replace or delete, access lists, and reserved names."""

import stat
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path

import pytest
import win32security as security
from windows_user import User

from lichen.cli.exits import Exit
from lichen.system import files
from lichen.system.permissions import user_id

SCANNER = "import sys; file = open(sys.argv[1]); print(flush=True); sys.stdin.read()"
EVERYONE = "S-1-1-0"
SYSTEM = "S-1-5-18"
ADMINISTRATORS = "S-1-5-32-544"
CHANGES = pytest.mark.parametrize(
    ("change", "left"),
    [
        (lambda path: files.write_file(path, b"new"), [b"new"]),
        (files.remove_file, []),
        (lambda path: files.remove_folder(path.parent), []),
    ],
    ids=["replace", "delete", "delete-folder"],
)
Change = Callable[[Path], None]


@pytest.fixture
def old(tmp_path: Path) -> Path:
    path = tmp_path / "folder" / "file"
    path.parent.mkdir()
    path.write_bytes(b"old")
    return path


@CHANGES
def test_a_file_that_a_scanner_holds_for_a_moment(
    old: Path, change: Change, left: list[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    command = [sys.executable, "-c", SCANNER, old]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as scanner:
        scanner.stdout.readline()
        with pytest.raises(PermissionError):
            old.unlink()

        def finish_scan(_pause_s: float) -> None:
            scanner.stdin.close()
            scanner.wait()

        monkeypatch.setattr(time, "sleep", finish_scan)
        change(old)
    assert [file.read_bytes() for file in old.parent.glob("*")] == left


@CHANGES
def test_a_read_only_file(old: Path, change: Change, left: list[bytes]) -> None:
    old.chmod(stat.S_IREAD)
    change(old)
    assert [file.read_bytes() for file in old.parent.glob("*")] == left


def admitted(path: Path) -> set[str]:
    descriptor = security.GetFileSecurity(str(path), security.DACL_SECURITY_INFORMATION)
    rules = descriptor.GetSecurityDescriptorDacl()
    return {security.ConvertSidToStringSid(rules.GetAce(n)[-1]) for n in range(rules.GetAceCount())}


def share(path: Path) -> None:
    rules = security.ConvertStringSecurityDescriptorToSecurityDescriptor(
        f"D:(A;;FA;;;{user_id()})(A;;FR;;;{EVERYONE})", security.SDDL_REVISION_1
    )
    security.SetFileSecurity(str(path), security.DACL_SECURITY_INFORMATION, rules)
    assert EVERYONE in admitted(path)


def test_access_lists_admit_only_the_owner(user: User, capsys: pytest.CaptureFixture[str]) -> None:
    folder = user.home.directory
    secret = user.home.secret
    folder.mkdir()
    share(folder)
    assert user.do("post", "Hello") == 0
    for path in (folder, secret):
        assert {user_id()} <= admitted(path) <= {user_id(), SYSTEM, ADMINISTRATORS}

    share(secret)
    assert user.do("post", "Hello again") == Exit.REFUSED
    assert "icacls" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("command", "name", "instead"),
    [
        (("export",), "CON", "_CON"),
        (("export", "--force"), "nul.jsonl", "_nul.jsonl"),
        (("export", "--sqlite"), "news:today.db", "news_today.db"),
        (("bundle", "clock"), "aux.clock", "_aux.clock"),
        (("bundle", "create", "--for", f"@{'A' * 43}=.ed25519"), "news:1.bundle", "news_1.bundle"),
    ],
)
def test_reserved_names_are_refused(
    user: User,
    capsys: pytest.CaptureFixture[str],
    command: tuple[str, ...],
    name: str,
    instead: str,
) -> None:
    user.do("post", "Hello")
    with chdir(folder := user.home.directory.parent):
        assert user.do(*command, name) == Exit.USAGE
    stderr = capsys.readouterr().err
    assert f"Windows does not allow the file name {name}." in stderr
    assert instead in stderr
    assert list(folder.iterdir()) == [user.home.directory]
