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

pytestmark = pytest.mark.slow


def lichen(work: Work, *arguments: str, code: int = 0) -> str:
    done = work.run("lichen", "git", *arguments)
    assert done.returncode == code, done.stderr.decode()
    return done.stdout.decode().strip()


@pytest.mark.main_path("git")
def test_two_peers_without_a_server(start_peer: Any, tmp_path: Path) -> None:
    maintainer = start_peer()
    contributor = start_peer()
    befriend(maintainer, contributor)
    our_work = Work(tmp_path / "notes", lichen_environment(maintainer.home)).init()
    their_work = Work(tmp_path / "theirs", lichen_environment(contributor.home))
    url = lichen(our_work, "create")
    assert our_work.git("ls-remote", "ssb") == ""
    missing = their_work.run("git", "ls-remote", url).stderr
    assert b"the messages of its creator are missing" in missing
    assert b"because LICHEN_HOME is set" in missing
    our_work.commit("First", {"a": "1"})
    our_work.git("tag", "-am", "One", "v1")
    our_work.commit("\x1b[2JSecond", {"a": "2"})
    our_work.git("push", "-o", "head=main", "ssb", "main", "main:master", "v1")
    hurried = our_work.run("lichen", "git", "sync", "--replicas", "1", "--timeout", "0")
    assert hurried.returncode == 3
    assert b"Without --timeout" in hurried.stderr
    contributor.connect(maintainer.address)
    assert json.loads(lichen(our_work, "sync", "--replicas", "1", "--json"))["holders"] == [
        contributor.feed
    ]

    contributor.call("git.star", {"repo": url})
    wait_until(lambda: any(contributor.home.glob("apps/git/*.git/objects/pack/*.idx")), 120)
    lichen(their_work, "clone", "notes", ".")
    assert their_work.refs() == our_work.refs()
    log = lichen(their_work, "log")
    assert "Second" in log
    assert "\x1b" not in log

    offered = their_work.commit("Offer", {"b": "1"})
    notes = their_work.run("git", "push").stderr
    assert b"your push is a proposal" in notes
    assert b"No copy is confirmed yet" in notes, "a connection may be dead"
    wait_until(lambda: maintainer.call("git.who", {"repo": url})["proposals"], 120)
    our_work.git("pull", "ssb", lichen(our_work, "who").split()[-1])
    assert our_work.git("rev-parse", "HEAD") == offered
    our_work.git("push", "ssb", "+main~2:main", ":master", ":v1")
    contributor.wait_for({maintainer.feed: maintainer.received(maintainer.feed)})
    first = our_work.git("rev-parse", "main~2")
    assert their_work.git("ls-remote", "--heads", "--tags").split() == [first, "refs/heads/main"]

    fork = lichen(their_work, "fork")
    assert [line.split()[0] for line in lichen(their_work, "forks").splitlines()] == [url, fork]
    contributor.call("git.star", {"repo": url, "starred": False})
    lichen(their_work, "forget", "origin")
    assert json.loads(lichen(their_work, "list", "--kept", "--json"))["url"] == fork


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
    working_copy = Work(tmp_path / "notes", lichen_environment(start_peer().home)).init("trunk")
    lichen(working_copy, "create")
    working_copy.commit("First", {"a": "1"})
    return working_copy


