"""What somebody whom the owner does not follow can cause through private messages."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.private import news, queries
from lichen.apps.private.api import ReadConversation
from lichen.gossip.events import HopsChanged
from lichen.node.interface.paths import segment_of
from lichen.node.net.blobs import PeerBlobs

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
FILE, FACE = (f"&{letter * 42}A=.sha256" for letter in "AB")
NOTICE = "This is a request"


def path_of(*people: Any) -> str:
    return "/private/" + ".".join(segment_of(feed) for feed in sorted(p.id for p in people))


async def chats(site: Any) -> tuple[int, int]:
    """Return the rows of Chats, and its number in the menu."""
    page = (await site.get("/private")).text
    count = re.search(r'data-watch="private.unread,groups.unread">(\d+)<', page)
    return page.count('class="chat-item"'), int(count[1]) if count else 0


async def requests(site: Any) -> list[tuple[str, int]]:
    entries = await news.items(site.service.peer_for("private"), 0)
    return sorted((entry.author, entry.count) for entry in entries if entry.is_request)


@pytest.fixture
def wanted(monkeypatch: pytest.MonkeyPatch) -> set[str]:
    blobs: set[str] = set()
    monkeypatch.setattr(PeerBlobs, "want", lambda _self, blob: blobs.add(blob))
    return blobs


@pytest.mark.parametrize("act", ["reply", "follow"])
def test_a_request_fetches_nothing_until_it_is_answered(
    visit: Visit, writer: Any, seal: Any, follow: Any, wanted: set[str], act: str
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        eve = writer(2)
        await follow(site, anna)
        anna.write(type="contact", contact=eve.id, following=True)
        eve.write(type="about", about=eve.id, name="Eve", image=FACE)
        seal(eve, [site.own], text=f"Look ![heron]({FILE})")
        seal(eve, [site.own], text="Again", recps=[eve.id])
        await site.receive(anna, eve)
        site.service.shell.deliver(HopsChanged(site.service.hops_max))
        assert site.service.peer_for("").replicates(eve.id)
        assert await chats(site) == (0, 0)
        assert {author for author, _count in await requests(site)} == {eve.id}
        (listed,) = await site.call("private.conversations")
        assert (listed["isRequest"], listed["unread"]) == (True, 2)
        page = (await site.get(path_of(eve))).text
        assert (NOTICE in page, "Look" in page, "Get it" in page) == (True, True, True)
        await site.get("/private/new")
        assert wanted == set()

        if act == "reply":
            await site.post(path_of(eve), {"act": "send", "text": "Hello"})
        else:
            form = {"act": "follow", "back": path_of(eve)}
            await site.post(f"/people/{segment_of(eve.id)}/relate", form)
        assert NOTICE not in (await site.get(path_of(eve))).text
        assert (await chats(site), await requests(site)) == ((1, 0), [])
        assert wanted == {FILE, FACE}
        seal(eve, [site.own], text="More", recps=[eve.id])
        await site.receive(eve)
        assert await chats(site) == (1, 1)

    visit(scene)


def test_naming_a_friend_or_a_root_lets_nobody_in(
    visit: Visit, writer: Any, seal: Any, follow: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        eve = writer(2)
        await follow(site, anna)
        own = await site.call("private.write", {"people": [anna.id], "text": "Hello"})
        seal(eve, [site.own, anna.id], text="One", root=own["message"]["key"])
        await site.receive(eve)
        assert (await chats(site), await requests(site)) == ((1, 0), [(eve.id, 1)])

        seal(anna, [site.own, eve.id], text="From Anna")
        await site.receive(anna)
        assert await chats(site) == (2, 1)
        await site.get(path_of(anna, eve))
        seal(eve, [site.own, anna.id], text="Two")
        await site.receive(eve)
        assert (await chats(site), await requests(site)) == ((2, 0), [(eve.id, 2)])
        assert "From Anna" in (await site.get("/private")).text
        marks = await marks_in(site, anna, eve)
        assert marks == {"One": True, "Two": True, "From Anna": False}

    visit(scene)


async def marks_in(site: Any, *people: Any) -> dict[str, bool]:
    request = ReadConversation([person.id for person in people])
    return {e.text: e.is_request async for e in request.stream(OfflineClient(site.service))}


def test_requests_push_no_chat_out_of_the_list(
    visit: Visit, writer: Any, seal: Any, follow: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(queries, "CONVERSATIONS_MAX", 3)

    async def scene(site: Any) -> None:
        anna, *others = map(writer, range(1, 7))
        await follow(site, anna)
        for sender in (anna, *others):
            seal(sender, [site.own], text="Hello")
            await site.receive(sender)
        assert await chats(site) == (1, 1)
        await site.call("social.block", {"id": others[-1].id})
        listed = await site.call("private.conversations")
        assert [conversation["people"] for conversation in listed] == [
            [e.id] for e in (anna, *others[3:0:-1])
        ]
        await site.call("private.markRead", {})
        assert not any(
            conversation["unread"] for conversation in await site.call("private.conversations")
        )

    visit(scene)
