"""A pub's feed is newer than its database: after a restore, and after it has joined another pub."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from lichen_room import LichenRoom
from peers import wait_until

from lichen.api.pause import SENTENCES
from lichen.feed.identity import generate_identity

pytestmark = pytest.mark.slow


SPAMMER, NEWCOMER, FORGIVEN, LATE = (
    generate_identity(bytes([number]) * 32).id for number in range(4)
)


def run(pub: LichenRoom, *arguments: object) -> list[Any]:
    """Run a command that must succeed, and return its JSON lines."""
    done = run_command(pub.home, *map(str, arguments), "--json")
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def contents(pub: LichenRoom) -> list[Any]:
    return [message["value"]["content"] for message in run(pub, "log", "--author", pub.feed)]


def change(pub: LichenRoom, *arguments: str) -> None:
    """Change a running pub, and wait until it has published that."""
    count = len(contents(pub))
    run(pub, "pub", *arguments)
    wait_until(lambda: len(contents(pub)) > count)


def ids(pub: LichenRoom, name: str) -> set[str]:
    return {row["id"] for row in run(pub, "pub", name)}


@pytest.mark.parametrize(
    ("kind", "copied"),
    [("legacy", "before"), ("modern", "before"), ("lichen", "after"), ("lichen", "file by hand")],
)
def test_a_restored_pub_undoes_no_ban_and_no_follow(
    make_peer: Any, tmp_path: Path, kind: str, copied: str
) -> None:
    member = make_peer(kind)
    backup = tmp_path / "backup"
    with LichenRoom(tmp_path / "pub", "pub") as pub:
        wait_until(lambda: contents(pub))
        change(pub, "add", member.feed)
        change(pub, "add", SPAMMER)
        pub.stop()
        count = len(contents(pub))
        run(pub, "pub", "ban", FORGIVEN)
        stale_database = (pub.home / "pub.db").read_bytes()  # this ban is unpublished in it
        pub.start()
        wait_until(lambda: len(contents(pub)) > count)
        if copied == "before":
            run(pub, "backup", backup, "--with-secret")
        change(pub, "ban", SPAMMER)
        change(pub, "add", NEWCOMER)
        change(pub, "unban", FORGIVEN)
        change(pub, "set", "--name", "The Mill")
        if copied != "before":
            run(pub, "backup", backup, "--with-secret")
        signed = contents(pub)
        member.follow(pub.feed)
        member.connect(pub.address)
        member.wait_for({pub.feed: len(signed)})
    wait_until(lambda: pub.feed not in member.connected())

    shutil.rmtree(pub.home)
    run(pub, "restore", backup)
    if copied == "file by hand":
        (pub.home / "pub.db").write_bytes(stale_database)
    run(pub, "pub", "ban", LATE)
    with pub:
        member.connect(pub.address)
        wait_until(lambda: ids(pub, "bans") == {SPAMMER, LATE})
        wait_until(lambda: run(pub, "pub", "set")[0]["name"] == "The Mill")
        assert ids(pub, "members") == {member.feed, NEWCOMER}
        assert contents(pub) == signed

        run(pub, "allow-publishing", SENTENCES["guard"])
        member.wait_for({pub.feed: len(signed) + 1})
        change(pub, "set", "--description", "Back again")
        ban, _about = contents(pub)[len(signed) :]
    assert (ban["contact"], ban["blocking"]) == (LATE, True)


@pytest.mark.parametrize("mode", ["community", "restricted"])
def test_pubs_peer_and_stay_peers(
    make_peer: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mode: str
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    north, south = (LichenRoom(tmp_path / name, "pub", mode=mode) for name in ("north", "south"))
    writer = make_peer("legacy")
    try:
        for pub in (north, south):
            pub.start("--hops", "2")
            wait_until(lambda pub=pub: contents(pub))
        change(south, "add", writer.feed)
        writer.follow(south.feed)
        writer.connect(south.address)
        run(north, "join", south.invite())
        wait_until(lambda: ids(north, "members") == {south.feed})
        assert ids(south, "members") == {north.feed, writer.feed}
        wait_until(lambda: run(north, "log", "--author", writer.feed))

        run(north, "pub", "invite")
        north.stop()
        writer.publish({"type": "post", "text": "While the north pub was off"})
        north.start()
        wait_until(lambda: len(run(north, "log", "--author", writer.feed)) == 2)
        change(north, "remove", south.feed)
        contacts = [content for content in contents(north) if content["type"] == "contact"]
        assert [contact["following"] for contact in contacts] == [True, False]
        wait_until(lambda: north.metric("connections") == 0)
        north.stop()
        assert run(north, "addresses") == []
    finally:
        north.kill()
        south.kill()


def test_a_pub_peers_with_ssb_server(
    make_peer: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    server = make_peer("legacy", invites=True, host="127.0.0.1")
    with LichenRoom(tmp_path / "pub", "pub") as pub:
        wait_until(lambda: contents(pub))
        run(pub, "join", server.call("invoke", "invite", "create", 1))
        wait_until(lambda: ids(pub, "members") == {server.feed})
        change(pub, "add", NEWCOMER)
        server.wait_for({pub.feed: len(contents(pub))})
        wait_until(lambda: run(pub, "log", "--author", server.feed))
        contacts = [content for content in contents(pub) if content["type"] == "contact"]
    assert [(contact["contact"], contact["following"]) for contact in contacts] == [
        (server.feed, True),
        (NEWCOMER, True),
    ]
