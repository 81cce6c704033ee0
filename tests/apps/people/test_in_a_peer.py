"""Names and lists of people in a whole peer."""

import re
from typing import Any
from urllib.parse import quote

import pytest

from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.readonly import ReadOnlyService
from lichen.people.view import private_name_in

pytestmark = pytest.mark.slow


SECRET = "Land[l[a]]dy"


def call(author: Any, subject: str, name: str) -> None:
    author.write(type="about", about=subject, name=name)


def follow(author: Any, *feeds: str) -> None:
    for feed in feeds:
        author.write(type="contact", contact=feed, following=True)


async def listed(site: Any, kind: str, **more: Any) -> list[str]:
    """Return a list, read one person at a time."""
    feeds: list[str] = []
    while True:
        page = await site.call("social.people", {"kind": kind, "limit": 1, **more})
        feeds += [person["id"] for person in page["people"]]
        if page["before"] is None:
            return feeds
        more["before"] = page["before"]


async def token(site: Any) -> dict[str, str]:
    page = await site.post("/settings/data", {"act": "create", "name": "script"})
    (secret,) = re.findall('id="token" value="(.*?)"', page.text)
    return {"cookie": "", "authorization": f"Bearer {secret}"}


def test_a_private_name_is_shown_and_goes_nowhere(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        call(anna, anna.id, "Anna](x)")
        post = anna.write(type="post", text="moss", mentions=[{"link": site.own}])
        await site.call("social.follow", anna.id)
        await site.receive(anna)
        names = f"/names?id={quote(anna.id)}"
        profile = f"/people/{segment_of(anna.id)}"
        for _ in range(2):
            assert (await site.post(names, {"private": SECRET})).status_code == 303
        assert len(site.own_messages()) == 2
        public = await token(site)
        for page in (names, profile, "/people", f"/thread/{segment_of(post)}", "/search?q=moss"):
            assert SECRET in (await site.get(page)).text
            path, _, query = page.partition("?")
            twin = (await site.get(f"{path}.json?{query}", public)).text
            assert ("Anna" in twin, SECRET in twin) == (True, False), page
        for page in ("/activity", f"/private/{segment_of(anna.id)}", "/search?q=land"):
            assert SECRET in (await site.get(page)).text, page
        atom = (await site.get(f"/atom{profile}")).text
        assert ("Anna" in atom, SECRET in atom) == (True, False)

        await site.call("social.post", {"text": f"@{SECRET.upper()} and [@{SECRET}]({anna.id})"})
        published = site.own_messages()[-1]
        link = f"[@Anna(x)]({anna.id})"
        assert published["text"] == f"{link} and {link}"
        assert published["mentions"] == [{"link": anna.id, "name": "Anna(x)"}]
        assert SECRET not in str(site.own_messages())

        beside = ReadOnlyService(
            site.service.home, site.service.settings, all_apps(), LOCAL_API, is_writable=True
        )
        await beside.open()
        try:
            assert beside.peer_for("social").private_names() == {anna.id: SECRET}
        finally:
            await beside.close()

        assert (await site.post(names, {"private": "\x07"})).status_code == 400
        assert (await site.post("/names", {"private": "me"})).status_code == 400
        await site.post(names, {"private": " "})
        assert await site.call("social.name", anna.id) == "Anna](x)"

    visit(scene)


def test_a_name_for_other_readers_too_is_no_private_name(writer: Any) -> None:
    me = writer(1).id
    other = writer(2).id
    about: Any = {"type": "about", "about": other, "name": "x"}
    assert private_name_in(me, {**about, "recps": [me]}) == {other: "x"}
    assert private_name_in(me, {**about, "recps": [me, other]}) == {}


def test_friends_name_people_and_things(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        owner, anna, bert = map(writer, (1, 2, 3))
        things = [owner.write(type="git-repo"), blob_id_from_bytes(bytes(32))]
        ids = [owner.id, *things]
        for subject in ids:
            for author, name in ((owner, "dinosaur"), (anna, "Mikey"), (bert, "Mikey")):
                call(author, subject, name)
        await site.receive(owner, anna, bert)
        for friend, names in ((anna, ["dinosaur", "dinosaur", "Mikey"]), (bert, ["Mikey"] * 3)):
            await site.call("social.follow", friend.id)
            assert list((await site.call("social.names", {"ids": ids})).values()) == names
        for name in ("mikey", "dinosaur"):
            assert [person["id"] for person in await site.call("social.byName", name)] == [owner.id]
        assert [thing["id"] for thing in await site.call("social.thingsByName", "mikey")] == things
        first, _ = (await site.call("social.namesOf", {"id": things[0]}))["names"]
        assert (first["source"], set(first["by"])) == ("circle", {anna.id, bert.id})
        for thing, field in zip(things, ("public", "private"), strict=True):
            page = await site.post(
                f"/names?id={quote(thing)}", {field: "Seeds"}, follow_redirects=True
            )
            assert "Seeds</bdi></b> <span" in page.text

    visit(scene)


def test_a_lookalike_is_marked_until_it_is_named(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        everybody = bert, twin, copy, carl = [writer(number) for number in range(1, 5)]
        root = bert.write(type="post", text="moss")
        for who, name in zip(everybody, ("Bert", "\u0412ert", "Bert", "Carl"), strict=True):
            call(who, who.id, name)
            who.write(type="post", text="yes", root=root)
        await site.receive(*everybody)

        async def marked() -> set[str]:
            page = (await site.get(f"/thread/{segment_of(root)}")).text
            segments = re.findall(r'/people/([\w-]+)"><bdi>[^<]*</bdi></a> <[^>]*>look-alike', page)
            return {who.id for who in everybody if segment_of(who.id) in segments}

        assert await marked() == set()
        await site.call("social.follow", bert.id)
        assert await marked() == {twin.id, copy.id}
        await site.call("social.setPrivateName", {"id": bert.id, "name": "Carl"})
        await site.call("social.setPrivateName", {"id": copy.id, "name": "Other"})
        assert await marked() == {twin.id, carl.id}

    visit(scene)


def test_lists_over_the_follow_graph(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna, bert, carl, dora, emil = map(writer, range(1, 6))
        follow(anna, site.own, carl.id, dora.id, emil.id)
        follow(bert, carl.id)
        follow(carl, anna.id, dora.id)
        for act, who in (("follow", anna), ("follow", bert), ("block", emil)):
            await site.call(f"social.{act}", who.id)
        await site.receive(anna, bert, carl)
        assert await listed(site, "suggested") == [carl.id, dora.id]
        assert await listed(site, "friends") == [anna.id]
        for kind, people in {
            "follows": [anna, dora],
            "followers": [anna, bert],
            "introducers": [anna, bert],
            "friends": [anna],
            "mutual": [anna],
        }.items():
            assert sorted(await listed(site, kind, of=carl.id)) == sorted(p.id for p in people)

        block = {"type": "contact", "contact": bert.id, "blocking": True}
        await site.service.peer_for("").private.publish(block, ())
        assert await listed(site, "blocked") == [bert.id, emil.id]
        assert await listed(site, "follows") == [anna.id]
        page = (await site.get("/people?kind=blocked")).text
        assert "Blocked privately." in page
        assert f"{segment_of(bert.id)}/relate" not in page
        twin = (await site.get("/people.json?kind=blocked", await token(site))).json()
        assert [person["feed"] for person in twin["page"]["people"]] == [emil.id]

    visit(scene)


def test_replies_and_storage(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        blob = await site.service.blobs.add(bytes(50_000))
        root = anna.write(type="post", text=f"![]({blob})", mentions=[{"link": blob}])
        bert.write(type="post", text="word 99")
        await site.receive(anna, bert)
        assert await listed(site, "kept") == [anna.id, bert.id]
        for number in range(17):
            bert.write(type="post", text=f"word {number}", root=root)
        await site.receive(bert)
        first, second = (await site.call("social.people", {"kind": "kept"}))["people"]
        assert first["fileBytes"] == 50_000
        assert second["messageBytes"] == sum(len(message.data) for message in bert.messages)
        page = (await site.get(f"/people/{segment_of(bert.id)}?show=replies")).text
        (older,) = re.findall('href="([^"]*)" rel="next"', page)
        page += (await site.get(older.replace("&amp;", "&"))).text
        assert re.findall(r"word (\d+)", page) == [str(n) for n in reversed(range(17))]

    visit(scene)
