"""Repositories between Lichen and the real git-ssb: each fetches what the other pushed."""

import json
import random
from itertools import count
from pathlib import Path

import gitssb
import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend, wait_for_connection
from working import Work, lichen_environment

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("js-programs")]

PROJECT = Path(__file__).resolve().parents[2]
EARLY_COMMIT = "6e59186e8c047cd29e9c6996de31a112860864a5"
"""Of this project: 63 commits with 8 merges, 1.2 MB. git-ssb is too slow for the whole history."""


class Pair:
    """Lichen and git-ssb as friends, and one working copy that either can push."""

    def __init__(self, make_peer: MakePeer, folder: Path) -> None:
        self.lichen, self.server = (
            make_peer("lichen"),
            make_peer("legacy", **gitssb.server_settings()),
        )
        befriend(self.lichen, self.server)
        self.lichen.connect(self.server.address)
        wait_for_connection(self.lichen, self.server)
        self._folders = (folder / f"copy-{number}" for number in count())
        self.new = Work(folder / "work", lichen_environment(self.lichen.home)).init("master")
        self.old = Work(folder / "work", gitssb.gitssb_environment(self.server))

    def settle(self) -> None:
        for peer, other in ((self.lichen, self.server), (self.server, self.lichen)):
            peer.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)

    def create(self, **more: object) -> str:
        return self.lichen.call("git.create", {"name": "ours", **more})["url"]

    def create_old(self, *options: str) -> str:
        return self.old.git("ssb", "create-id", "--name", "theirs", *options)

    def fetch_old(self, url: str, copy: Work | None = None) -> Work:
        self.settle()
        copy = copy or Work(next(self._folders), self.old.environment)
        gitssb.fetch(copy, url)
        return copy

    def clone(self, url: str) -> Work:
        self.settle()
        copy = Work(next(self._folders), self.new.environment)
        copy.git("clone", "--bare", url, ".")
        copy.git("fsck")
        return copy


@pytest.fixture
def pair(make_peer: MakePeer, tmp_path: Path) -> Pair:
    return Pair(make_peer, tmp_path)


def test_both_work_on_one_repository(pair: Pair) -> None:
    url = pair.create()
    pair.new.grow(30, tags=125)
    pair.new.commit("Large", {"large.bin": random.Random(1).randbytes(6_000_000)})
    pair.new.git("push", "--mirror", url)
    copy = pair.fetch_old(url)
    assert copy.refs() == pair.new.refs()

    before = pair.new.refs()
    pair.old.commit("Theirs", {"theirs.txt": "1"})
    gitssb.push(pair.old, url, "master")
    assert pair.clone(url).refs() == before
    pair.lichen.call("git.who", {"repo": url, "add": [pair.server.feed]})
    assert pair.clone(url).refs() == pair.new.refs()

    pair.new.commit("Ours", {"theirs.txt": "2"})
    pair.new.git("tag", "-d", "v3")
    pair.new.git("push", url, "master", ":v3")
    assert pair.fetch_old(url, copy).refs() == pair.new.refs()


def test_git_ssb_reads_past_a_change_of_the_default_branch(pair: Pair) -> None:
    url = pair.create()
    pair.new.commit("Ours", {"a": "1"})
    pair.new.git("branch", "trunk")
    pair.new.git("push", "--all", url)
    pair.lichen.call("git.who", {"repo": url, "add": [pair.server.feed]})
    (key,) = pair.lichen.call("git.defaultBranch", {"repo": url, "branch": "trunk"})["updates"]
    assert pair.lichen.call("get", key)["content"]["refs"] == []
    assert pair.fetch_old(url).refs() == pair.new.refs()
    pair.old.commit("Theirs", {"b": "1"})
    gitssb.push(pair.old, url, "master")
    copy = pair.clone(url)
    assert pair.fetch_old(url).refs() == copy.refs() == pair.old.refs()
    assert copy.git("branch", "--show-current") == "trunk"


def test_git_ssb_reads_and_pushes_past_a_republication(pair: Pair) -> None:
    url = pair.create()
    pair.lichen.call("git.who", {"repo": url, "add": [pair.server.feed]})
    pair.new.commit("Ours", {"a": "1"})
    pair.new.git("push", url, "master")
    pair.settle()
    pair.old.commit("Theirs", {"b": "2"})
    gitssb.push(pair.old, url, "master")
    assert pair.clone(url).refs() == pair.new.refs()
    pair.lichen.call("git.who", {"repo": url, "remove": [pair.server.feed], "fromNow": True})

    def holders() -> list[str]:
        request = {"repo": url, "replicas": 1, "wait": SYNC_S_MAX}
        return json.loads([*pair.lichen.source("git.sync", request)][-1])["holders"]

    assert holders() == [pair.server.feed]
    (key,) = pair.lichen.call("git.republish", {"repo": url})["updates"]
    content = pair.lichen.call("get", key)["content"]
    assert content["num_objects"] == 3
    for member in "packs", "standIns":  # this server takes no pushed blobs
        pair.server.want_blob(content[member][0]["link"])
    assert holders() == [pair.server.feed]
    copy = pair.fetch_old(url)
    assert copy.refs() == pair.new.refs()

    pair.old.commit("Theirs again", {"c": "1"})
    gitssb.push(pair.old, url, "master")
    assert pair.fetch_old(url, copy).refs() == pair.fetch_old(url).refs() == pair.old.refs()


