"""Edits and deletions: who can make them, where they show, and what stays as it was signed."""

import gzip
import io
import random
import re
import zipfile
from itertools import permutations
from typing import Any

import apsw
import pytest

from lichen.api.client import OfflineClient
from lichen.apps.social.search.view import SearchView
from lichen.apps.social.view import ChannelsView
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.store.views.rows import log_rows

pytestmark = pytest.mark.slow


DROP = "drop-content-request"
in_each_format = pytest.mark.parametrize(
    ("edit_of", "deletion_of"),
    [
        (lambda key: {"type": "edit", "original": key}, lambda key: {"type": DROP, "hash": key}),
        (
            lambda key: {"type": "post-edit", "root": key, "revisionRoot": key},
            lambda key: {"type": "tombstone", "target": key},
        ),
    ],
    ids=["ours", "theirs"],
)


async def streamed(site: Any, method: str, *args: Any) -> list[Any]:
    return [entry async for entry in OfflineClient(site.service).source(method, *args)]


async def found(site: Any, query: str) -> list[str]:
    answer = await site.call("social.search", {"query": query})
    return [hit["message"]["key"] for hit in answer["found"]]


@in_each_format
def test_only_the_current_text_shows_anywhere(
    visit: Any, writer: Any, edit_of: Any, deletion_of: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        key = anna.write(type="post", text="firstword", channel="moss", mentions=[site.own])
        bert.write(type="post", text="answer", root=key, branch=key)
        await site.receive(anna, bert)
        await site.call("social.follow", {"id": anna.id})
        await site.call("bookmarks.set", {"id": key})
        thread = f"/thread/{segment_of(key)}"
        message = f"/message/{segment_of(key)}"
        paths = [
            "/", "/index.json", thread, f"{thread}.json", f"{thread}?answer={segment_of(key)}",
            "/channel/moss", f"/people/{segment_of(anna.id)}", "/search?q=answer", "/activity",
            "/activity.json", "/bookmarks", f"/atom{thread}", f"/atom/people/{segment_of(anna.id)}",
        ]  # fmt: skip

        async def expect(*words: str) -> None:
            await site.receive(anna, bert)
            texts = {"method": str(await streamed(site, "social.thread", key))}
            for path in paths:
                page = await site.get(path)
                assert page.status_code == 200, path
                texts[path] = page.text
            all_words = ("firstword", "secondword", "lateword", "forged")
            for path, text in texts.items():
                assert tuple(word for word in all_words if word in text) == words, path
            for word in all_words:
                assert await found(site, word) == ([key] if word in words else [])

        bert.write(edit_of(key) | {"text": "forged"})
        bert.write(deletion_of(key))
        for odd in (None, 1, [], {}):
            anna.write(edit_of(key) | {"text": odd})
            anna.write(deletion_of(odd))
        await expect("firstword")
        edit = anna.write(edit_of(key) | {"text": "secondword \ud800"})
        await expect("secondword")
        assert await found(site, "secondword #moss type:post") == [key]
        history = (await site.get(f"{message}/history")).text
        assert history.index("secondword") < history.index("firstword")

        anna.write(deletion_of(key))
        anna.write(edit_of(key) | {"text": "lateword"})
        for path in (message, f"{message}/history", f"/message/{segment_of(edit)}"):
            paths += [path, f"{path}.json"]
        await expect()
        page = (await site.get(thread)).text
        assert "Other apps may still show it." in page
        assert "<p>answer</p>" in page
        assert (await site.call("get", key))["content"]["text"] == "firstword"
        log = gzip.decompress((await site.get("/settings/data/messages.jsonl.gz")).content)
        assert all(message.data in log for message in anna.messages)

    visit(scene)


def test_the_index_is_the_same_in_any_order(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        log = site.service.store.log
        keys = [anna.write(type="post", text="old") for _ in range(3)]
        anna.write(type=DROP, sequence=1, hash=keys[0])
        for text, claimed_ms in (("between", 9e12), ("new", 1)):
            for key in keys[:2]:
                anna.add({"type": "edit", "original": key, "text": text}, claimed_ms)
        await site.receive(anna)
        rows = log_rows(log, (1, log.last_no), None).result() * 2
        for dice in map(random.Random, range(40)):
            db = apsw.Connection(":memory:")
            view = SearchView()
            step = dice.randint(1, 8)
            db.execute(view.schema)
            dice.shuffle(rows)
            for start in range(0, len(rows), step):
                view.fold(db, rows[start : start + step])
            for word, numbers in {"old": [(3,)], "between": [], "new": [(2,)]}.items():
                assert db.execute("SELECT rowid FROM search(?)", (word,)).fetchall() == numbers
            assert db.execute("SELECT received_no FROM search_times").get == [2, 3]

    visit(scene)


@pytest.mark.parametrize(("kind", "member"), [(DROP, "hash"), ("tombstone", "target")])
def test_a_deleted_post_leaves_its_channels(
    visit: Any, writer: Any, kind: str, member: str
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        log = site.service.store.log
        anna.write(type="post", text="stays #bread: so", mentions=[{"link": "#bread:"}])
        tags = [{"link": "#bread"}, {"link": "#lawyers"}]
        key = anna.write(type="post", text="gone", channel="divorce", mentions=tags)
        await site.receive(anna)
        assert "lawyers" in (await site.get("/channels")).text
        anna.write({"type": kind, member: key})
        await site.receive(anna)

        thread = f"/thread/{segment_of(key)}"
        for path in ("/channels", thread, f"{thread}.json", f"/atom/people/{segment_of(anna.id)}"):
            page = await site.get(path)
            assert (page.status_code, re.findall("divorce|lawyers", page.text)) == (200, []), path
        assert "<entry>" not in (await site.get("/atom/channel/divorce")).text
        listed = (await site.call("social.channels", {}))["others"]
        assert [(channel["name"], channel["posts"]) for channel in listed] == [("bread", 1)]
        assert "stays" in (await site.get("/channel/bread")).text
        assert len(await found(site, "#bread")) == 1

        for rows in permutations(log_rows(log, (1, log.last_no), None).result()):
            db = apsw.Connection(":memory:")
            view = ChannelsView()
            db.execute(view.schema)
            for row in rows * 2:
                view.fold(db, [row])
            assert db.execute("SELECT * FROM social_channel_names").fetchall() == [("bread", 1)]
            assert db.execute("SELECT received_no FROM social_channels").fetchall() == [(1,)]

    visit(scene)


def test_forms_refusals_and_archive(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        annas_post = anna.write(type="post", text="v0")
        for number in range(1, 21):
            anna.write(type="edit", original=annas_post, text=f"v{number}")
        await site.receive(anna)
        versions = await streamed(site, "social.history", {"id": annas_post})
        assert [version["text"] for version in versions] == [f"v{n}" for n in range(20, -1, -1)]
        private = await site.call("private.write", {"people": [anna.id], "text": "secret"})
        about = await site.call("publish", {"type": "about", "about": site.own, "name": "Me"})
        page = await site.get(f"/message/{segment_of(private['message']['key'])}/edit")
        assert "Edit or delete a private message in its chat." in page.text
        for key, why in ((annas_post, "Only the author"), (about["key"], "Only posts")):
            for method in ("social.edit", "social.delete"):
                with pytest.raises(ApiError, match=why):
                    await site.call(method, {"id": key, "text": "x"})

        edited, deleted = [
            "/message/" + segment_of((await site.call("social.post", post))["message"]["key"])
            for post in ({"text": "oldword"}, {"text": "goneword"})
        ]
        form = {"act": "publish", "draft": "edit " + "a" * 16, "text": "long " * 2000}
        assert "too long" in (await site.post(f"{edited}/edit", form)).text
        assert form["text"] in (await site.get(f"{edited}/edit")).text
        form["text"] = "newword"
        for path in (f"{edited}/edit", f"{deleted}/delete") * 2:
            assert (await site.post(path, form)).status_code == 303
        assert [content["type"] for content in site.own_messages()[4:]] == [
            "post-edit",
            "edit",
            DROP,
        ]
        assert site.service.store.local.drafts.all() == {}
        late = await site.post(f"{deleted}/edit", form)
        assert (late.status_code, "newword</textarea>" in late.text) == (400, True)

        archive = zipfile.ZipFile(io.BytesIO((await site.get("/settings/data/feed.zip")).content))
        words = [re.findall(rb"\w+word", archive.read(name)) for name in archive.namelist()]
        signed = [b"oldword", b"goneword", b"newword", b"newword"]
        assert words == [[b"newword"], signed, [b"newword"]]

    visit(scene)


@pytest.mark.usefixtures("paused_audit")
def test_an_unchecked_edit_makes_its_post_unchecked(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = anna.write(type="post", text="old", channel="käse")
        await site.receive(anna)
        edit = anna.write(type="edit", original=key, text="new")
        for _ in range(100):
            anna.write(type="other")
        await site.receive_unfolded(anna, verifies_all=False)
        await site.receive()
        (item,) = await streamed(site, "social.thread", key)
        assert (item["edited"], item["audited"]) == (edit, False)

    visit(scene)
