"""The filters of Home, its reasons, the types of other apps, and channels."""

import random
from typing import Any

import pytest

from lichen.apps.social.queries import bumps, cards, channels
from lichen.apps.social.queries.timeline import count_fresh
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


async def threads_of(site: Any, **options: Any) -> list[str]:
    roots: list[str] = []
    while True:
        page = await site.call("social.home", options)
        roots += [card["thread"] for card in page["threads"]]
        options["before"] = page["olderBefore"]
        if options["before"] is None:
            return roots


def test_each_filter_has_its_threads_and_reasons(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, bert, carl = map(writer, (1, 2, 3))
        await site.call("social.follow", anna.id)
        anna.write(type="contact", contact=bert.id, following=True)
        anna.write(type="unknown", title="No card")
        party = anna.write(type="gathering", title="Oven party")
        near = bert.write(type="post", text="Two steps")
        tagged = carl.write(type="post", text="Rye", channel="Bread")
        await site.receive(anna, bert, carl)
        for typed in ("#Bread:", "#Bread"):
            await site.post("/channels", {"channel": typed})
        subscription = {"type": "channel", "channel": "bread", "subscribed": True}
        assert site.own_messages()[1:] == [subscription]
        for show, keys, text in (
            ("all", [tagged, near, party], "Whom to follow"),
            ("following", [party], "You follow the author"),
            ("nearby", [near], "The author is followed by"),
            ("channels", [tagged], "You subscribe to"),
        ):
            assert await threads_of(site, show=show) == keys
            assert text in (await site.get(f"/?show={show}")).text
            assert count_fresh(site.service.peer_for("social"), site.own, 0, show=show) == len(keys)
        assert "Oven party" in (await site.get(f"/people/{segment_of(anna.id)}")).text
        assert (await site.post("/channels", {"channel": "#"})).status_code == 400
        await site.post("/channels?channel=bread", {"subscribed": ""})
        assert await threads_of(site) == [near, party]

    visit(scene)


def test_pages_hold_each_thread_and_channel_once(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bumps, "CHUNK_ROWS", 3)
    monkeypatch.setattr(cards, "THREADS_LOOKED_AT_MAX", 3)
    monkeypatch.setattr(channels, "PAGE_CHANNELS", 2)

    async def scene(site: Any) -> None:
        early, stranger, late = map(writer, (1, 2, 3))
        chance = random.Random(1)
        roots = [late.write(type="gathering", title="x") for _ in range(4)]
        roots += [early.write(type="post", text=text) for text in ["x"] * 6 + ["finale"] * 9]
        for channel in "abcde" * 8:
            author = chance.choice([early, stranger])
            author.write(type="post", text="y", root=chance.choice(roots), channel=channel)
        await site.receive(early, stranger, late)
        for poster, channel in ((early, "a"), (late, "b")):
            await site.call("social.follow", poster.id)
            await site.call("social.subscribe", {"channel": channel})
        await site.call("moderation.mute", {"word": "finale"})
        assert sorted(await threads_of(site, limit=2)) == sorted(roots[:10])
        pages = [await site.call("social.channels")]
        while before := pages[-1]["olderBefore"]:
            pages.append(await site.call("social.channels", {"before": before}))
        listed = [entry for page in pages for entry in page["subscribed"] + page["others"]]
        assert sorted((entry["name"], entry["posts"]) for entry in listed) == [
            (n, 8) for n in "abcde"
        ]

    visit(scene)
