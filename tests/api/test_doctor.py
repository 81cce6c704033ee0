"""The findings and remedies of ``lichen doctor``."""

import asyncio
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from access import expose

from lichen.api import doctor as doctor_module
from lichen.feed.identity import generate_identity
from lichen.store.errors import DISK_FULL
from lichen.store.maintenance.trouble import Trouble

OpenPeer = Callable[..., Any]
OpenCalls = Callable[..., Any]
MakeAuthor = Callable[[int], Any]
POST = {"type": "post", "text": "hello"}


async def fold_all(store: Any) -> None:
    """Wait for every view that the doctor reports, the private ones too."""
    await asyncio.wrap_future(store.wait_folded(*(view.name for view in store.views.progress())))


async def examine(calls: Any) -> dict[str, Any]:
    findings = await calls.call("lichen.doctor")
    for finding in findings:
        assert finding["words"]
        assert bool(finding["remedy"]) == (finding["verdict"] != "ok"), finding
    return {finding["check"]: finding for finding in findings}


def test_doctor_of_a_healthy_peer(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            await peer.publish([POST])
            await fold_all(peer.store)
            findings = await examine(calls)
            bad = {name for name, finding in findings.items() if finding["verdict"] != "ok"}
            assert bad <= {"network", "disk"}
            assert "Messages 1, people 1" in findings["log"]["words"]
            secret = peer.home.secret.read_text()
            assert not any(finding["words"] in secret for finding in findings.values())

    asyncio.run(run())


def test_doctor_names_a_remedy_for_each_error(
    open_peer: OpenPeer, open_calls: OpenCalls, author: MakeAuthor, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer(identity=generate_identity(b"\1" * 32)) as peer, open_calls() as calls:
            expose(peer.home.secret)
            alice = author(2)
            messages = alice.write(2)
            messages += alice.on_another_machine(1).write(1, {"type": "post", "text": "other"})
            await asyncio.wrap_future(peer.store.ingest(messages))
            free = doctor_module.shutil.disk_usage(peer.home.directory)._replace(free=1 << 20)
            monkeypatch.setattr(doctor_module.shutil, "disk_usage", lambda _path: free)
            monkeypatch.setattr(
                doctor_module.time, "gmtime", lambda: time.struct_time([1970] + [1] * 8)
            )
            findings = await examine(calls)
            assert findings["secret"]["verdict"] == "fail"
            assert findings["secret"]["remedy"].startswith(("chmod 600 ", "icacls "))
            for check in ("clock", "disk", "log", "publishing", "network"):
                assert findings[check]["verdict"] == "warn", check
            assert alice.id in findings["log"]["words"]

    asyncio.run(run())


def damage(path: Path) -> None:
    with path.open("r+b") as file:
        file.seek(path.stat().st_size // 2)
        file.write(b"\xa5" * 20_000)


def test_doctor_finds_a_damaged_log(open_peer: OpenPeer, open_calls: OpenCalls) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            await peer.publish([{"type": "post", "text": "x" * 4000}] * 300)
            await fold_all(peer.store)
            path = peer.home.directory / "log.db"
        damage(path)
        async with open_peer() as peer, open_calls() as calls:
            findings = await examine(calls)
            assert findings["log"]["verdict"] == "fail"

    asyncio.run(run())


def test_doctor_promises_no_publishing_on_a_full_disk(
    open_peer: OpenPeer, open_calls: OpenCalls, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        async with open_peer() as peer, open_calls() as calls:
            with monkeypatch.context() as patch:
                patch.setattr(type(peer.store), "trouble", Trouble(DISK_FULL, 0))
                findings = await examine(calls)
            assert (findings["disk"]["verdict"], "publishing" in findings) == ("fail", False)

    asyncio.run(run())
