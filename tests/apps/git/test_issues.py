"""Issues and pull requests: rules and pages in one peer, then the commands between two."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from scenes import befriend
from working import Work, lichen_environment

from lichen.apps.git.app import issue_path
from lichen.apps.git.commands.issue import diff_command
from lichen.apps.git.issues import pulls, queries
from lichen.apps.git.issues.content import PULL
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos.actions import fork_repo
from lichen.node.errors import ApiError
from lichen.node.interface.paths import message_of

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
FOR_MAIN = "refs/for/main"
LINES = "".join(f"line {number}\n" for number in range(30))


async def page(site: Any, path: str) -> str:
    got = await site.get(path)
    assert got.status_code == 200, got.text
    return got.text


async def send(site: Any, path: str, **fields: str) -> str:
    got = await site.post(path, {"act": "publish", **fields})
    assert got.status_code == 303, got.text
    return got.headers["location"].partition("#")[0]


async def offer(git_project: Any, other: Any, repo: str, branch: str) -> str:
    """Receive a pull request as git-ssb writes it."""
    key = other.write(
        type=PULL,
        project=git_project.repo.id,
        branch="main",
        head_repo=repo,
        head_branch=branch,
        text="Take it",
    )
    await git_project.site.receive(other)
    return key


def test_whose_changes_count(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, author, other = await project(site, {"a": "1"}), writer(1), writer(2)
        key = author.write(
            type="issue", project=git_project.repo.id, text="<i>Leak</i>\nin the roof"
        )
        author.write(type="issue-edit", issues=[{"link": key, "labels": {"mine": True}}])
        other.write(type="post", root=key, text="No", issues=[{"link": key, "open": False}])
        other.write(
            type="post", root=key, text=1, issues=[3, {"link": key, "title": [], "labels": 1}]
        )
        await site.receive(other, author)

        async def state() -> tuple[str, list[str]]:
            issue = await queries.open_issue(git_project.peer, key[:7])
            return issue.state, issue.labels

        assert await state() == ("open", [])
        issue_page = await page(site, issue_path(key))
        assert (issue_page.count("does not count"), "<i>Leak" in issue_page) == (2, False)
        await git_project.change(add=[other.id])
        assert await state() == ("closed", [])
        await send(site, f"{issue_path(key)}/change", open="true", labels="Bug, roof")
        assert await state() == ("open", ["bug", "roof"])
        with pytest.raises(ApiError, match="would not count"):
            await site.call("git.issues.edit", {"id": key, "text": "Other words"})
        fix = git_project.work.commit(f"Mend it\n\nFixes {key[:9]}.")
        await git_project.push({"refs/heads/side": fix})
        assert (await state())[0] == "open"
        await git_project.push({MAIN: fix})
        assert (await state())[0] == "closed"
        # This author's clock is behind ours: only the link puts the change last.
        after = (await queries.open_issue(git_project.peer, key)).events[-1].id
        author.write(type="post", root=key, branch=after, issues=[{"link": key, "open": True}])
        await git_project.peer.publish(
            [{"type": "contact", "contact": author.id, "following": True}]
        )
        await site.receive(author)
        assert (await state())[0] == "open"
        assert issue_path(key) in await page(site, "/")

    visit(scene)


@pytest.mark.main_path("git")
@pytest.mark.parametrize("recps", [None, []], ids=["public", "private"])
def test_pages_from_issue_to_merge(visit: Any, project: Any, recps: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": LINES}, recps=recps)
        root = repo_path(git_project.repo)
        work = git_project.work
        is_public = recps is None
        await site.post(f"{root}/issues/new", {"text": "gutter", "act": "preview"})
        assert bool(git_project.peer.drafts.all()) == is_public
        issue = await send(site, f"{root}/issues/new", title="Leak", text="gutter")
        await send(site, f"{issue}/edit", title="Hole", text="**drain**")
        await send(site, f"{issue}/react", emoji="🌧")
        await send(site, f"{issue}/change", labels="bug", assign=git_project.peer.id)
        issue_page = await page(site, issue)
        assert all(text in issue_page for text in ("Hole", "<strong>drain", "🌧", "Assigned:"))
        assert issue in await page(site, f"{root}/issues?label=Bug")
        assert issue not in await page(site, f"{root}/issues?label=other")
        await git_project.peer.private.folded("social_private_search")
        query = "gutter" if is_public else "gutter+is:private"
        assert issue[-43:] in await page(site, f"/search?q={query}")

        work.git("switch", "-qc", "fix")
        first = work.commit(f"Closes {message_of(issue[-43:])}", {"ä b": LINES})
        await git_project.push()
        assert f"{git_project.repo.id} fix" in await page(site, f"{root}/pulls/new")
        pull = await send(
            site,
            f"{root}/pulls/new",
            title="Mend",
            source=f"{git_project.repo.id} fix",
            stage="draft",
        )
        line = re.findall(r'href="([^"]+/line/[^"]+)', await page(site, f"{pull}/files"))[2]
        assert "ä b:3" in await page(site, line)
        issue_page = await page(site, await send(site, line, text="Why this?"))
        assert (
            issue_page.index(">line 2<")
            < issue_page.index("Why this?")
            < issue_page.index(">line 3<")
        )
        assert "no draft" in (await site.post(f"{pull}/merge", {})).text
        await send(site, f"{pull}/change", draft="false")
        second = work.commit("More", {"c": "1"})
        work.git("switch", "-q", "main")
        tip = work.commit("Meanwhile", {"d": "1"})
        await git_project.push()
        assert f"&gt; 2:  {second[:7]} More" in await page(site, f"{pull}/files?since=1")
        assert "newer revision" in (await site.post(f"{pull}/merge", {"revision": first})).text
        assert await send(site, f"{pull}/merge", revision=second) == pull
        assert "already merged" in (await site.post(f"{pull}/merge", {})).text
        bare = Work((await git_project.mirror()).path, {})
        assert bare.git("log", "-1", "--format=%P", "main").split() == [tip, second]
        assert "Merged" in await page(site, pull)
        assert "2 changed files" in await page(site, f"{pull}/files")
        assert issue in await page(site, f"{root}/issues?state=closed")
        assert {type(content) for content in site.own_messages()} == {dict if is_public else str}

    visit(scene)


def test_what_is_not_merged(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        secret = await project(site, {"s": "1"}, recps=[])
        their_commit = git_project.work.commit("Theirs", {"a": "2"})
        await git_project.push_as(other, {"refs/heads/x": their_commit})
        await git_project.push_as(other, {"refs/heads/gone": "1" * 40}, packs=[])
        git_project.work.git("reset", "--hard", "HEAD~")
        our_commit = git_project.work.commit("Ours", {"a": "3"})
        await git_project.push()
        for repo, branch, reason in (
            (secret.repo.id, "main", "branch of this pull request is not here"),
            (git_project.repo.id, "gone", "not here yet"),
            (git_project.repo.id, "x", "conflicts: a"),
        ):
            key = await offer(git_project, other, repo, branch)
            assert reason in (await site.post(f"{issue_path(key)}/merge", {})).text
            await page(site, f"{issue_path(key)}/files")
        count = len(site.own_messages())
        for refs, options, reason in (
            ({FOR_MAIN: our_commit}, {}, "no new commits"),
            ({"refs/for/none": their_commit}, {}, "no branch"),
            ({FOR_MAIN: their_commit}, {"titel": "x"}, "no push option"),
            ({FOR_MAIN: their_commit}, {"description": "x" * 9000}, "too long"),
            ({FOR_MAIN: their_commit}, {"pr": key}, "not your open"),
        ):
            with pytest.raises(ApiError, match=reason):
                await git_project.push(refs, options=options)
        assert len(site.own_messages()) == count

    visit(scene)


def test_a_fork_is_merged_once_enough_agree(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        await git_project.push_as(other, git_project.work.refs())
        await git_project.change(add=[other.id], threshold=2)
        fork = type(git_project)(
            site, await fork_repo(git_project.peer, git_project.repo), git_project.work
        )
        commit = git_project.work.commit("Offer", {"b": "1"})
        await fork.push()
        request = {
            "repo": git_project.repo.id,
            "headRepo": fork.repo.id,
            "head": "main",
            "title": "Offer",
        }
        pull = await site.call("git.issues.create", {**request, "pulls": True})
        assert (await site.call("git.pulls.merge", pull))["state"] == "open"
        await git_project.push_as(other, {MAIN: commit})
        assert (await site.call("git.pulls.merge", pull))["state"] == "merged"
        git_project.work.commit("Later")
        await fork.push()
        known = await pulls.revisions(
            git_project.peer, await queries.open_issue(git_project.peer, pull["id"])
        )
        assert [revision.commit for revision in known] == [commit]

    visit(scene)


def lichen(work: Work, *arguments: str, code: int = 0) -> str:
    done = work.run("lichen", "git", *arguments)
    assert done.returncode == code, done.stderr.decode()
    return done.stdout.decode().strip()


def test_two_peers_request_review_and_merge(
    start_peer: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    maintainer = start_peer()
    contributor = start_peer()
    befriend(maintainer, contributor)
    contributor.connect(maintainer.address)

    def settle() -> None:
        for reader, author in ((maintainer, contributor), (contributor, maintainer)):
            reader.wait_for({author.feed: author.received(author.feed)})

    chosen = dict.fromkeys(("EDITOR", "VISUAL"), r"printf 'From \033[2Jthe editor\r\n' >")
    our_work = Work(tmp_path / "ours", lichen_environment(maintainer.home) | chosen).init()
    their_work = Work(tmp_path / "theirs", lichen_environment(contributor.home))
    url = maintainer.call("git.create", {"name": "notes"})["url"]
    our_work.commit("First", {"a": "1"})
    our_work.git("push", url, "main")
    settle()
    their_work.git("clone", "-o", "ssb", url, ".")
    their_work.commit("Offer", {"b": LINES})
    their_work.git("push", "-o", "title=Add b", "ssb", "HEAD:refs/for/main")
    key = json.loads(lichen(their_work, "pr", "list", "--json"))["id"][:8]
    settle()
    lichen(our_work, "pr", "comment", key, "--line", "b:2")
    their_work.git("reset", "HEAD~")
    second = their_work.commit("Offer", {"b": f"{LINES}end\n"})
    their_work.git("push", "-o", f"pr={key}", "ssb", "HEAD:refs/for/main")
    settle()
    assert "++end" in lichen(our_work, "pr", "diff", key, "--since", "1")
    with monkeypatch.context() as patch:
        patch.setattr("lichen.apps.git.commands.issue.SILENCE_S_MAX", 0)
        slow = CliRunner().invoke(diff_command, [key, "--home", str(maintainer.home)])
    assert "Still working" in slow.stderr
    assert slow.stdout.strip() == lichen(our_work, "pr", "diff", key)
    lichen(our_work, "pr", "checkout", key)
    assert our_work.git("rev-parse", "HEAD") == second
    lichen(our_work, "pr", "review", key, "approve")
    assert b"Only maintainers" in their_work.run("lichen", "git", "pr", "merge", key).stderr
    lichen(our_work, "pr", "merge", key)
    settle()
    output = lichen(their_work, "pr", "show", key)
    for phrase in ("Add b  [Merged]", "b:2\n    From the editor", f"Approved: {second[:8]}"):
        assert phrase in output
    assert their_work.git("ls-remote", "--heads", "ssb").split() == [second, MAIN]
