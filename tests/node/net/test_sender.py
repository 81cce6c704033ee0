"""What it costs to send one new message to many peers."""

import asyncio
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import orjson
import pytest

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "js"))

from callers import Caller

from lichen.node.net import sender
from lichen.node.net.runs import Run, read_run
from lichen.store.store import Store
from lichen.wire.events import SendItems


def test_a_new_message_is_read_once_for_each_form_that_peers_ask_for(
    open_peer: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    reads: list[Run] = []

    def read_and_record(store: Store, run: Run) -> SendItems:
        reads.append(run)
        return read_run(store, run)

    monkeypatch.setattr(sender, "read_run", read_and_record)

    async def run() -> None:
        async with open_peer() as peer:
            streams = []
            for has_keys in (False, False, False, True):
                caller = await Caller().connect(peer.listeners.addresses()[0])
                if streams:  # so that the streams have different numbers
                    await caller.ask("whoami")
                options = {"id": peer.keyring.id, "live": True, "keys": has_keys}
                streams.append((caller, caller.open("createHistoryStream", "source", options)))
                await caller.ask("whoami")
            [post] = await peer.publish([{"type": "post", "text": "Hello"}])
            *values, with_key = [await caller.take(call) for caller, call in streams]
            assert values == [post.data] * 3
            assert orjson.loads(with_key)["key"] == post.key
            assert len(reads) == 2
            for caller, _ in streams:
                caller.link.abort("done")

    asyncio.run(run())
