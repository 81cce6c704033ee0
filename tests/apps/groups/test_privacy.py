"""Private messages appear in search only on request, and never get public replies."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.groups.queries import MESSAGES_MAX
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


async def talk(site: Any, anna: Any) -> tuple[Any, Any]:
    """Return the ids of a group message from before the invitation, and of a message to Anna."""
    in_group = anna.say("The heron stands by the weir")
    anna.invite(site.own, text="heron")
    await site.receive(anna.writer)
    await site.post(f"/groups/{segment_of(anna.group.root)}/invitation", {"act": "accept"})
    sent = await site.call("private.write", {"people": [anna.id], "text": "A heron took my carp"})
    return in_group, sent["message"]["key"]


async def found(site: Any, query: str) -> set[str]:
    answer = await site.call("social.search", {"query": query})
    return {hit["message"]["key"] for hit in answer["found"]}


def test_private_posts_are_found_only_when_asked_for(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        in_group, direct = await talk(site, anna)
        public = await site.call("social.post", {"text": "A heron for everybody"})
        assert await found(site, "heron") == {public["message"]["key"]}
        for more in ("", "heron", "her* sort:best", "after:2015"):
            assert await found(site, f"is:private {more}") == {in_group, direct}
        assert await found(site, "is:private heron -weir") == {direct}
        assert await found(site, "is:private is:mine") == {direct}
        page = await site.browser.get("/search?q=is:private+heron")
        assert "A <mark>heron</mark> took my carp" in page.text
        assert page.headers["cache-control"] == "no-store"
        await site.call("social.block", {"id": anna.id})
        assert await found(site, "is:private heron") == {direct}

    visit(scene)


def test_a_link_leads_to_the_page_that_shows_the_message(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        in_group, direct = await talk(site, anna)
        replies = [anna.say("So?", root=in_group) for _ in range(MESSAGES_MAX + 1)]
        await site.receive(anna.writer)
        note = {"type": "post", "text": "Later", "recps": [anna.id, site.own]}
        *_, last = await site.service.publish([note] * MESSAGES_MAX)
        for key in (in_group, direct, last.key, replies[0], replies[-1]):
            moved = await site.browser.get(f"/thread/{segment_of(key)}")
            path, _sign, anchor = moved.headers["location"].partition("#")
            assert ("before=" in path) == (key in {in_group, direct, replies[0]})
            assert f'id="{anchor}"' in (await site.browser.get(path)).text

    visit(scene)


def test_a_private_message_gets_no_public_reply_or_reaction(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        in_group, direct = await talk(site, anna)
        before = site.service.store.log.received(site.own)
        for key, option in ((in_group, f"--group {anna.group.id}"), (direct, f"--to {anna.id}")):
            with pytest.raises(ApiError, match="reply would be public") as refused:
                await site.call("social.post", {"text": "I saw it", "root": key})
            assert refused.value.hint.endswith(option)
            with pytest.raises(ApiError, match="reaction would be public"):
                await site.call("social.vote", {"id": key})
            page = await site.post("/write", {"text": "I saw it", "root": key, "act": "publish"})
            assert "reply would be public" in page.text
            assert "I saw it" in page.text
        assert site.service.store.log.received(site.own) == before

    visit(scene)
