"""Writing, previewing and publishing; a draft lasts until it is published."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def draft_of(site: Any, draft_key: str = "new") -> str | None:
    draft = site.service.store.local.drafts.get(draft_key)
    return None if draft is None else str(draft.text)


@pytest.mark.main_path("social")
def test_write_look_publish(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.get("/write?channel=garden")).text
        once = re.search(r'name="once" value="([^"]+)"', page)
        assert once is not None
        assert 'name="channel" value="garden"' in page
        text = "**bold** <b>&amp;</b> [x](javascript:alert(1))\r\n#two"
        fields = {"text": text, "channel": "#Gar den", "once": once[1]}
        look = await site.post("/write", {**fields, "act": "preview"})
        assert look.status_code == 200
        assert "<strong>bold</strong> &lt;b&gt;" in look.text
        assert "javascript:alert" in look.text
        assert 'href="javascript' not in look.text
        assert "As others will see it" in look.text
        assert 'value="#Gar den"' in look.text
        assert site.own_messages() == []
        assert draft_of(site) == text.replace("\r\n", "\n")
        assert "**bold**" in (await site.get("/write")).text, "the draft is there"
        answer = await site.post("/write", {**fields, "act": "publish"})
        (post,) = site.own_messages()
        assert post["text"] == text.replace("\r\n", "\n")
        assert post["channel"] == "garden"
        assert [mention["link"] for mention in post["mentions"]] == ["#two"]
        assert answer.headers["location"].startswith("/thread/")
        assert "<strong>bold</strong>" in (await site.get(answer.headers["location"])).text
        assert draft_of(site) is None

    visit(scene)


def test_drafts_are_kept_by_place_and_dropped_when_emptied(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        await site.receive(anna)
        for fields in ({"text": "new one"}, {"text": "reply", "root": root}):
            answer = await site.post("/draft", fields)
            assert (answer.status_code, answer.content) == (200, b"")
        assert (draft_of(site), draft_of(site, root)) == ("new one", "reply")
        thread = (await site.get(f"/thread/{segment_of(root)}")).text
        assert ">\nreply</textarea>" in thread
        assert "new one" not in thread
        await site.post("/write", {"text": "reply!", "root": root, "act": "publish"})
        assert (draft_of(site), draft_of(site, root)) == ("new one", None)
        await site.post("/draft", {"text": " \n"})
        assert draft_of(site) is None
        assert (await site.post("/draft", {"text": "x" * 100_000})).status_code == 507
        assert (
            await site.post("/draft", {"text": "x", "root": "%" + "x" * 999})
        ).status_code == 200

    visit(scene)


def test_the_preview_shows_who_is_mentioned(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna")
        await site.receive(anna)
        fields = {"text": f"hello [@Anna]({anna.id})", "act": "preview"}
        page = (await site.post("/write", fields)).text
        assert "You mention <a" in page
        assert "does not make a message private" in page

    visit(scene)


def test_while_publishing_waits_nothing_is_lost(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        site.service.shell.is_guarded = True
        welcome = (await site.get("/welcome")).text
        assert "Been here before" in welcome
        answer = await site.post("/write", {"text": "hello", "act": "publish"})
        assert answer.status_code == 400
        assert "Publishing is paused" in answer.text
        assert ">\nhello</textarea>" in answer.text
        for path, fields in (
            ("/welcome/name", {"name": "Anna"}),
            (f"/people/{segment_of(site.own)}/edit", {"name": "Anna"}),
        ):
            answer = await site.post(path, fields)
            assert answer.status_code == 400
            assert 'value="Anna"' in answer.text
        site.service.shell.is_guarded = False
        assert (await site.post("/write", {"text": "hello", "act": "publish"})).status_code == 303

    visit(scene)


def test_a_refused_post_gets_a_hint(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for fields, reason in (
            ({"text": " "}, "A post needs text"),
            ({}, "A post needs text"),
            ({"text": "x" * 9000}, "too long"),
            ({"text": '"' * 4100}, "too long"),
            ({"text": "a", "channel": "#."}, "not a valid channel name"),
            ({"text": "a", "root": "%" + "A" * 43 + "=.sha256"}, "is not available here"),
        ):
            answer = await site.post("/write", {**fields, "act": "publish"})
            assert answer.status_code == 400, fields
            assert reason in answer.text
            assert (
                f">\n{fields.get('text', '').replace(chr(34), '&#34;')}</textarea>" in answer.text
            )
        assert site.own_messages() == []

    visit(scene)


def test_the_size_shown_is_the_size_signed(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.post("/write", {"text": "ü\n😀" * 50, "act": "preview"})).text
        base = re.search(r'data-size-base="(\d+)" data-size-limit="(\d+)"', page)
        used = re.search(r"data-size-used>(\d+)<", page)
        assert base is not None
        assert used is not None
        assert int(used[1]) - int(base[1]) == 50 * len(r"ü\n") + 50 * 2
        room = int(base[2]) - int(base[1])
        fits = await site.post("/write", {"text": "x" * room, "act": "publish"})
        assert fits.status_code == 303
        longer = await site.post("/write", {"text": "x" * (room + 20), "act": "publish"})
        assert longer.status_code == 400

    visit(scene)


def test_an_answer_to_nothing_is_no_new_post(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await site.post("/draft", {"text": "another"})
        for act in ("publish", "preview"):
            for root in ("%nothing", " ", "@" + "A" * 43 + "=.ed25519"):
                fields = {"text": "only for them", "root": root, "act": act}
                answer = await site.post("/write", fields)
                assert answer.status_code == 400
                assert "unclear which message this replies to" in answer.text
                assert ">\nonly for them</textarea>" in answer.text
        assert site.own_messages() == []
        assert draft_of(site) == "another", "the draft of a new post is left alone"

    visit(scene)


def test_the_size_of_a_reply_includes_its_place(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        for _ in range(3):
            reply = anna.write(type="post", text="reply", root=root, branch=root)
        await site.receive(anna)
        for fields in (
            {"root": root},
            {"root": reply},
            {"channel": "#Garden"},
        ):
            page = (await site.post("/write", {**fields, "text": "x", "act": "preview"})).text
            base = re.search(r'data-size-base="(\d+)" data-size-limit="(\d+)"', page)
            assert base is not None
            room = int(base[2]) - int(base[1])
            longer = {**fields, "text": "x" * (room + 1), "act": "publish"}
            answer = await site.post("/write", longer)
            assert answer.status_code == 400, fields
            assert "about 1 character too long" in answer.text
            fits = await site.post("/write", {**fields, "text": "x" * room, "act": "publish"})
            assert fits.status_code == 303, fields

    visit(scene)


def test_a_first_empty_line_is_kept(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.post("/write", {"text": "\nx", "act": "preview"})).text
        assert ">\n\nx</textarea>" in page, "a browser drops the first"
        edit = f"/people/{segment_of(site.own)}/edit"
        page = (await site.post(edit, {"name": "\x07", "description": "\ny"})).text
        assert ">\n\ny</textarea>" in page

    visit(scene)
