"""Fixtures that run the command line in this process, against a fake client."""

import io
import os
import sys
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from typing import Any

import msgspec
import pytest

from lichen.cli import session
from lichen.cli.main import run
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.shared_paths import locate

STATUS = {
    "version": "0.6.0",
    "id": "@me",
    "directory": "/home/anna",
    "isRunning": False,
    "startedAt": 1_700_000_000.5,
    "addresses": [],
    "hops": 2,
    "messages": 0,
    "unaudited": 0,
    "receiving": None,
    "audit": None,
    "feeds": 0,
    "ownSequence": 0,
    "blobs": {"count": 0, "bytes": 0},
    "freeBytes": 10**10,
    "writeTrouble": None,
    "damage": None,
    "distrustedPeers": [],
    "forkedFeeds": [],
    "limitedFeeds": [],
    "isGuarded": False,
    "paused": None,
    "publishing": {
        "state": "allowed",
        "words": "",
        "remedy": "",
        "phrases": {"words": None, "remedy": None},
    },
    "proxy": None,
    "lan": {"mode": "off", "is_chosen": False, "is_open": False, "problems": []},
    "views": [],
    "folding": None,
    "network": {
        "peers": [],
        "staged": [],
        "addresses": [],
        "hops_max": 2,
        "feeds_wanted": 1,
        "feeds_behind": 0,
        "messages_behind": 0,
        "feeds_forked": 0,
        "is_guarded": False,
        "asked_peers": [],
        "close_reasons": {},
        "distrusted": [],
        "blobs_wanted": 0,
        "blobs_fetching": 0,
        "blob_faults": 0,
    },
}
"""The result of ``status`` without the members that features add."""
NO_CONSEQUENCES = {
    "isBlocked": False,
    "cutsOffLater": False,
    **{name: [] for name in ("shared", "stewarded", "handedOver", "cutOff", "lost", "stranded")},
}


class Ended(msgspec.Struct):
    """The exit code and output of a command."""

    code: int
    out: str
    err: str

    @property
    def lines(self) -> list[Any]:
        return [msgspec.json.decode(line) for line in self.out.encode().splitlines()]

    @property
    def fault(self) -> Any:
        return msgspec.json.decode(self.err.splitlines()[-1])


class FakeClient:
    """Answers from a table: a value, an error to raise, or a function of the arguments."""

    def __init__(self) -> None:
        self.is_live = True
        self.answers: dict[str, Any] = {
            "social.names": {},
            "social.byName": [],
            "social.locate": {},
            "social.followsByName": [],
            "moderation.previewBlock": NO_CONSEQUENCES,
            "lichen.resolve": [],
            "lichen.folding": None,
            "lichen.locatePath": lambda request: msgspec.to_builtins(locate(request["path"])),
            "lichen.health": {"status": "ok"},
            "status": dict(STATUS),
        }
        self.calls: list[tuple[str, tuple[JsonValue, ...]]] = []

    def _answer(self, name: str, args: tuple[JsonValue, ...]) -> Any:
        self.calls.append((name, args))
        answer = self.answers[name]
        if callable(answer):
            answer = answer(*args)
        if isinstance(answer, ApiError):
            raise answer
        return answer

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        answer: JsonValue = self._answer(name, args)
        return answer

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        for item in self._answer(name, args):
            if isinstance(item, BaseException):
                raise item
            yield item

    def asked(self, name: str) -> list[tuple[JsonValue, ...]]:
        return [args for called, args in self.calls if called == name]


@pytest.fixture
def client(monkeypatch: pytest.MonkeyPatch) -> FakeClient:
    fake = FakeClient()

    @asynccontextmanager
    async def connect(home: object, settings: object) -> AsyncIterator[FakeClient]:
        yield fake

    monkeypatch.setattr(session, "connect", connect)
    return fake


@pytest.fixture
def lichen(
    monkeypatch: pytest.MonkeyPatch, capfdbinary: pytest.CaptureFixture[bytes]
) -> Iterator[Callable[..., Ended]]:
    for name in [name for name in os.environ if name.startswith("LICHEN_")]:
        monkeypatch.delenv(name)
    umask = os.umask(0o077)

    def lichen(*arguments: str, stdin: bytes = b"") -> Ended:
        monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(stdin)))
        capfdbinary.readouterr()
        code = run(arguments)
        sys.stdout.flush()
        captured = capfdbinary.readouterr()
        return Ended(code, captured.out.decode(), captured.err.decode())

    yield lichen
    os.umask(umask)
