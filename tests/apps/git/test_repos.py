"""Bare repositories in an offline peer: what is accepted, refused and published."""

import hashlib
import random
import shutil
from typing import Any
from unittest.mock import Mock

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.git import limits
from lichen.apps.git.process import read_git
from lichen.apps.git.repos import actions, checks, queries, replication
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.status import warnings_of
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.net.blobs import SENT, PeerBlobs

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"


def link_of(data: bytes) -> dict[str, Any]:
    return {"link": blob_id_from_bytes(hashlib.sha256(data).digest()), "size": 1}


async def warnings(git_project: Any) -> str:
    return " ".join(warnings_of(git_project.peer, await git_project.mirror()))


def test_half_arrived_then_conflict_then_merge(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        assert f"lichen mirror add {other.id}" in await warnings(git_project)
        base = (await git_project.mirror()).resolved.chosen[MAIN]
        their_commit = git_project.work.commit("Theirs", {"b": "1"})
        pack = git_project.pack(their_commit, f"^{base.sha}")
        await git_project.push_as(
            other, {MAIN: their_commit}, packs=[link_of(pack)], repoBranch=[base.update]
        )
        assert (await git_project.mirror()).refs == {MAIN: base.sha}
        assert f"1 of 2 packs is missing, pushed by {other.id[:9]}" in await warnings(git_project)

        git_project.work.git("reset", "--hard", base.sha)
        our_commit = git_project.work.commit("Ours", {"c": "1"})
        count = len(site.own_messages())
        for value in our_commit, None:
            with pytest.raises(ApiError, match="has pushed to main before you"):
                await git_project.push({MAIN: value})
        assert len(site.own_messages()) == count
        await git_project.push(options={"no-wait": ""})
        await git_project.peer.blobs.add(pack)
        mirror = await git_project.mirror()
        assert mirror.refs == {MAIN: our_commit, mirror.resolved.conflicts[0].ref: their_commit}
        assert "without knowing of each other" in await warnings(git_project)

        git_project.work.git("merge", their_commit)
        with pytest.raises(ApiError, match="in the meantime"):
            await git_project.push(expected={MAIN: base.sha})
        await git_project.push()
        assert (await git_project.mirror()).refs == git_project.work.refs()
        assert not await warnings(git_project)

    visit(scene)


@pytest.mark.parametrize("has_their_commit", [False, True])
def test_a_pack_that_never_arrives_stops_only_one_push(
    visit: Any, project: Any, writer: Any, has_their_commit: bool
) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        base = (await git_project.mirror()).resolved.chosen[MAIN]
        their_commit = git_project.work.commit("Theirs", {"b": "1"})
        await git_project.push_as(
            other, {MAIN: their_commit}, packs=[link_of(b"lost")], repoBranch=[base.update]
        )
        await git_project.push({"refs/heads/other": base.sha})
        if not has_their_commit:
            git_project.work.git("reset", "--hard", base.sha)
        git_project.work.commit("Ours", {"c": "1"})
        await git_project.push(options={} if has_their_commit else {"no-wait": ""})
        last = git_project.work.commit("Next")
        await git_project.push()
        assert (await git_project.mirror()).refs[MAIN] == last

    visit(scene)


def test_proposals_and_threshold(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        before = git_project.work.refs()
        their_commit = git_project.work.commit("Theirs", {"b": "2"})
        other.write(type="git-maintainers", repo=git_project.repo.id, maintainers=[other.id])
        key = await git_project.push_as(other, {MAIN: their_commit})
        mirror = await git_project.mirror()
        assert mirror.refs == before
        assert [claim.sha for claim in mirror.resolved.proposals.values()] == [their_commit]
        await git_project.push()
        merged = site.own_messages()[-1]
        assert (merged["num_objects"], merged["refsBranch"]) == (3, [key])
        assert not (await git_project.mirror()).resolved.proposals

        await git_project.change(add=[other.id], threshold=2)
        our_commit = git_project.work.commit("Ours")
        assert "until 2 maintainers" in (await git_project.push()).notes[-1]
        assert not (await git_project.push()).published
        assert (await git_project.mirror()).refs == {MAIN: their_commit}
        await git_project.push_as(other, {MAIN: our_commit}, packs=[])
        assert (await git_project.mirror()).refs == {MAIN: our_commit}

    visit(scene)


@pytest.mark.parametrize("withdraws", [False, True])
def test_proposal_of_a_later_maintainer_replaces_nothing(
    visit: Any, project: Any, writer: Any, withdraws: bool
) -> None:
    async def scene(site: Any) -> None:
        git_project, owner = await project(site), writer(1)
        key = owner.write(type="git-repo")
        await site.receive(owner)
        git_project.repo = await open_repo(git_project.peer, key)
        base = git_project.work.commit("Base")
        await git_project.push_as(
            owner, {MAIN: (their_commit := git_project.work.commit("Theirs"))}
        )
        git_project.work.git("reset", "--hard", base)
        our_commit = git_project.work.commit("Ours")
        await git_project.push({MAIN: None if withdraws else our_commit})
        owner.write(type="git-maintainers", repo=key, maintainers=[git_project.peer.id])
        await site.receive(owner)
        refs = (await git_project.mirror()).refs
        assert refs.get(MAIN) == their_commit
        assert (our_commit in refs.values()) != withdraws

        await git_project.push({MAIN: base})
        assert (await git_project.mirror()).refs[MAIN] == base

    visit(scene)


def test_replaced_push_of_an_added_person_stays(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, owner, friend = await project(site), writer(1), writer(2)
        key = owner.write(type="git-repo")
        await site.receive(owner)
        git_project.repo = await open_repo(git_project.peer, key)
        await git_project.change(add=[friend.id])
        base = git_project.work.commit("Base")
        offered = git_project.work.commit("Offer")
        seen = await git_project.push_as(friend, {MAIN: offered})
        await git_project.push_as(owner, {MAIN: base}, refsBranch=[seen])
        mirror = await git_project.mirror()
        assert mirror.refs == {MAIN: base}
        assert [claim.sha for claim in mirror.resolved.proposals.values()] == [offered]

    visit(scene)


def test_strangers_make_us_fetch_little(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, strangers = await project(site), [writer(number) for number in range(1, 9)]
        for index, stranger in enumerate(strangers):
            for number in range(5 if index else 120):
                packs = [link_of(bytes([index, number]))]
                indexes = [link_of(b"index")]
                stranger.write(
                    type="git-update",
                    repo=git_project.repo.id,
                    refs={MAIN: "1" * 40},
                    packs=packs,
                    indexes=indexes,
                )
        await site.receive(strangers[0])
        assert len((await git_project.mirror()).fetch.wanted) == 2
        await site.receive(*strangers)
        fetch = (await git_project.mirror()).fetch
        assert (len(fetch.wanted), len(fetch.withheld), fetch.missing) == (10, 8, 0)
        late = writer(9)
        late.write(type="git-update", repo=git_project.repo.id, packs=[link_of(b"early date")])
        await site.receive(late)
        assert (await git_project.mirror()).fetch.wanted == fetch.wanted
        fetch = (
            await replication.keep(git_project.peer, git_project.repo, [strangers[0].id])
        ).fetch
        assert (len(fetch.wanted), fetch.missing) == (100, 120)
        assert link_of(b"index")["link"] not in fetch.wanted
        await site.call("git.quota", {"quota": 0})
        assert not (await git_project.mirror()).fetch.wanted

    visit(scene)


@pytest.mark.parametrize("recps", [None, []])
def test_interrupted_push_is_resumed(
    visit: Any, project: Any, monkeypatch: Any, recps: Any
) -> None:
    monkeypatch.setattr(limits, "PACK_BYTES_MAX", 1 << 20)
    publish = Peer.publish
    large = random.Random(1).randbytes(2_200_000)

    async def scene(site: Any) -> None:
        async def twice(peer: Peer, contents: Any) -> Any:
            if len(site.own_messages()) == 3:
                raise SystemError
            return await publish(peer, contents)

        git_project = await project(site, recps=recps)
        git_project.work.commit("Large", {"large": large})
        with monkeypatch.context() as patch:
            patch.setattr(Peer, "publish", twice)
            with pytest.raises(SystemError):
                await git_project.push()
        assert not (await git_project.mirror()).refs
        await git_project.push()
        assert not (await git_project.push()).published
        updates = queries.messages_in(
            git_project.peer,
            git_project.repo,
            queries.keys_of(git_project.peer, git_project.repo, "git-update"),
        )
        assert [update.content["num_objects"] for update in updates] == [2, 1, 1, 1]
        shutil.rmtree((await git_project.mirror()).path)
        assert (
            await read_git((await git_project.mirror()).path, "cat-file", "blob", "main:large")
            == large
        )

    visit(scene)


def test_push_killed_after_its_last_message(visit: Any, project: Any, monkeypatch: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site)
        git_project.work.commit("First")
        with monkeypatch.context() as patch:
            patch.setattr(PeerBlobs, "share", Mock(side_effect=SystemError))
            with pytest.raises(SystemError):
                await git_project.push()
        assert not (await git_project.push()).published
        update = site.own_messages()[-1]
        marks = [
            git_project.peer.blobs.mark(file["link"])
            for file in update["packs"] + update["indexes"]
        ]
        assert marks == [SENT, SENT]

    visit(scene)


def test_refused_push_publishes_nothing(visit: Any, project: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site)
        good = git_project.work.commit("Good", {"a": "1"})
        bad = git_project.work.commit("Bad", {".gitmodules": '[submodule "a"]\nurl = -x\n'})
        for refs, reason in (
            ({MAIN: bad}, "gitmodulesUrl"),
            ({"refs/heads/-x": good}, "not allowed"),
            ({MAIN: good, f"{MAIN}/a": good}, "both"),
            ({MAIN: "1" * 40}, "missing"),
        ):
            with pytest.raises(ApiError, match=reason):
                await git_project.push(refs)
        await site.call("git.quota", {"quota": 10})
        with pytest.raises(ApiError, match="quota"):
            await git_project.push({MAIN: good})
        assert (len(site.own_messages()), site.service.store.blobs.count) == (1, 0)

    visit(scene)


def test_private_repository_stays_private(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        reader = writer(1)
        git_project = await project(site, {"a": "1"}, "hush-hush", recps=[reader.id])
        peer = git_project.peer
        home = site.service.home.directory
        await git_project.push({"refs/heads/hush-hush": git_project.work.commit("hush-hush")})
        await actions.star_repo(peer, git_project.repo)
        await git_project.change(add=[reader.id])
        fork = await actions.fork_repo(peer, git_project.repo)
        await actions.name_repo(peer, fork, "hush-hush 2")
        assert (await open_repo(peer, "Hush-hush 2")).id == fork.id
        assert queries.stars_of(peer, git_project.repo) == [peer.id]
        public = reader.write(type="git-repo", upstream=git_project.repo.id)
        await git_project.push_as(
            reader, {"refs/heads/public": git_project.work.refs()[MAIN]}, packs=[]
        )
        mirror = await open_mirror(peer, fork)
        assert list(mirror.refs) == ["refs/heads/hush-hush", MAIN]
        assert not (await open_mirror(peer, await open_repo(peer, public))).refs
        assert mirror.path.stat().st_mode & 0o777 == 0o700
        assert all(isinstance(content, str) for content in site.own_messages())
        for file in home.rglob("*"):
            if file.is_file() and not file.relative_to(home).parts[0].startswith(
                ("apps", "private")
            ):
                assert b"hush-hush" not in file.read_bytes()
                assert not file.read_bytes().startswith(b"PACK")

    visit(scene)


def test_lookup_explains_what_is_wrong(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other, absent = await project(site), writer(1), writer(2)
        twin = other.write(type="git-repo", name="Notes")
        far = absent.write(type="git-repo")
        fork = other.write(type="git-repo", upstream=far, repoOwner=absent.id)
        other.write(type="git-repo", name=far[:9])
        post = other.write(type="about", about=git_project.repo.id, name="junk")
        await site.receive(other)

        async def error_of(text: str) -> str:
            with pytest.raises(ApiError) as raised:
                await open_repo(git_project.peer, text)
            return raised.value.words

        assert twin in await error_of("notes")
        assert f"lichen mirror add {absent.id}" in await error_of(f"ssb://{far}")
        assert "No repository" in await error_of(far[:9])
        assert "not a repository" in await error_of(post)
        orphan = await open_mirror(git_project.peer, await open_repo(git_project.peer, fork[:8]))
        assert far in warnings_of(git_project.peer, orphan)[0]
        await site.call("publish", {"type": "contact", "contact": other.id, "blocking": True})
        assert "You block the owner" in await error_of(twin)
        assert await open_repo(git_project.peer, "notes") == git_project.repo

    visit(scene)


def test_malformed_messages_change_nothing(visit: Any, project: Any, writer: Any) -> None:
    names = ("name", "description", "upstream", "packs", "head", "commits", "commits_more")
    names += ("repoBranch", "refsBranch", "maintainers", "threshold", "repoOwner", "vote")
    names += ("until", "cancel", "owner", "follows", "checkers", "applied", "issues", "mentions")

    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        link = {"link": git_project.repo.id}
        half = "\ud800"
        entry = {"sha1": "1" * 40, "title": half, "key": half, **link_of(b"")}
        for odd in (True, -1, 1e300, half, [[]], link, [entry]):
            for kind in ("git-repo", "git-update", "git-maintainers", "about", "vote"):
                refs = {MAIN: odd, MAIN + half: None}
                members = dict.fromkeys(names, odd)
                other.write(type=kind, repo=link, about=git_project.repo.id, refs=refs, **members)
        await site.receive(other)
        assert (await git_project.mirror()).refs == git_project.work.refs()
        assert checks.NO_PACK in await warnings(git_project)
        pushes = [push async for push in OfflineClient(site.service).source("git.log", {})]
        assert [(push["repo"], push["commitsMore"]) for push in pushes] == [
            (git_project.repo.id, 0)
        ] * 8
        repos = [repo async for repo in OfflineClient(site.service).source("git.list", {})]
        assert len(repos) == 8
        for repo in repos:
            assert (await site.call("git.who", {"repo": repo["id"]}))["threshold"] == 1

    visit(scene)


def test_many_packs_become_one(visit: Any, project: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "PACK_FILES_MAX", 1)

    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        first = git_project.work.refs()[MAIN]
        git_project.work.git("commit", "--amend", "-m", "Forced")
        await git_project.push()
        path = (await git_project.mirror()).path
        assert len(list(path.glob("objects/pack/*.pack"))) == 1
        assert await checks.types_of(path, [first]) == {first: "commit"}

    visit(scene)
