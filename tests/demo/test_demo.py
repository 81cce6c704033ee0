"""The demo: as a process from start to end, and its script step by step."""

import asyncio
import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import httpx
import psutil

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.cli.exits import Exit
from lichen.cli.main import run
from lichen.demo import script
from lichen.demo.neighbourhood import Peers, open_neighbourhood
from lichen.demo.player import ScriptPlayer
from lichen.node.runtime.home import network_key_default
from lichen.node.runtime.service import Service
from lichen.store.binding import read_binding


def test_it_is_labelled_stays_on_loopback_and_leaves_nothing(tmp_path: Path) -> None:
    variables = os.environ | {"TMPDIR": str(tmp_path), "LICHEN_HOME": str(tmp_path / "real")}
    command = [sys.executable, "-m", "lichen", "demo", "--json"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, env=variables, stdout=pipe, stderr=pipe) as demo:
        try:
            told = json.loads(demo.stdout.readline())
            assert read_binding(Path(told["directory"])).network_key != network_key_default()
            sockets = psutil.Process(demo.pid).net_connections()
            assert {each.laddr.ip for each in sockets} == {"127.0.0.1"}
            assert sum(each.status == psutil.CONN_LISTEN for each in sockets) == 8 + 1
            with httpx.Client(base_url=told["origin"], trust_env=False, timeout=60) as browser:
                for path in ("/", told["url"], "/", "/settings", "/nowhere"):
                    assert "This is a demo." in browser.get(path).text, path
        finally:
            demo.send_signal(signal.SIGINT)
        assert demo.communicate() == (b"", b"")
    assert demo.returncode == 0
    assert list(tmp_path.iterdir()) == []


def test_a_folder_in_use_is_refused(tmp_path: Path) -> None:
    (tmp_path / "secret").touch()
    assert run(["demo", "--folder", str(tmp_path)]) == Exit.REFUSED
    assert list(tmp_path.iterdir()) == [tmp_path / "secret"]


def has(reader: Service, author: Service, text: str) -> bool:
    peer, feed = reader.peer_for(""), author.keyring.id
    messages = (peer.log.at(feed, at + 1) for at in range(peer.log.received(feed)))
    return any(
        text in str(opened.content if (opened := peer.private.get(each.key)) else each.data)
        for each in messages
    )


def test_neighbours_write_travel_and_answer(tmp_path: Path) -> None:
    async def scene() -> None:
        async with open_neighbourhood(tmp_path) as peers:
            player, visitor, far = (
                ScriptPlayer(peers),
                peers[script.VISITOR],
                peers["Graphis"].keyring.id,
            )

            async def hear(name: str, text: str) -> None:
                while not has(visitor, peers[name], text):
                    await visitor.hub.growth().wait()

            await player.start()
            assert has(visitor, peers["Graphis"], "half a letter")
            assert far not in visitor.peer_for("").neighbours()
            for step in range(len(script.LATER) + 1):
                await player.take_step(step)
                if step == 3:
                    await visitor.hub.until(lambda: len(visitor.peer_for("").neighbours()) == 4)
                    assert not has(visitor, peers[script.TRAVELLER], "while offline")
                if step == 5:
                    await hear(script.TRAVELLER, "while offline")
            playing, call = asyncio.create_task(player.run(pace_s=1e6)), OfflineClient(visitor).call
            await call("social.post", {"text": "hello"})
            await hear(script.HOST, "scripted answer")
            await call("social.follow", {"id": far})
            await hear("Graphis", visitor.keyring.id)
            await call("private.write", {"people": [far], "text": "hello"})
            await hear("Graphis", "scripted answer")
            await asyncio.wrap_future(visitor.store.wait_folded("market_offers"))
            found = OfflineClient(visitor).source("market.nearby", {"words": "ladder"})
            (ladder,) = [each async for each in found]
            await call("market.accept", {"offer": ladder["id"]})
            await hear("Usnea", "market/handover")
            playing.cancel()
            await asyncio.wait([playing])

    umask = os.umask(0o077)
    try:
        asyncio.run(scene())
    finally:
        os.umask(umask)


def test_the_visitor_completes_the_pledge_with_two_messages(tmp_path: Path) -> None:
    async def story(peers: Peers) -> None:
        visitor = peers[script.VISITOR]
        client, own = OfflineClient(visitor), visitor.keyring.id

        async def see(key: str, is_so: Callable[[api.PollDetails], object]) -> api.PollDetails:
            while True:
                grown = visitor.hub.growth()
                if is_so(poll := await api.GetPoll(key).call(client)):
                    return poll
                await grown.wait()

        written = visitor.store.log.received(own)
        while not has(visitor, peers[script.HOST], "we need you"):
            await visitor.hub.growth().wait()
        wall = await api.GetCircle("The wall").call(client)
        assert has(visitor, peers[script.HOST], f"[The wall]({wall.id})")
        wider = await api.GetCircle(str(wall.parent)).call(client)
        assert [each.name for each in wider.seats] == ["The wall", "The wood"]
        polls = {each.kind: each async for each in api.ListPolls(circle=wall.id).stream(client)}
        assert (polls["proposal"].state, polls["proposal"].verdict.name) == ("checked", "passed")
        assert polls["task"].task.status == "needed"
        key = polls["pledge"].id
        assert polls["pledge"].outlook.name == "not-met"
        assert visitor.store.log.received(own) == written

        await api.Join(wall.id).call(client)
        pledge = await see(key, lambda poll: poll.duty == "answer")
        assert pledge.if_chosen == [1, 1], "either answer meets the highest step"
        await api.AnswerPoll(key, ["5"]).call(client)
        pledge = await see(key, lambda poll: sum(each.is_done for each in poll.answers) == 4)
        assert (pledge.state, pledge.verdict.name, pledge.duty) == ("checked", "met", "act")
        assert visitor.store.log.received(own) == written + 2

        asked = await api.Ask("proposal", "A rest", circle=wall.id).call(client)
        await see(asked.id, lambda poll: poll.options[0].total == 4)

    async def scene() -> None:
        async with open_neighbourhood(tmp_path) as peers, asyncio.TaskGroup() as tasks:
            playing = tasks.create_task(ScriptPlayer(peers).run(pace_s=1e6, part_s=0))
            await story(peers)
            playing.cancel()

    umask = os.umask(0o077)
    try:
        asyncio.run(scene())
    finally:
        os.umask(umask)
