"""Private messages: publishing, encrypting for recipients, and decrypting only for the owner."""

import asyncio
import functools
import json
import os
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.recovery.handover import hand_over
from lichen.feed.boxes.curves import curve_keys
from lichen.feed.boxes.envelope import box2
from lichen.feed.boxes.recipients import direct_recipients
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedState, Message, RawMessage
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.people.network import SocialNetwork, network_of
from lichen.store.errors import ForeignTable
from lichen.store.schema import delete_database
from lichen.store.views import FoldRow
from lichen.store.views.private import PRIVATE_FILE

pytestmark = pytest.mark.slow


FRIEND = generate_identity(b"\2" * 32)
OTHERS = [generate_identity(bytes([number]) * 32).id for number in range(10, 20)]
TEXT = "the canary sings"
UNBOXED = ("previous", "author", "sequence", "timestamp", "hash")


class Letters:
    """The texts of private posts."""

    name = "letters"
    version = 1
    schema = "CREATE TABLE letters(received_no INTEGER PRIMARY KEY, feed TEXT, text TEXT)"
    types = frozenset({"post"})

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        db.executemany(
            "INSERT OR IGNORE INTO letters VALUES(?,?,?)",
            [
                (row.received_no, row.author, str(row.content["text"]))
                for row in rows
                if isinstance(row.content, dict)
            ],
        )


class Writer:
    """A friend who writes private messages in both kinds of box."""

    def __init__(self) -> None:
        self.last: Message | None = None

    def write(self, text: bytes) -> RawMessage:
        last = self.last
        state = None if last is None else FeedState(last.sequence, last.key)
        sequence = 1 if last is None else last.sequence + 1
        self.last = ClassicFormat().create(text, FRIEND, state, float(sequence))
        return RawMessage(FRIEND.id, sequence, self.last.data)

    def box1(self, recps: list[str], **content: Any) -> RawMessage:
        plain = json.dumps({**content, "recps": recps}).encode()
        return self.write(seal_content(plain, FRIEND.id, os.urandom(SEAL_BYTES)))

    def box2(self, to: Any, **content: Any) -> RawMessage:
        keys = direct_recipients(curve_keys(FRIEND), to)[:1]
        previous = None if self.last is None else self.last.key
        plain = json.dumps(content).encode()
        data = box2(plain, FRIEND.id, previous, keys, message_key=os.urandom(32))
        return self.write(encode_boxed(Boxed(BoxKind.BOX2, data)))


OpenLetters = Callable[..., Any]


def in_loop(test: Callable[..., Any]) -> Callable[..., None]:
    """Run an async test."""

    @functools.wraps(test)
    def run(**fixtures: Any) -> None:
        asyncio.run(test(**fixtures))

    return run


@pytest.fixture
def open_letters(tmp_path: Path) -> OpenLetters:
    """Run a peer that has an app with a view of private messages."""

    @asynccontextmanager
    async def open_it(name: str = "peer") -> AsyncIterator[Service]:
        apps = (*all_apps(), App("mail", "lichen.apps.social", private_views=(Letters(),)))
        service = Service(
            Home(tmp_path / name), Settings(port=0, host="127.0.0.1"), apps, LOCAL_API
        )
        await service.open()
        try:
            yield service
        finally:
            await service.close()

    return open_it


