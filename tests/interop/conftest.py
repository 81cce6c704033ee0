"""Real peers as processes, and Node with their packages for the tests that compare with them."""

import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from sizes import IS_FULL

TESTS = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "js"), str(TESTS / "namespaces")]

from lichen_peer import HeldPeer, LichenPeer  # noqa: E402 (found by the line above)
from peers import JsPeer, Peer  # noqa: E402
from scenes import MakePeer  # noqa: E402

import install  # noqa: E402

PRINTED_CHARACTERS_MAX = 4000
LICHENS = {"lichen": LichenPeer, "lichen-held": HeldPeer}


@pytest.fixture(autouse=True, scope="module")
def _cheap_starts_of_node() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        if not IS_FULL:
            patch.setenv("NODE_COMPILE_CACHE", str(install.TARGET / "compiled"))
        # Node would parse the machine's certificates at each start.
        patch.delenv("NODE_EXTRA_CA_CERTS", raising=False)
        yield


@pytest.fixture(scope="session")
def modern_modules() -> Path:
    """Return the folder of the modern peer's packages."""
    return install.modules("modern")


@pytest.fixture(scope="session")
def run_node() -> Callable[..., list[bytes]]:
    """Return a function that gives lines to a script of ``tests/js`` and returns its lines."""

    def run(script: str, lines: list[bytes], *arguments: str) -> list[bytes]:
        done = subprocess.run(
            [install.NODE, "--max-old-space-size=2048", install.SOURCE / script, *arguments],
            input=b"".join(line + b"\n" for line in lines),
            stdout=subprocess.PIPE,
            check=True,
            timeout=600,
        )
        answers = done.stdout.splitlines()
        assert len(answers) == len(lines)
        return answers

    return run


@pytest.fixture
def make_peer(tmp_path: Path) -> Iterator[MakePeer]:
    """Return a function that starts a peer of a kind; all of them end with the test."""
    started: list[LichenPeer | JsPeer] = []

    def make(kind: str, **settings: Any) -> Peer:
        home = tmp_path / f"{len(started)}-{kind}"
        peer: LichenPeer | JsPeer
        if kind in LICHENS:
            peer = LICHENS[kind](home, **settings)
        else:
            peer = JsPeer(kind, home, **settings)
        started.append(peer)
        return peer.start()

    try:
        yield make
    finally:
        for peer in started:
            peer.kill()
            print(f"--- {peer.kind} {peer.feed} printed:")
            print(peer.printed[-PRINTED_CHARACTERS_MAX:])
