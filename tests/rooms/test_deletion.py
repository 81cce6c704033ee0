"""``lichen pub delete`` and its page, with a pub and its members as processes."""

import asyncio
import hashlib
import html
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from callers import Caller
from commanding import run_command
from lichen_peer import LichenPeer
from lichen_room import LichenRoom
from peers import PeerError, wait_until

from lichen.feed.refs import blob_id_from_bytes

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows runs no pub")]


class Scene(NamedTuple):
    """A pub with two hops. Ana follows the spammer, and has his feed and all files."""

    pub: LichenRoom
    ana: LichenPeer
    spammer: LichenPeer
    picture: str
    """Only the spammer names it."""
    shared: str
    """Ana names it too, but only in the text of a post."""


def id_of(data: bytes) -> str:
    return blob_id_from_bytes(hashlib.sha256(data).digest())


def ask(pub: LichenRoom, *words: str) -> Any:
    """Run a command that must succeed, and return its last line of JSON."""
    ended = run_command(pub.home, *words, "--json")
    assert ended.returncode == 0, ended.stderr
    return json.loads(ended.stdout.splitlines()[-1])


def has_file(pub: LichenRoom, blob: str) -> bool:
    return run_command(pub.home, "blob", "has", blob).returncode == 0


def message_count(pub: LichenRoom, feed: str) -> int:
    sizes = ask(pub, "storage")["feeds"]
    return sum(size["messages"] for size in sizes if size["id"] == feed)


def fetch_as_stranger(pub: LichenRoom, blob: str) -> bytes:
    async def fetch() -> bytes:
        stranger = await Caller().connect(pub.address)
        try:
            return await stranger.take(stranger.open("blobs.get", "source", blob))
        finally:
            stranger.link.abort("done")
            await stranger.disconnected()

    return asyncio.run(fetch())


def offer_again(scene: Scene, blob: str, marker: bytes) -> None:
    """Let Ana push a file, and wait until the pub has her later message and her later file."""
    scene.ana.push_blob(blob)
    later_file = scene.ana.add_blob(marker)
    scene.ana.publish({"type": "post", "text": marker.decode()})
    wait_until(lambda: has_file(scene.pub, later_file))
    newest = scene.ana.received(scene.ana.feed)
    wait_until(lambda: message_count(scene.pub, scene.ana.feed) == newest)


@pytest.fixture
def scene(tmp_path: Path) -> Iterator[Scene]:
    pub = LichenRoom(tmp_path / "pub", "pub")
    ana = LichenPeer(tmp_path / "ana")
    spammer = LichenPeer(tmp_path / "spammer")
    try:
        pub.start("--hops", "2")
        for member in (ana.start(), spammer.start()):
            ask(pub, "pub", "add", member.feed)
            member.follow(pub.feed)
        ana.follow(spammer.feed)
        wait_until(lambda: pub.metric("messages") == 3)
        spammer.connect(pub.address)
        ana.connect(pub.address)
        picture = spammer.add_blob(b"spam")
        shared = spammer.add_blob(b"logo")
        spammer.publish({"type": "post", "text": f"![]({picture})", "mentions": [{"link": shared}]})
        spammer.publish({"type": "post", "text": f"![]({id_of(b'not sent yet')})"})
        ana.publish({"type": "post", "text": f"![]({shared})"})
        ana.add_blob(b"spam")
        wait_until(lambda: pub.metric("messages") == 9)
        wait_until(lambda: has_file(pub, picture) and has_file(pub, shared))
        ana.wait_for({spammer.feed: 3})
        yield Scene(pub, ana, spammer, picture, shared)
    finally:
        for process in (pub, ana, spammer):
            process.kill()


