"""A repository that does not depend on people who have left: its copies, and republications."""

import hashlib
import json
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import pytest
from peers import wait_until
from scenes import befriend
from working import Work, lichen_environment

from lichen.apps.git.content import Update, id_prefix_of, parse_update
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.remote.packs import ids_in
from lichen.apps.git.repos import checks, queries
from lichen.apps.git.repos.copies import ask_holders
from lichen.apps.git.repos.plain_clone import is_self_contained
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.status import is_complete, warnings_of
from lichen.apps.git.stand_ins import encode_stand_ins
from lichen.feed.refs import blob_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.sdk import Peer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


MAIN = "refs/heads/main"
SIDE = "refs/heads/side"
WAIT_S = 120


# Real peers


def meet(peer: Any, other: Any) -> None:
    """Connect two peers, and wait until each has the other's feed."""
    peer.connect(other.address)
    peer.wait_for({other.feed: other.received(other.feed)})
    other.wait_for({peer.feed: peer.received(peer.feed)})


def lichen_git(work: Work, *args: str) -> tuple[int, Any]:
    done = work.run("lichen", "git", *args, "--json")
    return done.returncode, json.loads(done.stdout)


@pytest.mark.parametrize(("blocker", "last_pusher"), [("leaver", "leaver"), ("mirror", "owner")])
def test_a_stranger_clones_from_a_mirror_despite_a_block(
    start_peer: Any, tmp_path: Path, blocker: str, last_pusher: str
) -> None:
    owner, leaver, mirror, stranger = (start_peer() for _ in range(4))
    owners, leavers, strangers = (
        Work(tmp_path / f"work-{number}", lichen_environment(peer.home))
        for number, peer in enumerate((owner, leaver, stranger))
    )
    strangers.environment["LICHEN_GIT_WAIT"] = "0"
    befriend(owner, leaver)
    url = owner.call("git.create", {"name": "notes"})["url"]
    owner.call("git.who", {"repo": url, "add": [leaver.feed]})
    first = owners.init().commit("First", {"a": "1"})
    owners.git("push", url, "main")
    leaver.block(mirror.feed) if blocker == "leaver" else mirror.block(leaver.feed)
    meet(owner, leaver)
    leavers.git("clone", url, ".")
    leavers.commit("Second", {"b": "2"})
    leavers.git("tag", "-am", "One", "v1")
    leavers.git("push", "origin", "main", "v1")
    meet(owner, leaver)
    owners.git("pull", "--tags", url, "main")
    if last_pusher == "owner":
        owners.commit("Third", {"c": "3"})
        owners.git("push", url, "main")
    owner.call("git.who", {"repo": url, "remove": [leaver.feed], "fromNow": True})
    leaver.stop()

    befriend(owner, mirror)
    mirror.call("mirror.add", {"ids": [owner.feed]})
    meet(owner, mirror)
    advice = f"A maintainer can publish what is missing again: lichen git republish {url}"

    def is_advised() -> bool:
        code, state = lichen_git(owners, "sync", url, "--replicas", "1", "--timeout", "0")
        assert (code, state["holders"]) == (3, [])
        return advice in state["warnings"]

    wait_until(is_advised, WAIT_S)
    _code, people = lichen_git(owners, "who", url)
    assert (people["holders"], people["warnings"][-1]) == ({}, advice)
    assert mirror.feed[:9] in people["warnings"][0]

    stranger.call("mirror.add", {"ids": [owner.feed, leaver.feed]})
    stranger.connect(mirror.address)
    stranger.wait_for({owner.feed: owner.received(owner.feed)})
    assert lichen_git(strangers, "sync", url)[0] == 3
    assert b"lichen git republish" in strangers.run("git", "clone", url, ".").stderr
    assert strangers.refs() == {MAIN: first}

    code, done = lichen_git(owners, "republish", url)
    assert (code, done["people"], done["objects"]) == (0, [leaver.feed], 4)
    assert lichen_git(owners, "republish", url)[1]["updates"] == []
    assert lichen_git(owners, "who", url)[1]["warnings"] == []
    code, state = lichen_git(owners, "sync", url, "--replicas", "1")
    assert (code, state["holders"], state["warnings"]) == (0, [mirror.feed], [])

    length = owner.received(owner.feed)
    owner.stop()
    stranger.wait_for({owner.feed: length})
    code, state = lichen_git(strangers, "sync", url)
    assert (code, state["warnings"]) == (0, [])
    pulled = strangers.run("git", "pull", "-q", "--tags")
    assert (pulled.returncode, pulled.stderr) == (0, b"")
    assert strangers.refs() == owners.refs()
    strangers.git("fsck", "--full")
    assert mirror.received(leaver.feed) == stranger.received(leaver.feed) == 0


