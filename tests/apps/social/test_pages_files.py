"""Files on pages: attaching them, opening private ones, and requesting missing ones."""

import asyncio
import html
import json
import re
from collections.abc import Awaitable, Callable
from io import BytesIO
from typing import Any

import httpx
import pytest
from PIL import Image
from recordings import PLACE, mp4

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Callable[[Any], Awaitable[None]]], None]
PDF = b"%PDF-1.4 " + bytes(range(200))
MISSING = blob_id_from_bytes(b"m" * 32)


def picture() -> bytes:
    out = BytesIO()
    Image.new("RGB", (30, 20), "red").save(out, "PNG")
    return out.getvalue()


def typed_in(page: str) -> dict[str, str]:
    """Return the text, the attachments and their descriptions in the fields of a composer."""
    text = re.findall(r'<textarea id="text" name="(text)"[^>]*>\n(.*?)</textarea>', page, re.DOTALL)
    others = re.findall(r'name="(attached|describe [^"]+)" value="([^"]*)"', page)
    return {html.unescape(name): html.unescape(value) for name, value in text + others}


async def wanted(site: Any) -> set[str]:
    await asyncio.sleep(0)  # let a thread's request reach the event loop
    return set(site.service.shell.core._state.blobs.wants)


def test_the_form_warns_while_a_film_with_a_location_is_attached(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for beside in (b"", PLACE):
            files = [("files", ("a.mp4", mp4(b"vide", beside=beside)))]
            page = (await site.post("/write", {"text": "", "act": "publish"}, files=files)).text
            assert ('data-located="" hidden' in page) == (not beside)
            assert ('data-located="&amp;' in page) == bool(beside)
        assert site.own_messages() == []

    visit(scene)


def test_voice_notes_get_a_player_and_rare_ones_a_link_too(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        notes = {"a.m4a": mp4(b"soun"), "b.aac": b"\xff\xf1\x60\x40", "c.amr": b"#!AMR\n"}
        files = [("files", file) for file in notes.items()]
        page = (await site.post("/write", {"text": "", "act": "preview"}, files=files)).text
        assert re.findall(r'<audio [^>]*aria-label="(.*?)"', page) == list(notes)
        assert re.findall(r'download="(.*?)"', page) == ["c.amr"]

    visit(scene)


def test_files_come_with_the_form_and_are_described_before_they_are_published(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        files = [("files", ("a.png", picture())), ("files", ("b.pdf", PDF))]
        answer = await site.post("/write", {"text": "Look", "act": "publish"}, files=files)
        assert answer.status_code == 200
        assert "nothing is published yet" in answer.text
        assert site.own_messages() == []
        typed = typed_in(answer.text)
        assert typed["text"] == "Look"
        (field,) = (name for name in typed if name.startswith("describe"))
        answer = await site.post("/write", {**typed, "act": "publish", field: "A square"})
        assert answer.status_code == 303
        (post,) = site.own_messages()
        assert post["text"].startswith("Look\n\n![A square](&")
        assert [mention["type"] for mention in post["mentions"]] == ["image/png", "application/pdf"]
        thread = await site.get(answer.headers["location"])
        assert 'alt="A square"' in thread.text
        assert 'download="b.pdf"' in thread.text

    visit(scene)


def test_a_picture_alone_is_a_post_and_nothing_is_none(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/write", {"text": "", "act": "publish"})
        assert answer.status_code == 400
        answer = await site.post(
            "/write", {"text": "", "act": "preview"}, files={"files": ("a.png", picture())}
        )
        assert "<bdi>1 attachment</bdi>" in (await site.get("/write?anew")).text
        answer = await site.post("/write", {**typed_in(answer.text), "act": "publish"})
        assert answer.status_code == 303
        assert len(site.own_messages()) == 1

    visit(scene)


def test_drafts_errors_and_edits_keep_the_attachments(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        first, second = (
            f"![{letter}]({blob_id_from_bytes(letter.encode() * 32)})" for letter in "ab"
        )
        body = f"Above\n\n![inside]({MISSING})\n\nBelow"
        # As a released version saved it: one text, with blank lines after the last link.
        await site.post("/draft", {"text": f"{body}\n\n{first}\n\n{second}\n\n"})
        typed = typed_in((await site.get("/write")).text)
        assert (typed["text"], typed["attached"]) == (body, f"{first} {second}")
        refused = await site.post("/write", {**typed, "text": "long " * 2000, "act": "publish"})
        assert (refused.status_code, typed_in(refused.text)["attached"]) == (400, typed["attached"])

        path = (await site.post("/write", {**typed, "act": "publish"})).headers["location"]
        assert site.own_messages()[-1]["text"] == f"{body}\n\n{first}\n\n{second}"
        edit = path.replace("thread", "message") + "/edit"
        assert typed_in((await site.get(edit)).text) == typed
        await site.post(edit, {**typed, f"remove {first[5:-1]}": "on", "act": "publish"})
        assert typed_in((await site.get(edit)).text)["attached"] == second

    visit(scene)


def test_a_private_file_is_opened_for_the_owner_alone(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        files = {"files": ("b.pdf", PDF)}
        answer = await site.post("/files", {"private": "1"}, files=files)
        link = json.loads(answer.text)["markdown"].partition("](")[2].rstrip(")")
        blob, _, unbox = link.partition("?unbox=")
        path = f"/blob/{segment_of(blob)}"
        boxed = await site.get(path)
        assert PDF not in boxed.content
        opened = await site.browser.get(path, params={"unbox": unbox})
        assert opened.content == PDF
        assert opened.headers["cache-control"] == "no-store"
        assert opened.headers["content-disposition"] == "attachment"
        part = await site.browser.get(path, params={"unbox": unbox}, headers={"range": "bytes=0-4"})
        assert (part.status_code, part.content) == (206, b"%PDF-")
        assert part.headers["content-range"] == f"bytes 0-4/{len(PDF)}"
        for key in ("A" * 43 + "=.boxs", "", "x"):
            assert (await site.browser.get(path, params={"unbox": key})).status_code == 404
        transport = httpx.ASGITransport(site.server.application.asgi)
        async with httpx.AsyncClient(transport=transport, base_url=site.server.origin) as stranger:
            refused = await stranger.get(path, params={"unbox": unbox})
            assert refused.status_code == 401
            assert b"%PDF-1.4" not in refused.content

    visit(scene)


@pytest.mark.parametrize("is_followed", [True, False], ids=["friend", "stranger"])
def test_only_what_friends_show_is_asked_for(
    visit: Visit, writer: Callable[[int], Any], is_followed: bool
) -> None:
    async def scene(site: Any) -> None:
        other = writer(1)
        key = other.write(type="post", text=f"![A heron]({MISSING}) [list]({MISSING})")
        if is_followed:
            await site.call("publish", {"type": "contact", "contact": other.id, "following": True})
        await site.receive(other)
        page = await site.get(f"/thread/{segment_of(key)}")
        assert "A heron" in page.text
        assert '<img src="/blob' not in page.text
        assert ("Connected computers are being asked" in page.text) is is_followed
        assert ("Get it" in page.text) is not is_followed
        assert await wanted(site) == ({MISSING} if is_followed else set())

    visit(scene)


def test_file_errors_are_explained(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/files", {}, files={"files": ("a\u202eb.txt", b"")})
        assert json.loads(answer.text) == {"fault": "The file ab.txt is empty."}
        answer = await site.post("/files", {"picture": "1"}, files={"files": ("b.pdf", PDF)})
        assert "not a readable picture" in json.loads(answer.text)["fault"]
        answer = await site.post("/files", {})
        assert json.loads(answer.text) == {"markdown": ""}

    visit(scene)
