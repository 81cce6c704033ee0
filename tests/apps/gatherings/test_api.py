"""The typed requests of the ``gatherings.*`` methods."""

from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.gatherings import api
from lichen.node.errors import ApiError

SWAP = {"title": "Swap", "start": "2131-05-17T18:30", "zone": "UTC"}
REFUSED = [
    ("gatherings.attend", {"id": "%x", "attending": "no"}, "`attending`"),
    ("gatherings.attend", {"attending": True}, "`id`"),
    ("gatherings.create", {**SWAP, "location": ["Hall"]}, "`location`"),
    ("gatherings.create", {**SWAP, "dryRun": "false"}, "`dryRun`"),
    ("gatherings.reminders", {"dismiss": "no"}, "`dismiss`"),
    ("gatherings.attend", {"id": "%x", "recps": ["@x"]}, "recps"),
    ("gatherings.create", {**SWAP, "recps": []}, "recipients"),
    ("gatherings.edit", {"id": "%x", "recps": ["@x"]}, "recipients"),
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


def test_loose_forms_are_accepted(visit: Any) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        request = {**SWAP, "location": 42, "end": None, "dryRun": 0, "unknown": []}
        key = (await site.call("gatherings.create", request))["id"]
        for attending in (0, 1, None):
            await site.call("gatherings.attend", {"id": key, "attending": attending})
            assert (await api.Get(key).call(client)).is_attending is bool(attending)
        for limit, locations in ((-1, []), (10**6, ["42"])):
            listed = api.List(limit=limit).stream(client)
            assert [gathering.location async for gathering in listed] == locations

    visit(scene)
