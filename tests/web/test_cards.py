"""A card is rendered again when anything that it shows has changed, and only then."""

import time
from collections.abc import Callable
from hashlib import sha256
from typing import Any

import pytest

from lichen.feed.refs import blob_id_from_bytes
from lichen.web import navigation, rendering

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]


@pytest.fixture
def rendered(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The texts that templates have laid out, which a kept card does not do."""
    texts: list[str] = []
    folded_at = rendering.folded_at
    monkeypatch.setattr(rendering, "folded_at", lambda text: texts.append(text) or folded_at(text))
    return texts


async def befriend(site: Any, *people: Any) -> None:
    for person in people:
        await site.call("publish", {"type": "contact", "contact": person.id, "following": True})
    await site.receive(*people)


async def home(site: Any, **headers: str) -> str:
    return str((await site.get("/", headers)).text)


def test_only_the_card_that_changed_is_rendered(
    visit: Play, writer: Any, rendered: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        now = time.time()
        liked = anna.write(type="post", text="Ferns")
        _ = anna.write(type="post", text="Moss")
        await befriend(site, anna)
        monkeypatch.setattr("lichen.web.frame.time.time", lambda: now)
        first = await home(site)
        rendered.clear()
        assert await home(site) == first
        assert rendered == []
        anna.write(type="vote", vote={"link": liked, "value": 1, "expression": "🌱"})
        await site.receive(anna)
        assert "🌱" in await home(site)
        assert [text.strip() for text in rendered] == ["<p>Ferns</p>"]

    visit(scene)


def test_a_card_follows_names_edits_replies_blocks_and_deletions(visit: Play, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        post = anna.write(type="post", text="Ferns")
        await befriend(site, anna, bert)
        changes = {
            "Annabel": (anna, {"type": "about", "about": anna.id, "name": "Annabel"}),
            "Bracken": (anna, {"type": "edit", "original": post, "text": "Bracken"}),
            "Horsetail": (bert, {"type": "post", "root": post, "text": "Horsetail"}),
            "Bertram": (bert, {"type": "about", "about": bert.id, "name": "Bertram"}),
            "Deleted by its author": (anna, {"type": "drop-content-request", "hash": post}),
        }
        for text, (author, content) in changes.items():
            assert text not in await home(site)
            author.write(content)
            await site.receive(author)
            assert text in await home(site)
        assert "Bracken" not in await home(site)
        await site.call("publish", {"type": "contact", "contact": bert.id, "blocking": True})
        assert "Horsetail" not in await home(site)

    visit(scene)


def test_a_card_follows_files_language_and_age(
    visit: Play, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        data = b"%PDF-1.4 ferns"
        anna = writer(1)
        now = time.time()
        blob = blob_id_from_bytes(sha256(data).digest())
        anna.add({"type": "post", "text": f"[A list]({blob})"}, now * 1000)
        await befriend(site, anna)
        assert "file waiting" in await home(site)
        site.service.store.blobs.add(data, len(data))
        assert "file waiting" not in await home(site)
        assert "Antworten" in await home(site, **{"accept-language": "de"})
        for minutes in (2, 3):
            monkeypatch.setattr("lichen.web.frame.time.time", lambda m=minutes: now + 60 * m + 30)
            assert f">{minutes} min</time>" in await home(site)

    visit(scene)


def test_counters_are_kept_until_something_changes(
    visit: Play, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        calls = []
        ask = navigation.ask
        anna = writer(1)
        now = time.time()
        monkeypatch.setattr(navigation, "ask", lambda *args: calls.append(1) or ask(*args))
        await befriend(site, anna)
        monkeypatch.setattr("lichen.web.frame.time.time", lambda: now)
        for _ in range(5):  # the first pages store a few settings
            calls.clear()
            page = await home(site)
        assert calls == []
        assert "<title>(" not in page
        post = anna.write(type="post", text="Hello", mentions=[{"link": site.own}])
        await site.receive(anna)
        assert "<title>(1)" in await home(site)
        site.service.store.local.read_marks.mark_read(post, site.service.store.log.last_no)
        assert "<title>(" not in await home(site)

    visit(scene)
