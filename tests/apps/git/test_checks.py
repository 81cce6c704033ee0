"""Checks, releases by method, what Activity says, and a contribution that nobody fetches."""

import time
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.git.app import APP, issue_path
from lichen.apps.git.issues.content import encode_pull
from lichen.apps.git.issues.queries import open_issue
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos.queries import open_repo
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


FIX = "refs/heads/fix"


def now(writer: Any, **content: Any) -> str:
    """Write a message with today's date."""
    return writer.add(content, time.time() * 1000 + len(writer.messages)).key


async def listed(site: Any, method: str, **members: Any) -> list[Any]:
    return [entry async for entry in OfflineClient(site.service).source(method, members)]


def test_a_checkers_review_is_a_check(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, bot, ben = await project(site, {"a": "1"}), writer(1), writer(2)
        first = git_project.work.commit("Fix")
        await git_project.push({FIX: first})
        pull = {"repo": git_project.repo.id, "pulls": True}
        key = (await site.call("git.issues.create", {**pull, "head": "fix", "title": "Fix"}))["id"]

        async def review(author: Any, commit: str, verdict: str) -> Any:
            details = {"commit": commit, "verdict": verdict}
            author.write(type="post", root=key, issue=key, text="Said", review=details)
            await site.receive(author)
            return (await listed(site, "git.issues.list", **pull))[0]["checks"]

        assert await review(bot, first, "changes") is None
        await site.call("git.who", {"repo": git_project.repo.id, "addCheckers": [bot.id]})
        assert await review(ben, first, "approve") == "failed"
        assert "Checks failed" in (await site.get(f"{repo_path(git_project.repo)}/pulls")).text
        second = git_project.work.commit("Better")
        await git_project.push({FIX: second})
        assert await review(bot, first, "approve") == "waiting"
        assert not (await open_issue(git_project.peer, key)).objectors()
        assert await review(bot, second, "approve") == "passed"
        assert await review(ben, second, "changes") == "passed"

        merge = f"{issue_path(key)}/merge"
        assert "has requested changes" in (await site.post(merge, {"revision": second})).text
        assert (await open_issue(git_project.peer, key)).state == "open"
        await review(bot, second, "changes")
        done = await site.call("git.pulls.merge", {"id": key})
        assert done["state"] == "merged"
        assert ["has failed" in str(done["notes"]), "requested" in str(done["notes"])] == [True] * 2

    visit(scene)


@pytest.mark.parametrize("recps", [None, []])
def test_a_release_by_method(visit: Any, project: Any, tmp_path: Path, recps: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"}, recps=recps)
        file = tmp_path / "notes.tar"
        file.write_bytes(b"archive")
        request = {"repo": git_project.repo.id, "tag": "v1", "text": "First", "files": [str(file)]}
        with pytest.raises(ApiError, match="no tag v1"):
            await site.call("git.releases.create", request)
        git_project.work.git("tag", "v1")
        await git_project.push()
        with pytest.raises(ApiError, match="cannot be read"):
            await site.call("git.releases.create", {**request, "files": [str(tmp_path)]})
        release = await site.call("git.releases.create", request)
        assert await listed(site, "git.releases.list", repo=git_project.repo.id) == [release]
        (attached,) = release["files"]
        assert (attached["name"], "?unbox=" in attached["link"]) == (file.name, recps is not None)
        assert isinstance(site.own_messages()[-1], str) == (recps is not None)

    visit(scene)


def test_activity_has_what_concerns_the_owner(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, eve = await project(site, {"a": "1"}), writer(1), writer(2)
        own = git_project.repo.id
        await site.call("publish", {"type": "contact", "contact": ben.id, "following": True})
        other = now(ben, type="git-repo", name="tools")
        mention = [{"link": site.own}]
        now(eve, type="issue", project=own, text="Crash")
        eve.write(type="issue", project=own, text="Years old")
        now(eve, type="issue", project=other, text="Not mine")
        now(eve, type="issue", project=other, text="Spam", mentions=mention)
        now(ben, type="issue", project=other, text="Question", mentions=mention)
        assigned = now(ben, type="issue", project=other, text="Task")
        item = {"link": assigned, "assignees": {site.own: True}}
        now(ben, type="issue-edit", root=assigned, issues=[item], mentions=mention)
        await site.receive(ben, eve)
        pull = {"type": "pull-request", "project": other, "text": "Mine"}
        own_pull = (await site.call("publish", pull))["key"]
        review = {"commit": "1" * 40, "verdict": "approve"}
        now(
            ben,
            type="post",
            root=own_pull,
            issue=own_pull,
            repo=other,
            text="Approved.",
            review=review,
        )
        now(eve, type="issue-edit", root=own_pull, issues=[{"link": own_pull, "open": False}])
        now(ben, type="git-update", repo=other, issues=[{"link": own_pull, "merged": True}])
        await site.receive(ben, eve)

        news = await APP.activity(git_project.peer, time.time() * 1000)
        assert {(entry.sentence, entry.text, entry.is_request) for entry in news} == {
            ("{name} opened an issue", "notes: Crash", False),
            ("{name} mentioned you", "tools: Spam", True),
            ("{name} mentioned you", "tools: Question", False),
            ("{name} assigned this to you", "tools: Task", False),
            ("{name} approved a pull request", "tools: Mine", False),
            ("{name} merged a pull request", "tools: Mine", False),
        }
        page = (await site.get("/activity")).text
        texts = "notes: Crash", "approved a pull request", "Approved.", "Spam"
        assert [text in page for text in texts] == [True, True, False, False]

    visit(scene)


def test_activity_has_the_changes_of_a_team(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        peer = site.service.peer_for("git")
        ben = writer(1)
        cleo = writer(2)
        repo = now(ben, type="git-repo", name="notes")
        team = {"type": "git-maintainers", "repo": repo}
        now(ben, **team, maintainers=[site.own])
        now(ben, **team, maintainers=[site.own, cleo.id])
        follows = now(ben, **team, maintainers=[site.own, cleo.id], owner=cleo.id)
        now(cleo, **team, maintainers=[], follows=follows)
        await site.receive(ben)
        await site.receive(cleo)
        assert [entry.sentence for entry in await APP.activity(peer, time.time() * 1000)] == [
            "{name} made you a maintainer",
            "{name} handed a repository over to another person or to their own new identity",
            "{name} removed you as a maintainer",
        ]

    visit(scene)


async def news_of(git_project: Any) -> list[tuple[str, str]]:
    await git_project.mirror()
    news = await APP.activity(git_project.peer, time.time() * 1000)
    return [(entry.sentence, entry.text) for entry in news]


def test_a_cancelled_push_is_no_proposal(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ana, eve = await project(site), writer(1), writer(2)
        await site.call("publish", {"type": "contact", "contact": eve.id, "following": True})
        team = {"type": "git-maintainers", "repo": now(ana, type="git-repo", name="app")}
        now(ana, **team, maintainers=[site.own, eve.id])
        await site.receive(ana)
        git_project.repo = await open_repo(git_project.peer, team["repo"])
        await git_project.push_as(eve, {FIX: git_project.work.commit("Stolen")})
        now(ana, **team, maintainers=[site.own], until={ana.id: 2, eve.id: 1}, cancel={eve.id: 0})
        await site.receive(ana)
        assert (await news_of(git_project))[1:] == [
            ("{name} cancelled pushes of a former maintainer", f"app: {eve.id[:9]}")
        ]

    visit(scene)


def test_a_reviewer_hears_of_a_revision(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, eve, ben = await project(site, {"a": "1"}), writer(1), writer(2)
        repo = git_project.repo.id
        first = git_project.work.commit("Fix")
        await git_project.push_as(eve, {FIX: first})
        key = now(eve, **encode_pull(repo, "main", repo, "fix", first), text="Fix")

        async def revise(title: str) -> None:
            now(eve, type="git-update", repo=repo, refs={FIX: git_project.work.commit(title)})
            await site.receive(eve)

        revised = ("{name} pushed a new revision", "notes: Fix")
        await revise("Before the review")
        await site.call("git.issues.comment", {"id": key, "verdict": "changes"})
        assigned = await site.call("git.issues.edit", {"id": key, "assignees": {ben.id: True}})
        assert revised not in await news_of(git_project)
        await revise("After the review")
        assert revised in await news_of(git_project)

        assert f"lichen mirror add {eve.id}" in str(assigned["notes"])
        assert "may not see this" in (await site.get(issue_path(key))).text
        ben.write(type="contact", contact=eve.id, following=True)
        await site.receive(ben)
        await git_project.peer.folded("contacts")
        assert "may not see this" not in (await site.get(issue_path(key))).text

    visit(scene)


def test_a_contributor_hears_of_a_verdict(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ana = await project(site), writer(1)
        repo = now(ana, type="git-repo", name="app")
        await site.receive(ana)
        git_project.repo = await open_repo(git_project.peer, repo)
        await git_project.push_as(ana, {"refs/heads/main": git_project.work.commit("First")})

        async def request(title: str) -> str:
            refs = {"refs/for/main": git_project.work.commit(title)}
            return " ".join((await git_project.push(refs, options={"title": "Fix"})).notes)

        assert "may never see this" in await request("Fix")
        (pull,) = await listed(site, "git.issues.list", repo=repo, pulls=True)
        assert [await news_of(git_project), await news_of(git_project)] == [[], []]
        review = {"commit": pull["pull"]["first"], "verdict": "changes"}
        now(
            ana, type="post", root=pull["id"], issue=pull["id"], repo=repo, text="No", review=review
        )
        await site.receive(ana)
        assert await news_of(git_project) == [("{name} requested changes", "app: Fix")]
        assert "may never see this" not in await request("Better")

    visit(scene)


def test_closing_keeps_a_typed_comment(visit: Any, project: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, recps=[])
        key = (await site.call("git.issues.create", {"repo": git_project.repo.id, "title": "Bug"}))[
            "id"
        ]
        response = await site.post(
            f"{issue_path(key)}/state", {"open": "false", "text": "All done"}
        )
        issue = await open_issue(git_project.peer, key)
        assert (issue.state, issue.comments) == ("closed", 0)
        assert "All done</textarea>" in response.text

    visit(scene)


def test_a_stranger_gets_a_text_to_send(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, owner = await project(site), writer(1)
        key = owner.write(type="git-repo")
        await site.receive(owner)
        git_project.repo = await open_repo(git_project.peer, key)
        await git_project.push_as(owner, {"refs/heads/main": git_project.work.commit("First")})
        command = f"lichen mirror add {site.own}"
        notes = (await git_project.push({"refs/for/main": git_project.work.commit("Fix")})).notes
        (pull,) = await listed(site, "git.issues.list", repo=key, pulls=True)
        assert pull["id"] in notes[-1]
        assert notes[-1].endswith(command)
        assert "No maintainer is known" in (await site.get(issue_path(pull["id"]))).text
        request = {"repo": key, "title": "Bug"}
        assert command in str((await site.call("git.issues.create", request))["notes"])

        owner.write(type="contact", contact=site.own, following=True)
        await site.call("publish", {"type": "contact", "contact": owner.id, "following": True})
        await site.receive(owner)
        assert "notes" not in await site.call("git.issues.create", request)
        assert "No maintainer is known" not in (await site.get(issue_path(pull["id"]))).text

    visit(scene)
