"""The typed requests of the social app: wrong types, loose forms and ``recps``."""

import json
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.activity.api import ListActivity
from lichen.apps.articles.api import ListArticles
from lichen.apps.bookmarks.api import ListBookmarks, SetBookmark
from lichen.apps.moderation.api import PreviewList
from lichen.apps.social.api import History, Home, ListChannels, ListPeople, NamesOf, Search, Thread
from lichen.cli.output import json_line
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.sdk import Request, StreamRequest

FEED = feed_id_from_bytes(bytes(32))
KEY = msg_id_from_bytes(bytes(32))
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
    async def scene(site: Any) -> None:
        for method, members, reason in REFUSED:
            with pytest.raises(ApiError, match=reason):
                await site.call(method, members)
        assert site.own_messages() == []

    visit(scene)


def test_loose_forms_are_accepted(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("social.follow", FEED)
        await site.call("social.post", {"text": 7, "dryRun": 0, "root": None, "people": None})
        await site.call("social.setProfile", {"name": "a", "description": "b"})
        await site.call("social.setProfile", {"name": None})
        follow, post, _, removal = site.own_messages()
        assert (follow["contact"], post) == (FEED, {"type": "post", "text": "7"})
        assert removal == {"type": "about", "about": site.own, "name": {"remove": True}}

    visit(scene)


def test_a_lone_surrogate_in_a_post_reaches_the_caller_and_the_json_output(
    visit: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        text = "heron \ud83d"
        anna.write(type="post", text=text)
        await site.call("social.follow", anna.id)
        await site.receive(anna)
        home, search = await Home().call(site), await Search("heron").call(site)
        assert json.loads(json_line(home))["threads"][0]["root"]["value"]["content"]["text"] == text
        assert (
            json.loads(json_line(search))["found"][0]["message"]["value"]["content"]["text"] == text
        )

    visit(scene)


@pytest.mark.parametrize("odd", [1e300, -(2.0**70), 1.5, True, None, "\ud83d", {"\udc00": [[]]}])
def test_odd_values_of_a_stranger_fit_the_results(odd: Any, visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        members = "title summary contentWarning channel blog thumbnail name root mentions reason"
        strange = dict.fromkeys(members.split(), odd)
        post = anna.write(type="post", text="heron", **strange)
        anna.write(type="post", text=odd, root=post, mentions=[{"link": site.own, "name": odd}])
        anna.write(type="blog", **strange)
        anna.write(type="about", about=site.own, name=odd)
        anna.write(type="about", about=anna.id, name=odd, image=odd)
        anna.write(type="contact", contact=FEED, blocking=True, reason=odd)
        await site.call("social.follow", anna.id)
        await site.receive(anna)
        await SetBookmark(post).call(site)
        calls: list[Request[Any]] = [Home(), Search("heron"), ListPeople(), NamesOf(anna.id)]
        calls += [ListChannels(), ListActivity()]
        streams: list[StreamRequest[Any]] = [Thread(post), History(post), ListArticles()]
        streams += [ListBookmarks(), PreviewList(anna.id)]
        client = OfflineClient(site.service)
        results = [await request.call(client) for request in calls]
        for stream in streams:
            items = [item async for item in stream.stream(client)]
            assert items, stream
            results += items
        assert all(json.loads(json_line(response)) for response in results)

    visit(scene)
