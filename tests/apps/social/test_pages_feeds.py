"""Long lists: where a thread opens, how large a page gets, and reacting from a timeline."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
WALES = "\U0001f3f4\U000e0067\U000e0062\U000e0077\U000e006c\U000e0073\U000e007f"
EMOJI = ("❤️", "1️⃣", "🇳🇿", "👩🏽\u200d🌾", WALES, "\U0001fae9")


def numbers_in(page: str) -> list[int]:
    return [int(number) for number in re.findall(r'dir="auto"><p>(\d+)', page)]


def test_a_thread_opens_at_what_is_unread(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        keys = [anna.write(type="post", text=f"{n}", root=root, branch=root) for n in range(277)]
        await site.receive(anna)
        path = f"/thread/{segment_of(root)}"
        store = site.service.store

        async def first(query: str = "") -> int:
            return numbers_in((await site.get(path + query)).text)[0]

        assert [await first(), await first()] == [0, 0]
        store.local.read_marks.mark_read(root, store.log.get(keys[49]).received_no)
        assert await first() == 48
        assert await first(f"?since={store.log.get(keys[275]).received_no}") == 177
        assert await first() == 177, "all is read"

    visit(scene)


def test_long_posts_make_more_pages_and_no_larger_ones(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        for number in range(0, 36, 3):
            root = anna.write(type="post", text=f"{number}{' word' * 1400}")
            for reply in (1, 2):
                anna.write(type="post", text=f"{number + reply}{' word' * 1400}", root=root)
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        paths = ["/"]
        seen = []
        while paths:
            page = await site.get(paths[0])
            assert len(page.content) < 100_000
            seen += numbers_in(page.text)
            paths = re.findall(r'href="([^"]+)" rel="next"', page.text)
        assert sorted(seen) == list(range(36))

    visit(scene)


def test_any_emoji_is_a_reaction_and_leads_back_to_the_feed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = segment_of(anna.write(type="post", text="root", channel="garden"))
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        feeds = ("/?before=99", "/channel/garden", f"/people/{segment_of(anna.id)}")
        for emoji, feed in zip(EMOJI, feeds * 2, strict=True):
            (action,) = re.findall(r'action="(/message/[^"]+)"', (await site.get(feed)).text)
            answer = await site.post(action, {"value": "1", "expression": f"{emoji} "})
            assert answer.headers["location"] == f"{feed}#m-{key}"
            assert site.own_messages()[-1]["vote"]["expression"] == emoji
            assert f"<bdi>{emoji}</bdi>" in (await site.get(feed)).text
        for back in ("//example.org", "/\\example.org", "https://example.org", "/\n"):
            answer = await site.post(f"/message/{key}/react", {"value": "1", "back": back})
            assert answer.headers["location"] == f"/thread/{key}#m-{key}"

    visit(scene)
