"""Backup and export from the page."""

import gzip
import io
import json
import os
import re
import zipfile
from pathlib import Path
from typing import Any

from lichen.features.maintenance.service import restore
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.page import OwnVisit
from lichen.node.runtime.home import Home
from lichen.web.data.archive import RUN_MESSAGES, feed_pieces
from lichen.words import words_for


async def download(site: Any) -> dict[str, bytes]:
    answer = await site.get("/settings/data/feed.zip")
    with zipfile.ZipFile(io.BytesIO(answer.content)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def test_own_feed_in_three_forms(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert json.loads((await download(site))["messages.json"]) == []
        picture, page, secret = [
            await site.service.blobs.add(data) for data in (b"GIF89a", b"<html>", b"unsaid")
        ]
        lost = blob_id_from_bytes(bytes(32))
        text = f"**Moss** <script> ![a]({picture}) ![b][1] ![c]({lost})\n\n[1]: {page}"
        await site.service.publish(
            [
                {"type": "about", "about": site.own, "name": "<script>"},
                {"type": "post", "text": text, "contentWarning": "<script>"},
                {"type": "post", "text": f"unsaid ![]({secret})", "recps": [site.own]},
            ]
        )
        files = await download(site)
        assert not any(b"unsaid" in data for data in files.values())
        html = files["index.html"].decode()
        assert "<strong>Moss</strong>" in html
        assert "<script>" not in html
        assert [files[name] for name in re.findall('src="(.*?)"', html)] == [b"GIF89a"]
        (markdown,) = (data.decode() for name, data in files.items() if name.endswith(".md"))
        linked = re.findall(r"\.\./([\w/.-]+)", markdown)
        assert [files.get(name) for name in linked] == [b"GIF89a", None, b"<html>"]
        assert lost in files["missing-files.txt"].decode()
        assert [message["value"]["sequence"] for message in json.loads(files["messages.json"])] == [
            1,
            2,
            3,
        ]

    visit(scene)


def test_an_archive_is_made_in_pieces(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        size = 100_000
        blobs = [await service.blobs.add(os.urandom(size)) for _ in range(8)]
        await service.publish([{"type": "album", "pictures": blobs}])
        own_visit = OwnVisit(service.peer_for(""), words_for("en"), 0.0, service=service)
        sizes = [len(piece) for piece in feed_pieces(own_visit)]
        assert sum(sizes) > 8 * size
        assert max(sizes) < 2 * size

    visit(scene)


def test_all_messages(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        author = writer(1)
        keys = [author.write(type="post", text="ä") for _ in range(RUN_MESSAGES + 1)]
        await site.receive(author)
        lines = gzip.decompress((await site.get("/settings/data/messages.jsonl.gz")).content)
        assert [json.loads(line)["key"] for line in lines.splitlines()] == keys

    visit(scene)


def test_a_backup_from_the_page_can_be_restored(visit: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        await site.call("social.post", {"text": "moss"})
        stick = tmp_path / "my stick"
        stick.mkdir()
        for typed, cause in {
            "stick": "full path",
            f"{stick}/gone": "There is no folder",
            f"{stick.anchor}{'x' * 300}\0": "There is no folder",
            str(site.service.home.directory): "would be lost",
        }.items():
            answer = await site.post("/settings/data", {"act": "backup", "folder": typed})
            assert cause in answer.text
            assert f'value="{typed}"' in answer.text
        form = {"act": "backup", "folder": f' "{stick}" ', "once": "a"}
        for fields in (form, form, form | {"folder": stick.as_uri(), "secret": "1"}):
            assert (await site.post("/settings/data", fields)).status_code == 303
        first, second = sorted(stick.iterdir())
        assert [(folder / "secret").exists() for folder in (first, second)] == [False, True]
        assert str(second) in (await site.get("/settings/data")).text
        records: Any = [record async for record in restore(second, Home(tmp_path / "again"))]
        assert records[-1].manifest.own_sequence == 1

    visit(scene)


def test_an_article_is_in_the_archive_with_its_text(visit: Any) -> None:
    async def scene(site: Any) -> None:
        text = "Clay and straw.\n\n" * 600 + "*Dry*"
        await site.call("articles.publish", {"title": "An oven", "text": text})
        files = await download(site)
        assert b"<em>Dry</em>" in files["index.html"]
        (post,) = (data for name, data in files.items() if name.startswith("posts/"))
        assert post.decode().endswith(f"# An oven\n\n{text}\n")

    visit(scene)
