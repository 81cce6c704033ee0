"""Names in a post become mentions of known people; an ambiguous name is never guessed."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.errors import ApiError
from lichen.people.abouts import encode_follow

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]


async def said(village: Any, text: str, **options: Any) -> Any:
    answer = await village.call("social.post", {"text": text, **options})
    return answer["message"]["value"]["content"]


async def name_person(village: Any, person: Any, name: str, *, follows: bool = True) -> None:
    person.write(type="about", about=person.id, name=name)
    await village.receive(*person.messages)
    if follows:
        await village.call("social.follow", {"id": person.id})


def test_a_known_name_becomes_a_mention(play: Play, anna: Any, bert: Any) -> None:
    async def scene(village: Any) -> None:
        await name_person(village, anna, "Anna")
        await name_person(village, bert, "Anna Lee")
        post = await said(village, "@anna, `@Anna` and @Anna Lee's dog; @Zoe?")
        assert post == {
            "type": "post",
            "text": f"[@anna]({anna.id}), `@Anna` and [@Anna Lee]({bert.id})'s dog; @Zoe?",
            "mentions": [{"link": anna.id, "name": "anna"}, {"link": bert.id, "name": "Anna Lee"}],
        }
        assert await said(village, "@Anna", asWritten=True) == {"type": "post", "text": "@Anna"}
        assert await said(village, "@Zoe") == {"type": "post", "text": "@Zoe"}

    play(scene)


def test_who_is_known(play: Play, anna: Any, bert: Any, carl: Any) -> None:
    async def scene(village: Any) -> None:
        await name_person(village, anna, "Anna", follows=False)
        assert await said(village, "@Anna") == {"type": "post", "text": "@Anna"}, "a stranger"
        root = anna.write(type="post", text="root")
        await village.receive(*anna.messages)
        reply = await said(village, "@Anna", root=root)
        assert [mention["link"] for mention in reply["mentions"]] == [anna.id], "in the thread"
        bert.write(**encode_follow(anna.id))
        await name_person(village, bert, "Bert")
        look = await village.call("social.post", {"text": "@Anna @Carl", "dryRun": True})
        assert look["unknown"] == ["Carl"]
        (person,) = look["people"]
        assert (person["id"], person["isOpen"]) == (anna.id, False)
        (candidate,) = person["candidates"]
        assert (candidate["known"], candidate["by"]) == ("nearby", [bert.id])
        await village.call("social.setName", {"id": carl.id, "name": "Carl"})
        assert (await said(village, "@Carl"))["mentions"] == [{"link": carl.id, "name": "Carl"}]
        await village.call("social.block", {"id": carl.id})
        assert "mentions" not in await said(village, "@Carl")

    play(scene)


def test_the_author_resolves_an_ambiguous_name(play: Play, anna: Any, bert: Any) -> None:
    async def scene(village: Any) -> None:
        await name_person(village, anna, "Anna")
        await name_person(village, bert, "anna")
        before = await village.own_count()
        with pytest.raises(ApiError, match="Several people match @Anna") as caught:
            await said(village, "hi @Anna")
        assert caught.value.slug == "usage"
        assert all(ref.encode() in caught.value.details for ref in (anna.id, bert.id))
        look = await village.call("social.post", {"text": "hi @Anna", "dryRun": True})
        assert look["content"] == {"type": "post", "text": "hi @Anna"}
        (person,) = look["people"]
        assert (person["id"], person["isOpen"]) == (None, True)
        assert {candidate["id"] for candidate in person["candidates"]} == {anna.id, bert.id}
        assert await village.own_count() == before
        chosen = await said(village, "hi @Anna", people={"Anna": bert.id})
        assert chosen["text"] == f"hi [@Anna]({bert.id})"
        assert await said(village, "@Anna", people={"@anna": None}) == {
            "type": "post",
            "text": "@Anna",
        }
        await village.call("social.setName", {"id": anna.id, "name": "Anna"})
        assert (await said(village, "@Anna"))["mentions"][0]["link"] == anna.id, "my own name wins"

    play(scene)


@pytest.mark.parametrize("people", [[], {"Anna": "x"}, {"Bo": None}])
def test_a_choice_that_makes_no_sense_is_refused(people: Any, play: Play) -> None:
    async def scene(village: Any) -> None:
        with pytest.raises(ApiError) as caught:
            await said(village, "@Anna", people=people)
        assert caught.value.slug == "usage"
        assert await village.own_count() == 0

    play(scene)


def test_a_reply_names_the_answered_author(play: Play, anna: Any) -> None:
    async def scene(village: Any) -> None:
        root = anna.write(type="post", text="root")
        first = anna.write(type="post", text="one", root=root, branch=root)
        anna.write(type="post", text="two", root=root, branch=first)
        await village.receive(*anna.messages)
        assert "reply" not in await said(village, "a", root=root, branch=[first])
        post = await said(village, "b", root=root, answers=first)
        assert post["reply"] == {first: anna.id}
        assert post["branch"][0] == first

    play(scene)
