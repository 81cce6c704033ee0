"""Conversations after the owner, or somebody else, has moved to a new identity."""

from collections.abc import Callable
from typing import Any

import pytest
from earlier import continue_feed, move

from lichen.apps.private.cutoff import first_use_ms
from lichen.apps.private.pages.paths import path_of
from lichen.feed.boxes.opener import Opener
from lichen.feed.moves import encode_move
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.store.views.rows import decode_value

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
UNAWARE = "They may not know it yet"


async def write(site: Any, feed: str, text: str, **more: Any) -> Any:
    return (await site.call("private.write", {"people": [feed], "text": text, **more}))["message"]


async def unread(site: Any) -> list[tuple[list[str], int, bool]]:
    listed = await site.call("private.conversations", {})
    return [
        (conversation["people"], conversation["unread"], conversation["isRequest"])
        for conversation in listed
    ]


def test_a_conversation_continues_over_two_moves(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        first = site.own
        path = path_of([writer(1).id])
        first_use_ms(site.service.peer_for("private"))  # else the identity counts as imported
        await write(site, anna.id, "First of mine")
        seal(anna, [first], text="Read before")
        await site.receive(anna)
        await site.get(path)
        await site.post(f"{path}/draft", {"text": "Half written", "draft": "a"})
        await move(site)
        await write(site, anna.id, "Second of mine")
        await move(site)
        assert await unread(site) == [([anna.id], 0, False)]
        seal(anna, [first], text="Sent late")
        await site.receive(anna)
        assert await unread(site) == [([anna.id], 1, False)]
        page = (await site.get(path)).text
        assert (page.count("from your old identity"), page.count("to your old identity")) == (2, 2)
        assert page.count('<article class="chat-line mine') == 2
        assert all(text in page for text in ("Read before", "Sent late", "Half written", UNAWARE))
        assert "wrote to you privately" not in (await site.get("/requests")).text
        assert " of mine" in (await site.get("/search?q=is:private+first")).text
        seal(anna, [site.own], text="Welcome back")
        await site.receive(anna)
        assert UNAWARE not in (await site.get(path)).text

    visit(scene)


def test_nothing_is_encrypted_to_an_earlier_key(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        annas_post = seal(anna, [site.own], text="Hello")
        await site.receive(anna)
        old = await move(site)
        sent = await write(site, anna.id, "Me again", root=annas_post, quote=annas_post)
        box = f'"{sent["value"]["content"]}"'.encode()
        assert Opener(old).open(box, site.own, None) is None
        content = decode_value(Opener(anna.identity).open(box, site.own, None).content.data)
        assert ({*content["recps"]}, content.get("root")) == ({anna.id, site.own}, None)
        for method, *args in (
            ("publish", {"type": "post", "text": "No", "recps": [anna.id, old.id]}),
            ("private.publish", {"type": "post", "text": "No"}, [{"link": old.id}]),
            ("groups.create", {"name": "Us", "people": [old.id]}),
        ):
            with pytest.raises(ApiError, match="Your old identity could read this"):
                await site.call(method, *args)
        reacted = await site.post(
            path_of([anna.id]), {"act": "react", "message": annas_post, "expression": ""}
        )
        assert "Your old identity could read this" in reacted.text

    visit(scene)


def test_an_accepted_move_leads_to_the_new_id(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        old = writer(1)
        new = writer(2)
        bert = writer(3)
        seal(old, [site.own, bert.id], text="Long ago")
        new.write(encode_move(old.identity, new.id))
        await site.receive(old, new)
        path = path_of([old.id, bert.id])
        assert "<textarea" in (await site.get(path)).text, "a claim alone changes nothing"
        await site.call("social.answerMove", old.id, new.id, "accept")
        await site.call("publish", {"type": "contact", "contact": old.id, "blocking": True})
        page = (await site.get(path)).text
        assert all(text in page for text in ("Long ago", f'href="{path_of([new.id, bert.id])}"'))
        assert "<textarea" not in page
        with pytest.raises(ApiError, match="has moved") as refused:
            await write(site, old.id, "To the thief")
        assert new.id in refused.value.hint

    visit(scene)


def test_a_thief_writes_nothing_that_is_shown(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        own_post = (await write(site, anna.id, "Truly mine"))["key"]
        thief = continue_feed(site, writer(3), await move(site))
        stolen = seal(thief, [anna.id], text="Send money")
        seal(thief, [site.own], text="Send money")
        seal(thief, [anna.id], type="edit", original=own_post, text="Send money")
        seal(thief, [bert.id], text="Send money")
        seal(thief, [thief.id], type="lichen-fact", kind="wish", name="a", value=1)
        seal(thief, [thief.id], type="contact", contact=anna.id, blocking=True)
        await site.receive(thief)
        await site.call("publish", {"type": "contact", "contact": thief.id, "blocking": True})
        await site.reopen()
        assert await unread(site) == [([anna.id], 0, False)]
        assert "Truly mine" in (await site.get(path_of([anna.id]))).text
        for path in path_of([anna.id]), path_of([site.own]), f"/thread/{segment_of(stolen)}":
            assert "Send money" not in (await site.get(path)).text
        peer = site.service.peer_for("private")
        assert (peer.private.facts.all("wish"), peer.relation(anna.id)) == ({}, None)

    visit(scene)
