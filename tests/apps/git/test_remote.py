"""Git, the remote helper and the commands, with real peers and with none."""

import json
import random
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from peers import wait_until
from scenes import befriend
from terminals import on_terminal
from working import Work, lichen_environment


def lichen(work: Work, *arguments: str, code: int = 0) -> str:
    done = work.run("lichen", "git", *arguments)
    assert done.returncode == code, done.stderr.decode()
    return done.stdout.decode().strip()


def test_two_peers_without_a_server(start_peer: Any, tmp_path: Path) -> None:
    one = start_peer()
    two = start_peer()
    befriend(one, two)
    ours = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    theirs = Work(tmp_path / "theirs", lichen_environment(two.home))
    url = lichen(ours, "create")
    assert ours.git("ls-remote", "ssb") == ""
    missing = theirs.run("git", "ls-remote", url).stderr
    assert b"the messages of its creator are missing" in missing
    assert b"because LICHEN_HOME is set" in missing
    ours.commit("First", {"a": "1"})
    ours.git("tag", "-am", "One", "v1")
    ours.commit("\x1b[2JSecond", {"a": "2"})
    ours.git("push", "-o", "head=main", "ssb", "main", "main:master", "v1")
    hurried = ours.run("lichen", "git", "sync", "--replicas", "1", "--timeout", "0")
    assert hurried.returncode == 3
    assert b"Without --timeout" in hurried.stderr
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


@pytest.fixture
def work(start_peer: Any, tmp_path: Path) -> Work:
    """Return a working copy on the branch trunk, whose remote has nothing yet."""
    made = Work(tmp_path / "notes", lichen_environment(start_peer().home)).init("trunk")
    lichen(made, "create")
    made.commit("First", {"a": "1"})
    return made


def test_a_merge_is_not_warned_of_and_a_cancelled_commit_is(
    start_peer: Any, tmp_path: Path
) -> None:
    one = start_peer()
    two = start_peer()
    befriend(one, two)
    ours = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    theirs = Work(tmp_path / "theirs", lichen_environment(two.home))
    url = lichen(ours, "create")
    ours.commit("First")
    ours.git("push", "ssb", "main")
    said = ours.run("lichen", "git", "who", "--add", two.feed).stderr.decode()
    assert f"lichen mirror add {one.feed} {two.feed} " in said
    two.connect(one.address)
    two.wait_for({one.feed: one.received(one.feed)})
    lichen(theirs, "clone", url, ".")
    one.stop()

    ours.commit("Ours")
    ours.git("push", "ssb", "main")
    concurrent = theirs.commit("Theirs")
    theirs.git("push")
    one.start()
    two.connect(one.address)
    wait_until(lambda: one.call("git.who", {"repo": url})["conflicts"], 120)
    assert b"Merge it and push" in ours.run("git", "push", "-q", "ssb", "main").stderr
    cloned = ours.run("lichen", "git", "clone", "--json", url, "../copy")
    assert json.loads(cloned.stdout)["hasWarnings"]
    warnings = [json.loads(line)["warning"] for line in cloned.stderr.splitlines()]
    assert any("Merge it and push" in warning for warning in warnings)
    ours.git("fetch", "ssb")
    ours.git("merge", concurrent)
    pushed = ours.run("git", "push", "-q", "ssb", "main")
    assert (pushed.returncode, pushed.stderr) == (0, b"")

    two.wait_for({one.feed: one.received(one.feed)})
    theirs.git("pull", "--ff-only")
    stolen = theirs.commit("Stolen")
    theirs.git("push")
    one.wait_for({two.feed: two.received(two.feed)})
    ours.git("pull", "--ff-only", "ssb", "main")
    lichen(ours, "who", "--cancel-from", json.loads(lichen(ours, "log", "-n", "1", "--json"))["id"])
    assert (
        f"Your branch has the commit {stolen[:8]}"
        in ours.run("git", "fetch", "ssb").stderr.decode()
    )
    ours.git("reset", "--hard", "ssb/main")
    assert b"cancelled" not in ours.run("git", "fetch", "ssb").stderr


def test_a_push_that_git_cannot_hand_over_fails(work: Work, tmp_path: Path) -> None:
    """Put a git on the PATH that, like 2.25, does not support the proc-receive hook."""
    git = tmp_path / "old" / "git"
    git.parent.mkdir()
    git.write_text(
        '#!/bin/sh\n[ "$1" = --version ] && exec echo "git version $VERSION"\n'
        'for word; do shift; case $word in receive.procR*) word=a.b=c;; esac; set -- "$@" "$word"\n'
        f'done\nexec {shutil.which("git")} "$@"\n'
    )
    git.chmod(0o700)
    for version, words in (("2.25.1", b"Git 2.25.1 is too old"), ("2.40.0", b"remote rejected")):
        old = Work(work.path, work.environment | {"VERSION": version})
        done = old.run("git", f"--exec-path={git.parent}", "push", "ssb", "trunk")
        assert done.returncode != 0
        assert words in done.stderr
    assert work.git("for-each-ref", "refs/remotes") == work.git("ls-remote", "ssb") == ""


