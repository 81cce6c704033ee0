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


async def offer(made: Any, other: Any, repo: str, branch: str) -> str:
    """Receive a pull request as git-ssb writes it."""
    key = other.write(
        type=PULL,
        project=made.repo.id,
        branch="main",
        head_repo=repo,
        head_branch=branch,
        text="Take it",
    )
    await made.site.receive(other)
    return key


def test_whose_changes_count(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, author, other = await project(site, {"a": "1"}), writer(1), writer(2)
        key = author.write(type="issue", project=made.repo.id, text="<i>Leak</i>\nin the roof")
        author.write(type="issue-edit", issues=[{"link": key, "labels": {"mine": True}}])
        other.write(type="post", root=key, text="No", issues=[{"link": key, "open": False}])
        other.write(
            type="post", root=key, text=1, issues=[3, {"link": key, "title": [], "labels": 1}]
        )
        await site.receive(other, author)

        async def state() -> tuple[str, list[str]]:
            issue = await queries.open_issue(made.peer, key[:7])
            return issue.state, issue.labels

        assert await state() == ("open", [])
        shown = await page(site, issue_path(key))
        assert (shown.count("does not count"), "<i>Leak" in shown) == (2, False)
        await made.change(add=[other.id])
        assert await state() == ("closed", [])
        await send(site, f"{issue_path(key)}/change", open="true", labels="Bug, roof")
        assert await state() == ("open", ["bug", "roof"])
        with pytest.raises(ApiError, match="would not count"):
            await site.call("git.issues.edit", {"id": key, "text": "Other words"})
        fix = made.work.commit(f"Mend it\n\nFixes {key[:9]}.")
        await made.push({"refs/heads/side": fix})
        assert (await state())[0] == "open"
        await made.push({MAIN: fix})
        assert (await state())[0] == "closed"
        # This author's clock is behind ours: only the link puts the change last.
        after = (await queries.open_issue(made.peer, key)).events[-1].id
        author.write(type="post", root=key, branch=after, issues=[{"link": key, "open": True}])
        await made.peer.publish([{"type": "contact", "contact": author.id, "following": True}])
        await site.receive(author)
        assert (await state())[0] == "open"
        assert issue_path(key) in await page(site, "/")

    visit(scene)


@pytest.mark.parametrize("recps", [None, []], ids=["public", "private"])
def test_pages_from_issue_to_merge(visit: Any, project: Any, recps: Any) -> None:
    async def scene(site: Any) -> None:
        made = await project(site, {"a": LINES}, recps=recps)
        root = repo_path(made.repo)
        work = made.work
        is_public = recps is None
        await site.post(f"{root}/issues/new", {"text": "gutter", "act": "preview"})
        assert bool(made.peer.drafts.all()) == is_public
        issue = await send(site, f"{root}/issues/new", title="Leak", text="gutter")
        await send(site, f"{issue}/edit", title="Hole", text="**drain**")
        await send(site, f"{issue}/react", emoji="🌧")
        await send(site, f"{issue}/change", labels="bug", assign=made.peer.id)
        shown = await page(site, issue)
        assert all(each in shown for each in ("Hole", "<strong>drain", "🌧", "Assigned:"))
        assert issue in await page(site, f"{root}/issues?label=Bug")
        assert issue not in await page(site, f"{root}/issues?label=other")
        await made.peer.private.folded("social_private_search")
        query = "gutter" if is_public else "gutter+is:private"
        assert issue[-43:] in await page(site, f"/search?q={query}")

        work.git("switch", "-qc", "fix")
        first = work.commit(f"Closes {message_of(issue[-43:])}", {"ä b": LINES})
        await made.push()
        assert f"{made.repo.id} fix" in await page(site, f"{root}/pulls/new")
        pull = await send(
            site, f"{root}/pulls/new", title="Mend", source=f"{made.repo.id} fix", stage="draft"
        )
        line = re.findall(r'href="([^"]+/line/[^"]+)', await page(site, f"{pull}/files"))[2]
        assert "ä b:3" in await page(site, line)
        shown = await page(site, await send(site, line, text="Why this?"))
        assert shown.index(">line 2<") < shown.index("Why this?") < shown.index(">line 3<")
        assert "no draft" in (await site.post(f"{pull}/merge", {})).text
        await send(site, f"{pull}/change", draft="false")
        second = work.commit("More", {"c": "1"})
        work.git("switch", "-q", "main")
        tip = work.commit("Meanwhile", {"d": "1"})
        await made.push()
        assert f"&gt; 2:  {second[:7]} More" in await page(site, f"{pull}/files?since=1")
        assert "newer revision" in (await site.post(f"{pull}/merge", {"revision": first})).text
        assert await send(site, f"{pull}/merge", revision=second) == pull
        assert "already merged" in (await site.post(f"{pull}/merge", {})).text
        bare = Work((await made.mirror()).path, {})
        assert bare.git("log", "-1", "--format=%P", "main").split() == [tip, second]
        assert "Merged" in await page(site, pull)
        assert "2 changed files" in await page(site, f"{pull}/files")
        assert issue in await page(site, f"{root}/issues?state=closed")
        assert {type(each) for each in site.own_messages()} == {dict if is_public else str}

    visit(scene)


def test_what_is_not_merged(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        secret = await project(site, {"s": "1"}, recps=[])
        theirs = made.work.commit("Theirs", {"a": "2"})
        await made.push_as(other, {"refs/heads/x": theirs})
        await made.push_as(other, {"refs/heads/gone": "1" * 40}, packs=[])
        made.work.git("reset", "--hard", "HEAD~")
        ours = made.work.commit("Ours", {"a": "3"})
        await made.push()
        for repo, branch, words in (
            (secret.repo.id, "main", "branch of this pull request is not here"),
            (made.repo.id, "gone", "not here yet"),
            (made.repo.id, "x", "conflicts: a"),
        ):
            key = await offer(made, other, repo, branch)
            assert words in (await site.post(f"{issue_path(key)}/merge", {})).text
            await page(site, f"{issue_path(key)}/files")
        count = len(site.own_messages())
        for refs, options, words in (
            ({FOR_MAIN: ours}, {}, "no new commits"),
            ({"refs/for/none": theirs}, {}, "no branch"),
            ({FOR_MAIN: theirs}, {"titel": "x"}, "no push option"),
            ({FOR_MAIN: theirs}, {"description": "x" * 9000}, "too long"),
            ({FOR_MAIN: theirs}, {"pr": key}, "not your open"),
        ):
            with pytest.raises(ApiError, match=words):
                await made.push(refs, options=options)
        assert len(site.own_messages()) == count

    visit(scene)


def test_a_fork_is_merged_once_enough_agree(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site, {"a": "1"}), writer(1)
        await made.push_as(other, made.work.refs())
        await made.change(add=[other.id], threshold=2)
        fork = type(made)(site, await fork_repo(made.peer, made.repo), made.work)
        commit = made.work.commit("Offer", {"b": "1"})
        await fork.push()
        asked = {"repo": made.repo.id, "headRepo": fork.repo.id, "head": "main", "title": "Offer"}
        pull = await site.call("git.issues.create", {**asked, "pulls": True})
        assert (await site.call("git.pulls.merge", pull))["state"] == "open"
        await made.push_as(other, {MAIN: commit})
        assert (await site.call("git.pulls.merge", pull))["state"] == "merged"
        made.work.commit("Later")
        await fork.push()
        known = await pulls.revisions(made.peer, await queries.open_issue(made.peer, pull["id"]))
        assert [each.commit for each in known] == [commit]

    visit(scene)


def lichen(work: Work, *arguments: str, code: int = 0) -> str:
    done = work.run("lichen", "git", *arguments)
    assert done.returncode == code, done.stderr.decode()
    return done.stdout.decode().strip()


def test_two_peers_request_review_and_merge(
    start_peer: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    one = start_peer()
    two = start_peer()
    befriend(one, two)
    two.connect(one.address)

    def settle() -> None:
        for reader, author in ((one, two), (two, one)):
            reader.wait_for({author.feed: author.received(author.feed)})

    chosen = dict.fromkeys(("EDITOR", "VISUAL"), r"printf 'From \033[2Jthe editor\r\n' >")
    ours = Work(tmp_path / "ours", lichen_environment(one.home) | chosen).init()
    theirs = Work(tmp_path / "theirs", lichen_environment(two.home))
    url = one.call("git.create", {"name": "notes"})["url"]
    ours.commit("First", {"a": "1"})
    ours.git("push", url, "main")
    settle()
    theirs.git("clone", "-o", "ssb", url, ".")
    theirs.commit("Offer", {"b": LINES})
    theirs.git("push", "-o", "title=Add b", "ssb", "HEAD:refs/for/main")
    key = json.loads(lichen(theirs, "pr", "list", "--json"))["id"][:8]
    settle()
    lichen(ours, "pr", "comment", key, "--line", "b:2")
    theirs.git("reset", "HEAD~")
    second = theirs.commit("Offer", {"b": f"{LINES}end\n"})
    theirs.git("push", "-o", f"pr={key}", "ssb", "HEAD:refs/for/main")
    settle()
    assert "++end" in lichen(ours, "pr", "diff", key, "--since", "1")
    with monkeypatch.context() as patch:
        patch.setattr("lichen.apps.git.commands.issue.SILENCE_S_MAX", 0)
        slow = CliRunner().invoke(diff_command, [key, "--home", str(one.home)])
    assert "Still working" in slow.stderr
    assert slow.stdout.strip() == lichen(ours, "pr", "diff", key)
    lichen(ours, "pr", "checkout", key)
    assert ours.git("rev-parse", "HEAD") == second
    lichen(ours, "pr", "review", key, "approve")
    assert b"Only maintainers" in theirs.run("lichen", "git", "pr", "merge", key).stderr
    lichen(ours, "pr", "merge", key)
    settle()
    shown = lichen(theirs, "pr", "show", key)
    for words in ("Add b  [Merged]", "b:2\n    From the editor", f"Approved: {second[:8]}"):
        assert words in shown
    assert theirs.git("ls-remote", "--heads", "ssb").split() == [second, MAIN]