def test_a_copy_needs_the_messages_of_every_maintainer(start_peer: Any, tmp_path: Path) -> None:
    """The second maintainer's push has no pack, so only its message can be missed."""
    owner, second, mirror = (start_peer() for _ in range(3))
    owners = Work(tmp_path / "work", lichen_environment(owner.home)).init()
    befriend(owner, second)
    befriend(owner, mirror)
    mirror.block(second.feed)
    repo = owner.call("git.create", {"name": "notes"})
    owner.call("git.who", {"repo": "notes", "add": [second.feed]})
    sha = owners.commit("First")
    owners.git("push", repo["url"], "main")
    second.publish({"type": "git-update", "repo": repo["id"], "refs": {SIDE: sha}})
    meet(owner, second)
    second.stop()
    meet(owner, mirror)

    def is_advised() -> bool:
        code, state = lichen_git(owners, "sync", "notes", "--replicas", "1", "--timeout", "0")
        assert (code, state["holders"]) == (3, [])
        return f"lichen mirror add {second.feed}" in " ".join(state["warnings"])

    wait_until(is_advised, WAIT_S)
    mirror.follow(second.feed)
    assert lichen_git(owners, "sync", "notes", "--replicas", "1")[1]["holders"] == [mirror.feed]


@pytest.mark.vital
def test_a_private_republication_is_encrypted(start_peer: Any, tmp_path: Path) -> None:
    owner, leaver, reader, mirror = (start_peer() for _ in range(4))
    owners, leavers, readers = (
        Work(tmp_path / f"work-{number}", lichen_environment(peer.home))
        for number, peer in enumerate((owner, leaver, reader))
    )
    leaver.block(mirror.feed)
    befriend(owner, leaver)
    repo = owner.call("git.create", {"name": "notes", "recps": [leaver.feed, reader.feed]})
    url = repo["url"]
    owner.call("git.who", {"repo": url, "add": [leaver.feed]})
    meet(owner, leaver)
    leavers.init("hush-hush").commit("First", {"a": "1"})
    leavers.git("push", url, "HEAD")
    meet(owner, leaver)
    owners.git("clone", url, ".")
    owner.call("git.who", {"repo": url, "remove": [leaver.feed], "fromNow": True})
    leaver.stop()

    befriend(owner, mirror)
    befriend(reader, mirror)
    meet(owner, mirror)
    # The mirror may get the leaver's pack from the owner, but never the leaver's messages.
    wait_until(lambda: "republish" in str(lichen_git(owners, "sync", url)[1]["warnings"]), WAIT_S)
    (key,) = owner.call("git.republish", {"repo": url})["updates"]
    assert isinstance(json.loads(dict(owner.messages(owner.feed))[key])["content"], str)
    assert lichen_git(owners, "sync", url, "--replicas", "1")[1]["holders"] == [mirror.feed]
    content = owner.call("get", {"id": key, "private": True})["content"]
    for member in "packs", "standIns":
        data = mirror.blob(content[member][0]["link"])
        assert not data.startswith(b"PACK")
        assert b"hush-hush" not in data

    length = owner.received(owner.feed)
    owner.stop()
    meet(reader, mirror)
    reader.wait_for({owner.feed: length})
    cloned = readers.run("git", "clone", "-q", url, ".")
    assert (cloned.returncode, cloned.stderr) == (0, b"")
    assert (readers.refs(), reader.received(leaver.feed)) == (leavers.refs(), 0)