def test_clones_start_on_the_branch_of_the_pusher(work: Work) -> None:
    def head() -> str:
        return work.git("ls-remote", "--symref", "ssb", "HEAD").split()[1]

    for name in ("bugfix", "main"):
        work.git("branch", name)
    assert b"Clones start on trunk" in work.run("git", "push", "--all", "ssb").stderr
    work.git("switch", "-qc", "feature")
    work.git("push", "ssb", "feature")
    assert head() == "refs/heads/trunk"
    lichen(work, "default-branch", "ssb", "bugfix")
    assert head() == "refs/heads/bugfix"
    assert json.loads(lichen(work, "default-branch", "--json"))["branch"] == "bugfix"


def test_another_branch_at_the_same_commit_is_not_the_pushers(work: Work) -> None:
    work.git("branch", "main")
    work.commit("Fix", {"fix": "it"})
    work.git("branch", "bugfix")
    assert b"Clones start on main" in work.run("git", "push", "ssb", "main", "bugfix").stderr


def test_lfs_and_submodules_are_explained(work: Work) -> None:
    url = work.git("remote", "get-url", "ssb")
    modules = f'[submodule "lib"]\npath = lib\nurl = {url}\n'
    work.commit("More", {"art/.gitattributes": "*.psd filter=lfs -text\n", ".gitmodules": modules})
    assert b"uses Git LFS" in work.run("git", "-C", "art", "push", "ssb", "trunk").stderr
    said = work.run("git", "clone", url, "../copy").stderr
    assert b"uses Git LFS" in said
    assert b"git config --global protocol.ssb.allow always" in said
    assert b"lichen:" not in work.run("git", "-C", "../copy", "fetch").stderr
    settings = ("-c", "protocol.ssb.allow=always", "-c", "lfs.url=file:///large")
    done = work.run("git", *settings, "clone", "-q", url, "../other")
    assert (done.returncode, done.stderr) == (0, b"")


@pytest.mark.campaign
def test_peer_killed_in_a_push(start_peer: Any, tmp_path: Path) -> None:
    one = start_peer()
    two = start_peer()
    work = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    url = lichen(work, "create")
    rng = random.Random(1)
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


def test_a_contributor_in_a_clone_with_its_own_home(start_peer: Any, tmp_path: Path) -> None:
    one = start_peer()
    two = start_peer()
    befriend(one, two)
    two.connect(one.address)
    ours = Work(tmp_path / "notes", lichen_environment(one.home)).init()
    url = lichen(ours, "create")
    ours.commit("First")
    ours.git("push", "ssb", "main")
    two.wait_for({one.feed: one.received(one.feed)})
    unused = tmp_path / "default"
    theirs = Work(tmp_path / "theirs", lichen_environment(two.home) | {"HOME": str(unused)})
    for name in ("LICHEN_HOME", "XDG_DATA_HOME"):
        theirs.environment.pop(name, None)
    lichen(theirs, "clone", "--home", str(two.home), url, ".")

    proposed = theirs.commit("Proposed")
    assert b"--no-rebase" in theirs.run("git", "push").stderr
    theirs.git("pull", "--no-rebase")
    assert theirs.git("rev-parse", "HEAD") == proposed

    theirs.git("switch", "-c", "fix", "origin/main")
    fix = theirs.commit("Fix")
    pushed = theirs.run("git", "push", "-u", "origin", "fix")
    assert (pushed.returncode, b"--no-rebase" in pushed.stderr) == (0, False)
    theirs.git("pull", "--rebase")
    assert theirs.git("rev-parse", "HEAD") == fix
    key = lichen(theirs, "pr", "create", "-t", "Fix")
    assert not unused.exists()
    assert not [*two.home.glob("apps/git/scratch-*")]

    one.wait_for({two.feed: two.received(two.feed)})
    lichen(ours, "pr", "review", key, "changes", "-m", "Not yet")
    with on_terminal(one.home, "git", "hand-over", url, two.feed) as terminal:
        assert "This is final" in terminal.wait_for(r"(?s).*over to .*\?")
        terminal.type("n")
        terminal.wait_for("Nothing was published")
    lichen(ours, "hand-over", two.feed, code=2)
    lichen(ours, "who", "--add-checker", one.feed)
    with on_terminal(one.home, "git", "pr", "merge", key) as terminal:
        assert "Checks failed" in terminal.wait_for(r"(?s).*all the same\?")
        terminal.type("n")
        terminal.wait_for("Nothing was published")
    merged = ours.run("lichen", "git", "pr", "merge", key)
    assert (merged.returncode, b"has failed" in merged.stderr) == (0, True)

    ours.git("pull", "ssb", "main")
    ours.git("tag", "v1")
    ours.git("push", "ssb", "v1")
    lichen(ours, "release", "create", "v1", "-t", "One", "--attach", ".git/HEAD")
    assert lichen(ours, "release", "list").split()[:2] == ["v1", fix[:8]]
