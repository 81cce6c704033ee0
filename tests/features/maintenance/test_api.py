"""The JSON of the requests and results of maintenance."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest

from lichen.features.maintenance import api
from lichen.node.errors import ApiError
from lichen.node.values import to_json
from lichen.store.maintenance.report import Progress

COUNTS = dict.fromkeys(("messages", "feeds", "signatures", "forks", "blobs", "omitted"), 0)
CHECKED = {"done": True, "report": {"depth": "chain", "damages": [], **COUNTS}, "healed": None}
VIEW = {"name": "contacts", "folded": 1, "total": 2, "rate": 0.0, "left_s": None, "title": "x"}


def parsed(request: Any, records: list[Any]) -> list[Any]:
    """Return the results of a request whose peer streams these records."""

    class Peer:
        async def source(self, _name: str, *_args: Any) -> AsyncIterator[Any]:
            for record in records:
                yield record

    async def collect() -> list[Any]:
        return [record async for record in request.stream(Peer())]

    return asyncio.run(collect())


def test_the_records_of_a_check_are_told_apart_and_keep_their_json() -> None:
    records = [{"stage": "messages", "count": 1, "total": 2}, {"stage": "aside"}, CHECKED]
    results = parsed(api.Fsck(), records)
    assert [type(record) for record in results] == [Progress, api.SteppingAside, api.Checked]
    assert to_json(results) == records


def test_only_the_last_record_of_a_rebuild_has_done() -> None:
    records = [{"views": [VIEW]}, {"views": [VIEW], "done": True}]
    assert to_json(parsed(api.Rebuild(), records)) == records


@pytest.mark.parametrize("record", [None, {}, {"done": True}])
def test_an_unreadable_record_is_an_error(record: Any) -> None:
    with pytest.raises(ApiError, match="cannot be read"):
        parsed(api.Fsck(), [record])


def test_the_feed_limit_is_sent_bare_even_if_it_is_zero() -> None:
    assert api.LimitFeeds(0).to_args() == [0]
    assert api.LimitFeeds().to_args() == []
    assert api.LimitFeeds.parse([None]) == api.LimitFeeds()


@pytest.mark.parametrize("limit", [False, "0", 0.5, {"limit": 0}])
def test_only_a_whole_number_is_a_feed_limit(limit: Any) -> None:
    with pytest.raises(ApiError) as caught:
        api.LimitFeeds.parse([limit])
    assert caught.value.slug == "usage"


def test_the_path_of_a_backup_need_not_be_utf_8() -> None:
    request = api.BackUp("/media/caf\udce9")
    assert api.BackUp.parse(request.to_args()) == request
