"""Articles: long texts, drafts, and blobs that are missing or not text."""

import re
from typing import Any

import pytest

from lichen.apps.articles.content import TEXT_BYTES_MAX
from lichen.apps.articles.pages import WRITE, path_of
from lichen.feed.refs import blob_id_from_bytes

pytestmark = pytest.mark.slow


LONG = (
    "[far][end]\n\n"
    + ("## A\n### B\n**Clay** " + "and straw " * 90 + "\n\n```\none\n\ntwo\n```\n\n") * 20
    + "Thanks, @Anna\n\n[end]: https://example.org/\n"
)


@pytest.mark.main_path("articles")
def test_a_long_article_from_draft_to_deletion(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        annas = writer(1), writer(2)
        for anna in annas:
            await site.call("social.setName", {"id": anna.id, "name": "Anna"})
        form = {"draft": "article " + "a" * 16, "title": "", "text": LONG, "act": "publish"}
        await site.post(f"{WRITE}/draft", form)
        assert LONG in (await site.get(WRITE)).text
        assert "straw" not in (await site.get(f"{WRITE}.json")).text
        await site.post(WRITE, {**form, "text": "other window", "was": "x", "act": "preview"})
        assert LONG in (await site.get(f"{WRITE}?draft={'a' * 16}")).text
        assert "Choose whom you mean" in (await site.post(WRITE, form)).text
        form["who Anna"] = annas[1].id
        assert "needs a title" in (await site.post(WRITE, form)).text
        form["title"] = "Oven"
        giant = "x" * (TEXT_BYTES_MAX + 1)
        assert f"{giant}</textarea>" in (await site.post(WRITE, {**form, "text": giant})).text

        (path,) = {(await site.post(WRITE, form)).headers["location"] for _ in range(2)}
        (content,) = site.own_messages()[2:]
        assert content["mentions"] == [{"link": annas[1].id, "name": "Anna"}]
        page = (await site.get(path)).text
        assert page.count("<strong>Clay</strong>") == page.count("<code>one\n\ntwo\n</code>") == 20
        assert page.count("<h3>A</h3>\n<h4>B</h4>") == 20
        assert 'href="https://example.org/"' in page
        drafts = site.service.store.local.drafts.all().items()
        texts = [draft.text for key, draft in drafts if not key.endswith(" writer")]
        assert texts == ["other window"]
        assert "Oven" in (await site.get("/articles")).text
        await site.post(path.replace("articles", "message") + "/delete", {})
        for page_path in (path, f"{path}.json", "/articles"):
            page = await site.get(page_path)
            assert (page.status_code, re.findall("Oven|straw", page.text)) == (200, [])

        many = {
            "title": "Many",
            "text": " ".join(f"[{'w' * 80}]({writer(n).id})\n" for n in range(99)),
        }
        published = await site.call("articles.publish", many)
        assert 20 < len(published["message"]["value"]["content"]["mentions"]) < 99

    visit(scene)


def test_odd_articles_of_others(visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        blobs = site.service.blobs
        never = blob_id_from_bytes(bytes(32))
        wanted: list[str] = []
        monkeypatch.setattr(blobs, "want", wanted.append)
        for blob, notice in (
            (await blobs.add("Käse\r\n".encode("utf-16")), "<p>Käse</p>"),
            (await blobs.add(b"\x89PNG\xff\xff"), "no readable text"),
            (await blobs.add(b"x" * (TEXT_BYTES_MAX + 1)), "too long to show"),
            ([], "no readable text"),
            (never, "nobody was asked"),
        ):
            key = anna.write(type="blog", blog=blob, title=[], summary=1, thumbnail=never)
            await site.receive(anna)
            assert notice in (await site.get(path_of(key))).text
        assert wanted == []
        await site.call("social.follow", {"id": anna.id})
        assert "computers are asked" in (await site.get(path_of(key))).text
        assert never in wanted

        for _ in range(17):
            anna.write(type="blog", title="the ending", contentWarning="spoiler")
        await site.receive(anna)
        first = (await site.get("/articles.json")).json()
        second = (await site.get(f"/articles.json?before={first['older']}")).json()
        assert (len(first["articles"]), len(second["articles"]), second["older"]) == (20, 2, None)
        assert "the ending" not in (await site.get("/articles")).text
        await site.call("social.block", {"id": anna.id})
        assert "No articles yet" in (await site.get("/articles")).text
        assert "is hidden" in (await site.get(path_of(key))).text

    visit(scene)
