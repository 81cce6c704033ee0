"""``devices`` against a running peer, with a phone that speaks real TLS."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from commanding import run_command
from ports import reserve_port
from reader_terminals import read_until

from lichen.cli.exits import Exit

pytestmark = pytest.mark.slow


ON_LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--web-port", "0", "--no-lan", "--no-pubs")


@contextmanager
def started(
    home: Path, *arguments: str, terminal: int | None = None
) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-m", "lichen", *arguments, "--home", str(home)]
    with subprocess.Popen(
        command, stdin=terminal, stdout=subprocess.PIPE, stderr=terminal, encoding="utf-8"
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def read_terminal(terminal: int, marker: str) -> str:
    text = b""
    while marker.encode() not in text:
        text += os.read(terminal, 4096)
    return text.decode()


def enter(phone: httpx.Client, origin: str, code: str, name: str) -> str:
    sent = phone.post(
        f"{origin}/pair", data={"code": code, "name": name}, headers={"origin": origin}
    )
    return re.findall(r'id="number"[^>]*>(\d+)<', sent.text)[0]


@pytest.mark.unix("needs a pseudo-terminal")
def test_a_terminal_asks_before_it_pairs(tmp_path: Path) -> None:
    home = tmp_path / "home"
    (keyboard, terminal) = os.openpty()
    phone = httpx.Client(verify=False, follow_redirects=True)
    with phone, started(home, "start", *ON_LOOPBACK) as peer:
        read_until(peer, "Web app")
        with started(home, "devices", "pair", terminal=terminal) as pairing:
            assert pairing.stdout is not None
            warning = read_terminal(keyboard, "Waiting for the device")
            screen = read_until(pairing, "Code")
            assert "▀" in screen
            assert "will warn" in warning
            origin = re.findall(r"Address +(\S+)", screen)[0]
            code = screen.split()[-1]
            number = enter(phone, origin, code, "Pocket\x1b[2J")
            prompt = read_terminal(keyboard, "[y/N]")
            assert number in prompt
            assert "\x1b[2J" not in prompt
            os.write(keyboard, b"y\n")
            assert pairing.wait() == 0
        assert phone.get(f"{origin}/people").status_code == 200
        with started(home, "devices", "site", "--name", "ana", terminal=terminal):
            assert "agree to its terms" in read_terminal(keyboard, "[y/N]")
            os.write(keyboard, b"y\n")
            read_terminal(keyboard, "no room that lends names")
    os.close(keyboard)
    os.close(terminal)
    assert json.loads(run_command(home, "devices", "list", "--json").stdout)["name"] == "Pocket[2J"


def test_pair_restart_revoke_and_restore(tmp_path: Path) -> None:
    home = tmp_path / "home"
    phone = httpx.Client(verify=False, follow_redirects=True)
    assert run_command(home, "devices", "pair").returncode == Exit.UNREACHABLE
    with phone, started(home, "start", *ON_LOOPBACK) as peer:
        read_until(peer, "Web app")
        for name in ("Pocket", "Tablet"):
            phone.cookies.clear()
            status = json.loads(run_command(home, "devices", "pair", "--json").stdout)
            origin = status["origins"][0]
            number = enter(phone, origin, status["pairing"]["code"], name)
            assert run_command(home, "devices", "confirm", "x").returncode == Exit.NOT_FOUND
            assert run_command(home, "devices", "confirm", number).stdout == f"Paired: {name}\n"
            assert phone.get(f"{origin}/people").status_code == 200
        refused = run_command(home, "devices", "address", "--url", "http://anna.example.org")
        assert refused.returncode == Exit.USAGE
        assert origin in run_command(home, "devices", "address").stdout
        assert "--agree-to-terms" in run_command(home, "devices", "site", "--name", "a").stderr
        with reserve_port() as port:
            options = f"--domain Ana.test --behind-proxy --listen-port {port}".split()
            assert "https://ana.test\n" in run_command(home, "devices", "site", *options).stdout
            assert "no public name" in run_command(home, "devices", "site", "--off").stderr
        assert (
            run_command(home, "backup", "--with-secret", str(tmp_path / "backup")).returncode == 0
        )

    # The peer was killed.
    assert run_command(home, "devices", "remove", "tablet").returncode == 0
    assert json.loads(run_command(home, "devices", "list", "--json").stdout)["name"] == "Pocket"
    restored = tmp_path / "restored"
    assert run_command(restored, "restore", str(tmp_path / "backup")).returncode == 0
    assert "No devices" in run_command(restored, "devices", "list").stderr
