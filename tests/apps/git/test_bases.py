"""The base of a pull request: changing it, losing it, and what that does to reviews and merges."""

from itertools import permutations
from pathlib import Path
from typing import Any

import pytest
from pull_requests import MAIN, change_as, issue_of, offer
from working import Work, lichen_environment

from lichen.apps.git.app import issue_path
from lichen.apps.git.content import Message, Repo
from lichen.apps.git.issues import pulls
from lichen.apps.git.issues.rules import apply_checks, resolve_issue
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.team.rules import Trust
from lichen.node.errors import ApiError

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


LOWER = "refs/heads/lower"
TRUNK = "refs/heads/trunk"
COMMIT = "1" * 40


def test_a_renamed_base_is_shown_with_its_remedy(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        start = git_project.work.refs()[MAIN]
        own_commit = git_project.work.commit("Own")
        await git_project.push({"refs/for/main": own_commit})
        key, commit = await offer(git_project, writer(1))
        await site.call("git.issues.comment", {"id": key, "verdict": "approve"})
        await git_project.push({MAIN: None})  # the branch of the own request becomes the default
        await git_project.push({TRUNK: start}, options={"head": "trunk"})

        with pytest.raises(ApiError, match="no branch main") as refusal:
            await site.call("git.pulls.merge", {"id": key})
        assert f"pr edit {key[:9]} --base" in refusal.value.hint
        for name in ("refs/for/main", "refs/for/trunk"):
            with pytest.raises(ApiError, match="no branch main") as refusal:
                await git_project.push({name: own_commit})
            assert "--base" in refusal.value.hint
        path = issue_path(key)
        for page in (path, f"{path}/files"):
            assert "Choose another base" in (await site.get(page)).text
        assert "Merge revision" not in (await site.get(path)).text
        assert "Needs another base" in (await site.get(f"{repo_path(git_project.repo)}/pulls")).text

        for base in ("main2", "", "--all\0"):
            with pytest.raises(ApiError, match="no branch"):
                await site.call("git.issues.edit", {"id": key, "base": base})
        assert (await site.post(f"{path}/change", {"base": "trunk"})).status_code == 303
        assert await site.call("git.issues.edit", {"id": key, "base": TRUNK}) == {"already": True}
        assert (await issue_of(git_project, key)).reviews == {}
        assert "for an earlier base" in (await site.get(path)).text
        assert (await site.call("git.pulls.merge", {"id": key}))["refs"] == {TRUNK: commit}
        assert (await issue_of(git_project, key)).pull.base == "trunk"
        assert (await site.get(path)).text.count("Base branch:") == 1
        await git_project.push({LOWER: start})
        with pytest.raises(ApiError, match="already merged"):
            await site.call("git.issues.edit", {"id": key, "base": "lower"})

    visit(scene)


def test_nobody_reviews_or_merges_for_a_base_they_have_not_seen(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        await git_project.push({LOWER: git_project.work.refs()[MAIN]})
        author = writer(1)
        key, commit = await offer(git_project, author, "lower")
        path = issue_path(key)
        await site.call("git.issues.comment", {"id": key, "verdict": "approve"})
        terms = (await site.get(f"{path}.json")).json()["terms"]
        await change_as(git_project, writer(2), key, base="main")
        assert git_project.peer.id in (await issue_of(git_project, key)).reviews
        await change_as(git_project, author, key, base="main")

        with pytest.raises(ApiError, match="base is now main") as refusal:
            await site.call("git.pulls.merge", {"id": key})
        assert "--revision 1" in refusal.value.hint
        stale = await site.post(f"{path}/merge", {"revision": commit, "terms": terms})
        assert "has changed" in stale.text
        review = {"act": "publish", "text": "", "verdict": "approve", "seen_base": "lower"}
        assert "base is now main" in (await site.post(path, review)).text
        assert (await site.post(path, review | {"seen_base": "main"})).status_code == 303
        assert (await site.call("git.pulls.merge", {"id": key}))["refs"] == {MAIN: commit}

    visit(scene)


def test_a_change_of_the_base_says_that_reviews_are_void(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        await git_project.push({LOWER: git_project.work.refs()[MAIN]})
        key, _commit = await offer(git_project, writer(1))
        assert "notes" not in await site.call("git.issues.edit", {"id": key, "base": "lower"})
        await site.call("git.issues.comment", {"id": key, "verdict": "approve"})
        edited = await site.call("git.issues.edit", {"id": key, "base": "main"})
        assert "no longer count" in str(edited.get("notes"))

    visit(scene)


def test_the_command_lists_a_request_without_its_base(start_peer: Any, tmp_path: Path) -> None:
    work = Work(tmp_path / "notes", lichen_environment(start_peer().home)).init()
    work.run("lichen", "git", "create")
    work.commit("First")
    work.git("push", "ssb", "main", "main:lower")
    for base in "main", "lower":
        work.commit(f"For {base}")
        work.git("push", "ssb", f"HEAD:refs/for/{base}")
    work.git("push", "ssb", ":lower")
    _heading, *rows = work.run("lichen", "git", "pr", "list").stdout.decode().splitlines()
    assert ["Needs another base" in row for row in rows] == [True, False]


def test_pushes_to_the_first_base_never_become_revisions(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        author = writer(1)
        await git_project.push({LOWER: git_project.work.refs()[MAIN]})
        commit = git_project.work.commit("Offer")
        await git_project.push_as(author, {MAIN: commit})
        repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
        key = author.write(type="pull-request", branch="main", head_branch="main", **repos)
        await site.receive(author)
        await change_as(git_project, author, key, base="lower")
        git_project.work.git("reset", "--hard", "HEAD~")
        await git_project.push({MAIN: git_project.work.commit("Unrelated")})
        revisions = await pulls.revisions(git_project.peer, await issue_of(git_project, key))
        assert [revision.commit for revision in revisions] == [commit]

    visit(scene)


@pytest.mark.parametrize(
    ("pushes", "base"),
    [
        ([{LOWER: None}, {MAIN: "upper"}], "main"),
        ([{MAIN: "upper"}, {LOWER: None}], "main"),
        ([{MAIN: "upper", LOWER: None}], "main"),
        ([{LOWER: None}, {TRUNK: "upper"}, {MAIN: "upper"}], "main"),
        ([{LOWER: None}, {MAIN: None, TRUNK: "upper"}], "trunk"),
    ],
)
def test_without_its_base_a_request_is_merged_in_the_default_branch(
    visit: Any, project: Any, writer: Any, pushes: Any, base: str
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        await git_project.push({LOWER: git_project.work.commit("Lower")})
        key, upper = await offer(git_project, writer(1), "lower")
        for refs in pushes:
            assert (await issue_of(git_project, key)).state == "open"
            push = await git_project.push({name: value and upper for name, value in refs.items()})
            is_stranded = LOWER in refs and (await issue_of(git_project, key)).state == "open"
            assert any(key[:9] in note and "--base" in note for note in push.notes) == is_stranded
        issue = await issue_of(git_project, key)
        assert (issue.state, issue.pull.base) == ("merged", base)
        assert ">offer<" in (await site.get(f"{issue_path(key)}/files")).text

    visit(scene)


def test_a_rename_merges_no_request_for_an_old_commit(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        start = git_project.work.refs()[MAIN]
        author = writer(1)
        repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
        key = author.write(type="pull-request", branch="none", head_commit=start, **repos)
        await site.receive(author)
        await git_project.push({TRUNK: start, MAIN: None})
        assert (await issue_of(git_project, key)).state == "open"

    visit(scene)


@pytest.mark.parametrize("times", [*permutations((1, 2, 3))], ids=str)
def test_concurrent_messages_give_one_result_in_any_order(writer: Any, times: Any) -> None:
    owner, author, reviewer, checker = (writer(number).id for number in range(1, 5))
    repo_id, root_id, *keys = (f"%{letter * 42}A=.sha256" for letter in "abcdef")
    repo = Repo(repo_id, "", owner, "notes", "", None, (), 0, 0)
    trust = Trust(owner, (), (), (owner,), 1)

    def message(key: str, feed: str, at_ms: int, **content: Any) -> Message:
        return Message(key, feed, 1, 0, at_ms, at_ms, content, ())

    root = message(root_id, author, 0, type="pull-request", branch="master")
    review = {"commit": COMMIT, "verdict": "approve"}
    post = {"type": "post", "root": root_id, "text": "Fine"}
    change = {"link": root_id, "base": "main"}
    answers = [
        message(keys[0], author, times[0], type="issue-edit", issues=[change]),
        message(keys[1], checker, times[1], review=review, **post),
        message(
            keys[2], reviewer, times[2], review=review | {"base": "main"}, branch=keys[0], **post
        ),
        # The owner has made the same change without knowing of the author's.
        message(keys[3], owner, 9, type="issue-edit", issues=[change]),
    ]
    for arrived in permutations(answers):
        issue = resolve_issue(repo, root, arrived, trust)
        apply_checks(issue, COMMIT, [checker])
        assert (issue.pull.base, [*issue.reviews], issue.checks) == ("main", [reviewer], "waiting")

    merge = {"link": root_id, "open": False, "merged": True}
    answers[3] = message(keys[3], owner, times[1], type="issue-edit", issues=[merge])
    for arrived in permutations(answers):
        issue = resolve_issue(repo, root, arrived, trust)
        assert (issue.state, issue.pull.base) == ("merged", "master")
