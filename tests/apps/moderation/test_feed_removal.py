"""Block and remove, and the limit per feed, on pages and in the terminal."""

import json
import subprocess
import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.node.interface import storage
from lichen.node.interface.paths import segment_of
from lichen.node.interface.replication import held_blobs
from lichen.node.runtime import feed_limit

pytestmark = pytest.mark.slow


def write_much(who: Any, count: int = 20) -> None:
    for _ in range(count):
        who.write(type="post", text="Zebra " + "x" * 7000)


def files_with(word: str, files: Iterable[Path]) -> list[str]:
    """Search in another process, because closing a file here would end the locks of SQLite."""
    search = f"""if True:
        import sys
        for name in sys.argv[1:]:
            if {word.encode()!r} in open(name, "rb").read():
                print(name)
    """
    return subprocess.check_output([sys.executable, "-c", search, *files], text=True).splitlines()


def test_the_page_names_what_is_affected_and_removes(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bo = writer(2)
        store = site.service.store
        hers, shared, pinned = (store.blobs.add(bytes([n]) * 100, 1000) for n in range(3))
        site.service.blobs.set_mark(pinned, "pinned")
        anna.write(type="post", text="", mentions=[{"link": b} for b in (hers, shared, pinned)])
        bo.write(type="post", text="", mentions=[{"link": shared}])
        write_much(anna)
        await site.call("social.follow", anna.id)
        await site.call("private.write", {"people": [anna.id], "text": "Hello"})
        await site.receive(anna, bo)
        path = f"/moderation/{segment_of(anna.id)}/remove"
        for linking in ("/storage", path.removesuffix("/remove"), f"/people/{segment_of(anna.id)}"):
            assert path in (await site.get(linking)).text
        page = (await site.get(path)).text
        assert ("messages 21 " in page, "files 1 " in page, ">Conversation<" in page) == (True,) * 3
        before = store.log.file_bytes()[0]
        for fields in ({"private": "yes"}, {}):
            assert (await site.post(path, {"act": "remove", **fields})).status_code == 303
        assert [type(content) for content in site.own_messages()] == [dict, str, str], (
            "blocked privately"
        )
        assert (store.log.received(anna.id), store.log.received(bo.id)) == (0, 1)
        assert [store.blobs.size(blob) for blob in (hers, shared, pinned)] == [None, 100, 100]
        assert store.log.file_bytes()[0] < before / 2
        await site.receive()
        assert "none of their messages" in (await site.get(path)).text
        assert "x" * 10 not in (await site.get("/search?q=Zebra&hidden")).text

    visit(scene)


def test_the_limit_is_set_and_shown_on_pages(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        write_much(anna, 140)
        await site.call("private.write", {"people": [anna.id], "text": "That is no exemption"})
        await site.receive(anna)
        for typed, status in {"-1": 400, "much": 400, "9" * 9: 400, "1": 303}.items():
            answer = await site.post("/storage", {"act": "limit", "megabytes": typed})
            assert answer.status_code == status
        for path in (f"/people/{segment_of(anna.id)}", "/status"):
            assert "reached the limit" in (await site.get(path)).text
        assert "at the limit" in (await site.get("/storage")).text
        token = (await site.call("lichen.createToken", {"name": "public"}))["token"]
        for path in ("/storage", f"/moderation/{segment_of(anna.id)}/remove"):
            twin = await site.get(f"{path}.json", {"authorization": f"Bearer {token}"})
            assert twin.status_code == 403

    visit(scene)


def test_only_what_the_owner_agreed_to_exempts(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        async def ties(who: Any) -> Any:
            preview = await site.call("moderation.previewRemoval", {"id": who.id})
            return [(tie["kind"], tie["name"]) for tie in preview["affected"]]

        member, partner, taker, coder = people = [writer(number) for number in range(1, 5)]
        offer = {"type": "market/offer", "side": "have", "title": "Saw", "way": "give"}
        key = (await site.call("publish", {**offer, "expires": 9e12}))["key"]
        terms = {"giver": site.own, "taker": taker.id, "title": "Saw", "mode": "give", "salt": "s"}
        deal = taker.write(type="market/accept", offer=key, **terms)
        coder.write(type="git-repo", name="tools")
        for author in (member, partner):
            author.write(type="post", text="Hello")
        await site.receive(*people)
        group = await site.call("groups.create", {"name": "Choir"})
        await site.service.groups.invite(group["id"], [member.id])
        proposal = {"people": [partner.id], "limit": "10 hours", "name": "Garden"}
        await site.call("market.accounts.propose", proposal)
        assert [await ties(person) for person in people] == [
            [("group", "Choir")],
            [("account", "Garden")],
            [("deal", "Saw")],
            [("repository", "tools")],
        ]
        await site.call("lichen.feedLimit", 1)
        assert {*site.service.feed_limit.feeds()} == {taker.id, coder.id}
        await site.call("market.step", {"id": deal, "act": "agree"})
        await site.receive()
        assert (await site.call("lichen.storage"))["limitedFeeds"] == [coder.id]

    monkeypatch.setattr(feed_limit, "BYTES_MIN", 1)
    visit(scene)


def test_in_the_terminal(visit: Any, writer: Any, tmp_path: Path) -> None:
    anna = writer(1)
    write_much(anna)
    visit(lambda site: site.receive(anna))

    def run(*arguments: str) -> Any:
        return run_command(tmp_path / "site", *arguments)

    listed = run("storage", "--per-feed", "1,5 GB").stdout
    assert (anna.id[:7] in listed, "The limit per feed is 1.5 GB." in listed) == (True, True)
    assert run("storage", "--per-feed", "5 kg").returncode == 2
    refused = run("block", anna.id, "--remove")
    assert (refused.returncode, "messages 20 " in refused.stdout) == (6, True)
    assert run("block", anna.id, "--remove", "--yes", "--dry-run").returncode == 0
    assert [feed["id"] for feed in json.loads(run("storage", "--json").stdout)["feeds"]] == [
        anna.id
    ]
    removed = json.loads(run("block", anna.id, "--remove", "--yes", "--json").stdout)
    assert (removed["bytesAfter"] < removed["bytesBefore"], removed["unusedBytes"]) == (True, 0)
    assert anna.id[:7] not in run("storage").stdout
    assert run("compact").stdout.startswith("Log and indexes took")


def test_a_file_that_another_feed_names_only_in_a_text_stays(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bo = writer(2)
        blobs = site.service.store.blobs
        hers = blobs.add(b"hers", 1000)
        shared = blobs.add(b"shared", 1000)
        anna.write(type="post", text=f"![]({hers})", mentions=[{"link": shared}])
        bo.write(type="post", text=f"Look: ![]({shared})")
        await site.receive(anna, bo)
        await site.call("moderation.remove", {"id": anna.id})
        assert (blobs.size(hers), blobs.size(shared)) == (None, 6)

    visit(scene)


@pytest.mark.parametrize("is_small", [True, False])
def test_removed_text_is_in_no_file(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch, is_small: bool
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bo = writer(2)
        anna.write(type="post", text="quaggamuffin")
        write_much(bo, 60)
        await site.receive(anna, bo)
        assert "quaggamuffin</" in (await site.get("/search?q=quaggamuffin&hidden")).text
        await site.call("moderation.remove", {"id": anna.id})
        # A large folder is not compacted, so only its log is sure to be overwritten.
        files = site.service.home.directory.glob("*.db*" if is_small else "log.db*")
        assert files_with("ggamuffin", files) == []

    if not is_small:
        monkeypatch.setattr(storage, "ALWAYS_COMPACT_BYTES_MAX", 0)
    visit(scene)


def test_a_mirrored_feed_goes_with_its_files(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bo = writer(2)
        blobs = site.service.store.blobs
        hers, shared = (blobs.add(bytes([n]) * 100, 1000) for n in range(2))
        anna.write(type="post", text="", mentions=[{"link": hers}, {"link": shared}])
        bo.write(type="post", text="", mentions=[{"link": shared}])
        await site.receive(anna, bo)
        await site.call("mirror.add", {"ids": [anna.id, bo.id]})
        assert held_blobs(site.service.context) == {hers, shared}
        assert (await site.call("moderation.previewRemoval", {"id": anna.id}))["files"] == 1
        await site.call("moderation.remove", {"id": anna.id})
        assert (blobs.size(hers), blobs.size(shared)) == (None, 100)

    visit(scene)


def test_no_removal_is_announced_if_the_block_is_refused(
    visit: Any, writer: Any, tmp_path: Path
) -> None:
    anna = writer(1)
    write_much(anna, 1)
    visit(lambda site: site.receive(anna))
    restored = tmp_path / "restored"
    run_command(tmp_path / "site", "backup", str(tmp_path / "backup"), "--with-secret")
    run_command(restored, "restore", str(tmp_path / "backup"))
    ended = run_command(restored, "block", anna.id, "--private", "--remove", "--yes")
    assert "Publishing is paused" in ended.stderr
    assert "Removing" not in ended.stdout + ended.stderr
