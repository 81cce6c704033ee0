"""Only what was reviewed is merged, and others' messages cannot publish or break anything."""

import asyncio
from typing import Any

import pytest

from lichen.apps.git.app import APP, issue_path
from lichen.apps.git.commands.issue import escape_patch
from lichen.apps.git.issues import pulls, queries
from lichen.apps.git.issues.pages import path_of_message
from lichen.apps.git.issues.rules import Revision
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.status import warnings_of
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError
from lichen.web.data.readonly import PublicScriptPeer

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
FIX = "refs/heads/fix"


def request(git_project: Any, **more: Any) -> dict[str, Any]:
    repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
    return {"type": "pull-request", "branch": "main", "head_branch": "fix", **repos, **more}


def test_a_backdated_push_is_a_new_revision(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        first = git_project.work.commit("Good", {"a\\b": "1"})
        await git_project.push_as(other, {FIX: first})
        key = other.add(request(git_project), 1.71e12).key
        await site.receive(other)
        review = {"id": key, "verdict": "approve", "path": "a\\x5cb", "line": 1}
        await site.call("git.issues.comment", review)
        await git_project.push_as(other, {FIX: git_project.work.commit("Other")})
        for revision in ("", "1"):
            with pytest.raises(ApiError, match="newer revision"):
                await site.call("git.pulls.merge", {"id": key, "revision": revision})
        assert "review of revision 1" in (await site.get(f"{issue_path(key)}?seen={first}")).text
        done = await site.call("git.pulls.merge", {"id": key, "revision": "2"})
        assert done["state"] == "merged"

    visit(scene)


@pytest.mark.parametrize("case", ["same", "built on", "preserved", "other files"])
def test_the_same_merge_made_twice_is_no_conflict(
    visit: Any, project: Any, writer: Any, case: str
) -> None:
    async def scene(site: Any) -> None:
        git_project, ana, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        work = git_project.work
        await git_project.change(add=[ana.id, cleo.id])
        fix = work.commit("Fix", {"b": "1"})
        work.git("reset", "--hard", "HEAD~")
        base = work.commit("Base", {"c": "1"})
        seen = (await git_project.push()).published
        work.git("merge", fix)
        tree = f"{base if case == 'other files' else 'HEAD'}^{{tree}}"
        lost = work.git("commit-tree", "-m", "By Cleo", "-p", base, "-p", fix, tree)
        lost_id = await git_project.push_as(cleo, {MAIN: lost}, refsBranch=seen)
        tip = work.commit("More", {"d": "1"}) if case == "built on" else work.refs()[MAIN]
        ana.write(type="post", text="Her push is the later one.")
        await git_project.push_as(ana, {MAIN: tip}, refsBranch=seen)
        if case == "preserved":  # as an earlier release does with its next push
            refs = {MAIN: tip, "refs/heads/conflict-0123abcd/main": lost}
            await git_project.push_as(ana, refs, refsBranch=[lost_id])
        mirror = await git_project.mirror()
        assert mirror.refs[MAIN] == tip
        assert bool(warnings_of(git_project.peer, mirror)) == (case == "other files")

    visit(scene)


def test_two_merge_bases_and_old_commits(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        work = git_project.work
        old = other.write(request(git_project, head_branch="main", head_commit=work.refs()[MAIN]))
        left = work.commit("Left", {"b": "1"})
        work.git("reset", "--hard", "HEAD~")
        right = work.commit("Right", {"c": "1"})
        work.git("merge", left)
        undoing = work.git("commit-tree", "-m", "Undo", "-p", left, "-p", right, f"{left}^{{tree}}")
        key = other.write(request(git_project))
        await git_project.push_as(other, {FIX: undoing})
        await git_project.push()
        assert (await queries.open_issue(git_project.peer, old)).state == "open"
        with pytest.raises(ApiError, match="several merge bases"):
            await site.call("git.pulls.merge", {"id": key})
        assert (await git_project.mirror()).refs == work.refs()

    visit(scene)


def test_a_revision_keeps_the_push_of_a_colleague(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        push = await git_project.push({"refs/for/main": git_project.work.commit("Offer")})
        await git_project.push_as(other, {min(push.refs): git_project.work.commit("Theirs")})
        git_project.work.git("reset", "--hard", "HEAD~")
        with pytest.raises(ApiError, match="in the meantime"):
            await git_project.push(
                {"refs/for/main": git_project.work.commit("More")}, options={"title": "Offer"}
            )

    visit(scene)


def test_a_prefix_of_two_commits_is_ambiguous(writer: Any) -> None:
    known = [Revision(number, f"{'a' * 39}{number}", writer(1).id, 0) for number in (1, 2)]
    with pytest.raises(ApiError, match="Several"):
        pulls.pick(known, "a" * 8)


def test_a_patch_hides_nothing_in_a_terminal() -> None:
    patch = "+# \x1b]\n+\trun(ä)\u202e\rx\r\n"
    assert escape_patch(patch) == "+# <U+001B>]\n+\trun(ä)<U+202E><U+000D>x\r\n"


def test_malformed_messages_break_no_page(visit: Any, project: Any, writer: Any) -> None:
    names = ["title", "text", "branch", "head_repo", "head_branch", "head_commit", "line", "review"]
    names += ["labels", "assignees", "object", "open", "refs", "commits", "name", "expression"]

    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.change(add=[other.id])
        await git_project.peer.publish(
            [{"type": "contact", "contact": other.id, "following": True}]
        )
        root = repo_path(git_project.repo)
        key = other.write(request(git_project, head_branch="--all\0"))
        for number, odd in enumerate((None, 1e300, "\ud800\0/", [[]], {"a": {}})):
            members: dict[str, Any] = dict.fromkeys(names, odd)
            item = {**members, "link": key}
            file = {"link": blob_id_from_bytes(bytes(32)), "name": odd, "query": {"unbox": odd}}
            members |= {
                "repo": git_project.repo.id,
                "issue": key,
                "issues": [odd, item],
                "vote": item,
            }
            members |= {"tag": f"v{number}", "commit": "1" * 40, "mentions": [odd, file]}
            for kind in ("pull-request", "post", "issue-edit", "vote", "git-release", "git-update"):
                other.write(type=kind, **members)
        other.write(type="git-release", repo=other.write("AAAA.box"))
        await site.receive(other)
        tabs = (f"{root}/{tab}" for tab in ("pulls", "pulls.json", "releases", "activity"))
        for path in ("/", issue_path(key), f"{issue_path(key)}/files", *tabs):
            assert (await site.get(path)).status_code == 200, path
        assert (await git_project.push({MAIN: git_project.work.commit("Next")})).published
        (reply,) = await git_project.peer.publish(
            [{"type": "post", "text": "Between us", "root": key, "recps": [git_project.peer.id]}]
        )
        assert path_of_message(git_project.peer, git_project.peer.private.get(reply.key)) is None

    visit(scene)


def test_a_public_token_does_not_undo_a_private_block(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.push_as(other, {FIX: git_project.work.commit("Fix")})
        assert other.id in (await git_project.mirror()).resolved.pushed
        block = {
            "type": "contact",
            "contact": other.id,
            "blocking": True,
            "recps": [git_project.peer.id],
        }
        await git_project.peer.publish([block])
        await site.receive()
        while git_project.peer.relation(other.id) != -1:  # noqa: ASYNC110 (there is no event for it)
            await asyncio.sleep(0.01)
        seen = await open_mirror(PublicScriptPeer(site.service, APP), git_project.repo)
        assert other.id not in seen.resolved.pushed

    visit(scene)
