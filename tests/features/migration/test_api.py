"""The JSON of the reports of an import."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from lichen.features.migration import api
from lichen.node.values import to_json

COUNTS = ("read", "accepted", "duplicates", "forks", "refused", "unaudited", "cut")
OF_FILE = {
    **dict.fromkeys(COUNTS, 1),
    "rejected": [{"reason": "gap", "author": "@a", "sequence": 0, "line": 2}],
    "done": True,
    "paused": None,
}
OF_FOLDER = {
    **OF_FILE,
    **dict.fromkeys(("percent", "skipped", "blobs", "damagedBlobs", "addresses"), 0),
    "rejected": [{"reason": "not JSON", "byte": 0}],
    "step": "blobs",
    "unreadable": [{"file": "caf\udce9/log.offset", "from": 0, "to": 9}],
    "notes": [{"words": "A note.", "phrase": None}],
}


@pytest.mark.parametrize("record", [OF_FILE, OF_FOLDER])
def test_a_report_neither_gains_nor_loses_members(record: Any) -> None:
    class Peer:
        async def source(self, _name: str, *_args: Any) -> AsyncIterator[Any]:
            yield record

    async def collect() -> list[Any]:
        return [record async for record in api.ImportFile("/log").stream(Peer())]

    assert to_json(asyncio.run(collect())) == [record]
