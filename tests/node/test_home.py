"""The data folder and the secret file: finding, creating and refusing them."""

import base64
import errno
import json
import os
import re
import stat
from collections.abc import Callable
from pathlib import Path

import platformdirs
import pytest
from access import expose, has_mode

from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.node.errors import ApiError
from lichen.node.runtime import home as home_module
from lichen.node.runtime.home import (
    SOCKET_PATH_BYTES_MAX,
    Home,
    find_home,
    load_identity,
    make_private_directory,
    network_key_default,
    remove_temporary,
    supports_permissions,
    write_secret,
)

IDENTITY = generate_identity(b"\7" * 32)


def make_home(path: Path) -> Home:
    make_private_directory(path)
    return Home(path)


def test_flag_goes_before_environment_before_platform(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_HOME", "/from/environment")
    assert find_home("/from/flag").directory == Path("/from/flag").absolute()
    assert find_home().directory == Path("/from/environment").absolute()
    monkeypatch.delenv("LICHEN_HOME")
    assert find_home().directory == platformdirs.user_data_path("lichen", appauthor=False)


def test_home_is_absolute_and_knows_the_tilde(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.chdir(tmp_path)
    assert find_home("~/peer").directory == tmp_path / "peer"
    assert find_home("peer").directory == tmp_path / "peer"


@pytest.mark.unix("Unix sockets")
def test_socket_lies_inside_unless_its_path_is_too_long(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert Home(Path("/h")).socket == Path("/h/run/lichen.socket")
    deep = tmp_path.joinpath(*["d" * 50] * 3)
    short = Home(deep).socket
    assert short.parent == Path(f"/tmp/lichen-{os.getuid()}")
    assert Home(deep / "other").socket != short
    for name in ("XDG_RUNTIME_DIR", "TMPDIR"):
        monkeypatch.setenv(name, str(tmp_path))
    assert Home(deep).socket == short, "cron and su have other variables"
    longest = Path("/" + "x" * (SOCKET_PATH_BYTES_MAX - len("//run/lichen.socket")))
    assert Home(longest).socket.is_relative_to(longest)
    longer = Path(f"{longest}x")
    assert not Home(longer).socket.is_relative_to(longer)


@pytest.fixture
def fat(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Home:
    """Return a folder on a simulated FAT disk: no links, and everything is readable."""

    def refuse(*_paths: object) -> None:
        raise PermissionError(errno.EPERM, "Operation not permitted")

    tmp_path.chmod(0o755)
    monkeypatch.setattr(Path, "chmod", lambda _path, _mode: None)
    monkeypatch.setattr(home_module.os, "link", refuse)
    return Home(tmp_path)


@pytest.mark.unix("simulates it with chmod")
def test_a_disk_without_permissions_and_links_holds_an_identity(fat: Home) -> None:
    make_private_directory(fat.directory)
    write_secret(fat, IDENTITY)
    os.chmod(fat.secret, 0o755)  # noqa: PTH101 (as such a disk shows every file)
    assert load_identity(fat) == IDENTITY
    assert [path.name for path in fat.directory.iterdir()] == ["secret"]
    with pytest.raises(ApiError, match="An identity already exists"):
        write_secret(fat, generate_identity(b"\10" * 32))
    assert load_identity(fat) == IDENTITY
    assert not fat.socket.is_relative_to(fat.directory), "it holds no sockets either"


@pytest.mark.unix("modes")
def test_looking_for_permissions_changes_none(tmp_path: Path) -> None:
    for mode in (0o700, 0o755, 0o640):
        tmp_path.chmod(mode)
        assert supports_permissions(tmp_path)
        assert stat.S_IMODE(tmp_path.stat().st_mode) == mode
    assert supports_permissions(tmp_path / "none")


def test_private_directory_is_made_and_closed_to_others(tmp_path: Path) -> None:
    path = tmp_path / "a" / "b"
    make_private_directory(path)
    assert has_mode(path, 0o700)
    expose(path, 0o755)
    make_private_directory(path)
    assert has_mode(path, 0o700)


@pytest.mark.unix("replaces getuid")
def test_folder_of_somebody_else_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(home_module.os, "getuid", lambda: tmp_path.stat().st_uid + 1)
    with pytest.raises(ApiError, match="is not a folder of your own") as refused:
        make_private_directory(tmp_path)
    assert refused.value.slug == "refused"
    assert "--home" in refused.value.hint


@pytest.mark.parametrize("kind", ["file", pytest.param("link", marks=pytest.mark.unix("links"))])
def test_what_is_no_folder_is_refused(kind: str, tmp_path: Path) -> None:
    path = tmp_path / "home"
    if kind == "file":
        path.write_text("")
    else:
        path.symlink_to(tmp_path)
    with pytest.raises(ApiError, match=re.escape(str(path))) as refused:
        make_private_directory(path)
    assert "--home" in refused.value.hint
    assert ("symbolic link" in refused.value.message) == (kind == "link")


def test_new_secret_is_written_whole_and_closed(tmp_path: Path) -> None:
    home = make_home(tmp_path / "home")
    assert load_identity(home) is None
    write_secret(home, IDENTITY)
    assert has_mode(home.secret, 0o400)
    assert load_identity(home) == IDENTITY
    assert [path.name for path in home.directory.iterdir()] == ["secret"]


def test_what_a_killed_writer_of_the_secret_left_is_removed(tmp_path: Path) -> None:
    home = make_home(tmp_path)
    names = ["secret", "secret.backup", f"secret.{os.getpid()}.new", f"secret.{2**22 + 1}.new"]
    for name in names:
        (tmp_path / name).touch()
    remove_temporary(home)
    assert sorted(path.name for path in tmp_path.iterdir()) == sorted(names[:3])


def test_secret_is_never_written_over(tmp_path: Path) -> None:
    home = make_home(tmp_path)
    write_secret(home, IDENTITY)
    with pytest.raises(ApiError, match="An identity already exists") as refused:
        write_secret(home, generate_identity(b"\10" * 32))
    assert refused.value.slug == "refused"
    assert load_identity(home) == IDENTITY


def test_secret_that_appears_meanwhile_is_kept(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = make_home(tmp_path)
    other = generate_identity(b"\10" * 32)

    def sync(_descriptor: int) -> None:
        home.secret.write_text(encode_secret_file(other))
        home.secret.chmod(0o400)

    monkeypatch.setattr(home_module.os, "fsync", sync)
    with pytest.raises(ApiError, match="An identity already exists"):
        write_secret(home, IDENTITY)
    assert load_identity(home) == other
    assert [path.name for path in home.directory.iterdir()] == ["secret"]


@pytest.mark.unix("replaces the fsync of folders")
def test_secret_is_flushed_before_it_has_its_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    home = make_home(tmp_path)
    seen = []

    def sync(descriptor: int) -> None:
        seen.append((stat.S_ISDIR(os.fstat(descriptor).st_mode), home.secret.exists()))

    monkeypatch.setattr(home_module.os, "fsync", sync)
    write_secret(home, IDENTITY)
    assert seen == [(False, False), (True, True)]


@pytest.mark.parametrize("mode", [0o440, 0o604, 0o644, 0o620])
@pytest.mark.unix("Wine's icacls does nothing")
def test_loose_secret_is_refused_with_the_command_that_fixes_it(mode: int, tmp_path: Path) -> None:
    home = make_home(tmp_path / "it's")
    write_secret(home, IDENTITY)
    expose(home.secret, mode)
    with pytest.raises(ApiError, match="can be read by other users") as refused:
        load_identity(home)
    assert refused.value.slug == "refused"
    assert os.system(refused.value.hint.removeprefix("Run: ")) == 0
    assert load_identity(home) == IDENTITY


def _old(_text: str) -> str:
    return base64.b64encode(IDENTITY.secret).decode() + ".ed25519\n"


def _other_public(text: str) -> str:
    other = base64.b64encode(generate_identity(b"\1" * 32).public).decode()
    return text.replace(base64.b64encode(IDENTITY.public).decode() + '.ed25519",', f'{other}",')


@pytest.mark.parametrize(
    ("spoil", "words"),
    [
        (lambda _: "", "one JSON object"),
        (lambda text: text[: len(text) // 2], "one JSON object"),
        (lambda text: text.replace('ed25519"', 'curve25519"', 1), "another curve"),
        (_old, "only the private key"),
        (_other_public, "does not belong"),
        (
            lambda text: text.replace(f'"id": "{IDENTITY.id}"', '"id": "@AAAA"'),
            "id does not match",
        ),
    ],
    ids=["empty", "cut", "curve", "private only", "public", "id"],
)
def test_damaged_secret_is_refused(spoil: Callable[[str], str], words: str, tmp_path: Path) -> None:
    home = make_home(tmp_path)
    home.secret.write_text(spoil(encode_secret_file(IDENTITY)))
    home.secret.chmod(0o400)
    with pytest.raises(ApiError, match=words) as refused:
        load_identity(home)
    assert refused.value.slug == "wrong-key"
    assert refused.value.hint
    private = base64.b64encode(IDENTITY.secret).decode()
    assert private not in refused.value.words


def test_secret_that_is_no_text_is_refused(tmp_path: Path) -> None:
    home = make_home(tmp_path)
    home.secret.write_bytes(b"\xff\xfe\x00")
    home.secret.chmod(0o400)
    with pytest.raises(ApiError, match="neither UTF-8 nor UTF-16") as refused:
        load_identity(home)
    assert refused.value.slug == "wrong-key"


def test_secret_of_another_program_is_read(tmp_path: Path) -> None:
    home = make_home(tmp_path)
    members = {
        "curve": "ed25519",
        "public": base64.b64encode(IDENTITY.public).decode() + ".ed25519",
        "private": base64.b64encode(IDENTITY.secret).decode() + ".ed25519",
        "id": IDENTITY.id,
    }
    home.secret.write_text(f"# this is your SECRET name.\n{json.dumps(members, indent=2)}\n# end")
    home.secret.chmod(0o600)
    assert load_identity(home) == IDENTITY


def test_default_network_is_the_main_one() -> None:
    assert network_key_default().hex().startswith("d4a1cb88a66f02f8")
    assert len(network_key_default()) == 32