def test_a_merge_is_not_warned_of_and_a_cancelled_commit_is(
    start_peer: Any, tmp_path: Path
) -> None:
    founder = start_peer()
    colleague = start_peer()
    befriend(founder, colleague)
    our_work = Work(tmp_path / "notes", lichen_environment(founder.home)).init()
    their_work = Work(tmp_path / "theirs", lichen_environment(colleague.home))
    url = lichen(our_work, "create")
    our_work.commit("First")
    our_work.git("push", "ssb", "main")
    stderr = our_work.run("lichen", "git", "who", "--add", colleague.feed).stderr.decode()
    assert f"lichen mirror add {founder.feed} {colleague.feed} " in stderr
    colleague.connect(founder.address)
    colleague.wait_for({founder.feed: founder.received(founder.feed)})
    lichen(their_work, "clone", url, ".")
    founder.stop()

    our_work.commit("Ours")
    our_work.git("push", "ssb", "main")
    concurrent = their_work.commit("Theirs")
    their_work.git("push")
    founder.start()
    colleague.connect(founder.address)
    wait_until(lambda: founder.call("git.who", {"repo": url})["conflicts"], 120)
    assert b"Merge it and push" in our_work.run("git", "push", "-q", "ssb", "main").stderr
    cloned = our_work.run("lichen", "git", "clone", "--json", url, "../copy")
    assert json.loads(cloned.stdout)["hasWarnings"]
    warnings = [json.loads(line)["warning"] for line in cloned.stderr.splitlines()]
    assert any("Merge it and push" in warning for warning in warnings)
    our_work.git("fetch", "ssb")
    our_work.git("merge", concurrent)
    pushed = our_work.run("git", "push", "-q", "ssb", "main")
    assert (pushed.returncode, pushed.stderr) == (0, b"")

    colleague.wait_for({founder.feed: founder.received(founder.feed)})
    their_work.git("pull", "--ff-only")
    stolen = their_work.commit("Stolen")
    their_work.git("push")
    founder.wait_for({colleague.feed: colleague.received(colleague.feed)})
    our_work.git("pull", "--ff-only", "ssb", "main")
    lichen(
        our_work,
        "who",
        "--cancel-from",
        json.loads(lichen(our_work, "log", "-n", "1", "--json"))["id"],
    )
    assert (
        f"Your branch has the commit {stolen[:8]}"
        in our_work.run("git", "fetch", "ssb").stderr.decode()
    )
    our_work.git("reset", "--hard", "ssb/main")
    assert b"cancelled" not in our_work.run("git", "fetch", "ssb").stderr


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
    for version, reason in (("2.25.1", b"Install git 2.29 or"), ("2.40.0", b"remote rejected")):
        old = Work(work.path, work.environment | {"VERSION": version})
        done = old.run("git", f"--exec-path={git.parent}", "push", "ssb", "trunk")
        assert done.returncode != 0
        assert reason in done.stderr
    assert work.git("for-each-ref", "refs/remotes") == work.git("ls-remote", "ssb") == ""


def test_an_old_git_does_not_apply_the_users_settings_to_the_peer(
    work: Work, tmp_path: Path
) -> None:
    """Put a git on the PATH that, like 2.29, does not know GIT_CONFIG_GLOBAL."""
    git = tmp_path / "old" / "git"
    git.parent.mkdir()
    git.write_text(f'#!/bin/sh\nunset GIT_CONFIG_GLOBAL\nexec {shutil.which("git")} "$@"\n')
    git.chmod(0o700)
    git.with_name(".gitconfig").write_text("[transfer]\nhideRefs = refs/heads\n")
    old = Work(work.path, work.environment | {"HOME": str(git.parent)})
    old.git(f"--exec-path={git.parent}", "push", "ssb", "trunk")
    assert "refs/heads/trunk" in old.git(f"--exec-path={git.parent}", "ls-remote", "ssb")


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
    stderr = work.run("git", "clone", url, "../copy").stderr
    assert b"uses Git LFS" in stderr
    assert b"git config --global protocol.ssb.allow always" in stderr
    assert b"lichen:" not in work.run("git", "-C", "../copy", "fetch").stderr
    settings = ("-c", "protocol.ssb.allow=always", "-c", "lfs.url=file:///large")
    done = work.run("git", *settings, "clone", "-q", url, "../other")
    assert (done.returncode, done.stderr) == (0, b"")


