"""``identity import`` with words and backups, and ``identity status``."""

import shutil
from contextlib import ExitStack
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from running_peers import Process

from lichen.cli.exits import Exit
from lichen.features.recovery import progress
from lichen.features.recovery.api.comeback import Unheard
from lichen.features.recovery.words import words_of
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.program.commands.allow_publishing import OVERRIDE_WORDS
from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock
from lichen.store.maintenance.encrypted import EncryptedBackup, EncryptedRestore
from lichen.system import processes
from lichen.system.processes import is_alive

pytestmark = pytest.mark.slow


ME = generate_identity(b"m" * 32)
WALLET = generate_identity(b"w" * 32)
WORDS = " ".join(words_of(ME)).encode()


@pytest.fixture
def at_home(lichen: Any, tmp_path: Path) -> Any:
    """Return a function that runs a command in the folder ``home``."""
    return lambda *arguments, **more: lichen(
        "--home", str(tmp_path / "home"), *map(str, arguments), **more
    )


@pytest.fixture
def stick(at_home: Any, tmp_path: Path) -> Path:
    """Return a folder with an encrypted backup of one post, whose data folder is gone."""
    folder = tmp_path / "stick"
    folder.mkdir()
    at_home("identity", "import", "--yes", stdin=WORDS)
    at_home("allow-publishing", OVERRIDE_WORDS)
    at_home("post", "Before the loss")
    list(EncryptedBackup(tmp_path / "home", folder, ME, program="", now_ms=1.7e12).run())
    shutil.rmtree(tmp_path / "home")
    return folder


def test_a_path_is_read_like_the_option_for_words(at_home: Any, tmp_path: Path) -> None:
    first = words_of(ME)[0]
    file = tmp_path / "words"
    file.write_bytes(WORDS.replace(first.encode(), f"{first}x".encode(), 1))
    assert f"perhaps {first}" in at_home("identity", "import", file).err
    refused = at_home("identity", "import", WORDS.decode())
    assert (refused.code, WORDS.decode() in refused.err) == (Exit.USAGE, False)


def test_words_need_a_yes_and_can_be_given_up(at_home: Any, tmp_path: Path) -> None:
    file = tmp_path / "words"
    secret = tmp_path / "secret"
    file.write_text("\n".join(f"{n}. {word}" for n, word in enumerate(words_of(WALLET), 1)))
    refused = at_home("identity", "import", file)
    assert refused.code == Exit.REFUSED
    assert all(text in refused.err for text in (WALLET.id, "wallet", "Manyverse", "--yes"))
    assert not (tmp_path / "home").exists()
    for _again in range(2):
        (answer,) = at_home("identity", "import", file, "--yes", "--json").lines
        assert (answer["id"], answer["isGuarded"]) == (WALLET.id, True)
    assert "None of your own has come back yet" in at_home("sync", "--timeout", "0.1").out
    secret.write_text(encode_secret_file(ME))
    assert at_home("identity", "import", secret).code == Exit.REFUSED
    assert at_home("identity", "import", secret, "--yes").out.strip() == ME.id
    assert "lichen join" in at_home("identity", "status").err


def test_a_backup_fills_an_empty_folder_even_after_an_interruption(
    at_home: Any, stick: Path, tmp_path: Path
) -> None:
    wrong = at_home("identity", "import", stick, "--yes", stdin=" ".join(words_of(WALLET)).encode())
    assert (wrong.code, (tmp_path / "home").exists()) == (Exit.WRONG_KEY, False)
    steps = EncryptedRestore(stick, tmp_path / "home", ME).run()
    next(step for step in steps if step.stage == "decrypt")
    steps.close()
    for _again in range(2):
        assert at_home("identity", "import", stick, "--yes", stdin=WORDS).code == Exit.DONE
    assert "Before the loss" in at_home("identity", "status").out


def test_a_running_peer_restarts_with_the_backup(at_home: Any, stick: Path, tmp_path: Path) -> None:
    peer = Process(tmp_path / "home", "--no-web")
    try:
        peer.wait_started()
        ended = at_home("identity", "import", stick, "--yes", stdin=WORDS)
        assert (ended.code, ended.out.strip()) == (Exit.DONE, ME.id)
        (status,) = at_home("status", "--json").lines
        assert (status["isRunning"], status["isGuarded"], status["ownSequence"]) == (True, True, 1)
    finally:
        peer.end()
    assert encode_secret_file(ME).split('"private": "')[1][:40] not in peer.err.read_text()


@pytest.mark.parametrize("is_killed", [False, True])
def test_an_import_waits_for_a_closed_peer_until_it_reopens_or_dies(
    at_home: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, is_killed: bool
) -> None:
    home = tmp_path / "home"
    peer = Process(home, "--no-web")
    with ExitStack() as cleanup, ExitStack() as pause:
        cleanup.callback(peer.end)
        peer.wait_started()
        # With this lock held, the peer closes the folder and does not reopen it.
        pause.enter_context(DirectoryLock(home, REPAIR_LOCK_FILE))

        def end_pause_once_closed(pid: int) -> bool:
            if is_killed:
                peer.end()
            pause.close()
            return is_alive(pid)

        monkeypatch.setattr(processes, "is_alive", end_pause_once_closed)
        ended = at_home("identity", "import", "--yes", stdin=WORDS)
        assert (ended.code, "lichen start" in ended.err) == (Exit.DONE, is_killed)
        (status,) = at_home("status", "--json").lines
        assert (status["id"], status["isRunning"]) == (ME.id, not is_killed)


def test_the_status_names_the_computers_that_have_not_answered(
    at_home: Any, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    unheard = Unheard({WALLET.id: "Dee"}, is_alone=False, has_duties=False)
    monkeypatch.setattr(progress, "read_unheard", AsyncMock(return_value=unheard))
    at_home("restore", stick, stdin=WORDS)
    assert "Dee (" in at_home("identity", "status").err
