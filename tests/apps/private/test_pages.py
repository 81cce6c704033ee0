"""The pages of conversations: who can read a message, and how the page shows it."""

import re
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.private.queries import MESSAGES_MAX
from lichen.lab.corpus.feed import BEGAN_MS
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.hub import content_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
SECRET = "the heron stands by the weir"


def path_of(*people: str) -> str:
    return "/private/" + ".".join(map(segment_of, sorted(people)))


async def say(site: Any, path: str, text: str, **fields: str) -> Any:
    return await site.post(path, {"text": text, "act": "send", **fields})


async def messages(site: Any, *people: str) -> list[Any]:
    items = OfflineClient(site.service).source("private.messages", {"people": list(people)})
    return [item async for item in items]


def test_the_compose_page_explains_what_private_means(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = (await site.get(path_of(site.own))).text
        assert "only you and the people you choose" in page
        assert "Everybody can see that you wrote an encrypted message" in page
        assert "Nobody can take a message back" in page

    visit(scene)


def test_a_message_goes_to_the_people_of_the_page_and_to_nobody_named_in_it(
    visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        anna.write(type="about", about=anna.id, name="Anna")
        bert.write(type="about", about=bert.id, name="Bert")
        await site.receive(anna, bert)
        path = path_of(anna.id)
        page = (await site.get(path)).text
        assert re.search(r"<bdi>Anna</bdi></h1>.*Only you two can read this", page)
        answer = await say(site, path, f"{SECRET} [@Bert]({bert.id})")
        assert urlsplit(answer.headers["location"]).path == path
        (sealed,) = site.own_messages()
        assert isinstance(sealed, str)
        opened = site.service.peer_for("private").private.get(
            site.service.store.log.at(site.own, 1).key
        )
        assert set(opened.content["recps"]) == {site.own, anna.id}
        page = (await site.get(path)).text
        assert SECRET in page
        assert SECRET not in (await site.get(path_of(bert.id))).text

    visit(scene)


@pytest.mark.main_path("private")
def test_a_reply_shows_its_recipients_and_goes_to_the_same_people(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        root = seal(anna, [site.own, bert.id], text="Supper at eight?")
        await site.receive(anna)
        path = path_of(anna.id, bert.id)
        page = (await site.get(f"{path}?answer={segment_of(root)}")).text
        assert f'name="answers" value="{root}"' in page
        await say(site, path, "Gladly", answers=root)
        last = (await messages(site, anna.id, bert.id))[-1]
        assert (last["text"], last["root"], last["author"]) == ("Gladly", root, site.own)
        elsewhere = await say(site, path_of(anna.id), "Gladly", answers=root)
        assert elsewhere.status_code == 400
        assert ">\nGladly</textarea>" in elsewhere.text
        assert await messages(site, anna.id) == []

    visit(scene)


def test_the_newest_conversation_comes_first_and_unread_ones_are_counted(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        await follow(site, anna, bert)
        seal(anna, [site.own], text="from anna")
        await site.receive(anna)
        seal(bert, [site.own], text="from bert")
        await site.receive(bert)
        assert count_in(await site.get("/people")) == "2"
        await site.get(path_of(bert.id))
        page = (await site.get("/private")).text
        assert page.index("from bert") < page.index("from anna")
        assert count_in(await site.get("/people")) == "1"
        await site.get(path_of(anna.id))
        page = (await site.get("/private")).text
        assert page.index("from bert") < page.index("from anna")
        assert (
            'data-watch="private.unread,groups.unread" hidden' in (await site.get("/people")).text
        )

    visit(scene)


def count_in(page: Any) -> str | None:
    match = re.search(r'data-watch="private.unread,groups.unread">(\d+)<', page.text)
    return None if match is None else match[1]


def test_omitting_the_reader_from_recps_starts_no_other_conversation(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await follow(site, anna)
        seal(anna, [site.own], text="first")
        seal(anna, [site.own], text="second", recps=[anna.id])
        seal(anna, [site.own], text="third", recps=None)
        await site.receive(anna)
        assert (await site.get("/private")).text.count('class="chat-item"') == 1
        assert [message["text"] for message in await messages(site, anna.id)] == [
            "first",
            "second",
            "third",
        ]

    visit(scene)


def test_undecryptable_messages_and_other_types_are_not_listed(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        seal(anna, [bert.id], text="for bert alone")
        seal(anna, [site.own], type="contact", contact=bert.id, following=True)
        anna.write("bm9ib2R5IGNhbiBvcGVuIHRoaXM=.box")
        await site.receive(anna)
        assert "No private messages yet" in (await site.get("/private")).text
        assert await site.call("private.conversations") == []

    visit(scene)


def test_people_are_chosen_by_name_and_no_more_than_six(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(number) for number in range(1, 9)]
        for number, person in enumerate(people):
            person.write(type="about", about=person.id, name=f"Neighbour {number}")
        await site.receive(*people)
        segments = [segment_of(person.id) for person in people]
        search = (await site.get("/private/new?act=find&name=neighbour 3")).text
        assert f'name="to-{segments[3]}" value="yes">' in search
        second_search = (
            await site.get(f"/private/new?act=find&name=Neighbour 3&to-{segments[1]}=yes")
        ).text
        assert f'name="to-{segments[1]}" value="yes" checked>' in second_search
        assert "Nobody is selected yet" in (await site.get("/private/new?act=write")).text
        six = "&".join(f"to-{segment}=yes" for segment in segments[:6])
        led = await site.get(f"/private/new?act=write&{six}")
        assert led.headers["location"] == path_of(*(person.id for person in people[:6]))
        many = (await site.get(f"/private/new?act=write&{six}&to-{segments[6]}=yes")).text
        assert "A group can have more people" in many
        refused = await say(site, path_of(*(person.id for person in people[:7])), "hello")
        assert refused.status_code == 400
        assert site.own_messages() == []

    visit(scene)


def test_private_text_is_escaped(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        seal(
            anna,
            [site.own],
            text="<script>alert(1)</script> [x](javascript:alert(1)) ![y](https://example.org/y)",
            contentWarning='"><script>alert(2)</script>',
        )
        await site.receive(anna)
        for path in ("/private", path_of(anna.id)):
            page = (await site.get(path)).text
            assert "<script>alert" not in page
            assert 'href="javascript' not in page
            assert 'src="https://example.org' not in page

    visit(scene)


def test_a_resubmitted_form_publishes_only_once(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = path_of(writer(1).id)
        first = await say(site, path, "Once", since="0", once="a")
        again = await say(site, path, "Once", since="0", once="b")
        assert first.headers["location"] == again.headers["location"]
        assert len(site.own_messages()) == 1
        await say(site, path, "Once", since="1", once="c")
        assert len(site.own_messages()) == 2

    visit(scene)


def test_private_text_is_stored_in_no_other_file(
    visit: Visit, writer: Any, seal: Any, tmp_path: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        seal(anna, [site.own], text=SECRET)
        await site.receive(anna)
        path = path_of(anna.id)
        await site.get(path)
        await site.post(path, {"text": SECRET, "act": "preview"})
        await say(site, path, SECRET)
        assert (await site.get(path)).text.count(SECRET) >= 2
        await site.post(f"{path}/draft", {"text": f"{SECRET}, still", "draft": "a"})

    visit(scene)
    holding = [
        file.name
        for file in tmp_path.rglob("*")
        if file.is_file() and SECRET.encode() in file.read_bytes()
    ]
    assert [name for name in holding if not name.startswith("private.db")] == []


def test_messages_of_blocked_people_are_left_out(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        seal(anna, [site.own, bert.id], text="from anna")
        seal(bert, [site.own, anna.id], text="from bert")
        seal(bert, [site.own], text="alone from bert")
        await site.receive(anna, bert)
        await site.call("social.block", {"id": bert.id})
        listed = (await site.get("/private")).text
        assert "from bert" not in listed
        page = (await site.get(path_of(anna.id, bert.id))).text
        assert "from anna" in page
        assert "from bert" not in page
        assert "1 message is hidden" in page

    visit(scene)


def test_threads_are_in_order_and_older_messages_are_paginated(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bread = seal(anna, [site.own], text="About bread")
        seal(anna, [site.own], text="About bees")
        seal(anna, [site.own], text="More of the first", root=bread, branch=bread)
        elsewhere = anna.write(type="post", text="For everybody")
        seal(anna, [site.own], text="Between us", root=elsewhere, branch=elsewhere)
        await site.receive(anna)
        page = (await site.get(path_of(anna.id))).text
        assert f'data-to="m-{segment_of(bread)}"' not in page
        assert f' href="/thread/{segment_of(elsewhere)}">In a thread that started' in page
        assert page.index(">About bees<") < page.index("More of the first")
        for number in range(MESSAGES_MAX):
            seal(anna, [site.own], text=f"Number {number}.")
        await site.receive(anna)
        assert "Between us" in (await site.get(path_of(anna.id))).text, "it begins at the read mark"
        page = (await site.get(path_of(anna.id))).text
        assert "Number 0." in page
        assert "Between us" not in page
        before = re.search(r'href="([^"]+before=\d+)">Earlier messages', page)
        assert before is not None
        earlier = (await site.get(before[1])).text
        assert "Between us" in earlier
        assert "Number 0." not in earlier

    visit(scene)


def test_a_browser_caches_no_private_page(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for path in ("/private", path_of(site.own)):
            assert (await site.get(path)).headers["cache-control"] == "no-store"
        assert (await site.get("/people")).headers["cache-control"] == "private, no-cache"

    visit(scene)


def test_feeds_that_arrive_one_after_another_are_shown_by_time(
    visit: Visit, writer: Any, seal: Any
) -> None:
    """So they do after a restore from the secret."""

    async def shown(site: Any, path: str) -> list[int]:
        return [
            *map(int, dict.fromkeys(re.findall(r"<p>No\. (\d+)<", (await site.get(path)).text)))
        ]

    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        people = [site.own, anna.id, bert.id]
        path = path_of(anna.id, bert.id)

        def write(author: Any, number: int) -> None:
            seal(scribe := writer(9), people, text=f"No. {number}")
            author.add(content_of(scribe.messages[0]), BEGAN_MS + 1000 * number)

        for number in range(2, 122):
            write((anna, bert)[number % 2], number)
        await site.receive(anna, bert)
        assert await shown(site, path) == [*range(72, 122)]
        (before,) = {*re.findall(r"\?before=\d+", (await site.get(path)).text)}
        assert await shown(site, path + before) == [*range(22, 72)]
        write(anna, 1)  # written long ago while apart, and still unread
        await site.receive(anna)
        assert (await shown(site, path))[0] == 1

    visit(scene)


def test_a_link_leads_to_an_old_message_that_arrived_last(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await follow(site, anna)
        old = seal(anna, [site.own], text="Written long ago")
        newer = {"type": "post", "text": "Just now", "recps": [site.own, anna.id]}
        await site.service.publish([newer] * (MESSAGES_MAX + 1))
        await site.receive(anna)
        await site.call("private.markRead", {})
        moved = await site.browser.get(f"/thread/{segment_of(old)}")
        path, _sign, anchor = moved.headers["location"].partition("#")
        assert f'id="{anchor}"' in (await site.get(path)).text

    visit(scene)


def test_the_list_shows_the_message_that_ends_the_chat(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await follow(site, anna)
        seal(anna, [site.own], text="Written long ago")
        await site.service.publish(
            [{"type": "post", "text": "Just now", "recps": [site.own, anna.id]}]
        )
        await site.receive(anna)
        page = (await site.get("/private")).text
        assert ("Just now" in page, "Written long ago" in page) == (True, False)

    visit(scene)
