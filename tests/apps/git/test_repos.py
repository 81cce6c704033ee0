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

MAIN = "refs/heads/main"


def link_of(data: bytes) -> dict[str, Any]:
    return {"link": blob_id_from_bytes(hashlib.sha256(data).digest()), "size": 1}


async def warnings(made: Any) -> str:
    return " ".join(warnings_of(made.peer, await made.mirror()))


def test_half_arrived_then_conflict_then_merge(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        await made.change(add=[other.id])
        assert f"lichen mirror add {other.id}" in await warnings(made)
        base = (await made.mirror()).resolved.chosen[MAIN]
        theirs = made.work.commit("Theirs", {"b": "1"})
        pack = made.pack(theirs, f"^{base.sha}")
        await made.push_as(other, {MAIN: theirs}, packs=[link_of(pack)], repoBranch=[base.update])
        assert (await made.mirror()).refs == {MAIN: base.sha}
        assert f"1 of 2 packs is missing, pushed by {other.id[:9]}" in await warnings(made)

        made.work.git("reset", "--hard", base.sha)
        ours = made.work.commit("Ours", {"c": "1"})
        count = len(site.own_messages())
        for value in ours, None:
            with pytest.raises(ApiError, match="has pushed to main before you"):
                await made.push({MAIN: value})
        assert len(site.own_messages()) == count
        await made.push(options={"no-wait": ""})
        await made.peer.blobs.add(pack)
        mirror = await made.mirror()
        assert mirror.refs == {MAIN: ours, mirror.resolved.conflicts[0].ref: theirs}
        assert "without knowing of each other" in await warnings(made)

        made.work.git("merge", theirs)
        with pytest.raises(ApiError, match="in the meantime"):
            await made.push(expected={MAIN: base.sha})
        await made.push()
        assert (await made.mirror()).refs == made.work.refs()
        assert not await warnings(made)

    visit(scene)


@pytest.mark.parametrize("has_their_commit", [False, True])
def test_a_pack_that_never_arrives_stops_only_one_push(
    visit: Any, project: Any, writer: Any, has_their_commit: bool
) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        await made.change(add=[other.id])
        base = (await made.mirror()).resolved.chosen[MAIN]
        theirs = made.work.commit("Theirs", {"b": "1"})
        await made.push_as(
            other, {MAIN: theirs}, packs=[link_of(b"lost")], repoBranch=[base.update]
        )
        await made.push({"refs/heads/other": base.sha})
        if not has_their_commit:
            made.work.git("reset", "--hard", base.sha)
        made.work.commit("Ours", {"c": "1"})
        await made.push(options={} if has_their_commit else {"no-wait": ""})
        last = made.work.commit("Next")
        await made.push()
        assert (await made.mirror()).refs[MAIN] == last

    visit(scene)


def test_proposals_and_threshold(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        before = made.work.refs()
        theirs = made.work.commit("Theirs", {"b": "2"})
        other.write(type="git-maintainers", repo=made.repo.id, maintainers=[other.id])
        key = await made.push_as(other, {MAIN: theirs})
        mirror = await made.mirror()
        assert mirror.refs == before
        assert [claim.sha for claim in mirror.resolved.proposals.values()] == [theirs]
        await made.push()
        merged = site.own_messages()[-1]
        assert (merged["num_objects"], merged["refsBranch"]) == (3, [key])
        assert not (await made.mirror()).resolved.proposals

        await made.change(add=[other.id], threshold=2)
        ours = made.work.commit("Ours")
        assert "until 2 maintainers" in (await made.push()).notes[-1]
        assert not (await made.push()).published
        assert (await made.mirror()).refs == {MAIN: theirs}
        await made.push_as(other, {MAIN: ours}, packs=[])
        assert (await made.mirror()).refs == {MAIN: ours}

    visit(scene)


@pytest.mark.parametrize("withdraws", [False, True])
def test_proposal_of_a_later_maintainer_replaces_nothing(
    visit: Any, project: Any, writer: Any, withdraws: bool
) -> None:
    async def scene(site: Any) -> None:
        made, owner = await project(site), writer(1)
        key = owner.write(type="git-repo")
        await site.receive(owner)
        made.repo = await open_repo(made.peer, key)
        base = made.work.commit("Base")
        await made.push_as(owner, {MAIN: (theirs := made.work.commit("Theirs"))})
        made.work.git("reset", "--hard", base)
        ours = made.work.commit("Ours")
        await made.push({MAIN: None if withdraws else ours})
        owner.write(type="git-maintainers", repo=key, maintainers=[made.peer.id])
        await site.receive(owner)
        refs = (await made.mirror()).refs
        assert refs.get(MAIN) == theirs
        assert (ours in refs.values()) != withdraws

        await made.push({MAIN: base})
        assert (await made.mirror()).refs[MAIN] == base

    visit(scene)


def test_replaced_push_of_an_added_person_stays(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, owner, friend = await project(site), writer(1), writer(2)
        key = owner.write(type="git-repo")
        await site.receive(owner)
        made.repo = await open_repo(made.peer, key)
        await made.change(add=[friend.id])
        base = made.work.commit("Base")
        offered = made.work.commit("Offer")
        seen = await made.push_as(friend, {MAIN: offered})
        await made.push_as(owner, {MAIN: base}, refsBranch=[seen])
        mirror = await made.mirror()
        assert mirror.refs == {MAIN: base}
        assert [claim.sha for claim in mirror.resolved.proposals.values()] == [offered]

    visit(scene)


def test_strangers_make_us_fetch_little(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, strangers = await project(site), [writer(number) for number in range(1, 9)]
        for place, stranger in enumerate(strangers):
            for number in range(5 if place else 120):
                packs = [link_of(bytes([place, number]))]
                indexes = [link_of(b"index")]
                stranger.write(
                    type="git-update",
                    repo=made.repo.id,
                    refs={MAIN: "1" * 40},
                    packs=packs,
                    indexes=indexes,
                )
        await site.receive(strangers[0])
        assert len((await made.mirror()).fetch.wanted) == 2
        await site.receive(*strangers)
        fetch = (await made.mirror()).fetch
        assert (len(fetch.wanted), len(fetch.withheld), fetch.missing) == (10, 8, 0)
        late = writer(9)
        late.write(type="git-update", repo=made.repo.id, packs=[link_of(b"early date")])
        await site.receive(late)
        assert (await made.mirror()).fetch.wanted == fetch.wanted
        fetch = (await replication.keep(made.peer, made.repo, [strangers[0].id])).fetch
        assert (len(fetch.wanted), fetch.missing) == (100, 120)
        assert link_of(b"index")["link"] not in fetch.wanted
        await site.call("git.quota", {"quota": 0})
        assert not (await made.mirror()).fetch.wanted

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

        made = await project(site, recps=recps)
        made.work.commit("Large", {"large": large})
        with monkeypatch.context() as patch:
            patch.setattr(Peer, "publish", twice)
            with pytest.raises(SystemError):
                await made.push()
        assert not (await made.mirror()).refs
        await made.push()
        assert not (await made.push()).published
        said = queries.messages_in(
            made.peer, made.repo, queries.keys_of(made.peer, made.repo, "git-update")
        )
        assert [each.content["num_objects"] for each in said] == [2, 1, 1, 1]
        shutil.rmtree((await made.mirror()).path)
        assert await read_git((await made.mirror()).path, "cat-file", "blob", "main:large") == large

    visit(scene)


def test_push_killed_after_its_last_message(visit: Any, project: Any, monkeypatch: Any) -> None:
    async def scene(site: Any) -> None:
        made = await project(site)
        made.work.commit("First")
        with monkeypatch.context() as patch:
            patch.setattr(PeerBlobs, "share", Mock(side_effect=SystemError))
            with pytest.raises(SystemError):
                await made.push()
        assert not (await made.push()).published
        said = site.own_messages()[-1]
        marks = [made.peer.blobs.mark(each["link"]) for each in said["packs"] + said["indexes"]]
        assert marks == [SENT, SENT]

    visit(scene)


def test_refused_push_publishes_nothing(visit: Any, project: Any) -> None:
    async def scene(site: Any) -> None:
        made = await project(site)
        good = made.work.commit("Good", {"a": "1"})
        bad = made.work.commit("Bad", {".gitmodules": '[submodule "a"]\nurl = -x\n'})
        for refs, words in (
            ({MAIN: bad}, "gitmodulesUrl"),
            ({"refs/heads/-x": good}, "not allowed"),
            ({MAIN: good, f"{MAIN}/a": good}, "both"),
            ({MAIN: "1" * 40}, "missing"),
        ):
            with pytest.raises(ApiError, match=words):
                await made.push(refs)
        await site.call("git.quota", {"quota": 10})
        with pytest.raises(ApiError, match="quota"):
            await made.push({MAIN: good})
        assert (len(site.own_messages()), site.service.store.blobs.count) == (1, 0)

    visit(scene)


def test_private_repository_stays_private(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        reader = writer(1)
        made = await project(site, {"a": "1"}, "hush-hush", recps=[reader.id])
        peer = made.peer
        home = site.service.home.directory
        await made.push({"refs/heads/hush-hush": made.work.commit("hush-hush")})
        await actions.star_repo(peer, made.repo)
        await made.change(add=[reader.id])
        fork = await actions.fork_repo(peer, made.repo)
        await actions.name_repo(peer, fork, "hush-hush 2")
        assert (await open_repo(peer, "Hush-hush 2")).id == fork.id
        assert queries.stars_of(peer, made.repo) == [peer.id]
        public = reader.write(type="git-repo", upstream=made.repo.id)
        await made.push_as(reader, {"refs/heads/public": made.work.refs()[MAIN]}, packs=[])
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
        made, other, absent = await project(site), writer(1), writer(2)
        twin = other.write(type="git-repo", name="Notes")
        far = absent.write(type="git-repo")
        fork = other.write(type="git-repo", upstream=far, repoOwner=absent.id)
        other.write(type="git-repo", name=far[:9])
        post = other.write(type="about", about=made.repo.id, name="junk")
        await site.receive(other)

        async def error_of(text: str) -> str:
            with pytest.raises(ApiError) as raised:
                await open_repo(made.peer, text)
            return raised.value.words

        assert twin in await error_of("notes")
        assert f"lichen mirror add {absent.id}" in await error_of(f"ssb://{far}")
        assert "No repository" in await error_of(far[:9])
        assert "not a repository" in await error_of(post)
        orphan = await open_mirror(made.peer, await open_repo(made.peer, fork[:8]))
        assert far in warnings_of(made.peer, orphan)[0]
        await site.call("publish", {"type": "contact", "contact": other.id, "blocking": True})
        assert "You block the owner" in await error_of(twin)
        assert await open_repo(made.peer, "notes") == made.repo

    visit(scene)


def test_malformed_messages_change_nothing(visit: Any, project: Any, writer: Any) -> None:
    names = ("name", "description", "upstream", "packs", "head", "commits", "commits_more")
    names += ("repoBranch", "refsBranch", "maintainers", "threshold", "repoOwner", "vote")
    names += ("until", "cancel", "owner", "follows", "checkers", "applied", "issues", "mentions")

    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        await made.change(add=[other.id])
        link = {"link": made.repo.id}
        half = "\ud800"
        entry = {"sha1": "1" * 40, "title": half, "key": half, **link_of(b"")}
        for odd in (True, -1, 1e300, half, [[]], link, [entry]):
            for kind in ("git-repo", "git-update", "git-maintainers", "about", "vote"):
                refs = {MAIN: odd, MAIN + half: None}
                members = dict.fromkeys(names, odd)
                other.write(type=kind, repo=link, about=made.repo.id, refs=refs, **members)
        await site.receive(other)
        assert (await made.mirror()).refs == made.work.refs()
        assert checks.NO_PACK in await warnings(made)
        pushes = [each async for each in OfflineClient(site.service).source("git.log", {})]
        assert [(each["repo"], each["commitsMore"]) for each in pushes] == [(made.repo.id, 0)] * 8
        repos = [each async for each in OfflineClient(site.service).source("git.list", {})]
        assert len(repos) == 8
        for repo in repos:
            assert (await site.call("git.who", {"repo": repo["id"]}))["threshold"] == 1

    visit(scene)


def test_many_packs_become_one(visit: Any, project: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(limits, "PACK_FILES_MAX", 1)

    async def scene(site: Any) -> None:
        made = await project(site, {"a": "1"})
        first = made.work.refs()[MAIN]
        made.work.git("commit", "--amend", "-m", "Forced")
        await made.push()
        path = (await made.mirror()).path
        assert len(list(path.glob("objects/pack/*.pack"))) == 1
        assert await checks.types_of(path, [first]) == {first: "commit"}

    visit(scene)
