"""The peers that ``lichen.sdk.testing`` gives to the tests of an app."""

import json
import tempfile
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from lichen.sdk import ApiError, App, Call, Connection, FoldRow, JsonValue, Peer, answer, testing
from lichen.sdk.testing import peers

pytestmark = pytest.mark.slow


def test_two_peers_in_three_lines() -> None:
    with peers() as (ana, bo):
        ana.publish({"type": "post", "text": "Hello"})
        assert "Hello" in bo.get("/").text


def test_methods_pages_and_commands_reach_the_same_peer() -> None:
    with peers(1) as (ana,):
        posted = ana.run("post", "From the terminal", "--json")
        assert posted.returncode == 0, posted.stderr
        key = json.loads(posted.stdout)["message"]["key"]
        assert ana.call("get", key)["content"]["text"] == "From the terminal"
        assert [message["key"] for message in ana.call("createLogStream")] == [key]
        assert ana.get("/nothing-here").status == 404
        sent = ana.post("/gatherings/new", {"title": "Picnic", "start": "2040-05-01T10:00"})
        assert (sent.status, sent.path.startswith("/gatherings/")) == (200, True)
        with pytest.raises(ApiError, match="no async method"):
            ana.call("nothing")


def test_what_is_written_apart_arrives_afterwards() -> None:
    with peers(3) as (ana, bo, cleo):
        with ana.offline():
            ana.publish({"type": "post", "text": "On the train"})
            bo.publish({"type": "post", "text": "At home"})
            assert "At home" in cleo.get("/").text
            assert "On the train" not in cleo.get("/").text
            assert "At home" not in ana.get("/").text
        assert "On the train" in cleo.get("/").text
        assert "At home" in ana.get("/").text


def test_a_look_inside_a_peer_waits_as_its_methods_do() -> None:
    with peers() as (ana, bo):
        with bo.offline():
            post = ana.publish({"type": "post", "text": "While you were away"})
        assert bo._service.store.log.get(post.key) is not None


def test_a_block_is_not_waited_for() -> None:
    with peers() as (ana, bo):
        ana.publish({"type": "contact", "contact": bo.id, "blocking": True})
        bo.publish({"type": "post", "text": "Unwanted"})
        ana.publish({"type": "post", "text": "Not for Bo"})
        assert "Unwanted" not in ana.get("/").text
        assert "Not for Bo" not in bo.get("/").text


class NamesView:
    name = "trial_names"
    version = 1
    types = frozenset({"trial"})
    schema = "CREATE TABLE trial_names(name TEXT PRIMARY KEY)"

    def fold(self, db: Connection, rows: Sequence[FoldRow]) -> None:
        names = [(row.content["name"],) for row in rows]
        db.executemany("INSERT OR IGNORE INTO trial_names VALUES (?)", names)


def test_a_private_message_is_folded_only_by_its_recipients() -> None:
    async def names(call: Call) -> JsonValue:
        return [name for (name,) in call.peer.private.views.read("SELECT name FROM trial_names")]

    app = App("trial", "lichen.sdk", private_views=(NamesView(),), methods={"trial": answer(names)})
    with peers(3, apps=[app]) as (ana, bo, cleo):
        stored = ana.publish({"type": "trial", "name": "Secret", "recps": [ana.id, bo.id]})
        assert b"Secret" not in stored.data
        assert [peer.call("trial") for peer in (bo, ana, cleo)] == [["Secret"], ["Secret"], []]


def test_messages_of_an_offline_peer_are_passed_on() -> None:
    with peers(3) as (ana, bo, cleo):
        away = cleo.offline()
        away.__enter__()
        key = ana.publish({"type": "post", "text": "Through Bo"}).key
        with ana.offline():
            away.__exit__(None, None, None)
            assert cleo.call("get", key)["content"]["text"] == "Through Bo"
            assert bo.call("get", key)["content"]["text"] == "Through Bo"


def test_a_peer_is_online_again_after_an_exception() -> None:
    with peers() as (ana, bo):
        with pytest.raises(RuntimeError, match="already offline"), ana.offline(), ana.offline():
            pytest.fail("The inner block was entered.")
        ana.publish({"type": "post", "text": "Back"})
        assert "Back" in bo.get("/").text


def test_spaces_and_accents(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = tmp_path / "café crème"
    folder.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    with peers(1) as (ana,):
        assert ana.run("post", "Grüner Kohl im Frost").returncode == 0
        assert "Frost" in ana.get("/search?q=grüner kohl").text
        assert "Frost" in ana.get("/search?q=gr%C3%BCner+kohl").text
    assert list(folder.iterdir()) == []


def test_the_work_of_all_apps_runs_and_ends() -> None:
    running = set()

    @asynccontextmanager
    async def work(name: str, peer: Peer) -> AsyncIterator[None]:
        running.add((name, peer.id))
        yield
        running.remove((name, peer.id))

    apps = [App(name, "lichen.sdk", work=partial(work, name)) for name in "abc"]
    with peers(apps=apps) as both:
        assert running == {(name, peer.id) for name in "abc" for peer in both}
    assert running == set()


def test_a_timeout_says_what_was_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    synced = testing._Network._synced

    async def sync_then_hurry(network: Any) -> None:
        await synced(network)
        monkeypatch.setattr(testing, "TIMEOUT_S", 0.05)

    with peers() as (ana, _bo):
        monkeypatch.setattr(testing._Network, "_synced", sync_then_hurry)
        with pytest.raises(TimeoutError, match=r"waited 0\.05 s for the call to end"):
            ana.call("createLogStream", {"live": True})
        monkeypatch.setattr(testing, "_lacks", lambda *_peers: True)
        with pytest.raises(TimeoutError, match="for peer 0 to get the messages of peer"):
            ana.call("whoami")


def test_a_fold_that_raises_fails_the_test() -> None:
    with peers(1, apps=[App("trial", "lichen.sdk", views=(NamesView(),))]) as (ana,):
        ana.publish({"type": "trial"})
        with pytest.raises(AssertionError, match=r"trial_names of trial failed.*KeyError"):
            ana.get("/")


def test_a_failed_start_names_its_cause(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    view = NamesView()
    view.schema = "CREATE TABEL trial_names(name)"
    with pytest.raises(ValueError, match=r"schema of the view trial_names.*TABEL"):
        peers(apps=[App("trial", "lichen.sdk", views=(view,))]).__enter__()
    with pytest.raises(ApiError, match="Both have this app: social"):
        peers(apps=[App("social", "lichen.sdk")]).__enter__()

    described = tmp_path / "lichen_lost-1.0.dist-info"
    described.mkdir()
    (described / "METADATA").write_text("Metadata-Version: 2.1\nName: lichen-lost\nVersion: 1.0\n")
    (described / "entry_points.txt").write_text("[lichen.apps]\nlost = lichen_lost\n")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(ImportError, match="No module named 'lichen_lost'"):
        peers().__enter__()
