"""The typed requests of the moderation app: wrong types, loose forms and ``recps``."""

from typing import Any

import pytest

from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError

FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
REFUSED = [
    ("moderation.block", {"id": FEED, "private": "no"}, "`private`"),
    ("moderation.setThreshold", {"on": "no"}, "`on`"),
    ("moderation.mute", {"id": KEY, "reason": ["a"]}, "`reason`"),
    *(
        (f"moderation.{verb}", {"id": FEED, "recps": [FEED]}, "recps")
        for verb in ("block", "unblock", "remove")
    ),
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
        muted = await site.call("moderation.mute", {"id": None, "word": 404, "until": None})
        assert muted == {"changed": True}
        await site.call("moderation.setThreshold", {"on": 0})
        settings = await site.call("moderation.settings")
        assert settings["words"] == [{"word": "404", "reason": "", "until": None}]
        assert settings["threshold"] is None

    visit(scene)