@pytest.mark.vital
def test_private_repository_of_git_ssb_is_cloned_and_answered(pair: Pair) -> None:
    url = pair.create_old("--recps", f"{pair.lichen.feed},{pair.server.feed}")
    pair.old.grow(12, tags=2)
    gitssb.push(pair.old, "--mirror", url)
    assert pair.clone(url).refs() == pair.old.refs()
    pair.new.commit("Ours", {"secret.txt": "1"})
    pair.new.git("push", url, "master")
    assert pair.fetch_old(url).refs() == pair.new.refs()
    assert json.loads(pair.lichen.messages(pair.lichen.feed)[-1][1])["content"].endswith(".box")


@pytest.mark.campaign
def test_conflict_is_restated_and_a_fork_inherits(pair: Pair) -> None:
    url = pair.create()
    pair.lichen.call("git.who", {"repo": url, "add": [pair.server.feed]})
    base = pair.new.commit("Base", {"a": "0"})
    pair.new.git("push", url, "master")
    pair.fetch_old(url)
    pair.lichen.stop()
    our_commit = pair.new.commit("Ours", {"a": "1"})
    pair.new.git("push", url, "master")
    pair.old.git("reset", "--hard", base)
    their_commit = pair.old.commit("Theirs", {"a": "2"})
    gitssb.push(pair.old, url, "master")
    pair.lichen.start().connect(pair.server.address)
    assert set(pair.clone(url).refs().values()) == {our_commit, their_commit}
    pair.new.git("push", url, f"{base}:refs/tags/base")
    refs = pair.clone(url).refs()
    assert set(refs.values()) == {our_commit, their_commit, base}
    assert pair.fetch_old(url).refs() == refs

    fork = pair.lichen.call("git.fork", {"repo": url})["url"]
    refs["refs/heads/more"] = pair.new.commit("More", {"b": "1"})
    pair.new.git("push", fork, "master:more")
    assert pair.fetch_old(fork).refs() == pair.clone(fork).refs() == refs


@pytest.mark.campaign
@pytest.mark.parametrize("history", ["own", "long", "large", "large-private"])
def test_real_histories(pair: Pair, history: str) -> None:
    if history == "own":
        pair.new.git("pull", "-q", str(PROJECT), EARLY_COMMIT)
    elif history == "long":
        pair.new.grow(1000, tags=125)
        assert pair.new.git("rev-list", "--objects", "--all").count("\n") > 5000
    else:
        pair.new.grow(20, tags=125)
        pair.new.commit("Large", {"large.bin": random.Random(1).randbytes(12_000_000)})
    url = pair.create(recps=[pair.server.feed] if history == "large-private" else None)
    pair.new.git("push", "--mirror", url)
    assert pair.fetch_old(url).refs() == pair.new.refs()
    if history.startswith("large"):
        return  # git-ssb publishes it as one blob, which is too large to replicate

    # It splits neither packs nor refs, so it gets the history in parts.
    url = pair.create_old()
    commits = pair.old.git("rev-list", "--first-parent", "master").split()
    for commit in commits[:: len(commits) // (6 if history == "own" else 1) + 1][::-1]:
        gitssb.push(pair.old, url, f"{commit}:refs/heads/master")
    tags = pair.old.git("tag").split()
    for start in range(0, len(tags), 50):
        gitssb.push(pair.old, url, *tags[start : start + 50])
    assert pair.clone(url).refs() == pair.old.refs()


def test_git_ssb_follows_a_removal_and_a_cancellation(pair: Pair) -> None:
    url = pair.create()
    pair.new.commit("Ours", {"ours.txt": "1"})
    pair.new.git("push", url, "master")
    before = pair.new.refs()
    team = {"repo": url, "fromNow": True}
    pair.lichen.call("git.who", {**team, "add": [pair.server.feed]})
    pair.settle()
    pair.old.commit("Theirs", {"theirs.txt": "1"})
    gitssb.push(pair.old, url, "master")
    assert pair.clone(url).refs() == pair.old.refs()
    pair.lichen.call("git.who", {**team, "remove": [pair.server.feed]})
    assert pair.fetch_old(url).refs() == pair.clone(url).refs() == pair.old.refs()
    their_update = json.loads(next(pair.lichen.source("git.log", {"repo": url})))["id"]
    pair.lichen.call("git.who", {**team, "cancelFrom": [their_update]})
    assert pair.fetch_old(url).refs() == pair.clone(url).refs() == before
