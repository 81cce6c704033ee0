"""Lists, copies, pages and commands of a mirror without a network."""

import asyncio
import json
import re
import time
from pathlib import Path
from typing import Any

import apsw
import pytest
from commanding import run_command

from lichen.api.client import OfflineClient
from lichen.apps.mirror import lists, replicator
from lichen.apps.mirror.app import APP, mirroring
from lichen.apps.mirror.replicator import Replicator
from lichen.apps.mirror.view import HELD_MAX, ListsView
from lichen.feed.message import MsgId
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.store.log import Log
from lichen.store.views import FoldRow

pytestmark = [pytest.mark.slow, pytest.mark.main_path("mirror")]


A, B, C = sorted(map(lab_feed_id, range(3)))


async def states(site: Any) -> dict[str, str]:
    entries: Any = OfflineClient(site.service).source("mirror.list")
    by_feed = {entry["id"]: entry["state"] async for entry in entries}
    mirrored = {feed for feed, state in by_feed.items() if state not in {"blocked", "no-place"}}
    assert set(site.service.shell.core.wanted()) == {site.own, *mirrored}
    return by_feed


def test_lists_fold_alike_in_any_order() -> None:
    contents: list[Any] = [
        {"feeds": {A: 1, B: 2, "@no": 3}, "copies": [C]},
        {"type": "bot.unmirror", "id": B},
        {"type": "bot.mirror", "id": C},
        {"copies": {A: 4}},
        {"feeds": {A: True, B: -1, C: 2**70}},
    ]
    rows = [
        FoldRow(n, MsgId(""), A, n, 0, 0, content, "mirror") for n, content in enumerate(contents)
    ]
    for order in (rows, rows[::-1] * 2):
        db = apsw.Connection("")
        db.execute(ListsView.schema)
        ListsView().fold(db, order)
        stored = db.execute("SELECT feed, held, is_listed FROM mirror_lists ORDER BY 1").fetchall()
        assert stored == [(A, 4, 0), (B, None, 0), (C, 0, 1)]


