"""The reports of an older peer are read, and printed without added members."""

from typing import Any

import msgspec
import pytest

from lichen.features.offline import api
from lichen.node.values import to_json

SYNC = {
    "outcome": "unreachable",
    "sequence": 1,
    "replicas": 0,
    "replicasWanted": 1,
    "lacking": [],
    "received": 0,
    "behind": 0,
    "isCaughtUp": False,
    "isTimedOut": False,
    "peers": [],
    "done": True,
}
READ = {
    "file": "news.bundle",
    "maker": "@ana",
    "recipient": "@ben",
    "accepted": 1,
    "duplicates": 0,
    "unwanted": 0,
    "gaps": 0,
    "refused": 0,
    "forks": 0,
    "rejected": [],
    "blobs": 0,
    "blobsRefused": 0,
    "isBroken": False,
    "done": True,
}


@pytest.mark.parametrize(("kind", "oldest"), [(api.SyncReport, SYNC), (api.ReadReport, READ)])
def test_absent_and_null_members_stay_as_they_came(kind: type, oldest: dict[str, Any]) -> None:
    for answer in (oldest, oldest | {"paused": None}):
        assert to_json(msgspec.convert(answer, kind)) == answer
