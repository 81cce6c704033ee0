"""The typed requests of the activity app: wrong types, loose forms and ``recps``."""

from typing import Any

import pytest

from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError

FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
REFUSED = [
    ("activity.list", {"unread": "no"}, "`unread`"),
    ("activity.list", {"kind": {}}, "`kind`"),
    ("activity.setThread", {"id": KEY, "state": []}, "`state`"),
    ("activity.hook", {"command": ["true"], "recps": [FEED]}, "recps"),
]


def test_wrong_calls_name_the_member_and_publish_nothing(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for method, members, reason in REFUSED:
            with pytest.raises(ApiError, match=reason):
                await site.call(method, members)
        assert site.own_messages() == []

    visit(scene)


def test_loose_forms_are_accepted(visit: Any) -> None:
    async def scene(site: Any) -> None:
        page = await site.call("activity.list", {"kind": None, "unread": 1, "limit": None})
        assert page["items"] == []
        muted = await site.call("activity.setThread", {"id": KEY, "state": "muted", "until": 0})
        assert muted == {"thread": KEY, "state": "muted", "changed": True}

    visit(scene)
