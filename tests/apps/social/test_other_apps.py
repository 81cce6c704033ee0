"""Public messages as Poncho Wonky 5.4.0 and Oasis 0.9.6 write and read them."""

import json
import re
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.social.commands.lines import bookclub_line, feed_line, post_line
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


DROP = "drop-content-request"
BOOK = {"type": "bookclub", "title": "Walden", "authors": ["Thoreau"], "description": "A *pond*"}
SHORT_POST = {"type": "feed", "text": "Plums to give away", "tags": []}


async def streamed(site: Any, method: str, key: str) -> list[Any]:
    return [entry async for entry in OfflineClient(site.service).source(method, {"id": key})]


async def found(site: Any, query: str) -> list[str]:
    answer = await site.call("social.search", {"query": query})
    return [hit["message"]["key"] for hit in answer["found"]]


async def own_post(site: Any, **content: Any) -> str:
    return (await site.call("publish", {"type": "post", "text": "v0", **content}))["key"]


def test_their_edit_is_no_reply(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = anna.write(type="post", text="meet at 7")
        anna.write(type="post-edit", root=key, text="at 9", revisionRoot=key, revisionBranch=key)
        await site.receive(anna)
        (post,) = await streamed(site, "social.thread", key)
        assert post["value"]["content"]["text"] == "at 9"
        assert (await site.get(f"/thread/{segment_of(key)}")).text.count('id="m-') == 1

    visit(scene)


def test_our_edit_and_its_copy_count_as_one(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key, log = await own_post(site, contentWarning="food"), site.service.store.log
        texts = [f"plum{number % 2}" for number in range(12)]  # more than a page
        edits = [(await site.call("social.edit", {"id": key, "text": text})) for text in texts]
        keys = [edit["message"]["key"] for edit in edits]
        copy = log.at(site.own, log.received(site.own) - 1)
        assert json.loads(copy.data)["content"] == {
            "type": "post-edit",
            "revisionRoot": key,
            "branch": key,
            "text": "plum1",
        }
        versions = await streamed(site, "social.history", key)
        assert [version["key"] for version in versions] == [*keys[::-1], key]
        (post,) = await streamed(site, "social.thread", key)
        assert (post["edited"], await found(site, "plum1")) == (keys[-1], [key])

        last = log.received(site.own)
        await site.call("social.edit", {"id": key, "text": "plum1"})
        await site.call("social.edit", {"id": key, "text": "pear", "dryRun": True})
        assert log.received(site.own) == last

        await site.call("social.delete", {"id": key})
        assert await found(site, "plum1") == []
        for message_id in (key, copy.key, keys[-1]):
            for ending in ("", ".json"):
                page = await site.get(f"/message/{segment_of(message_id)}{ending}")
                assert (page.status_code, "plum1" in page.text) == (200, False)

    visit(scene)


def test_the_longest_edit_goes_without_a_copy(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key = await own_post(site)
        with pytest.raises(ApiError, match="too long") as refused:
            await site.call("social.edit", {"id": key, "text": "x" * 8000})
        longest = "x" * (8000 - int(re.findall(r"\d+", str(refused.value))[0]))
        edit = await site.call("social.edit", {"id": key, "text": longest})
        assert edit["message"]["value"]["previous"] == key

    visit(scene)


def test_a_tombstone_deletes_no_record(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        types = ("position", "poll", "circle", "market/account-entry", "identity-move", "vote")
        keys = [anna.write(type=kind, text="stays") for kind in (*types, "post")]
        for key in keys:
            anna.write(type="tombstone", target=key)
        await site.receive(anna)
        log = site.service.peer_for("social").log
        assert [key for key in keys if b"stays" not in log.get(key).data] == keys[-1:]

    visit(scene)


@pytest.mark.parametrize(
    ("content", "words"), [(BOOK, ["Walden", "Thoreau", "pond"]), (SHORT_POST, ["Plums"])]
)
def test_cards_on_home(visit: Any, writer: Any, content: Any, words: list[str]) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        await site.call("social.follow", {"id": anna.id})

        async def shown() -> list[str]:
            await site.receive(anna, bert)
            page = re.sub('(?s)<details class="cw">.*?</details>', "", (await site.get("/")).text)
            return [word for word in words if re.search(rf"\b{word}\b", page)]

        key = anna.write({**content, "author": bert.id})
        bert.write(type="tombstone", target=key, author=anna.id)
        assert await shown() == words
        for word in words:
            assert await found(site, word) == [key]
            await site.call("moderation.mute", {"word": word})
            assert await shown() == []
            await site.call("moderation.unmute", {"word": word})
        assert await shown() == words

        anna.write(type="tombstone", target=key)
        anna.write(type=DROP, hash=anna.write(content))
        assert (await shown(), await found(site, words[0])) == ([], [])

        anna.write({**content, "contentWarning": "Spoiler"})
        assert await shown() == []
        assert re.search(f"(?s)Spoiler.*{words[0]}", (await site.get("/")).text)

    visit(scene)


def test_mentions_and_hashtags_of_a_short_post(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        paths = ["/activity", "/channel/garden", "/atom/channel/garden"]
        await site.call("social.follow", {"id": anna.id})
        key = anna.write({**SHORT_POST, "mentions": [{"link": site.own}, {"link": "#garden"}]})
        for expected in (paths, []):
            await site.receive(anna)
            assert [path for path in paths if "Plums" in (await site.get(path)).text] == expected
            anna.write(type="tombstone", target=key)

    visit(scene)


def test_cards_with_members_of_any_type(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        members = ("text", "title", "authors", "description", "contentWarning")
        await site.call("social.follow", {"id": anna.id})
        for odd in (None, 7, ["<blink>", 7], {"a": 1}, "<blink>"):
            for kind in ("feed", "bookclub"):
                anna.write({"type": kind, **dict.fromkeys(members, odd)})
        await site.receive(anna)
        page = (await site.get("/")).text
        assert page.count('id="m-') == 10
        assert re.findall("<blink>|cannot be displayed", page) == []

    visit(scene)


def test_cards_in_the_terminal() -> None:
    assert feed_line(SHORT_POST, "", None) == "post\nPlums to give away"
    assert bookclub_line(BOOK, "", None) == "book\nWalden"
    assert bookclub_line({**BOOK, "contentWarning": "War"}, "", None).endswith("warning: War")
    post = {"type": "post", "text": "Who has one?", "contentWarning": "Ladder"}
    assert post_line(post, "", None) == "post\nContent warning: Ladder\nWho has one?"


def test_a_task_stays_unseen_also_with_a_comment(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await site.call("social.follow", {"id": anna.id})
        key = anna.write(type="task", title="lawyer", description="lawyer", isPublic="PRIVATE")
        await site.receive(anna)
        assert (await site.call("social.home", {}))["threads"] == []
        anna.write(type="post", root=key, text="postponed", mentions=[site.own])
        await site.receive(anna)
        assert await found(site, "lawyer") == []
        for path in ("/", f"/thread/{segment_of(key)}", "/search?q=postponed", "/activity"):
            page = (await site.get(path)).text
            assert ("postponed" in page, "lawyer" in page) == (True, False), path

    visit(scene)
