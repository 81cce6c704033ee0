"""A canary text must appear only in private.db and in answers to its owner.

Methods, pages and commands are enumerated, so that new ones are covered, too.
"""

import asyncio
import io
import json
import os
import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import apsw
import click
import httpx
import pytest
from starlette.routing import Route
from structlog.testing import capture_logs

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.api.tokens import create_token
from lichen.apps import all_apps
from lichen.cli.group import build_group
from lichen.cli.main import run
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.sealing import SEAL_BYTES, seal_content
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import MsgId, RawMessage
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.home import Home, Settings, network_key_default
from lichen.node.runtime.readonly import ReadOnlyService
from lichen.node.runtime.service import Service
from lichen.program import web_server as web
from lichen.store.views import FoldRow
from lichen.store.views.private import PRIVATE_FILE
from lichen.system import features
from lichen.web.access import feed_url
from lichen.web.routing import PageRoute
from lichen.wire.connection import Connection
from lichen.wire.events import AnswerReceived, CallEnded, CallKind, ItemsReceived, OpenCall

pytestmark = pytest.mark.slow


FRIEND = generate_identity(b"\2" * 32)
STRANGER = generate_identity(b"\3" * 32)
ENEMY = generate_identity(b"\4" * 32).id
"""A feed that the owner blocks privately."""
CANARY = "xylophone-canary"
LOUD = "for-everybody"
READ_BYTES = 1 << 16
OPEN_CALLS = 4
TELLING = ("private.", "groups.")
"""The prefixes of the methods that are meant to return private messages."""
QUERIES = {"query.read", "backlinks.read", "links2.read"}
"""These decrypt without being asked, as in ssb-server: but only a ``.box``, none with a channel,
and no fact, group key, deal, private block or private name."""
LETTER = "zither-letter"
"""The text of the one private message that they may return."""
PRIVATE_PAGES = ("/private", "/groups", "/circles")
ENDLESS = {"lichen.hear", "lichen.stepAside"}
"""Methods that never end, or that stop the peer."""
ENDLESS |= {"blobs.changes", "gossip.changes", "replicate.changes"}
ENDLESS |= {"blobs.createWants", "friends.stream", "createSequenceStream"}
FOR_PEERS = {"whoami", "manifest", "createHistoryStream"}
"""The names that another key may call as well."""
FOR_PEERS |= {"blobs.has", "blobs.size", "blobs.get", "blobs.getSlice"}
NO_DATA = {"service", "desktop", "demo", "start", "open", "lab"}
"""Commands that serve until they are stopped, change the system, or have no data folder."""


class Texts:
    """A view that stores whole private messages, as an app's may."""

    name = "texts"
    version = 1
    schema = "CREATE TABLE texts(received_no INTEGER PRIMARY KEY, text TEXT)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        texts = [(row.received_no, json.dumps(row.content)) for row in rows]
        db.executemany("INSERT OR IGNORE INTO texts VALUES(?,?)", texts)


APPS = (*all_apps(), App("mail", "lichen.apps.social", private_views=(Texts(),)))


@pytest.fixture(autouse=True)
def _short_syncs(monkeypatch: pytest.MonkeyPatch) -> None:
    """No other peer is there to wait for."""
    monkeypatch.setattr("lichen.features.offline.sync.QUIET_S", 0.0)


def holding(folder: Path) -> set[str]:
    """Return the files below a folder that hold the private text."""
    files = [path for path in folder.rglob("*") if path.is_file() and not path.is_socket()]
    return {path.name for path in files if CANARY.encode() in path.read_bytes()}


async def write_some(service: Service) -> tuple[str, str]:
    """Write a private message and receive one; return the key and ciphertext of the first."""
    own = service.keyring.id
    await service.publish([{"type": "contact", "contact": FRIEND.id, "following": True}])
    await service.publish([{"type": "post", "text": LOUD}])
    private = service.peer_for("social").private
    content: Any = {"type": "post", "text": CANARY, "channel": CANARY, "about": own, "name": CANARY}
    groups = service.peer_for("social").groups
    await groups.publish(content, (await groups.create()).id)
    await private.publish({"type": "contact", "contact": ENEMY, "blocking": True}, [own])
    sent = await private.publish(content, [FRIEND.id])
    plain = json.dumps(content | {"type": "about", "recps": [own]}).encode()
    sealed = seal_content(plain, FRIEND.id, os.urandom(SEAL_BYTES))
    got = ClassicFormat().create(sealed, FRIEND, None, 1.0)
    service.store.ingest([RawMessage(FRIEND.id, 1, got.data)]).result(10)
    await private.folded()
    await service.peer_for("social").folded()
    assert private.views.read("SELECT count(*) FROM private_messages") == [(6,)]
    return sent.key, json.loads(sent.data)["content"]


