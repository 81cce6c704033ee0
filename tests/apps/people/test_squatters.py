"""Somebody two hops away who takes a contact's name gets nothing that is meant for the contact."""

from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.social.search.people import people_meant
from lichen.cli.ids import FEED, resolve_id
from lichen.cli.output import AmbiguousId
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.people import acquaintances, suggestions
from lichen.people.faces import faces
from lichen.people.mentions import resolve

pytestmark = pytest.mark.slow


async def meet(site: Any, writer: Any, names: list[str], *taken: str) -> tuple[Any, list[Any]]:
    """Follow somebody who has had these names, and who follows an account for each taken one."""
    anna, *others = sorted(map(writer, range(1, len(taken) + 2)), key=lambda w: w.id, reverse=True)
    for name in names:
        anna.write(type="about", about=anna.id, name=name)
    for other, name in zip(others, taken, strict=True):
        other.write(type="about", about=other.id, name=name)
        anna.write(type="contact", contact=other.id, following=True)
    await site.call("social.follow", anna.id)
    await site.receive(anna, *others)
    return anna, others


async def preview(site: Any, text: str, **more: Any) -> tuple[str, list[str]]:
    """Return the text that would be published, and the candidates of an open name."""
    look = await site.call("social.post", {"text": text, "dryRun": True, **more})
    open_names = [mention for mention in look.get("people", ()) if mention["isOpen"]]
    return look["content"]["text"], [
        candidate["id"] for mention in open_names for candidate in mention["candidates"]
    ]