def test_a_deleted_feed_and_its_files_stay_away_while_the_ban_lasts(scene: Scene) -> None:
    pub, ana, spammer, picture, shared = scene
    for target, reason in {spammer.feed: "not banned", pub.feed: "itself", "x": "neither"}.items():
        assert reason in run_command(pub.home, "pub", "delete", target, "--yes").stderr
    ask(pub, "pub", "ban", spammer.feed)
    unconfirmed = run_command(pub.home, "pub", "delete", spammer.feed)
    assert unconfirmed.returncode == 6
    assert "messages 3 " in unconfirmed.stdout
    assert "files 1 (4 B)\n1 file stays" in unconfirmed.stdout
    assert f"\n{shared}\n" in unconfirmed.stdout
    assert fetch_as_stranger(pub, picture) == b"spam"

    deleted = ask(pub, "pub", "delete", spammer.feed, "--yes")
    assert (deleted["messages"], deleted["files"], deleted["sharedFiles"]) == (3, 1, 1)
    assert deleted["sharedFileIds"] == [shared]
    with pytest.raises(PeerError):
        fetch_as_stranger(pub, picture)
    assert fetch_as_stranger(pub, shared) == b"logo"
    late_picture = ana.add_blob(b"not sent yet")
    offer_again(scene, picture, b"before the restart")
    assert not has_file(pub, picture)
    assert pub.complaints == []
    pub.kill()
    pub.start()
    ana.connect(pub.address)
    offer_again(scene, picture, b"after the restart")
    assert (has_file(pub, picture), has_file(pub, late_picture)) == (False, False)
    assert message_count(pub, spammer.feed) == 0

    ask(pub, "pub", "unban", spammer.feed)
    ask(pub, "pub", "add", spammer.feed)
    wait_until(lambda: message_count(pub, spammer.feed) == 3)
    ana.stop()
    ana.start().connect(pub.address)
    wait_until(lambda: has_file(pub, picture))


def test_a_stopped_pub_deletes_a_feed_that_it_has_yet_to_block(scene: Scene) -> None:
    pub, ana, spammer, picture, shared = scene
    pub.stop()
    ask(pub, "pub", "ban", spammer.feed)
    assert ask(pub, "pub", "delete", spammer.feed, "--dry-run")["messages"] == 3
    assert (message_count(pub, pub.feed), message_count(pub, spammer.feed)) == (3, 3)
    ask(pub, "pub", "delete", spammer.feed, "--yes")
    pub.start()
    ana.connect(pub.address)
    offer_again(scene, picture, b"later")
    assert (has_file(pub, picture), has_file(pub, shared)) == (False, True)
    assert (message_count(pub, pub.feed), message_count(pub, spammer.feed)) == (4, 0)


def test_the_pictures_of_an_article_are_deleted_unless_they_are_pinned(scene: Scene) -> None:
    pub, _, spammer, picture, _ = scene
    illustration = spammer.add_blob(b"illustration")
    article = spammer.add_blob(f"![]({illustration})".encode())
    spammer.publish({"type": "blog", "title": "Spam", "blog": article})
    wait_until(lambda: message_count(pub, spammer.feed) == 4)
    wait_until(lambda: has_file(pub, article) and has_file(pub, illustration))
    ask(pub, "blob", "pin", picture)
    ask(pub, "pub", "ban", spammer.feed)
    ask(pub, "pub", "delete", spammer.feed, "--yes")
    assert [has_file(pub, blob) for blob in (article, illustration, picture)] == [
        False,
        False,
        True,
    ]


def test_a_pub_that_cannot_publish_the_ban_deletes_nothing(scene: Scene) -> None:
    pub, _, spammer, picture, _ = scene
    pub.stop()
    (pub.home / "local.db").unlink()
    ask(pub, "pub", "ban", spammer.feed)
    refused = run_command(pub.home, "pub", "delete", spammer.feed, "--yes")
    assert (refused.returncode, "allow-publishing" in refused.stderr) == (6, True)
    assert (message_count(pub, spammer.feed), has_file(pub, picture)) == (3, True)


def test_one_file_stays_away_until_the_operator_wants_it(scene: Scene) -> None:
    pub, ana, spammer, _, shared = scene
    ana.add_blob(b"logo")
    deleted = run_command(pub.home, "pub", "delete", shared, "--yes")
    assert "2 stored feeds name this file" in deleted.stdout
    spammer.stop()
    pub.stop()
    pub.start()
    ana.connect(pub.address)
    offer_again(scene, shared, b"later")
    assert not has_file(pub, shared)
    assert ask(pub, "blob", "want", shared)["isHere"]


def test_a_file_that_was_deleted_by_its_id_stays_away_after_a_ban_has_ended(scene: Scene) -> None:
    pub, ana, spammer, picture, _ = scene
    ask(pub, "pub", "delete", picture, "--yes")
    ask(pub, "pub", "ban", spammer.feed)
    ask(pub, "pub", "delete", spammer.feed, "--yes")
    ask(pub, "pub", "unban", spammer.feed)
    wait_until(lambda: message_count(pub, pub.feed) == 5)
    ana.stop()
    ana.start().connect(pub.address)
    offer_again(scene, picture, b"later")
    assert not has_file(pub, picture)


