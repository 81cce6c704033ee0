"""Bookmarks stay private; a tag counts for whoever gave it."""

import re
from typing import Any

import apsw
import pytest

from lichen.apps.bookmarks.view import TagsView
from lichen.node.interface.paths import segment_of
from lichen.store.views.rows import log_rows

pytestmark = pytest.mark.main_path("bookmarks")


def test_bookmarks_are_private(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        post = anna.write(type="post", text="the ending", contentWarning="spoiler")
        await site.receive(anna)
        private = await site.call("private.write", {"people": [anna.id], "text": "secret"})
        keys = (post, private["message"]["key"], anna.write(type="post", text="not received"))
        paths = [f"/message/{segment_of(key)}" for key in keys]
        for path in paths * 2:
            await site.post(f"{path}/bookmark", {})
        assert (await site.post(f"{paths[1]}/tag", {"name": "x"})).status_code == 400
        assert [type(content) for content in site.own_messages()] == [str] * 4
        lines = (await site.get("/bookmarks.json")).json()["lines"]
        assert [line["title"] or line["state"] for line in lines] == [
            "missing",
            "private",
            "spoiler",
        ]
        for path in (paths[0], "/bookmarks"):
            page = await site.get(path)
            assert (page.headers["cache-control"], "Remove" in page.text) == ("no-store", True)

        page = await site.post("/settings/data", {"act": "create", "name": "script"})
        token = re.findall('id="token" value="(.*?)"', page.text)[0]
        public = {"cookie": "", "authorization": f"Bearer {token}"}
        assert (await site.get("/bookmarks.json", public)).status_code == 403
        twin = await site.get(f"{paths[0]}.json", public)
        assert (twin.status_code, "bookmark" in twin.text) == (200, False)
        await site.post(f"{paths[0]}/bookmark", {"remove": "list"})
        assert "spoiler" not in (await site.get("/bookmarks")).text

    visit(scene)


def test_tags_of_several_people(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        posts = [bert.write(type="post", text=f"n{number}") for number in range(53)]
        tag = anna.write(type="tag", version=1)
        anna.write(type="about", about=tag, name="Bread")
        for post in posts:
            anna.write(type="tag", root=tag, message=post, tagged=True)
        anna.write(type="tag", root=tag, message=posts[1], tagged=False)
        bert.write(type="tag", root=tag, message=posts[2], tagged=False)
        bert.write(type="tag", root=[], message={}, tagged=1)
        await site.receive(anna, bert)
        form = f"/message/{segment_of(posts[0])}/tag"
        path = f"/tags/{segment_of(tag)}.json"
        for name, status in ((" #bread ", 303), ("BREAD", 303), (" ", 400), ("x" * 41, 400)):
            assert (await site.post(form, {"name": name})).status_code == status
        assert [content["root"] for content in site.own_messages()] == [tag]
        first = (await site.get(path)).json()
        second = (await site.get(f"{path}?{first['older']}")).json()
        listed = [line["id"] for line in first["lines"] + second["lines"]]
        assert (first["tag"], listed) == ("Bread", [posts[0], *posts[:1:-1]])
        await site.call("social.block", {"id": anna.id})
        assert len((await site.get(path)).json()["lines"]) == 1
        await site.post(form, {"remove": tag})
        assert "This list is empty" in (await site.get("/tags")).text

        store = site.service.store
        db = apsw.Connection("")
        sql = "SELECT * FROM bookmarks_tags"
        db.execute(TagsView.schema)
        TagsView().fold(db, log_rows(store.log, (1, 999), ["tag"]).result()[::-1] * 2)
        assert db.execute(sql).fetchall() == store.views.read(sql)

    visit(scene)
