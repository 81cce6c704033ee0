"""A peer that knows that it lacks newer pushes, or cannot read them, says so."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest
from peers import wait_until
from scenes import befriend
from working import Work, lichen_environment

from lichen.apps.git.content import id_prefix_of
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.status import is_complete, warnings_of
from lichen.feed.message import RawMessage

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
NO_KEY = "a key that you do not have"


def meet(peer: Any, other: Any) -> None:
    """Connect two peers, and wait until each has the other's feed."""
    peer.connect(other.address)
    peer.wait_for({other.feed: other.received(other.feed)})
    other.wait_for({peer.feed: peer.received(peer.feed)})


def invite(inviter: Any, newcomer: Any, circle_id: str) -> None:
    befriend(inviter, newcomer)
    inviter.call("circles.invite", {"circle": circle_id, "people": [newcomer.feed]})
    meet(inviter, newcomer)
    wait_until(lambda: newcomer.call("groups.invitations"), 120)
    newcomer.call("groups.acceptCircle", {"circle": "Mill"})


def sync(work: Work, url: str) -> tuple[int, str]:
    """Return the exit code of ``lichen git sync``, and its warnings."""
    done = work.run("lichen", "git", "sync", url, "--json")
    return done.returncode, " ".join(json.loads(done.stdout)["warnings"])


def test_a_newcomer_without_the_new_key_is_warned(start_peer: Any, tmp_path: Path) -> None:
    steward, member, removed, newcomer = (start_peer() for _ in range(4))
    stewards, members, removeds, newcomers = (
        Work(tmp_path / f"work-{number}", lichen_environment(peer.home))
        for number, peer in enumerate((steward, member, removed, newcomer))
    )
    circle_id = steward.call("circles.create", {"name": "Mill", "private": True})["id"]

    def is_member(peer: Any) -> bool:
        return bool(peer.call("circles.get", {"circle": circle_id})["role"] == "member")

    for peer in member, removed:
        invite(steward, peer, circle_id)
        wait_until(lambda peer=peer: is_member(peer), 120)
    url = steward.call("git.create", {"name": "notes", "circle": "Mill"})["url"]
    steward.call("git.who", {"repo": url, "add": [removed.feed]})
    old = stewards.init().commit("Before the removal")
    stewards.git("push", url, "main")
    meet(steward, removed)
    assert sync(removeds, url) == (0, "")
    steward.call("circles.removeForGood", {"circle": circle_id, "people": [removed.feed]})
    reader = {"id": removed.feed, "role": "removed"}
    wait_until(lambda: reader in steward.call("git.who", {"repo": url})["readers"], 120)
    steward.call("git.who", {"repo": url, "remove": [removed.feed], "fromNow": True})
    new = stewards.commit("After the removal")
    stewards.git("push", url, "main")
    meet(steward, member)
    wait_until(lambda: new in members.git("ls-remote", url), 120)
    assert sync(members, url) == sync(stewards, url) == (0, "")
    steward.stop()

    newcomer.follow(steward.feed)
    befriend(member, newcomer)
    meet(member, newcomer)
    invite(member, newcomer, circle_id)
    newcomer.wait_for({steward.feed: member.received(steward.feed)})
    wait_until(lambda: old in newcomers.run("git", "ls-remote", url).stdout.decode(), 120)
    assert NO_KEY in newcomers.run("git", "clone", "-q", url, ".").stderr.decode()
    assert newcomers.git("rev-parse", "HEAD") == old
    names = "who", "log", "issue list", "pr list", "sync"
    for command in "git pull", *(f"lichen git {name}" for name in names):
        assert NO_KEY in newcomers.run(*command.split()).stderr.decode(), command
    advice = newcomers.run("lichen", "git", "who").stderr
    assert b"joining its circle" in advice
    assert b"--remove" not in advice  # the steward has done that, under the new key
    synced = newcomers.run("lichen", "git", "sync")
    assert (synced.returncode, b"is incomplete" in synced.stdout) == (3, True)

    # The steward admits the newcomer, and sends the key.
    steward.start()
    befriend(steward, newcomer)
    meet(steward, member)
    meet(steward, newcomer)
    steward.call("circles.admit", {"circle": circle_id, "people": [newcomer.feed]})
    wait_until(lambda: new in newcomers.git("ls-remote", url), 120)
    assert sync(newcomers, url) == (0, "")

    removed.connect(steward.address)
    wait_until(lambda: "no longer in" in sync(removeds, url)[1], 120)
    assert sync(removeds, url)[0] == 3


