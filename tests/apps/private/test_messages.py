"""Private messages: unread counts, mentions, notes to oneself and files."""

import re
from collections.abc import Callable
from html import unescape
from io import BytesIO
from typing import Any

import pytest
from PIL import Image

from lichen.apps.private import cutoff
from lichen.apps.private.rules import conversation_id
from lichen.feed.refs import msg_key_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def path_of(*people: str) -> str:
    return "/private/" + ".".join(map(segment_of, sorted(people)))


def opened(site: Any) -> Any:
    """Return the decrypted content of the owner's last message."""
    log = site.service.store.log
    stored = log.at(site.own, log.received(site.own))
    return site.service.peer_for("private").private.get(stored.key).content


async def unread(site: Any) -> dict[str, int]:
    conversations = await site.call("private.conversations")
    return {
        conversation["people"][0]: conversation["unread"]
        for conversation in conversations
        if conversation["unread"]
    }


def test_all_that_was_on_the_page_is_marked_as_read_at_once(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        people = [writer(number) for number in (1, 2, 3)]
        await follow(site, *people)
        for person in people[:2]:
            seal(person, [site.own], text="hello")
        await site.receive(*people)
        page = (await site.get("/private")).text
        newest = re.search(r'name="newest" value="(\d+)"', page)
        assert newest is not None
        seal(people[2], [site.own], text="just now")
        await site.receive(people[2])
        await site.post("/private/read", {"newest": newest[1]})
        assert await unread(site) == {people[2].id: 1}
        await site.call("private.markRead", {"people": [people[2].id]})
        marks = site.service.store.local.read_marks._read_marks
        hashes = {conversation_id([site.own, person.id]) for person in people}
        assert not {msg_key_bytes(mark) for mark in marks} & hashes, "who it was cannot be tried"
        assert await unread(site) == {}
        assert "Mark all as read" not in (await site.get("/private")).text

    visit(scene)


def test_what_came_before_the_import_counts_as_read(
    visit: Visit, writer: Any, seal: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        peer = site.service.peer_for("private")
        # A new identity has no old messages, so an early timestamp means a wrong clock.
        seal(anna, [site.own], text="by a wrong clock")
        await site.receive(anna)
        assert await unread(site) == {anna.id: 1}
        # An imported feed has older messages of its own.
        await site.service.publish([{"type": "post", "text": "first"}])
        peer.set_note(cutoff.NOTE, {site.own: 3e12})
        seal(bert, [site.own], text="old, too")
        await site.receive(bert)
        assert await unread(site) == {}
        # An early timestamp that arrives much later means a wrong clock again.
        monkeypatch.setattr(cutoff, "OLD_FOR_S", -2e9)
        assert await unread(site) == {anna.id: 1, bert.id: 1}

    visit(scene)


def test_names_become_mentions_within_the_sealed_text(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        for person, name in ((anna, "Anna"), (bert, "Bert")):
            person.write(type="about", about=person.id, name=name)
        seal(anna, [site.own], text="hello")
        await site.receive(anna, bert)
        # Nobody follows Anna: it is the conversation by which she is known.
        await site.post(path_of(anna.id), {"text": "@Anna, ask @Bert", "act": "send"})
        content = opened(site)
        assert content["text"] == f"[@Anna]({anna.id}), ask @Bert"
        assert content["mentions"] == [{"link": anna.id, "name": "Anna"}]
        assert anna.id not in str(site.own_messages())
        await site.call("social.follow", {"id": bert.id})
        look = await site.post(path_of(anna.id), {"text": "@Bert @Zoe", "act": "preview"})
        assert "You mention <bdi>Bert</bdi>." in look.text
        assert "Not recognised as a mention: <bdi>@Zoe</bdi>." in look.text

    visit(scene)


def test_the_form_asks_if_a_name_matches_several_people(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(1), writer(2)]
        for person in people:
            person.write(type="about", about=person.id, name="Anna")
        await site.receive(*people)
        for person in people:
            await site.call("social.follow", {"id": person.id})
        before = len(site.own_messages())
        path = path_of(people[0].id)
        question = await site.post(path, {"text": "@Anna", "act": "send"})
        assert "Who is <bdi>@Anna</bdi>?" in question.text
        options: Any = {"people": [people[0].id], "text": "@Anna"}
        with pytest.raises(ApiError, match="Several people match @Anna"):
            await site.call("private.write", options)
        look = await site.call("private.write", {**options, "dryRun": True})
        assert {candidate["id"] for candidate in look["named"][0]["candidates"]} == {
            p.id for p in people
        }
        assert len(site.own_messages()) == before
        await site.post(path, {"text": "@Anna", "act": "send", "who Anna": people[1].id})
        assert opened(site)["mentions"] == [{"link": people[1].id, "name": "Anna"}]
        await site.call("private.write", {**options, "mentions": {"Anna": people[0].id}})
        assert opened(site)["mentions"] == [{"link": people[0].id, "name": "Anna"}]
        await site.call("private.write", {**options, "asWritten": True})
        assert "mentions" not in opened(site)
        with pytest.raises(ApiError, match="does not contain @Bo"):
            await site.call("private.write", {**options, "mentions": {"Bo": None, "Anna": None}})

    visit(scene)


def test_a_conversation_with_oneself_holds_notes(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = path_of(site.own)
        for page in ("/private", "/private/new"):
            assert f'href="{path}"' in (await site.get(page)).text
        assert "Only you can read this." in (await site.get(path)).text
        await site.post(path, {"text": "Buy flour", "act": "send"})
        assert opened(site)["recps"] == [site.own]
        assert "Buy flour" in (await site.get(path)).text
        assert "Notes to yourself" in (await site.get("/private")).text

    visit(scene)


def test_a_picture_is_encrypted_shown_and_described_before_it_is_sent(
    visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        path = path_of(writer(1).id)
        picture = BytesIO()
        Image.new("RGB", (40, 30), "red").save(picture, "PNG")
        files = {"files": ("IMG_7.png", picture.getvalue())}
        preview = await site.post(path, {"text": "Look", "act": "send"}, files=files)
        assert "nothing is sent yet" in preview.text
        assert site.own_messages() == []
        link = re.search(r'name="describe ([^"]+)"', preview.text)
        text = re.search(r'<textarea id="text"[^>]*>\n(.*?)</textarea>', preview.text, re.DOTALL)
        assert link is not None
        assert text is not None
        ref = unescape(link[1])
        attached = re.search(r'name="attached" value="([^"]+)"', preview.text)
        assert attached is not None
        fields = {"text": unescape(text[1]), f"describe {ref}": "a red roof", "act": "send"}
        fields["attached"] = unescape(attached[1])
        await site.post(path, fields)
        content = opened(site)
        assert f"![a red roof]({ref})" in content["text"]
        (mention,) = content["mentions"]
        assert mention["query"]["unbox"].endswith(".boxs")
        page = (await site.get(path)).text
        source = re.search(r'<img src="(/blob/[^"]+)" alt="a red roof"', page)
        assert source is not None
        sent = await site.get(unescape(source[1]))
        assert Image.open(BytesIO(sent.content)).size == (40, 30)

    visit(scene)


def test_what_is_written_to_a_group_is_in_no_conversation(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("private")
        group = await peer.groups.create()
        stored = await peer.groups.publish({"type": "post", "text": "to the group"}, group.id)
        assert peer.private.get(stored.key).group == group.id
        assert await site.call("private.conversations") == []
        assert (await site.get("/private")).text.count("to the group") == 1
        assert "to the group" not in (await site.get(path_of(site.own))).text

    visit(scene)