@pytest.mark.vital
def test_a_circle_republishes_under_its_new_key(start_peer: Any, tmp_path: Path) -> None:
    owner = start_peer()
    leaver = start_peer()
    owners = Work(tmp_path / "owner", lichen_environment(owner.home))
    leavers = Work(tmp_path / "leaver", lichen_environment(leaver.home)).init()
    circle = {"circle": owner.call("circles.create", {"name": "Mill", "private": True})["id"]}
    befriend(owner, leaver)
    owner.call("circles.invite", {**circle, "people": [leaver.feed]})
    meet(owner, leaver)
    wait_until(lambda: leaver.call("groups.invitations"), WAIT_S)
    leaver.call("groups.acceptCircle", {"circle": "Mill"})
    wait_until(lambda: leaver.call("circles.get", circle)["role"] == "member", WAIT_S)
    url = owner.call("git.create", {"name": "notes", **circle})["url"]
    owner.call("git.who", {"repo": url, "add": [leaver.feed]})
    meet(owner, leaver)
    leavers.commit("First", {"a": "1"})
    leavers.git("push", url, "main")
    meet(owner, leaver)
    owners.git("clone", url, ".")
    owner.call("git.who", {"repo": url, "remove": [leaver.feed], "fromNow": True})
    owner.call("circles.removeForGood", {**circle, "people": [leaver.feed]})
    reader = {"id": leaver.feed, "role": "removed"}
    wait_until(lambda: reader in owner.call("git.who", {"repo": url})["readers"], WAIT_S)

    code, done = lichen_git(owners, "republish")
    assert (code, done["objects"], done["isSelfContained"]) == (0, 3, True)
    (key,) = done["updates"]
    assert json.loads(dict(owner.messages(owner.feed))[key])["content"].endswith(".box2")
    assert lichen_git(owners, "sync")[0] == 0


def test_a_former_owners_messages_cannot_be_replaced(start_peer: Any, tmp_path: Path) -> None:
    founder, heir, mirror = (start_peer() for _ in range(3))
    founders = Work(tmp_path / "founder", lichen_environment(founder.home)).init()
    heirs = Work(tmp_path / "heir", lichen_environment(heir.home))
    befriend(founder, heir)
    befriend(heir, mirror)
    mirror.block(founder.feed)
    url = founder.call("git.create", {"name": "notes"})["url"]
    founders.commit("First")
    founders.git("push", url, "main")
    meet(founder, heir)
    founder.call("git.handOver", {"repo": url, "to": heir.feed, "leave": True})
    meet(founder, heir)
    heirs.git("clone", url, ".")
    founder.stop()
    for _ in range(2):  # also if nothing is left to publish
        assert b"still needs the messages" in heirs.run("lichen", "git", "republish").stderr
    meet(heir, mirror)

    def is_advised() -> bool:
        code, state = lichen_git(heirs, "sync", "--replicas", "1", "--timeout", "0")
        assert (code, state["holders"]) == (3, [])
        return "push to a new repository" in " ".join(state["warnings"])

    wait_until(is_advised, WAIT_S)


# The maintainer who republishes


async def push_on(git_project: Any, writer: Any, name: str, **members: Any) -> str:
    """Receive a push of a new file to main, which knows the last update; return its commit."""
    (last,) = queries.keys_of(git_project.peer, git_project.repo, "git-update", 1)
    before = git_project.work.git("rev-parse", "HEAD")
    sha = git_project.work.commit(name, {name: name})
    pack = git_project.pack(sha, f"^{before}")
    await git_project.push_as(
        writer, {MAIN: sha}, pack, repoBranch=[last], refsBranch=[], **members
    )
    return str(sha)


async def republish(git_project: Any) -> tuple[Any, set[str]]:
    """Return the result of a republication, and the objects in its packs."""
    done = await git_project.site.call("git.republish", {"repo": git_project.repo.id})
    updates = (await git_project.mirror()).lineage[-1].updates
    indexes = [
        file for update in updates if update.key in done["updates"] for file in update.indexes
    ]
    ids = [ids_in(await checks.read_file(git_project.peer, file)) for file in indexes]
    return done, {sha.decode() for listed in ids for sha in listed}


def objects_in(git_project: Any, *revisions: str) -> set[str]:
    return {
        line[:40] for line in git_project.work.git("rev-list", "--objects", *revisions).splitlines()
    }


