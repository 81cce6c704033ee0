"""Responses while the user types: suggestions, emoji and search results."""

import html
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of
from lichen.text.emoji import with_emoji
from lichen.text.markdown import links_in

Visit = Callable[[Any], None]


async def offered(site: Any, typed: str, present: str = "") -> list[str]:
    answer = await site.post("/suggest", {"typed": typed, "present": present})
    assert answer.headers["cache-control"] == "no-store"
    return [suggestion["text"] for suggestion in answer.json()]


def test_names_become_emoji() -> None:
    assert with_emoji(":Seedling: *:+1::tada:* `:+1:` 好:germany:") == "🌱 *👍🎉* `:+1:` 好🇩🇪"
    assert with_emoji("An article.\n\n" * 1000 + ":seedling:").endswith("🌱")


@pytest.mark.parametrize(
    "text",
    [
        "1:100:2",
        "a::x::b",
        r"\:x:",
        "```\n:x:\n```",
        "[a](https://example.org/b-:x:)",
        "https://example.org/a-:x:-b",
        ":no_such:",
    ],
)
def test_other_colons_stay(text: str) -> None:
    assert with_emoji(text) == text


def test_people_channels_and_emoji_are_offered(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = friend, stranger, blocked, hostile = [writer(n) for n in (1, 2, 3, 4)]
        names = ("Anna Lee", "Anders", "Anton", "Eve](https://example.org) `<b>\\")
        for person, name in zip(people, names, strict=True):
            person.write(type="about", about=person.id, name=name)
        friend.write(type="post", text="x", channel="garden")
        blocked.write(type="post", text="x", channel="garbage")
        await site.call("social.follow", {"id": friend.id})
        await site.call("social.block", {"id": blocked.id})
        await site.receive(*people)
        anna = f"[@Anna Lee]({friend.id})"
        anders = f"[@Anders]({stranger.id})"
        assert await offered(site, "@an") == [anna, anders]
        assert await offered(site, "@", f"x {segment_of(stranger.id)}") == [anders, anna]
        suggestions = (await site.post("/suggest", {"typed": "@an"})).json()
        assert [suggestion["plain"] for suggestion in suggestions] == ["@Anna Lee", ""]
        assert await offered(site, "@LEE") == [anna]
        (text,) = await offered(site, "@eve")
        assert [(link.href, link.label) for link in links_in(text)] == [
            (hostile.id, f"@{names[3]}")
        ]
        assert await offered(site, "#Gar") == ["#garden"]
        assert await offered(site, ":seedl") == ["🌱"]
        for typed in ("", "#", "an", '@"*\0', "@" + "x" * 100_000):
            assert await offered(site, typed) == []

        await site.call("social.setPrivateName", {"id": friend.id, "name": "Landlady"})
        await site.receive()
        assert await offered(site, "@landl") == [anna], "the viewer's name for her is not written"

    visit(scene)


def test_the_last_word_of_a_search_may_be_unfinished(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Gareth")
        key = anna.write(type="post", text="My garlic", channel="garden")
        await site.receive(anna)
        for typed in ("gar", "#gar"):
            page = (await site.post("/search", {"q": typed})).text
            for markup in ("<mark>gar", "<h2>People</h2>", "<h2>Channels</h2>"):
                assert markup in page
        for typed in ("", "g", "gar ", "my OR", "my -gar", '"my gar', "is:reply", "it's", "gar*"):
            page = html.unescape((await site.post("/search", {"q": typed})).text)
            assert f'name="q" value="{typed.strip()}"' in page
        assert (await site.post("/search", {"q": key})).status_code == 303

    visit(scene)