@pytest.mark.parametrize("names", [["Anna", "Zoe"], ["Dr Anna Lee"], ["Ánna"]])
def test_a_contact_with_a_similar_name_comes_first(names: Any, visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, (other,) = await meet(site, writer, names, "Anna")
        both = [anna.id, other.id]
        peer = site.service.peer_for("social")
        assert await preview(site, "@Anna") == ("@Anna", both)
        assert list(people_meant(peer, site.own, "anna")) == both
        assert suggestions.people_called(peer, site.own, "anna") == both
        with pytest.raises(AmbiguousId, match=r"you follow them\n.*  Anna$"):
            await resolve_id(OfflineClient(site.service), "anna", FEED)
        await site.call("social.setPrivateName", {"id": other.id, "name": "Anna"})
        assert await preview(site, "@Anna") == (f"[@Anna]({other.id})", [])
        assert await resolve_id(OfflineClient(site.service), "anna", FEED) == other.id

    visit(scene)


def test_a_similar_name_alone_means_nobody(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        await meet(site, writer, ["Anna", "Zoe"])
        assert await preview(site, "@Anna") == ("@Anna", [])
        with pytest.raises(ApiError, match="No person found"):
            await resolve_id(OfflineClient(site.service), "anna", FEED)

    visit(scene)


def test_a_name_that_the_writer_took_back_still_mentions_its_owner(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        _, (other,) = await meet(site, writer, ["Zoe"], "Anna")
        await site.call("social.setName", {"id": other.id, "name": "Anna"})
        await site.call("social.setProfile", {"id": other.id, "name": None})
        assert await preview(site, "@Anna") == (f"[@Anna]({other.id})", [])

    visit(scene)


def test_a_name_that_was_taken_back_does_not_go_to_a_namesake(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        _, (other, in_thread) = await meet(site, writer, ["Zoe"], "Anna", "Anna")
        await site.call("social.setName", {"id": other.id, "name": "Anna"})
        await site.call("social.setProfile", {"id": other.id, "name": None})
        assert (await preview(site, "@Anna"))[0] == "@Anna"
        resolved = resolve(site.service.peer_for("social"), site.own, "@Anna", {}, [in_thread.id])
        assert [mention.name for mention in resolved.open_names] == ["Anna"]

    visit(scene)


def test_only_followed_and_visible_people_are_offered(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, (stranger,) = await meet(site, writer, ["Dr Ánna Lee"], "Anna Leeds")

        async def offered(text: str) -> list[str]:
            with pytest.raises(ApiError, match="No person found") as raised:
                await resolve_id(OfflineClient(site.service), text, FEED)
            return [person.id for person in (anna, stranger) if person.id in raised.value.words]

        assert await offered("@anna") == await offered("LEE ann") == [anna.id]
        assert await offered("anna miller") == []
        await site.call("moderation.mute", {"id": anna.id})
        assert await offered("anna") == []

    visit(scene)


def test_only_a_contact_makes_me_ambiguous(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        _, (other,) = await meet(site, writer, ["Call me Al"], "me")
        client = OfflineClient(site.service)
        assert await resolve_id(client, "Me", FEED) == site.own
        await site.call("social.follow", other.id)
        with pytest.raises(AmbiguousId) as raised:
            await resolve_id(client, "me", FEED)
        assert raised.value.candidates == (site.own, other.id)
        assert await resolve_id(client, "@me", FEED) == other.id
        await site.call("social.unfollow", other.id)
        await site.call("social.setPrivateName", {"id": other.id, "name": "me"})
        with pytest.raises(AmbiguousId):
            await resolve_id(client, "me", FEED)

    visit(scene)


def test_a_name_that_includes_the_next_word_takes_no_mention(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, (other,) = await meet(site, writer, ["Anna"], "Anna thanks")
        text = "@Anna thanks"
        assert await preview(site, text) == (text, [anna.id, other.id])
        for feed, sent in ((anna.id, "[@Anna]({}) thanks"), (other.id, "[@Anna thanks]({})")):
            chosen = await preview(site, text, people={"Anna thanks": feed})
            assert chosen == (sent.format(feed), [])
        assert await preview(site, f"@Anna, {text}", people={"Anna": anna.id}) == (
            f"[@Anna]({anna.id}), {text}",
            [anna.id, other.id],
        )

    visit(scene)


def test_a_crowd_hides_no_contact(visit: Any, writer: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(acquaintances, "NAMESAKES_MAX", 1)
    monkeypatch.setattr(suggestions, "OFFERED_MAX", 2)

    async def scene(site: Any) -> None:
        anna, others = await meet(site, writer, ["Anna"], "Anna", "Anna", "ANNA")
        assert await preview(site, "@Anna") == (f"[@Anna]({anna.id})", [])
        present = " ".join(segment_of(other.id) for other in others)
        for typed in ("@an", "@anna"):
            offered = (await site.post("/suggest", {"typed": typed, "present": present})).json()
            assert anna.id in offered[0]["text"]
        with pytest.raises(AmbiguousId):  # "lichen block anna" may well mean one of the others
            await resolve_id(OfflineClient(site.service), "anna", FEED)

    visit(scene)


def test_strangers_give_a_contact_no_name_or_picture(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, (other, bert) = await meet(site, writer, [], "Other", "Bert")
        await site.call("social.follow", bert.id)
        picture = blob_id_from_bytes(bytes(32))
        for author, face in ((other, (None, None)), (bert, ("Fool", picture))):
            for subject in (site.own, anna.id):
                author.write(
                    type="about", about=subject, name="Fool", image=picture, description="Zany"
                )
            await site.receive(author)
            seen = faces(site.service.peer_for("social"), site.own, [site.own, anna.id])
            assert {(person.name, person.image) for person in seen.values()} == {face}
            page = await site.get(f"/people/{segment_of(anna.id)}")
            assert ("Zany" in page.text) == (author is bert)

    visit(scene)


def test_pages_mark_a_former_name_and_a_shared_one(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, (other, bert) = await meet(site, writer, ["Anna", "Zoe"], "Anna", "Bert")
        await site.call("social.follow", bert.id)

        async def post_of(who: Any) -> str:
            key = who.write(type="post", text="moss")
            await site.receive(who)
            return str((await site.get(f"/thread/{segment_of(key)}")).text)

        assert "look-alike" in await post_of(other)
        with_id = f'</a> <span class="hint">{bert.id[:8]}…'
        assert with_id not in await post_of(bert)
        bert.write(type="about", about=bert.id, name="Zoe")
        assert with_id in await post_of(bert)
        assert set((await preview(site, "@Zoe"))[1]) == {anna.id, bert.id}

    visit(scene)
