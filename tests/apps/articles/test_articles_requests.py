"""The typed requests of the articles app: wrong types, loose forms and ``recps``."""

from typing import Any

import pytest

from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError

FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
REFUSED = [
    ("articles.publish", {"title": ["a"], "text": "b"}, "`title`"),
    ("articles.publish", {"title": "a", "text": "b", "dryRun": "no"}, "`dryRun`"),
    ("articles.get", {"id": [KEY]}, "`id`"),
    ("articles.publish", {"title": "a", "text": "b", "recps": [FEED]}, "no recipients"),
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
        members = {"title": 1984, "text": "b", "summary": None, "dryRun": 1}
        result = await site.call("articles.publish", members)
        assert list(result) == ["content", "people", "unknown"]
        assert (result["content"]["title"], result["content"]["summary"]) == ("1984", "b")

    visit(scene)
