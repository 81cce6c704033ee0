"""Private messages as Oasis 0.9.6 writes and reads them."""

import re
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.appkit.private_requests import WritePrivately
from lichen.apps.private import api
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


async def read(site: Any, *people: Any) -> list[Any]:
    request = api.ReadConversation([person.id for person in people])
    return [message async for message in request.stream(OfflineClient(site.service))]


async def write(site: Any, people: list[str], text: str, **more: str) -> dict[str, Any]:
    sent = await WritePrivately(people, text=text, **more).call(OfflineClient(site.service))
    return site.service.peer_for("").private.get(sent.message["key"]).content


async def page_of(site: Any, key: str) -> str:
    return (await site.get(await site.service.peer_for("").private.path_of(key))).text


def test_a_message_to_three_people(visit: Any, writer: Any, seal: Any, follow: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        await follow(site, anna)
        three = [anna.id, site.own, bert.id]
        members = {"recps": None, "to": three, "from": bert.id, "private": True}
        key = seal(anna, three, subject="Ladder <3", text="Who has one?", **members)
        await site.receive(anna)
        (post,) = await read(site, anna, bert)
        assert (post.author, post.subject, post.text) == (anna.id, "Ladder <3", "Who has one?")
        assert await read(site, anna) == []
        assert "<b>Ladder &lt;3</b>" in await page_of(site, key)
        assert "Ladder &lt;3: Who has one?" in (await site.get("/private")).text
        assert (await site.call("social.search", {"query": "is:private ladder"}))["found"]

        await site.call("social.vote", {"id": key, "allowPrivate": True})
        seal(bert, three, subject="RE: ", text="Me", **members)
        await site.receive(bert)
        post, reply = await read(site, anna, bert)
        assert (post.reactions, reply.subject) == ({"": [site.own]}, "")

        assert (await write(site, three, "Me", quote=key))["subject"] == "RE: Ladder <3"
        ours = (await read(site, anna, bert))[-1].key
        assert (await write(site, three, "Or not", root=ours))["subject"] == "RE: Ladder <3"
        assert "subject" not in await write(site, three, "Something else")
        file = seal(anna, three, subject=f"&{'A' * 43}=.sha256", text="Send it", **members)
        await site.receive(anna)
        assert "subject" not in await write(site, three, "No", quote=file)

    visit(scene)


def test_to_counts_only_when_decrypted_and_alone(visit: Any, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        anna.write(type="post", text="public", to=[site.own, bert.id], private=True)
        keys = [seal(anna, [site.own], text="both", to=[site.own, bert.id])]
        for odd in (bert.id, 7, [7, {}, f"%{'A' * 43}=.cloaked"]):
            keys += [seal(anna, [site.own], recps=None, text="odd", to=odd, subject=odd)]
        await site.receive(anna)
        assert [message.key for message in await read(site, anna)] == keys
        assert await read(site, anna, bert) == []

    visit(scene)


def test_whose_tombstone_counts(visit: Any, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        cleo = writer(3)
        three = [anna.id, site.own, bert.id]
        key = seal(anna, three, recps=None, to=three, subject="heron", text="heron")
        answer = seal(anna, three, type="position", text="yes")
        public = anna.write(type="post", text="stork")
        tombstone = {"type": "tombstone", "target": key, "private": True}
        anna.write(tombstone)
        anna.write(type="post-edit", root=key, revisionRoot=key, text="leaked")
        seal(bert, three, recps=None, **tombstone, **{"from": anna.id})
        seal(anna, [site.own], recps=None, **tombstone)
        seal(anna, [site.own, cleo.id], **tombstone)
        seal(anna, [site.own, cleo.id], recps=None, to=[site.own, cleo.id], **tombstone)
        for other in (answer, public):
            seal(anna, three, recps=None, type="tombstone", target=other)
        await site.receive(anna, bert)
        peer = site.service.peer_for("")
        assert [message.text for message in await read(site, anna, bert)] == ["heron"]
        assert peer.private.get(answer).content["text"] == "yes"
        assert "stork" in (await site.get(f"/thread/{segment_of(public)}")).text
        assert not (await site.call("social.search", {"query": "leaked"}))["found"]

        seal(anna, three, recps=None, **tombstone)
        await site.receive(anna)
        (post,) = await read(site, anna, bert)
        assert (post.deleted, post.subject, post.text) == (True, "", "")
        assert "heron" not in await page_of(site, key)
        assert not (await site.call("social.search", {"query": "is:private heron"}))["found"]

    visit(scene)


def test_what_oasis_needs_is_added_while_it_fits(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        log = site.service.store.log
        content = await write(site, [anna.id], "Hello")
        assert (content["private"], content["to"]) == (True, sorted([anna.id, site.own]))

        post = log.at(site.own, log.received(site.own))
        edit = await site.call("social.edit", {"id": post.key, "text": "Hi"})
        assert edit["message"]["value"]["sequence"] == post.sequence + 1 == log.received(site.own)

        assert "to" not in await write(site, [site.own], "A note")
        with pytest.raises(ApiError, match="too long") as refused:
            await write(site, [anna.id], "x" * 6000)
        longest = "x" * (6000 - 3 - int(re.findall(r"\d+", str(refused.value))[0]))
        assert {"to", "private"}.isdisjoint(await write(site, [anna.id], longest))

    visit(scene)