@in_loop
async def test_own_message_is_sealed_and_read_again(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        private = service.peer_for("mail").private
        stored = await private.publish({"type": "post", "text": TEXT}, [FRIEND.id])
        assert stored.data.endswith(b"}")
        assert isinstance(json.loads(stored.data)["content"], str)
        opened = private.get(stored.key)
        assert opened.content == {
            "type": "post",
            "text": TEXT,
            "recps": [FRIEND.id, service.keyring.id],
        }
        assert opened.recps == (FRIEND.id, service.keyring.id)
        assert TEXT not in repr(opened)
        await private.folded()
        assert private.views.read("SELECT text FROM letters") == [(TEXT,)]
        assert private.views.read("SELECT received_no FROM private_messages") == [(1,)]


@in_loop
async def test_messages_of_others_are_opened_if_they_are_for_the_owner(
    open_letters: OpenLetters,
) -> None:
    friend = Writer()
    async with open_letters() as service:
        own = service.keyring.id
        service.store.ingest(
            [
                friend.box1([own], type="post", text="first"),
                friend.box1(OTHERS[:3], type="post", text="for others"),
                friend.box2(own, type="post", text="second"),
                friend.box2(OTHERS[0], type="post", text="for others"),
                friend.box1([own], type="note"),
                friend.write(b'{"type":"post","text":"open"}'),
            ]
        ).result(10)
        private = service.peer_for("mail").private
        await private.folded("letters", "private")
        assert private.views.read("SELECT received_no, text FROM letters") == [
            (1, "first"),
            (3, "second"),
        ]
        assert private.views.read("SELECT received_no FROM private_messages") == [(1,), (3,), (5,)]
        letters = [private.get(stored.key) for stored in service.store.log.since(0, 10)]
        assert [opened is not None for opened in letters] == [True, False, True, False, True, False]
        assert letters[2].recps == (FRIEND.id, own), "it names nobody"


@in_loop
async def test_views_are_there_again_after_a_restart(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        await service.peer_for("mail").private.publish({"type": "post", "text": TEXT}, [])
    async with open_letters() as service:
        private = service.peer_for("mail").private
        await private.folded()
        assert private.views.read("SELECT text FROM letters") == [(TEXT,)]
        assert private.views.changes("letters") >= 1
        with pytest.raises(ForeignTable):
            service.peer_for("social").private.views.read("SELECT text FROM letters")


@pytest.mark.parametrize(
    ("recps", "words"),
    [
        (OTHERS[:7], "a private message can be for 7 people at most, including you"),
        (
            [OTHERS[0], "%" + "A" * 43 + "=.cloaked"],
            "a private group must be the first in “recps”, and the only one",
        ),
        (["somebody"], "recipient 1 in “recps” is not a feed id"),
        ([], "“recps” must be a list with at least one feed id"),
        ({}, "“recps” must be a list with at least one feed id"),
        (
            ["@" + "A" * 43 + "=.ed25519"],
            "nobody can write in private to one of the recipients: that id allows no encryption",
        ),
    ],
)
@in_loop
async def test_what_cannot_be_sealed_is_not_published(
    recps: Any, words: str, open_letters: OpenLetters
) -> None:
    async with open_letters() as service:
        with pytest.raises(ApiError) as caught:
            await service.publish([{"type": "post", "text": TEXT, "recps": recps}])
        assert caught.value.message == f"Content 1 cannot be published: {words}."
        assert service.store.log.last_no == 0


@in_loop
async def test_public_pages_do_not_wait_for_private_rows(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        rows, service._private_rows._open = (
            service._private_rows._open,
            type(service._private_rows._open)(),
        )
        await service.publish([{"type": "post", "text": TEXT, "recps": [FRIEND.id]}])
        service.store.wait_newest().result(10)
        assert service.store.views.behind() is None
        assert service.store.views.behind("letters") is not None
        service._private_rows.open_with(rows.result(0))
        service.store.wait_folded("letters").result(10)


@in_loop
async def test_another_identity_opens_what_is_for_it(open_letters: OpenLetters) -> None:
    friend = Writer()
    late = generate_identity(b"\4" * 32)
    async with open_letters() as service:
        service.store.ingest([friend.box1([late.id], type="post", text=TEXT)]).result(10)
        private = service.peer_for("mail").private
        await private.folded()
        assert private.views.read("SELECT text FROM letters") == []
        await hand_over(service, late)
    async with open_letters() as service:
        private = service.peer_for("mail").private
        await private.folded()
        assert private.views.read("SELECT text FROM letters") == [(TEXT,)]


# Local programs


async def collect(service: Service, name: str, *args: Any) -> list[Any]:
    return [item async for item in OfflineClient(service).source(name, *args)]


@in_loop
async def test_programs_write_and_read_as_with_ssb_private(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        own = service.keyring.id
        calls = OfflineClient(service)
        content = {"type": "post", "text": TEXT, "recps": [FRIEND.id, own]}
        sent = await calls.call("private.publish", {"type": "post", "text": TEXT}, [FRIEND.id])
        text = sent["value"]["content"]
        assert text.endswith(".box")
        assert await calls.call("get", sent["key"]) == sent["value"]
        assert await calls.call("private.unbox", text) == content
        value = {name: sent["value"][name] for name in UNBOXED}
        assert await calls.call("private.unbox", sent) == {
            **sent,
            "value": {**value, "content": content, "private": True},
        }

        key = (await calls.call("get", {"id": sent["key"], "private": True}))["unbox"]
        opened = {
            **sent["value"],
            "content": content,
            "meta": {"original": {"content": text}, "private": True, "unbox": key},
            "cyphertext": text,
            "private": True,
            "unbox": key,
        }
        assert await calls.call("get", {"id": sent["key"], "private": True}) == opened
        options = {"id": own, "private": True}
        for name in ("private.read", "createLogStream", "createUserStream"):
            assert await collect(service, name, options) == [{**sent, "value": opened}], name
        for name in ("createLogStream", "createUserStream", "createHistoryStream"):
            assert await collect(service, name, {"id": own}) == [sent], name


@in_loop
async def test_publish_with_recipients_seals_and_public_messages_stay_as_they_are(
    open_letters: OpenLetters,
) -> None:
    async with open_letters() as service:
        calls = OfflineClient(service)
        public = await calls.call("publish", {"type": "post", "text": "open"})
        sealed = await calls.call("publish", {"type": "post", "text": TEXT, "recps": FRIEND.id})
        await calls.call("lichen.publishMany", [{"type": "post", "recps": [FRIEND.id]}])
        assert TEXT not in json.dumps(sealed)
        log = await collect(service, "createLogStream", {"private": True})
        assert log[0] == public
        assert [item["value"]["content"].get("recps") for item in log[1:]] == [
            [FRIEND.id, service.keyring.id]
        ] * 2
        newest = await collect(service, "private.read", {"reverse": True, "limit": 1})
        assert newest == log[2:]


@in_loop
async def test_private_views_are_rebuilt_by_name_and_with_all(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        private = service.peer_for("mail").private
        await private.publish({"type": "post", "text": TEXT}, [])
        for options in ({"views": ["letters"]}, {}):
            *_, last = await collect(service, "lichen.rebuild", options)
            assert last["done"]
            assert "letters" in {view["name"] for view in last["views"]}
            assert private.views.read("SELECT text FROM letters") == [(TEXT,)]


@in_loop
async def test_what_is_for_others_stays_closed(open_letters: OpenLetters) -> None:
    friend = Writer()
    async with open_letters() as service:
        service.store.ingest([friend.box1(OTHERS[:2], type="post", text=TEXT)]).result(10)
        calls = OfflineClient(service)
        (sent,) = await collect(service, "createLogStream", {"private": True})
        assert isinstance(sent["value"]["content"], str)
        assert await calls.call("private.unbox", sent["value"]["content"]) is False
        assert await calls.call("private.unbox", sent) is False
        assert await calls.call("private.unbox", "nonsense") is False
        assert await collect(service, "private.read") == []


@in_loop
async def test_queries_are_steps_and_anything_else_is_refused(open_letters: OpenLetters) -> None:
    async with open_letters() as service:
        for text in ("ant", "bee"):
            await service.publish([{"type": "post", "text": text, "recps": [FRIEND.id]}])
        texts = {"$map": ["value", "content", "text"]}
        wanted = {"$filter": {"value": {"content": {"text": {"$prefix": "b"}}}}}
        assert await collect(service, "private.read", {"query": [wanted, texts]}) == ["bee"]
        assert await collect(service, "private.read", {"query": [texts], "limit": 1}) == ["ant"]
        deep: Any = "x"
        for _level in range(110):
            deep = {"a": deep}
        refused: list[Any] = [
            1,
            "x",
            [1],
            [{"$do": 1}],
            [{"$map": None}],
            [{"$map": {"a": {"$x": 1}}}],
            [{"$filter": deep}],
            [texts] * 30,
            [{"$reduce": None}],
            [{"$sort": "x"}],
        ]
        for query in refused:
            with pytest.raises(ApiError) as caught:
                await collect(service, "private.read", {"query": query})
            assert caught.value.slug == "usage", query


@in_loop
async def test_a_secret_block_counts_here_and_is_sent_to_nobody(
    open_letters: OpenLetters,
) -> None:
    blocked, followed = OTHERS[:2]
    block = {"type": "contact", "contact": blocked, "blocking": True}
    follow = {"type": "contact", "contact": followed, "following": True}
    async with open_letters() as service:
        own = service.keyring.id
        peer = service.peer_for("letters")
        await service.publish([{**follow, "contact": blocked}])
        await service.publish([{**block, "recps": [own]}, {**follow, "recps": [own]}])
        assert peer.relation(blocked) == -1
        assert peer.relation(followed) == 1
        assert network_of(peer, own) == SocialNetwork(
            own, frozenset({followed}), frozenset({blocked})
        )
        # A contact that others can also read is not a private contact.
        await service.publish([{**block, "contact": OTHERS[2], "recps": [own, OTHERS[3]]}])
        assert peer.relation(OTHERS[2]) is None
        await asyncio.wrap_future(service.store.wait_folded("private"))
    async with open_letters() as service:
        assert service.peer_for("letters").relation(blocked) == -1
    delete_database(service.home.directory / PRIVATE_FILE)
    async with open_letters() as service:
        assert service.peer_for("letters").relation(blocked) == -1
        assert not service.shell.core.may_connect(blocked)
        await asyncio.wrap_future(service.store.wait_folded())
        known = {contact.target: contact.value for contact in service.store.views.contacts()}
        assert known == {blocked: 1}
        await service.publish([{**block, "blocking": False, "recps": [own]}])
        assert service.peer_for("letters").relation(blocked) == -2