def test_only_what_counted_refs_reach_is_taken(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, stranger = await project(site, {"a": "1"}), writer(1), writer(2)
        work = git_project.work
        first = work.refs()[MAIN]
        await git_project.change(add=[ben.id])
        retained = await push_on(git_project, ben, "kept")
        dropped = await push_on(git_project, ben, "password")
        work.git("reset", "--hard", retained)
        work.commit("Without the password", {"c": "3"})
        await git_project.push()
        await push_on(git_project, stranger, "proposal")
        await git_project.change(remove=[ben.id], is_from_now=True)
        await push_on(git_project, ben, "late")
        before = await git_project.mirror()
        assert not await is_self_contained(git_project.peer, before)

        done, objects = await republish(git_project)
        assert objects == objects_in(git_project, retained, f"^{first}")
        assert (done["objects"], done["isSelfContained"]) == (len(objects), True)
        assert (await git_project.mirror()).resolved == before.resolved
        message = site.own_messages()[-1]
        assert (message["refs"], message["commits"], message["proposal"]) == ([], [], True)
        assert dropped.encode() not in await git_project.peer.blobs.read(
            message["standIns"][0]["link"]
        )
        assert (await republish(git_project))[0]["updates"] == []
        assert "was published again" in (await site.get("/")).text
        assert (await site.get(f"{repo_path(git_project.repo)}/activity")).status_code == 200

        # A branch at the dropped commit depends on Ben's pack again.
        await git_project.push_as(cleo := writer(3), {SIDE: dropped}, packs=[])
        await git_project.change(add=[cleo.id])
        assert not await is_self_contained(git_project.peer, await git_project.mirror())
        done, objects = await republish(git_project)
        assert (objects, done["isSelfContained"]) == (
            objects_in(git_project, dropped, f"^{retained}"),
            True,
        )

    visit(scene)


def test_a_push_made_while_apart_wins(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        first = git_project.work.refs()[MAIN]
        await git_project.change(add=[ben.id, cleo.id])
        await push_on(git_project, ben, "second")
        await git_project.change(remove=[ben.id], is_from_now=True)
        await republish(git_project)

        seen = {"refsBranch": [ben.messages[-1].key], "team": git_project.repo.id}
        applied = {id_prefix_of(ben.id): 1, id_prefix_of(site.own): 3}
        await git_project.push_as(cleo, {MAIN: first}, packs=[], applied=applied, **seen)
        mirror = await git_project.mirror()
        assert (mirror.refs, warnings_of(git_project.peer, mirror)) == ({MAIN: first}, [])
        assert await is_self_contained(git_project.peer, mirror)

    visit(scene)


def test_a_republication_approves_nothing(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id, cleo.id], threshold=2, is_from_now=True)
        agreed = await push_on(git_project, cleo, "agreed", proposal=True)
        unaccepted = await push_on(
            git_project, ben, "unaccepted", proposal=True
        )  # approves ``agreed``
        await git_project.change(remove=[ben.id], is_from_now=True)
        before = await git_project.mirror()
        assert before.refs == {MAIN: agreed}

        done, objects = await republish(git_project)
        assert (objects, done["isSelfContained"]) == (set(), True)
        after = await git_project.mirror()
        assert after.resolved == before.resolved
        assert [claim.sha for claim in after.resolved.proposals.values()] == [unaccepted]

    visit(scene)


def test_a_cancelled_push_that_is_built_on_is_taken(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        assert (await republish(git_project))[0]["updates"] == []
        await git_project.change(add=[ben.id])
        their_commit = await push_on(git_project, ben, "second")
        git_project.work.commit("Third")
        await git_project.push()
        await git_project.change(remove=[ben.id])
        done, objects = await republish(git_project)
        assert (objects, done["isSelfContained"]) == (
            objects_in(git_project, their_commit, f"^{their_commit}~"),
            True,
        )

    visit(scene)


def test_a_fork_is_republished_after_its_original(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[ben.id])
        await push_on(git_project, ben, "second")
        await git_project.change(remove=[ben.id], is_from_now=True)
        fork = {"repo": (await site.call("git.fork", {"repo": "notes"}))["id"]}
        with pytest.raises(ApiError, match="original") as refusal:
            await site.call("git.republish", fork)
        assert refusal.value.hint.endswith(git_project.repo.url)
        await republish(git_project)
        done = await site.call("git.republish", fork)
        assert (done["updates"], done["isSelfContained"]) == ([], True)

    visit(scene)


def test_the_people_tab_warns_until_the_republication(
    visit: Any, project: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, mirror = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id])
        await push_on(git_project, ben, "second")
        await git_project.change(remove=[ben.id], is_from_now=True)
        monkeypatch.setattr(Peer, "neighbours", lambda _peer: [mirror.id])
        monkeypatch.setattr(Peer, "replicates", lambda _peer, _feed: True)
        monkeypatch.setattr(Peer, "has_copy", AsyncMock(return_value=True))
        monkeypatch.setattr(Peer, "serves_message", AsyncMock(return_value=False))

        async def people_tab() -> str:
            return str((await site.get(f"{repo_path(git_project.repo)}/people")).text)

        await site.post(f"{repo_path(git_project.repo)}/copies", {})
        assert "lichen git republish" in await people_tab()
        assert "No other computer has confirmed" in await people_tab()
        await republish(git_project)
        assert "lichen git republish" not in await people_tab()
        await site.post(f"{repo_path(git_project.repo)}/copies", {})
        assert "Confirmed:" in await people_tab()

    visit(scene)


def test_a_maintainer_who_lacks_a_pack_cannot_republish(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[ben.id])
        absent = [{"link": blob_id_from_bytes(bytes(32))}]
        await git_project.push_as(ben, {SIDE: git_project.work.commit("Second")}, packs=absent)
        await git_project.change(remove=[ben.id], is_from_now=True)
        before = site.own_messages()
        with pytest.raises(ApiError, match="is missing here"):
            await republish(git_project)
        assert site.own_messages() == before

    visit(scene)


# The stranger who reads a republication


class Abandoned:
    """Ana's repository, as a stranger has it. Ben made the last push to main, and then left."""

    def __init__(self, git_project: Any, writer: Any) -> None:
        self.git_project = git_project
        self.ana, self.ben, self.cleo = writer(1), writer(2), writer(3)

    async def build(self, threshold: int = 1) -> None:
        """Let Ben leave, with this threshold from then on."""
        git_project = self.git_project
        ana = self.ana
        ben = self.ben
        cleo = self.cleo
        repo_id = ana.write(type="git-repo")
        self.team = {"type": "git-maintainers", "repo": repo_id}
        self.old_list = ana.write(**self.team, maintainers=[ben.id, cleo.id])
        cleo.write(type="post", text="Hello")
        await git_project.site.receive(ana, cleo)
        git_project.repo = await open_repo(git_project.peer, repo_id)
        self.first = git_project.work.commit("First")
        first_key = await git_project.push_as(ana, {MAIN: self.first})
        self.second = git_project.work.commit("Second", {"b": "2"})
        content: Any = {"refs": {MAIN: self.second}, "refsBranch": [first_key]}
        content["packs"] = [{"link": blob_id_from_bytes(bytes(32))}]
        key = ben.write(type="git-update", repo=repo_id, **content)
        self.bens_push = parse_update(key, ben.id, 1, 1.7e12, content)
        until = {ana.id: 3, ben.id: 1, cleo.id: 1}
        self.new_list = ana.write(
            **self.team, maintainers=[cleo.id], threshold=threshold, until=until
        )
        await git_project.site.receive(ana)

    async def republish(
        self, author: Any, stand_ins: list[Update] | bytes | None = None, **members: Any
    ) -> None:
        if not isinstance(stand_ins, bytes):
            (stand_ins,) = encode_stand_ins(stand_ins or [self.bens_push])
        links = [{"link": await self.git_project.peer.blobs.add(stand_ins)}]
        members = {"standIns": links, "team": self.new_list, "proposal": True, **members}
        await self.git_project.push_as(author, {}, self.git_project.pack("HEAD"), **members)

    async def state(self) -> tuple[str, bool]:
        """Return the commit of main, and whether the repository is complete."""
        mirror = await self.git_project.mirror()
        return mirror.refs[MAIN], is_complete(self.git_project.peer, mirror)


def test_stand_ins_give_way_to_messages_and_to_the_owner(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        repo = Abandoned(await project(site), writer)
        await repo.build()
        assert await repo.state() == (repo.first, False)
        await repo.republish(repo.cleo)
        assert await repo.state() == (repo.second, True)
        for tab in "", "/branches", "/activity", "/people", "/commits":
            assert (await site.get(repo_path(repo.git_project.repo) + tab)).status_code == 200

        await site.receive(repo.ben)  # his pack never comes
        assert await repo.state() == (repo.second, True)
        assert warnings_of(repo.git_project.peer, await repo.git_project.mirror()) == []

        invented = repo.git_project.work.commit("Invented")
        forged = Update(msg_id_from_bytes(bytes(32)), repo.ben.id, 1, refs={MAIN: invented})
        await repo.republish(repo.cleo, [forged])
        assert await repo.state() == (repo.second, True)

    visit(scene)


def test_a_later_cancellation_applies_to_stand_ins(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        repo = Abandoned(await project(site), writer)
        await repo.build()
        await repo.republish(repo.cleo)
        repo.ana.write(**repo.team, maintainers=[repo.cleo.id], cancel={repo.ben.id: 0})
        await site.receive(repo.ana)
        assert await repo.state() == (repo.first, True)

    visit(scene)


def test_whose_word_counts(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        repo = Abandoned(await project(site), writer)
        await repo.build(threshold=2)
        await repo.republish(writer(4))
        await repo.republish(repo.cleo)  # she cannot move a ref alone
        await repo.republish(repo.ana, team=repo.old_list)  # before Ben had left
        for malformed in b"{", b"[1]", b"[" * 100_000, b'[{"key": "\xff"}]':
            await repo.republish(repo.ana, malformed)
            assert await repo.state() == (repo.first, False)
        with pytest.raises(ApiError, match="Only the owner can republish"):
            await site.call("git.republish", {"repo": repo.git_project.repo.id})

        # Nobody can stand in for a present maintainer, or for a push after the departure.
        invented = repo.git_project.work.commit("Invented")
        approvals = [
            Update(msg_id_from_bytes(bytes([number]) * 32), feed, 99, refs={MAIN: invented})
            for number, feed in enumerate((repo.ana.id, repo.ben.id, repo.cleo.id))
        ]
        await repo.republish(repo.ana, [repo.bens_push, *approvals])
        assert await repo.state() == (repo.second, True)

    visit(scene)


def test_stand_ins_are_waited_for_like_a_pack(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        repo = Abandoned(await project(site), writer)
        await repo.build()
        (data,) = encode_stand_ins([repo.bens_push])
        link = blob_id_from_bytes(hashlib.sha256(data).digest())
        await repo.republish(repo.ana, b"unused", standIns=[{"link": link}])
        fetch = (await repo.git_project.mirror()).fetch
        assert (fetch.missing, fetch.wanted) == (1, [link])
        await repo.git_project.peer.blobs.add(data)
        assert await repo.state() == (repo.second, True)

    visit(scene)


def test_messages_without_their_packs_give_what_stand_ins_give(
    visit: Any, project: Any, writer: Any
) -> None:
    """Ben's push approved Cleo's commit. His own commit and his tag stayed proposals."""

    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id, cleo.id], threshold=2, is_from_now=True)
        agreed = await push_on(git_project, cleo, "agreed", proposal=True)
        unaccepted = git_project.work.commit("Unaccepted", {"b": "2"})
        refs = {MAIN: unaccepted, "refs/tags/v1": unaccepted}
        absent = [{"link": blob_id_from_bytes(bytes(32))}]
        key = await git_project.push_as(ben, refs, packs=absent, proposal=True)
        await git_project.change(remove=[ben.id], is_from_now=True)
        assert "lichen git republish" in " ".join(
            warnings_of(git_project.peer, await git_project.mirror())
        )

        (data,) = encode_stand_ins([Update(key, ben.id, 1, refs={MAIN: agreed})])
        links = [{"link": await git_project.peer.blobs.add(data)}]
        team = [*(await git_project.mirror()).trust.lists][-1]
        members = {"refs": {}, "standIns": links, "team": team, "proposal": True}
        await git_project.peer.publish(
            [{"type": "git-update", "repo": git_project.repo.id, **members}]
        )
        mirror = await git_project.mirror()
        assert (mirror.refs, warnings_of(git_project.peer, mirror)) == ({MAIN: agreed}, [])
        assert is_complete(git_project.peer, mirror)

    visit(scene)


def test_only_people_who_are_not_republished_are_named(
    visit: Any, project: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, dan, mirror = (
            await project(site, {"a": "1"}),
            writer(1),
            writer(2),
            writer(3),
        )
        await git_project.change(add=[ben.id, dan.id])
        await push_on(git_project, ben, "second")
        await push_on(git_project, dan, "third")
        await git_project.change(remove=[ben.id], is_from_now=True)
        await republish(git_project)
        await git_project.change(remove=[dan.id], is_from_now=True)
        assert (await site.call("git.who", {"repo": "notes"}))["feeds"] == [site.own, dan.id]
        withheld = {ben.id}

        async def serves_message(_peer: Peer, _neighbour: str, author: str, _sequence: int) -> bool:
            return author not in withheld

        monkeypatch.setattr(Peer, "neighbours", lambda _peer: [mirror.id])
        monkeypatch.setattr(Peer, "replicates", lambda _peer, _feed: True)
        monkeypatch.setattr(Peer, "has_copy", AsyncMock(return_value=True))
        monkeypatch.setattr(Peer, "serves_message", serves_message)
        assert (await ask_holders(git_project.peer, await git_project.mirror())).holders == [
            mirror.id
        ]
        withheld.add(dan.id)
        assert (await ask_holders(git_project.peer, await git_project.mirror())).dependent == {
            mirror.id: [dan.id]
        }

    visit(scene)