@pytest.mark.campaign
def test_peer_killed_in_a_push(start_peer: Any, tmp_path: Path) -> None:
    pusher = start_peer()
    reader = start_peer()
    work = Work(tmp_path / "notes", lichen_environment(pusher.home)).init()
    url = lichen(work, "create")
    rng = random.Random(1)
    work.commit("Large", {str(number): rng.randbytes(3_000_000) for number in range(12)})
    with subprocess.Popen(["git", "push", "ssb", "main"], cwd=work.path, env=work.environment):
        wait_until(lambda: pusher.received(pusher.feed) > 1, 200, every_s=0.001)
        pusher.kill()
    print("messages at the kill:", pusher.start().received(pusher.feed))
    work.git("push", "ssb", "main")
    contents = [json.loads(text)["content"] for _key, text in pusher.messages(pusher.feed)]
    assert sum(content.get("num_objects", 0) for content in contents) == 14
    befriend(pusher, reader)
    reader.connect(pusher.address)
    reader.wait_for({pusher.feed: pusher.received(pusher.feed)})
    copy = Work(tmp_path / "copy", lichen_environment(reader.home))
    copy.git("clone", url, ".")
    assert copy.refs() == work.refs()


def test_a_contributor_in_a_clone_with_its_own_home(start_peer: Any, tmp_path: Path) -> None:
    maintainer = start_peer()
    contributor = start_peer()
    befriend(maintainer, contributor)
    contributor.connect(maintainer.address)
    our_work = Work(tmp_path / "notes", lichen_environment(maintainer.home)).init()
    url = lichen(our_work, "create")
    our_work.commit("First")
    our_work.git("push", "ssb", "main")
    contributor.wait_for({maintainer.feed: maintainer.received(maintainer.feed)})
    unused = tmp_path / "default"
    their_work = Work(
        tmp_path / "theirs", lichen_environment(contributor.home) | {"HOME": str(unused)}
    )
    for name in ("LICHEN_HOME", "XDG_DATA_HOME"):
        their_work.environment.pop(name, None)
    lichen(their_work, "clone", "--home", str(contributor.home), url, ".")

    proposed = their_work.commit("Proposed")
    assert b"--no-rebase" in their_work.run("git", "push").stderr
    their_work.git("pull", "--no-rebase")
    assert their_work.git("rev-parse", "HEAD") == proposed

    their_work.git("switch", "-c", "fix", "origin/main")
    fix = their_work.commit("Fix")
    pushed = their_work.run("git", "push", "-u", "origin", "fix")
    assert (pushed.returncode, b"--no-rebase" in pushed.stderr) == (0, False)
    their_work.git("pull", "--rebase")
    assert their_work.git("rev-parse", "HEAD") == fix
    key = lichen(their_work, "pr", "create", "-t", "Fix")
    assert not unused.exists()
    assert not [*contributor.home.glob("apps/git/scratch-*")]

    maintainer.wait_for({contributor.feed: contributor.received(contributor.feed)})
    lichen(our_work, "pr", "review", key, "changes", "-m", "Not yet")
    with on_terminal(maintainer.home, "git", "hand-over", url, contributor.feed) as terminal:
        assert "This is final" in terminal.wait_for(r"(?s).*over to .*\?")
        terminal.type("n")
        terminal.wait_for("Nothing was published")
    lichen(our_work, "hand-over", contributor.feed, code=2)
    lichen(our_work, "who", "--add-checker", maintainer.feed)
    with on_terminal(maintainer.home, "git", "pr", "merge", key) as terminal:
        assert "Checks failed" in terminal.wait_for(r"(?s).*all the same\?")
        terminal.type("n")
        terminal.wait_for("Nothing was published")
    merged = our_work.run("lichen", "git", "pr", "merge", key)
    assert (merged.returncode, b"has failed" in merged.stderr) == (0, True)

    our_work.git("pull", "ssb", "main")
    our_work.git("tag", "v1")
    our_work.git("push", "ssb", "v1")
    lichen(our_work, "release", "create", "v1", "-t", "One", "--attach", ".git/HEAD")
    assert lichen(our_work, "release", "list").split()[:2] == ["v1", fix[:8]]
