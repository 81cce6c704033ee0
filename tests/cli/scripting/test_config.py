"""Settings and their origins, paths, ``--quiet`` and the redacted report."""

from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from access import expose, has_mode

from lichen.cli import settings
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.program.commands.peer.detached import save_given
from lichen.program.commands.peer.status import redact

Lichen = Callable[..., Any]
KEY = "MTIzNDU2Nzg5MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTI="


def write(home: Path, data: bytes) -> Path:
    home.mkdir(parents=True, exist_ok=True)
    (home / "config.toml").write_bytes(data)
    return home / "config.toml"


def told(lichen: Lichen, name: str, *flags: str) -> tuple[object, str]:
    (row,) = lichen(*flags, "config", "get", name, "--json").lines
    return row["value"], row["origin"]


def test_each_origin_takes_precedence_over_the_one_before(
    lichen: Lichen, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert told(lichen, "hops") == (2, "default")
    assert not home.exists()
    lichen("hops", "1")
    assert told(lichen, "hops") == (1, "saved")
    file = write(home, b"hops = 0")
    assert told(lichen, "hops") == (0, "file")
    assert lichen("hops").out == "0\n"
    lichen("hops", "3")
    assert file.read_text("utf-8") == "hops = 3\n"
    monkeypatch.setenv("LICHEN_HOPS", "4")
    assert told(lichen, "hops") == (4, "variable")
    assert told(lichen, "hops", "--hops", "5") == (5, "flag")
    assert "LICHEN_HOPS" in lichen("config", "unset", "hops", "-q").err
    monkeypatch.delenv("LICHEN_HOPS")
    assert told(lichen, "hops") == (2, "default")


def test_an_existing_peer_saves_its_choices_and_keeps_its_network(
    lichen: Lichen, home: Path
) -> None:
    lichen("whoami")
    lichen("config", "set", "lan", "ON")
    lichen("config", "set", "pubs", "no")
    assert told(lichen, "lan") == ("on", "saved")
    assert told(lichen, "pubs") == (False, "saved")
    assert lichen("config", "set", "network-key", KEY).code == Exit.WRONG_KEY
    assert not (home / "config.toml").exists()


@pytest.mark.parametrize("command", ["lan circles", "config set lan circles"])
def test_circles_replaces_the_line_in_the_file(lichen: Lichen, home: Path, command: str) -> None:
    lichen("whoami")
    file = write(home, b'port = 8010\nlan = "off"')
    lichen(*command.split())
    assert file.read_text("utf-8") == 'port = 8010\nlan = "circles"\n'
    assert told(lichen, "lan") == ("circles", "file")


@pytest.mark.parametrize("has_identity", [False, True])
@pytest.mark.parametrize("is_for_service", [False, True])
def test_circles_holds_before_the_first_start(
    lichen: Lichen, home: Path, has_identity: bool, is_for_service: bool
) -> None:
    file = write(home, b'lan = "off"')
    if has_identity:
        lichen("whoami", "--home", str(home / "other"))
        (home / "other" / "secret").rename(home / "secret")
    if is_for_service:
        save_given(Session(Output(is_json=False), {"home": str(home), "lan": "circles"}))
    else:
        lichen("config", "set", "lan", "circles")
    assert file.read_text("utf-8") == 'lan = "circles"\n'
    assert lichen("config", "get", "lan").out == "circles\n"
    assert (home / "secret").exists() == has_identity


def test_start_gets_what_the_file_sets(
    lichen: Lichen, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    runs: list[Any] = []
    monkeypatch.setattr("lichen.daemon.run_service", lambda *args, **_: runs.append(args[1]))
    write(home, b"port = 8010\nlan = false\nmetered = true\npubs = true")
    lichen("start", "--no-pubs")
    (run,) = runs
    assert (run.port, run.lan, run.is_metered, run.uses_pubs) == (8010, "off", True, False)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_change_keeps_the_rest_of_the_file(lichen: Lichen, home: Path, encoding: str) -> None:
    file = write(home, "# Grüße\r\nWeb-Port = '#'  # why\r\n[x]\r\nport = 1".encode(encoding))
    lichen("config", "set", "web_port", "9000")
    lichen("config", "set", "port", "0")
    assert file.read_text("utf-8") == "# Grüße\nWeb-Port = 9000  # why\nport = 0\n[x]\nport = 1\n"
    assert has_mode(file, 0o600)


@pytest.mark.parametrize(
    ("data", "code", "words"),
    [
        (b"\nport = 70000", Exit.USAGE, "config.toml:2"),
        (b"port = true", Exit.USAGE, "integer"),
        (b"host = ['a']", Exit.USAGE, "expected a text"),
        (b"host = localhost", Exit.USAGE, "straight quotes"),
        (b"# \xfc", Exit.USAGE, "UTF-8"),
        (b"prot = 1", Exit.DONE, "config.toml:1: There is no setting prot. Try: port"),
    ],
)
def test_an_error_in_the_file_is_named(
    lichen: Lichen, home: Path, data: bytes, code: Exit, words: str
) -> None:
    file = write(home, data)
    ended = lichen("config", "list", "--quiet")
    assert ended.code == code
    assert words in ended.err
    assert lichen("paths", "config").out == f"{file}\n"


def test_the_usual_directory_has_one_file_however_it_is_chosen(
    lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("platformdirs.user_config_path", lambda name, _author: tmp_path / name)
    (paths,) = lichen("paths", "--json").lines
    assert paths["config"] == str(tmp_path / "lichen" / "config.toml")
    assert lichen("paths", "--json", "--home", paths["data"]).lines == [paths]


def test_the_list_hides_secrets(lichen: Lichen, home: Path) -> None:
    write(home, f"proxy = 'socks5://me:p@ss@127.0.0.1:9'\nhmac_key = '{KEY}'".encode())
    text = lichen("config", "list", "--origin").out
    assert "socks5://***@127.0.0.1:9" in text
    assert KEY not in text
    assert told(lichen, "hmac_key") == (KEY, "file")


def test_every_setting_is_documented() -> None:
    page = (Path(__file__).parents[3] / "docs" / "reference" / "settings.md").read_text("utf-8")
    assert not [setting.name for setting in settings.START if f"| `{setting.name}` |" not in page]


def test_quiet_keeps_results_and_the_reason_of_a_failure(lichen: Lichen, client: Any) -> None:
    client.answers |= {"social.search": {"found": []}}
    loud = lichen("status")
    assert loud.err
    for ended in (lichen("status", "-q"), lichen("--quiet", "status")):
        assert (ended.out, ended.err) == (loud.out, "")
    assert lichen("search", "moss", "-q").err == lichen("search", "moss").err != ""


def test_a_redacted_report_names_nobody(lichen: Lichen, home: Path) -> None:
    report = lichen("doctor", "--redact").out
    expose(home / "secret")
    report += lichen("doctor", "--redact", "--json").out
    assert "You are <id>;" in report
    assert "chmod 600 '<data>/secret'" in report or r"icacls \"<data>\\secret\"" in report
    assert "my own" not in report


@pytest.mark.parametrize(
    ("text", "left"),
    [
        (f"net:a.example:8008~shs:{KEY}, ws://[::1]:1~shs:{KEY}", "<address>, <address>"),
        ("192.0.2.7 or fe80::1%eth0 at 11:31", "<ip> or <ip> at 11:31"),
        (f"{Path('/home/a b/c')} and '/opt/d e/f' and /srv/g.", "<path> and '<path>' and <path>."),
        (r"C:\Users\Zoë Li\a.db, \\nas\Li and d:/Li.", "<path>, <path> and <path>."),
        (r"""'C:\\Users\\Zoë Li' or "E:\Zoë Li": gone""", """'<path>' or "<path>": gone"""),
    ],
)
def test_addresses_and_other_paths_are_redacted(text: str, left: str) -> None:
    assert redact(text, Path("/home/a b/data")) == left


def test_pasted_values_work_and_a_typo_is_reported_to_scripts(lichen: Lichen, home: Path) -> None:
    write(home, 'verify\xa0= "ALL "\nlan = "No"\nproxi = "off"'.encode())
    assert [told(lichen, name)[0] for name in ("verify", "lan")] == ["all", "off"]
    lichen("whoami")  # creates the identity, which is a warning too
    assert "Try: proxy" in lichen("whoami", "--json").fault["warning"]
    report = lichen("doctor", "--redact")
    assert "Try: proxy" in report.out
    assert "my own" not in report.out + report.err


def test_a_choice_that_the_file_cannot_take_gives_a_warning(
    home: Path, capfdbinary: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    write(home, b"hops = 1")
    monkeypatch.setattr(
        "lichen.system.files.replace_file", Mock(side_effect=PermissionError(13, "no"))
    )
    session = Session(Output(is_json=False), {"home": home})
    session.save_to_config("hops", 1)
    assert not capfdbinary.readouterr().err
    session.save_to_config("hops", 3)
    assert b"may undo this change of hops" in capfdbinary.readouterr().err


def test_a_backup_is_restored_beside_a_config_file(lichen: Lichen, home: Path) -> None:
    file = write(home, b"port = 8010")
    backup = str(home.parent / "backup")
    lichen("whoami")
    assert str(file) in lichen("backup", backup).err
    other = write(home.parent / "other", b"port = 8011")
    assert lichen("restore", backup, "--home", str(other.parent)).code == Exit.DONE
    assert other.read_text("utf-8") == "port = 8011"