def test_a_pub_does_not_pass_on_the_want_for_a_deleted_file(tmp_path: Path) -> None:
    deleted = id_of(b"deleted")
    other = id_of(b"other")

    async def wants_passed_on() -> set[str]:
        wanter = Caller()
        holder = Caller()
        for member in (wanter, holder):
            await asyncio.to_thread(ask, pub, "pub", "add", member.id)
        wait_until(lambda: pub.metric("messages") == 3)
        for member in (wanter, holder):
            await member.connect(pub.address)
        call = holder.open("blobs.createWants", "source")
        await wanter.ask("blobs.has", deleted)
        await wanter.ask("blobs.has", other)
        wants: set[str] = set()
        while other not in wants:
            wants.update(json.loads(await holder.take(call)))
        for member in (wanter, holder):
            member.link.abort("done")
            await member.disconnected()
        return wants

    with LichenRoom(tmp_path, "pub") as pub:
        assert ask(pub, "pub", "delete", deleted, "--yes")["files"] == 0
        assert asyncio.run(wants_passed_on()) == {other}


def test_a_moderator_deletes_on_the_page_of_bans(scene: Scene) -> None:
    pub, ana, spammer, picture, shared = scene
    form = {"id": spammer.feed}
    with pub.browser() as browser:
        token = ask(pub, "pub", "admin", "--for", ana.feed)["url"][-64:]
        browser.post("/login", data={"token": token})
        assert browser.post("/admin/bans/delete", data=form).status_code == 403
        ask(pub, "pub", "add", ana.feed, "--role", "moderator")
        assert "not banned" in browser.post("/admin/bans/delete", data=form).text
        assert browser.post("/admin/bans/delete", data={"id": picture}).status_code == 400
        assert "/admin/bans/delete?id=" in browser.post("/admin/bans", data=form).text
        question = html.unescape(browser.get("/admin/bans/delete", params=form).text)
        assert ("Messages to delete: 3 " in question, shared in question) == (True, True)
        assert has_file(pub, picture)
        assert "are deleted" in browser.post("/admin/bans/delete", data=form).text
        assert "no messages" in browser.get("/admin/bans/delete", params=form).text
        bans = browser.get("/admin/bans").text
        assert "no messages" in bans
        assert ("/admin/bans/delete" in bans, "aliases" in bans) == (False, False)
    assert (message_count(pub, spammer.feed), has_file(pub, picture)) == (0, False)


def test_deleting_in_an_empty_folder_creates_nothing(tmp_path: Path) -> None:
    ended = run_command(tmp_path, "pub", "delete", Caller().id, "--yes")
    assert ("No server" in ended.stderr, list(tmp_path.iterdir())) == (True, [])


def test_deleted_text_is_in_no_file_and_no_later_backup(scene: Scene, tmp_path: Path) -> None:
    pub, ana, spammer, _, _ = scene
    spammer.publish({"type": "post", "text": "quaggamuffin"})
    ana.publish_many([{"type": "post", "text": "x" * 5000}] * 40)
    wait_until(lambda: pub.metric("messages") == 50)
    ask(pub, "pub", "ban", spammer.feed)
    ask(pub, "pub", "delete", spammer.feed, "--yes")
    ask(pub, "backup", str(tmp_path / "backup"))
    files = [*pub.home.glob("*.db*"), *(tmp_path / "backup").rglob("*.db")]
    assert sum(file.name == "log.db" for file in files) == 2
    assert [file for file in files if b"quaggamuffin" in file.read_bytes()] == []


def test_a_repeated_deletion_says_that_there_is_nothing(scene: Scene) -> None:
    pub, _, spammer, _, shared = scene
    ask(pub, "pub", "ban", spammer.feed)
    for target in (spammer.feed, shared):
        assert not ask(pub, "pub", "delete", target, "--yes")["isEmpty"]
    for target in (spammer.feed, shared, id_of(b"")):
        repeated = run_command(pub.home, "pub", "delete", target)
        assert (repeated.returncode, repeated.stdout) == (0, "There is nothing to delete.\n")
        assert ask(pub, "pub", "delete", target, "--yes")["isEmpty"]
    assert [entry["event"] for entry in pub.logged()].count("deleted") == 2


def test_files_that_came_back_under_an_earlier_release_are_deleted_again(scene: Scene) -> None:
    pub, _, spammer, picture, shared = scene
    (file,) = pub.home.glob(f"blobs/**/{hashlib.sha256(b'spam').hexdigest()[2:]}")
    ask(pub, "pub", "ban", spammer.feed)
    ask(pub, "pub", "delete", spammer.feed, "--yes")
    pub.stop()
    file.write_bytes(b"spam")  # Lichen 0.5.0 knows no refusals
    assert has_file(pub, picture)
    assert ask(pub, "pub", "delete", spammer.feed, "--yes")["files"] == 1
    assert (has_file(pub, picture), has_file(pub, shared)) == (False, True)
