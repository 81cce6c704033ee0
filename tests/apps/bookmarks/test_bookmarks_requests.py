"""The typed requests of the bookmarks app: wrong types, loose forms and ``recps``."""

from typing import Any

import pytest

from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError

FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
REFUSED = [
    ("bookmarks.set", {"id": KEY, "remove": "no"}, "`remove`"),
    ("tags.set", {"id": KEY, "tag": ["a"]}, "`tag`"),
    ("tags.set", {"id": KEY, "tag": "a", "recps": [FEED]}, "recps"),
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
        added = await site.call("bookmarks.set", {"id": KEY, "remove": None})
        assert added == {"id": KEY, "isBookmarked": True, "already": False}
        removed = await site.call("tags.set", {"id": KEY, "tag": 2026, "remove": 1})
        assert removed == {"already": True}

    visit(scene)
