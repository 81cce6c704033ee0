"""The chat of a conversation, by forms: its lines, quotes, reactions, edits and read marks."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.appkit.chat import PAGE_SIZE
from lichen.apps.private import news
from lichen.node.errors import ApiError
from lichen.node.interface.paths import message_of, segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


async def say(site: Any, path: str, text: str, **fields: str) -> str:
    answer = await site.post(path, {"text": text, "act": "send", **fields})
    return message_of(answer.headers["location"].partition("#m-")[2])


async def line_of(site: Any, path: str, key: str) -> str:
    page = (await site.get(path)).text
    return str(page.partition(f'id="m-{segment_of(key)}"')[2].partition("</article>")[0])


async def unread(site: Any) -> int:
    return sum(conversation["unread"] for conversation in await site.call("private.conversations"))


def test_lines_are_grouped_by_day_and_author(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        path = f"/private/{segment_of(anna.id)}"
        for text in ("Long", "ago"):
            seal(anna, [site.own], text=text)
        await site.receive(anna)
        await say(site, path, "Now")
        lines = (await site.get(f"{path}.json")).json()["chat"]["lines"]
        assert [(bool(line["day"]), line["is_continued"]) for line in lines] == [
            (True, False),
            (False, True),
            (True, False),
        ]

    visit(scene)


def test_a_quote_follows_edits_and_deletion(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = f"/private/{segment_of(writer(1).id)}"
        first = await say(site, path, "At eight")
        plain = await say(site, path, "Bring bread")
        quoting = await say(site, path, "Be on time", answers=first)
        assert '"chat-quote"' not in await line_of(site, path, plain)
        assert "At eight" in await line_of(site, path, quoting)

        await site.post(f"{path}/draft", {"draft": "a", "text": "Half a thought"})
        form = (await site.get(f"{path}?edit={segment_of(first)}")).text
        assert ">\nAt eight</textarea>" in form
        assert await say(site, path, "At nine", edits=first) == first
        assert "edited" in await line_of(site, path, first)
        assert "At nine" in await line_of(site, path, quoting)
        assert "Other apps keep showing it." in await line_of(site, path, first)

        await site.post(path, {"act": "delete", "message": first})
        page = (await site.get(path)).text
        assert "At nine" not in page
        assert page.count("This message was deleted.") == 2
        assert ">\nHalf a thought</textarea>" in page

    visit(scene)


def test_a_message_for_other_readers_is_neither_quoted_nor_changed(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        path = f"/private/{segment_of(anna.id)}"
        secret = await say(site, f"/private/{segment_of(bert.id)}", "For Bert alone")
        seal(anna, [site.own], text="Guess", quote=secret)
        await site.receive(anna)
        for query in ("", f"?answer={segment_of(secret)}", f"?edit={segment_of(secret)}"):
            page = (await site.get(path + query)).text
            assert "a message that is not shown here" in page
            assert "For Bert alone" not in page
        for fields in ({"act": "delete"}, {"act": "react"}, {"edits": secret, "text": "Oh"}):
            refused = await site.post(path, {"message": secret, **fields})
            assert refused.status_code == 400
            assert "This message is not in this chat." in refused.text
        with pytest.raises(ApiError, match="same readers"):
            await site.call("private.write", {"people": [anna.id], "text": "So", "quote": secret})
        assert len(site.own_messages()) == 1

    visit(scene)


def test_a_reaction_is_given_once_and_withdrawn(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        path = f"/private/{segment_of(anna.id)}"
        key = seal(anna, [site.own], text="Done")
        await site.receive(anna)
        assert "?edit=" not in await line_of(site, path, key)
        for _again in range(2):
            await site.post(path, {"act": "react", "message": key, "expression": "🎉"})
        assert len(site.own_messages()) == 1
        assert re.search(
            r'aria-pressed="true"[^>]*><bdi>🎉</bdi> 1', await line_of(site, path, key)
        )
        await site.post(path, {"act": "react", "message": key})
        assert "🎉" not in await line_of(site, path, key)

    visit(scene)


def test_only_changed_lines_are_rendered_again(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = f"/private/{segment_of(writer(1).id)}"
        first, _second = await say(site, path, "First"), await say(site, path, "Second")
        await say(site, path, "Third", answers=first)
        has = ".".join(re.findall(r'data-stamp="(\w+)"', (await site.get(path)).text))
        posted = await site.post(f"{path}?part=1", {"act": "lines", "has": has})
        assert posted.text.count("data-same") == 3
        await say(site, path, "Changed", edits=first)
        part = (await site.post(f"{path}?part=1", {"act": "lines", "has": has})).text
        assert re.findall(r'dir="auto"><p>(\w+)', part) == ["Changed", "Third"]

    visit(scene)


def test_the_script_marks_messages_as_read_only_when_they_are_seen(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        path = f"/private/{segment_of(anna.id)}"
        seal(anna, [site.own], text="Read before")
        await site.receive(anna)
        await site.get(path)
        for number in range(PAGE_SIZE + 5):
            seal(anna, [site.own], text=f"Number {number}.")
        await site.receive(anna)
        part = (await site.get(f"{path}?part=1&size=3")).text
        assert (part.count("<article"), "<html" in part, "up to here" in part) == (3, False, False)
        page = (await site.get(f"{path}?part=1")).text
        assert page.index("Read before") < page.index("up to here") < page.index("Number 0.")
        assert await unread(site) == PAGE_SIZE + 5
        await site.get(f"{path}?part=1&seen=1")
        assert await unread(site) == 0

    visit(scene)


def test_every_page_shows_the_typed_text(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = f"/private/{segment_of(writer(1).id)}"
        typed = "- 20*30*40 box"
        key = await say(site, path, typed)
        assert f"<p>{typed}</p>" in await line_of(site, path, key)
        assert typed in (await site.get("/private")).text
        assert "- 20*30*40 <mark>" in (await site.get("/search?q=is:private+box")).text
        assert typed in await line_of(site, path, await say(site, path, "Yes", answers=key))
        preview = await site.post(path, {"text": "+ 1*2*3", "act": "preview", "draft": "a"})
        assert "<p>+ 1*2*3</p>" in preview.text
        assert "+ 1*2*3" in (await site.get("/private")).text

    visit(scene)


@pytest.mark.parametrize("is_followed", [True, False])
def test_a_deleted_message_is_not_unread(
    visit: Visit, writer: Any, seal: Any, follow: Any, is_followed: bool
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await follow(site, anna if is_followed else writer(2))
        key = seal(anna, [site.own], text="Oops")
        await site.receive(anna)
        assert await unread(site) == 1
        seal(anna, [site.own], type="drop-content-request", sequence=1, hash=key)
        await site.receive(anna)
        assert await unread(site) == 0
        assert await news.items(site.service.peer_for("private"), 0) == []
        assert 'id="new"' not in (await site.get(f"/private/{segment_of(anna.id)}")).text

    visit(scene)


def test_two_spellings_of_a_heart_are_one_reaction(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        path = f"/private/{segment_of(anna.id)}"
        key = seal(anna, [site.own], text="Done")
        seal(anna, [site.own], type="vote", vote={"link": key, "value": 1, "expression": "❤"})
        await site.receive(anna)
        await site.post(path, {"act": "react", "message": key, "expression": "❤\ufe0f"})
        assert "❤\ufe0f</bdi> 2" in await line_of(site, path, key)

    visit(scene)
