"""The typed requests of the ``mirror.*`` methods."""

from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.mirror import api
from lichen.node.errors import ApiError

REFUSED = [
    ("mirror.add", {"ids": "@x"}, "`ids`"),
    ("mirror.add", {"ids": [], "list": "no"}, "`list`"),
    ("mirror.add", {"ids": ["@x"]}, "not a person's id"),
    ("mirror.quota", {"perFeed": "1"}, "`perFeed`"),
    ("mirror.quota", {"feeds": True}, "`feeds`"),
    ("mirror.quota", {"feeds": 5_001}, "whole number"),
    ("mirror.publish", {"daily": "no"}, "`daily`"),
    ("mirror.publish", {"recps": ["@x"]}, "recps"),
]


def test_a_wrong_member_is_named_and_nothing_is_published(visit: Any) -> None:
    async def scene(site: Any) -> None:
        before = site.own_messages()
        for method, members, reason in REFUSED:
            with pytest.raises(ApiError, match=reason) as caught:
                await site.call(method, members)
            assert caught.value.slug == "usage", (method, members)
        assert site.own_messages() == before

    visit(scene)


def test_loose_forms_are_accepted(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        anna = writer(1).id
        assert await site.call("mirror.add", {"ids": [anna], "list": 1}) == {"changed": True}
        await site.call("mirror.quota", {"total": None, "feeds": 0})
        status = await api.SetQuota().call(client)
        assert (status.lists, status.quota.feeds, status.quota.total) == ((anna,), 0, 2 * 10**9)
        assert not (await site.call("mirror.publish", {"daily": True, "dryRun": 1}))["daily"]

    visit(scene)


def test_the_own_id_among_others_is_left_out(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1).id
        await site.call("mirror.add", {"ids": [site.own, anna]})
        assert [entry.id async for entry in api.List().stream(OfflineClient(site.service))] == [
            anna
        ]

    visit(scene)
