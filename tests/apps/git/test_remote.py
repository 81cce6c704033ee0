"""Git, the remote helper and the commands, with real peers and with none."""

import json
import random
import subprocess
from pathlib import Path
from typing import Any

import pytest
from peers import wait_until
from scenes import befriend
from working import Work, lichen_environment


def lichen(work: Work, *arguments: str, code: int = 0) -> str:
    done = work.run("lichen", "git", *arguments)
    assert done.returncode == code, done.stderr.decode()
    return done.stdout.decode().strip()


def test_two_peers_without_a_server(start_peer: Any, tmp_path: Path) -> None:
    one, two = start_peer(), start_peer()
    befriend(one, two)
    ours = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    theirs = Work(tmp_path / "theirs", lichen_environment(two.home))
    url = lichen(ours, "create")
    assert ours.git("ls-remote", "ssb") == ""
    assert b"feed of its owner is missing" in theirs.run("git", "ls-remote", url).stderr
    ours.commit("First", {"a": "1"})
    ours.git("tag", "-am", "One", "v1")
    ours.commit("\x1b[2JSecond", {"a": "2"})
    ours.git("push", "-o", "head=main", "ssb", "main", "main:master", "v1")
    lichen(ours, "sync", "--replicas", "1", "--timeout", "0", code=3)
    two.connect(one.address)
    assert json.loads(lichen(ours, "sync", "--replicas", "1", "--json"))["holders"] == [two.feed]

    two.call("git.star", {"repo": url})
    wait_until(lambda: any(two.home.glob("apps/git/*.git/objects/pack/*.idx")), 120)
    lichen(theirs, "clone", "notes", ".")
    assert theirs.refs() == ours.refs()
    said = lichen(theirs, "log")
    assert "Second" in said
    assert "\x1b" not in said

    offered = theirs.commit("Offer", {"b": "1"})
    assert b"your push is a proposal" in theirs.run("git", "push").stderr
    wait_until(lambda: one.call("git.who", {"repo": url})["proposals"], 120)
    ours.git("pull", "ssb", lichen(ours, "who").split()[-1])
    assert ours.git("rev-parse", "HEAD") == offered
    ours.git("push", "ssb", "+main~2:main", ":master", ":v1")
    two.wait_for({one.feed: one.received(one.feed)})
    first = ours.git("rev-parse", "main~2")
    assert theirs.git("ls-remote", "--heads", "--tags").split() == [first, "refs/heads/main"]

    fork = lichen(theirs, "fork")
    assert [line.split()[0] for line in lichen(theirs, "forks").splitlines()] == [url, fork]
    two.call("git.star", {"repo": url, "starred": False})
    lichen(theirs, "forget", "origin")
    assert json.loads(lichen(theirs, "list", "--kept", "--json"))["url"] == fork


def test_private_repository_without_a_running_peer(tmp_path: Path) -> None:
    work = Work(tmp_path / "notes", lichen_environment(tmp_path / "home")).init()
    url = lichen(work, "create", "--private")
    work.commit("First")
    work.commit("Second", {"a": "1"})
    work.git("push", "ssb", "main:hush-hush")
    work.git("clone", "--depth", "1", url, "../copy")
    assert work.git("-C", "../copy", "log", "--format=%s") == "Second"
    assert work.run("lichen", "backup", str(tmp_path / "backup")).returncode == 0
    saved = [file.read_bytes() for file in (tmp_path / "backup").rglob("*") if file.is_file()]
    assert saved
    assert not any(b"hush-hush" in data or data.startswith(b"PACK") for data in saved)


@pytest.mark.campaign
def test_peer_killed_in_a_push(start_peer: Any, tmp_path: Path) -> None:
    one, two = start_peer(), start_peer()
    work = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    url, rng = lichen(work, "create"), random.Random(1)
    work.commit("Large", {str(number): rng.randbytes(3_000_000) for number in range(12)})
    with subprocess.Popen(["git", "push", "ssb", "main"], cwd=work.path, env=work.environment):
        wait_until(lambda: one.received(one.feed) > 1, 200, every_s=0.001)
        one.kill()
    print("messages at the kill:", one.start().received(one.feed))
    work.git("push", "ssb", "main")
    contents = [json.loads(text)["content"] for _key, text in one.messages(one.feed)]
    assert sum(each.get("num_objects", 0) for each in contents) == 14
    befriend(one, two)
    two.connect(one.address)
    two.wait_for({one.feed: one.received(one.feed)})
    copy = Work(tmp_path / "copy", lichen_environment(two.home))
    copy.git("clone", url, ".")
    assert copy.refs() == work.refs()
