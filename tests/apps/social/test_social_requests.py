"""The typed requests of the social app: wrong types, loose forms and ``recps``."""

from typing import Any

import pytest

from lichen.apps.social.api import Home, Search, lossless_json
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError

FEED, KEY = feed_id_from_bytes(bytes(32)), msg_id_from_bytes(bytes(32))
REFUSED = [
    ("social.post", {"text": ["a"]}, "`text`"),
    ("social.post", {"text": "a", "dryRun": "no"}, "`dryRun`"),
    ("social.subscribe", {"channel": "a", "subscribed": "no"}, "`subscribed`"),
    ("social.vote", {"id": KEY, "value": None}, "value of a vote"),
    ("social.setProfile", {"id": None, "name": "a"}, "not the id"),
    ("social.setPrivateName", {"id": FEED}, "`name`"),
    ("social.search", {}, "`query`"),
    ("social.search", {"query": "x", "limit": True}, "`limit`"),
    ("social.home", {"since": "2d"}, "`since`"),
    *(
        (
            f"social.{verb}",
            {"id": FEED, "text": "a", "name": "a", "channel": "a", "recps": recps},
            "recps",
        )
        for verb in ("post", "follow", "unfollow", "block", "subscribe", "setName", "setProfile")
        for recps in ([FEED], [])
    ),
]


def test_wrong_calls_name_the_member_and_publish_nothing(visit: Any) -> None:
    async def scene(house: Any) -> None:
        for method, members, named in REFUSED:
            with pytest.raises(ApiError, match=named):
                await house.call(method, members)
        assert house.own_messages() == []

    visit(scene)


def test_loose_forms_are_accepted(visit: Any) -> None:
    async def scene(house: Any) -> None:
        await house.call("social.follow", FEED)
        await house.call("social.post", {"text": 7, "dryRun": 0, "root": None, "people": None})
        await house.call("social.setProfile", {"name": "a", "description": "b"})
        await house.call("social.setProfile", {"name": None})
        follow, post, _, removal = house.own_messages()
        assert (follow["contact"], post) == (FEED, {"type": "post", "text": "7"})
        assert removal == {"type": "about", "about": house.own, "name": {"remove": True}}

    visit(scene)


def test_a_lone_surrogate_in_a_post_reaches_the_caller(visit: Any, writer: Any) -> None:
    async def scene(house: Any) -> None:
        anna, text = writer(1), "heron \ud83d"
        anna.write(type="post", text=text)
        await house.call("social.follow", anna.id)
        await house.receive(anna)
        home, found = await Home().call(house), await Search("heron").call(house)
        assert lossless_json(home)["threads"][0]["root"]["value"]["content"]["text"] == text
        assert lossless_json(found)["found"][0]["message"]["value"]["content"]["text"] == text

    visit(scene)