async def write_records(service: Service) -> list[str]:
    """Write a letter, and private messages that no index may list; return the keys of those."""
    own = service.keyring.id
    peer = service.peer_for("social")
    about: Any = {"type": "post", "about": own, "name": CANARY}
    await peer.private.publish(about | {"name": LETTER}, [FRIEND.id])
    await peer.private.facts.set("bookmark", own, CANARY)
    records = [
        service.store.log.at(own, service.store.log.received(own)),
        await peer.groups.publish(about, service.groups.all()[0].id),
        await peer.private.publish(about | {"type": "market/accept"}, [FRIEND.id]),
    ]
    return [record.key for record in records if record]


async def ask_as(caller: Identity, service: Service, calls: list[tuple[str, CallKind, Any]]) -> str:
    """Call a peer over the network as somebody else; return all that it sent."""
    assert service.listeners is not None
    _, host, port, *_ = service.listeners.addresses()[0].replace("~", ":").split(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    connection = Connection(
        identity=caller,
        network_key=network_key_default(),
        ephemeral_seed=os.urandom(32),
        remote=service.keyring.id,
    )
    heard: list[bytes] = []
    open_calls: set[int] = set()
    waiting = list(enumerate(calls, 1))
    async with asyncio.timeout(60):
        while open_calls or waiting:
            while connection.is_ready and waiting and len(open_calls) < OPEN_CALLS:
                number, (name, kind, argument) = waiting.pop(0)
                text = json.dumps([argument]).encode()
                connection.perform(OpenCall(number, tuple(name.split(".")), text, kind))
                open_calls.add(number)
            writer.write(connection.data_to_send())
            data = await reader.read(READ_BYTES)
            assert data, "the peer hung up"
            for event in connection.receive_data(data):
                if isinstance(event, ItemsReceived):
                    heard += event.items
                elif isinstance(event, AnswerReceived):
                    heard.append(event.body)
                    open_calls.discard(event.call)
                elif isinstance(event, CallEnded):
                    heard.append(str(event.error).encode())
                    open_calls.discard(event.call)
    writer.close()
    return b"\n".join(heard).decode()


def calls_of_all(service: Service, key: str, text: str) -> list[tuple[str, CallKind, Any]]:
    """Return calls of every method by which somebody might get at a private message."""
    own = service.keyring.id
    arguments = [{"id": own, "private": True}, {"id": key, "private": True, "people": [own]}, text]
    return [
        (name, CallKind(method.kind), argument)
        for name, method in service.methods.items()
        if name not in {"blobs.changes", "blobs.createWants", "gossip.ping"}  # these stay open
        for argument in arguments
    ]


async def ask_everything(service: Service, key: str) -> dict[str, str]:
    """Call every method like a program that does not ask for private messages."""
    client = OfflineClient(service)
    answers = {}
    own: Any = service.keyring.id
    arguments: list[Any] = [None, own, key, {"id": own}, {"id": key}, {"type": "post"}]
    arguments += [{"author": own}, {"query": CANARY[:4]}, {"words": CANARY[:4]}, {"dest": own}]
    arguments += [f"{key}?unbox={'A' * 43}=", {"rel": "contact", "values": True, "meta": False}]
    for name, method in service.methods.items():
        if name in ENDLESS | {"rebuild"} or name.startswith(TELLING):
            continue
        output = []
        for argument in [None] if name == "lichen.rebuild" else arguments:  # slow, and takes no id
            with suppress(ApiError):
                if method.kind == "async":
                    output.append(await client.call(name, argument))
                elif method.kind == "source":
                    output += [item async for item in client.source(name, argument)]
        answers[name] = json.dumps(output, default=str)
    return answers


async def look_at_pages(service: Service, key: str, *, is_let_in: bool) -> dict[str, str]:
    """Open every page, and return what it shows by its path."""
    listener = web._listen(0)
    try:
        server = web.WebServer(service, listener)
        transport = httpx.ASGITransport(server.application.asgi, raise_app_exceptions=False)
        pages = {}
        async with httpx.AsyncClient(transport=transport, base_url=server.origin) as browser:
            if is_let_in:
                await browser.get(server.access.make_link(server.origin).url)
            for route in server.application.starlette.routes:
                assert isinstance(route, Route | PageRoute)
                refs = (segment_of(service.keyring.id), segment_of(MsgId(key)))
                for path in dict.fromkeys(re.sub(r"\{.*?\}", ref, route.path) for ref in refs):
                    if "GET" in (route.methods or ()) and path != "/live":
                        pages[path] = (await browser.get(path)).text
                    elif not is_let_in:
                        headers = {"origin": server.origin, "sec-fetch-site": "same-origin"}
                        pages[path] = (await browser.post(path, headers=headers)).text
        await server.aclose()
        return pages
    finally:
        listener.close()


def test_private_text_is_revealed_to_nobody_else(tmp_path: Path) -> None:
    async def run() -> None:
        service = Service(
            Home(tmp_path / "peer"), Settings(port=0, host="127.0.0.1", lan="off"), APPS, LOCAL_API
        )
        await service.open(is_online=True)
        try:
            await service.listen()
            key, text = await write_some(service)
            calls = calls_of_all(service, key, text)
            friendly = await ask_as(FRIEND, service, calls)
            assert LOUD in friendly
            assert text in friendly
            strange = await ask_as(STRANGER, service, calls)
            assert CANARY not in friendly + strange
            assert ENEMY not in friendly + strange
            refused_names = re.findall(r"method:(\S+) is not in list", friendly)
            reached = {name for name, *_ in calls if name.replace(".", ",") not in refused_names}
            assert reached == FOR_PEERS
            closed = await look_at_pages(service, key, is_let_in=False)
            assert [path for path, page in closed.items() if CANARY in page + path] == []
            pages = await look_at_pages(service, key, is_let_in=True)
            telling = {path for path, page in pages.items() if CANARY in page}
            assert telling, "its owner can read it"
            assert {path for path in telling if not path.startswith(PRIVATE_PAGES)} == set()
            assert any(LOUD in page for page in pages.values())
            records = await write_records(service)
            answers = await ask_everything(service, key)
            assert LOUD in answers["createLogStream"]
            assert [name for name, output in answers.items() if CANARY in output] == []
            assert [name for name, output in answers.items() if "groupKey" in output] == []
            assert {name for name, output in answers.items() if LETTER in output} == QUERIES
            assert [name for name in (*QUERIES, "links") if ENEMY in answers[name]] == []
            listed = answers["links"] + answers["messagesByType"] + answers["backlinks.read"]
            assert [
                private_key
                for private_key in (key, *records)
                if f'"key": "{private_key}"' in listed
            ] == []
            broken: Any = {"type": "post", "text": f"{CANARY}\ud800", "recps": [FRIEND.id]}
            with pytest.raises(ApiError) as refused:
                await service.publish([broken])
            assert CANARY not in refused.value.words
        finally:
            await service.close()

    with capture_logs() as output:
        asyncio.run(run())
    assert CANARY not in str(output)
    assert holding(tmp_path) == {PRIVATE_FILE}


def test_only_a_token_for_private_data_reads_it(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key, _text = await write_some(site.service)
        local = site.service.store.local
        (group,) = site.service.groups.all()
        refs = [*map(segment_of, (site.own, FRIEND.id, key, group.root))]
        declared = [route.path for route in site.server.application.starlette.routes]
        paths = {re.sub(r"\{.*?\}", ref, path) for path in declared for ref in refs}
        twins = {path for path in paths if path.endswith(".json")}
        twins |= {"/people.json?kind=blocked", "/search.json?q=is:private+xylophone"}
        site.browser.cookies.clear()

        async def read(addresses: set[str], token: str = "") -> str:
            headers = {"authorization": f"Bearer {token}"}
            answers = [await site.get(address, headers) for address in addresses]
            served = [
                response
                for response in answers
                if features.HOSTS_GIT or response.status_code != 501
            ]
            assert [response.url for response in served if response.is_server_error] == []
            return "".join(response.text for response in answers)

        public, _ = await create_token(local, "public", 0, ["read"])
        private, _ = await create_token(local, "private", 0, ["read-private"])
        settings = local.settings()
        output = await read(twins, private)
        assert CANARY in output
        enemy = {f"/people/{segment_of(ENEMY)}.json"}
        assert '"mine":"blocks"' in await read(enemy, private)
        assert '"mine":"none"' in await read(enemy, public)
        assert "groupKey" not in output
        assert local.settings() == settings
        feeds = {feed_url(local, "", path) for path in paths}
        for output in (await read(twins, public), await read(feeds)):
            assert LOUD in output
            assert [secret for secret in (CANARY, ENEMY, group.id) if secret in output] == []

    visit(scene)


def test_the_public_database_holds_nothing_private(visit: Any, tmp_path: Path) -> None:
    hidden = [CANARY, ENEMY, ".box", "recps", "groupKey"]

    async def scene(site: Any) -> None:
        hidden.extend(await write_some(site.service))
        site.service.store.local.drafts.save("new", CANARY, 0)

    visit(scene)
    file = tmp_path / "public.db"
    assert run(["export", "--home", str(tmp_path / "site"), "--sqlite", str(file)]) == 0
    data = file.read_bytes()
    assert LOUD.encode() in data
    assert [secret for secret in hidden if secret.encode() in data] == []
    with closing(apsw.Connection(str(file))) as db:
        assert db.execute("SELECT type FROM messages ORDER BY 1").get == ["contact", "post"]


def test_a_private_circle_is_revealed_to_nobody_else(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        call = site.call
        circle = (await call("circles.create", {"name": CANARY, "private": True}))["id"]
        question = {"kind": "choice", "title": CANARY, "body": CANARY, "options": [CANARY, "No"]}
        key = (await call("polls.ask", question | {"circle": circle}))["id"]
        await call("polls.answer", {"id": key, "choices": [0], "reason": CANARY})
        await call("polls.close", {"id": key, "anyway": True})
        await call("polls.outcome", {"id": key, "body": CANARY})
        await call(
            "gatherings.create", {"title": CANARY, "start": "tomorrow 6pm", "circle": circle}
        )
        assert CANARY in (await site.get(f"/questions/{segment_of(key)}")).text

        answers = await ask_everything(service, key)
        telling = {name.split(".")[0] for name, output in answers.items() if CANARY in output}
        assert telling == {"circles", "polls", "gatherings"}
        assert not any(circle in json.dumps(content) for content in site.own_messages())

        token, _ = await create_token(service.store.local, "public", 0, ["read"])
        site.browser.cookies.clear()
        routes = site.server.application.starlette.routes
        refs = [*map(segment_of, (site.own, circle, key))]
        paths = {re.sub(r"\{.*?\}", ref, route.path) for route in routes for ref in refs}
        paths |= {f"/api/v1/{name}" for name in ("circles.list", "polls.list", "gatherings.list")}
        for path in paths - {"/live"}:
            page = await site.get(f"{path}?token={token}", {"authorization": f"Bearer {token}"})
            assert CANARY not in page.text, path
        assert holding(service.home.directory) <= {PRIVATE_FILE, f"{PRIVATE_FILE}-wal"}

    with capture_logs() as output:
        visit(scene)
    assert CANARY not in str(output)


def commands_in(group: click.Group, path: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the path of every command that works on a data folder."""
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if name in NO_DATA or command is None:
            continue
        if isinstance(command, click.Group):
            yield from commands_in(command, (*path, name))
            continue
        wanted = (
            parameter for parameter in command.params if isinstance(parameter, click.Argument)
        )
        yield (
            *path,
            name,
            *(argument.human_readable_name for argument in wanted if argument.required),
        )


def test_no_command_prints_or_writes_private_text(
    tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    home = tmp_path / "peer"

    async def prepare() -> tuple[str, str]:
        service = Service(Home(home), Settings(port=0, host="127.0.0.1"), APPS[:-1], LOCAL_API)
        await service.open()
        try:
            key, _text = await write_some(service)
            return key, service.keyring.id
        finally:
            await service.close()

    key, own = asyncio.run(prepare())
    monkeypatch.setattr("sys.stdin", io.StringIO("{}"))
    monkeypatch.setenv("LICHEN_HOME", str(home))
    monkeypatch.chdir(tmp_path)  # git create adds a remote to the current folder
    files = {"DEST": "backup", "SRC": "backup", "FILE": "file", "FILES": "file", "SECRETFILE": "no"}
    values = {name: str(tmp_path / file) for name, file in files.items()}
    values |= {"WORDS": CANARY[:4], "ADDRESS": f"net:127.0.0.1:1~shs:{own[1:45]}", "NAME": "Me"}
    output = {}
    umask = os.umask(0o077)
    for command_line in commands_in(build_group()):
        for ref in (key, own):
            arguments = [values.get(word, ref) if word.isupper() else word for word in command_line]
            if (line := " ".join(arguments)) not in output:
                run([*arguments])
                output[line] = "".join(capfd.readouterr())
    os.umask(umask)
    assert any(LOUD in text for text in output.values())
    telling = {command_line.split()[0] for command_line, text in output.items() if CANARY in text}
    assert telling == {"private", "group", "show"}
    assert (tmp_path / "backup").is_dir()
    assert holding(tmp_path) == set(), "conversations hold no texts"


def test_readers_while_the_folder_is_locked_copy_nothing_private(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(scratch))

    async def run() -> None:
        home = Home(tmp_path / "peer")
        settings = Settings(port=0, host="127.0.0.1")
        holder = Service(home, settings, APPS, LOCAL_API)
        await holder.open()
        try:
            key, _text = await write_some(holder)
            read_only = ReadOnlyService(home, settings, APPS, LOCAL_API, is_writable=True)
            await read_only.open()
            try:
                client = OfflineClient(read_only)
                opened: Any = await client.call("get", {"id": key, "private": True})
                assert opened["content"]["text"] == CANARY
                with pytest.raises(ApiError):
                    read_only.peer_for("social").private.views.read(
                        "SELECT 1 FROM private_messages"
                    )
                assert any(scratch.rglob("views.db"))
                assert holding(scratch) == set()
            finally:
                await read_only.close()
        finally:
            await holder.close()

    asyncio.run(run())
