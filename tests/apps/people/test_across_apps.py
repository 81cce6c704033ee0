"""Private names, look-alikes and mutes on the pages of other apps."""

from typing import Any

from lichen.api.client import OfflineClient
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of


def test_a_form_with_a_private_name_is_sent_once(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await site.call("social.setPrivateName", {"id": anna.id, "name": "Landlady"})
        await site.call("groups.create", {"name": "Site"})
        (group,) = await site.call("groups.list")
        for path in (f"/private/{segment_of(anna.id)}", f"/groups/{segment_of(group['root'])}"):
            before = len(site.own_messages())
            for text, count in (("Hi @landlady", 1), ("Hi @landlady", 1), ("Hi @landlady!", 2)):
                form = {"text": text, "since": str(before), "act": "send"}
                assert (await site.post(path, form)).status_code == 303
                assert len(site.own_messages()) == before + count

    visit(scene)


def test_a_held_post_is_shown_as_it_will_be_signed(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        await site.call("social.setPrivateName", {"id": writer(1).id, "name": "Landlady"})
        await site.call("social.undoTime", {"seconds": 300})
        page = await site.post("/write?hold", {"text": "Hi @Landlady"}, follow_redirects=True)
        assert ("Hi <a" in page.text, "Landlady" in page.text) == (True, False)

    visit(scene)


def test_a_lookalike_is_marked_where_people_are_chosen(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        bert = writer(1)
        twin = writer(2)
        for who, name in ((bert, "Bert"), (twin, "B\u0435rt")):
            who.write(type="about", about=who.id, name=name)
            await site.call("social.follow", who.id)
        key = twin.write(type="post", text="Moss")
        twin.write(type="blog", title="Moss")
        await site.receive(bert, twin)
        for path in ("/private/new", "/groups/new", "/articles"):
            assert "look-alike" in (await site.get(path)).text, path
        assert "look-alike" in (await site.post("/suggest", {"typed": "@b"})).text
        (item,) = [
            entry async for entry in OfflineClient(site.service).source("social.thread", key)
        ]
        assert item["looksLike"] == bert.id

    visit(scene)


def test_lists_show_what_they_hide_on_request(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        key = anna.write(type="post", text="Zebra finale", mentions=[site.own])
        bert.write(type="blog", title="Zebra spoiler", blog=blob_id_from_bytes(bytes(32)))
        await site.receive(anna, bert)
        await site.call("moderation.mute", {"id": anna.id})
        await site.call("moderation.mute", {"word": "spoiler"})
        assert "Muted by you" in (await site.get(f"/message/{segment_of(key)}")).text
        for path, with_hidden, why in (
            ("/activity", "/activity?hidden", "Muted by you"),
            ("/search?q=finale", "/search?q=finale&amp;hidden", "Muted by you"),
            ("/articles", "/articles?hidden", "Has a word"),
        ):
            page = (await site.get(with_hidden.replace("&amp;", "&"))).text
            assert ("Zebra" in page, why in page) == (True, True), path
            page = (await site.get(path)).text
            assert ("Zebra" in page, f'href="{with_hidden}"' in page) == (False, True), path

    visit(scene)