def test_a_push_that_the_steward_lacked_is_explained_and_can_be_rejected(
    start_peer: Any, tmp_path: Path
) -> None:
    steward, owner, removed = (start_peer() for _ in range(3))
    owners = Work(tmp_path / "owner", lichen_environment(owner.home)).init()
    removeds = Work(tmp_path / "removed", lichen_environment(removed.home))
    circle = {"circle": steward.call("circles.create", {"name": "Mill", "private": True})["id"]}
    for peer in owner, removed:
        invite(steward, peer, circle["circle"])
        wait_until(lambda peer=peer: peer.call("circles.get", circle)["role"] == "member", 120)
    meet(steward, owner)
    steward.stop()
    befriend(owner, removed)
    meet(owner, removed)
    repo = {"repo": owner.call("git.create", {"name": "notes", **circle})["url"]}
    wait_until(lambda: removed.feed in str(owner.call("git.who", repo)["readers"]), 120)
    owner.call("git.who", {**repo, "add": [removed.feed]})
    first = owners.commit("First")
    owners.git("remote", "add", "ssb", repo["repo"])
    owners.git("push", "ssb", "main")
    meet(owner, removed)
    removeds.git("clone", repo["repo"], ".")
    hidden = removeds.commit("Unseen title")
    removeds.git("push")
    wait_until(lambda: f"{hidden}\t{MAIN}" in owners.git("ls-remote", "ssb"), 120)
    owner.stop()
    removed.stop()
    steward.start()
    steward.call("circles.removeForGood", {**circle, "people": [removed.feed], "anyway": True})
    owner.start()
    meet(steward, owner)
    wait_until(lambda: f"{first}\t{MAIN}" in owners.git("ls-remote", "ssb"), 120)

    def printed(*arguments: str) -> str:
        done = owners.run("lichen", "git", *arguments)
        assert done.returncode == 0, done.stderr.decode()
        return (done.stderr + done.stdout).decode()

    assert "before the steward had received their push to main" in printed("who")
    removal = printed("who", "--from-now", "--remove", removed.feed)
    assert "The last push of" not in removal
    push_id = removal.partition("--cancel-from ")[2].split()[0]
    log = printed("log")
    assert f"{MAIN}: {hidden[:8]}" in log
    assert "Unseen title" not in log
    assert "does not count" not in printed("who", "--cancel-from", push_id)


async def state_of(git_project: Any) -> tuple[bool, str]:
    mirror = await git_project.mirror()
    return is_complete(git_project.peer, mirror), " ".join(warnings_of(git_project.peer, mirror))


def test_a_push_tells_of_another_that_is_missing(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id, cleo.id])
        ben.write(type="post", text="Hello")
        await site.receive(ben)
        ben.write(type="git-update", repo=git_project.repo.id, refs={"refs/heads/side": None})
        await git_project.push_as(
            cleo, {MAIN: git_project.work.commit("Next")}, applied={id_prefix_of(ben.id): 2}
        )
        is_whole, warnings = await state_of(git_project)
        assert (is_whole, f"lichen mirror add {ben.id} &&" in warnings) == (False, True)
        assert "Branches may be out of date" in (await site.get(repo_path(git_project.repo))).text

        # A fork inherits the branches.
        fork = await open_repo(
            git_project.peer, (await site.call("git.fork", {"repo": "notes"}))["id"]
        )
        git_project.repo = fork
        assert await state_of(git_project) == (False, warnings)

        await site.receive(ben)
        assert await state_of(git_project) == (True, "")

    visit(scene)


def test_only_a_maintainer_can_say_that_a_push_is_missing(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, stranger = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id])
        ben.write(type="post", text="Hello")
        await site.receive(ben)
        await git_project.push_as(
            stranger, {MAIN: git_project.work.commit("Next")}, applied={ben.id: 9}
        )
        assert await state_of(git_project) == (True, "")

    visit(scene)


def test_a_missing_list_makes_a_repository_incomplete(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ana, ben = await project(site), writer(1), writer(2)
        key = ana.write(type="git-repo")
        ana.write(type="git-maintainers", repo=key, maintainers=[ben.id])
        await site.receive(ana)
        git_project.repo = await open_repo(git_project.peer, key)
        newest = ana.write(type="git-maintainers", repo=key, maintainers=[ben.id, writer(3).id])
        await git_project.push_as(ben, {MAIN: git_project.work.commit("First")}, team=newest)
        assert not (await state_of(git_project))[0]
        await site.receive(ana)
        assert (await state_of(git_project))[0]

    visit(scene)


def test_a_maintainer_whose_feed_has_forked_is_named(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, copy_of_ben = await project(site, {"a": "1"}), writer(1), writer(1)
        await git_project.change(add=[ben.id])
        await git_project.push_as(ben, {MAIN: git_project.work.commit("Next")})
        copy_of_ben.write(type="post", text="From a restored backup")
        (other,) = copy_of_ben.unsent()
        raw = RawMessage(other.author, other.sequence, other.data)
        await asyncio.wrap_future(site.service.store.ingest([raw], verifies_all=True))
        is_whole, warnings = await state_of(git_project)
        assert (is_whole, "split in two" in warnings) == (False, True)
        await git_project.change(remove=[ben.id], is_from_now=True)
        assert await state_of(git_project) == (True, "")

    visit(scene)