def test_a_followed_list_yields_to_blocks_and_quotas(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bo = writer(2)
        anna.write(type="mirror", feeds={B: 0, bo.id: 1, site.own: 0}, copies={C: 1})
        bo.write(type="mirror", feeds={C: 0})
        await site.receive(anna, bo)
        await site.call("mirror.quota", {"feeds": 3})
        await site.call("mirror.add", {"ids": [anna.id], "list": True})
        anna.write(type="mirror", feeds={A: 0})
        await site.receive(anna)
        assert await states(site) == {anna.id: "kept", bo.id: "kept", B: "waiting", A: "no-place"}
        await site.call("moderation.block", {"id": B, "private": True})
        bo.write(type="contact", contact=site.own, blocking=True)
        await site.receive(bo)
        assert await states(site) == {
            anna.id: "kept",
            bo.id: "blocked",
            B: "blocked",
            A: "waiting",
        }
        for method, feed in (("add", B), ("remove", A)):
            with pytest.raises(ApiError) as refused:
                await site.call(f"mirror.{method}", {"ids": [feed]})
            assert refused.value.slug == "refused"
        with pytest.raises(ApiError) as refused:
            await site.call("mirror.add", {"ids": [C, B]})
        assert refused.value.message.startswith(f"No copy of {B} ")
        anna.write(type="mirror", feeds=dict.fromkeys([A, B, bo.id]))
        await site.receive(anna)
        former = sum(len(message.data) for message in bo.messages)
        await site.call("mirror.quota", {"total": former, "feeds": 1})
        assert await states(site) == {anna.id: "full"}
        restarted = Replicator(site.service.peer_for(APP.name))
        await restarted.refresh()
        assert restarted.former_bytes() == former

    visit(scene)


@pytest.mark.usefixtures("paused_audit")
def test_an_unchecked_message_lists_nothing(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="mirror", feeds={A: 0})
        for _ in range(40):
            anna.write(type="post", text="later")
        await site.receive_unfolded(anna, verifies_all=False)
        await site.receive()
        await site.call("mirror.add", {"ids": [anna.id], "list": True})
        assert await states(site) == {anna.id: "kept"}

    visit(scene)


def test_only_recent_claims_of_known_people_are_copies(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        author, whole, behind, empty, old, blocked, stranger = people = [*map(writer, range(1, 8))]
        author.write(type="post", text="one")
        claims = {author: 1, whole: 3, behind: 1, empty: 0, old: 2, blocked: 2, stranger: 2}
        for holder, held in claims.items():
            said_ms = int(time.time()) * 1000 - (91 * 86_400_000 if holder is old else 0)
            holder.add({"type": "mirror", "feeds": {author.id: held}}, said_ms)
        await site.call("mirror.add", {"ids": [person.id for person in people[:-1]]})
        await site.call("moderation.block", {"id": blocked.id})
        await site.receive(*people)
        copies = await site.call("mirror.copies", {"id": author.id})
        assert {holder["id"] for holder in copies["holders"]} == {site.own, whole.id, behind.id}
        page = await site.get(f"/mirror/{segment_of(author.id)}")
        assert "Copies: 3, up to date: 1" in page.text
        thread = await site.get(f"/thread/{segment_of(whole.messages[0].key)}")
        assert f'href="/mirror/{segment_of(whole.id)}"' in thread.text

    visit(scene)


def test_only_changes_are_published(visit: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        feeds = [*map(lab_feed_id, range(100))]
        audited = Log.audited
        monkeypatch.setattr(Log, "audited", lambda log, feed: audited(log, feed) or HELD_MAX)
        await site.call("mirror.add", {"ids": feeds})
        for options, count in (({"dryRun": True}, 0), ({"daily": False}, 0), ({}, 2), ({}, 0)):
            assert len((await site.call("mirror.publish", options))["keys"]) == count
        assert (await site.get("/mirror?after=80")).text.count('value="remove"') == 20
        await site.call("mirror.publish", {"daily": True})
        await site.call("mirror.remove", {"ids": [A]})
        peer = site.service.peer_for(APP.name)
        growth = site.service.hub.growth()
        peer.set_note("published", 1)
        async with mirroring(peer), asyncio.timeout(60):
            await growth.wait()
        assert site.own_messages()[2:] == [{"type": "mirror", "feeds": {A: None}}]
        monkeypatch.setattr(lists, "RENEW_MS", -60_000)
        assert len((await site.call("mirror.publish"))["keys"]) == 2

    visit(scene)


def test_saved_sizes_are_used_if_the_log_agrees(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        peer = site.service.peer_for(APP.name)
        anna.write(type="post", text=f"&{'A' * 43}=.sha256")
        await site.receive(anna)
        await site.call("mirror.add", {"ids": [anna.id]})
        file = peer.folder() / replicator.FILE
        size = len(anna.messages[0].data)
        saved = json.loads(file.read_text())[anna.id] | {"size": 7}
        for changes in ({}, {"key": "AAAA"}, {"sequence": 2}, {"has_blobs": False}, {"size": ""}):
            file.write_text(json.dumps({anna.id: saved | changes}))
            restarted = Replicator(peer)
            await restarted.refresh()
            assert restarted.size(anna.id) == (size if changes else 7)
            assert len(restarted.usage(anna.id).missing) == 1

    monkeypatch.setattr(replicator, "UNSAVED_BYTES_MAX", 0)
    visit(scene)


def test_forms_keep_what_was_refused(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert (await site.post("/mirror", {"act": "add", "who": f" “{A}” "})).status_code == 303
        assert (await site.post("/mirror", {"act": "quota", "feeds": "1"})).status_code == 303
        for act, field, value in (
            *(("add", "who", who) for who in ("nobody", site.own, B)),
            *(("quota", "total", size) for size in ("-1", "1.5", "9" * 15)),
        ):
            refused = await site.post("/mirror", {"act": act, field: value})
            assert (refused.status_code, f'value="{value}"' in refused.text) == (400, True)
        assert await states(site) == {A: "waiting"}
        for fields, status in (({"name": "a"}, 403), ({"name": "b", "private": "1"}, 200)):
            page = await site.post("/settings/data", {"act": "create", **fields})
            (token,) = re.findall('id="token" value="(.*?)"', page.text)
            twin = await site.get(f"/mirror.json?token={token}", {"cookie": ""})
            assert (twin.status_code, A in twin.text) == (status, status == 200)

    visit(scene)


def test_commands_work_without_a_running_peer(tmp_path: Path) -> None:
    def mirror(*arguments: str) -> str:
        done = run_command(tmp_path, "mirror", *arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    mirror("add", A, B)
    mirror("remove", B)
    assert "of 5 MB" in mirror("quota", "--total", "5")
    assert json.loads(mirror("publish", "--dry-run")) == {"type": "mirror", "feeds": {A: 0}}
    assert "Nobody has sent their messages yet." in mirror("list")
    assert json.loads(mirror("copies", A, "--json"))["count"] == 0


def test_a_daily_list_reports_a_new_copy_at_once(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(replicator, "EARLY_S", 0)
    monkeypatch.setattr("lichen.apps.mirror.app.LOOK_S", 0.01)

    async def scene(site: Any) -> None:
        anna = writer(1)
        await site.call("mirror.add", {"ids": [anna.id], "list": True})
        await site.call("mirror.publish", {"daily": True})
        anna.write(type="post", text="One")
        await site.receive(anna)
        peer = site.service.peer_for(APP.name)
        growth = site.service.hub.growth()
        async with mirroring(peer), asyncio.timeout(60):
            await growth.wait()
        assert site.own_messages() == [{"type": "mirror", "copies": {anna.id: 1}}]
        anna.write(type="post", text="Two")
        await site.receive(anna)
        for _ in range(2):
            await peer.shared(Replicator).refresh()
            await peer.shared(Replicator)._publish_daily()
        assert len(site.own_messages()) == 1

    visit(scene)


def test_folding_again_corrects_the_time_of_a_clock_that_was_ahead() -> None:
    db = apsw.Connection(":memory:")
    db.execute(ListsView.schema)
    content: Any = {"type": "mirror", "feeds": {B: 1}}
    for received_ms in (2e12, 1.8e12):
        ListsView().fold(db, [FoldRow(1, MsgId("%a"), A, 1, 2e12, received_ms, content, "mirror")])
    assert db.execute("SELECT said_ms FROM mirror_lists").get == 1.8e12
