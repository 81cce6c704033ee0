"""``Fixes %id`` in the description of a pull request."""

from typing import Any

import pytest
from pull_requests import MAIN, change_as, issue_of, offer

from lichen.apps.git.app import issue_path
from lichen.apps.git.pages.frame import repo_path
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


async def open_issue(git_project: Any, title: str = "Leak") -> str:
    created = await git_project.site.call(
        "git.issues.create", {"repo": git_project.repo.id, "title": title}
    )
    return created["id"]


@pytest.mark.parametrize("way", ["button", "method", "push", "merged before"])
def test_it_links_and_closes_at_the_merge(visit: Any, project: Any, writer: Any, way: str) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        by_prefix, by_id, only_named = [await open_issue(git_project, title) for title in "ABC"]
        text = f"Mend\n\nThis fixes {by_prefix[:7]}. Resolves: {by_id}\nSee {only_named}"
        if way == "merged before":
            commit = git_project.work.commit("Offer")
            await git_project.push()
            author = writer(1)
            repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
            key = author.write(
                type="pull-request", branch="main", head_commit=commit, text=text, **repos
            )
            await site.receive(author)
        else:
            key, commit = await offer(git_project, writer(1), text=text)
        page = (await site.get(issue_path(key))).text
        description = page.partition('class="voice"')[2].partition("</div>")[0]
        assert [description.count(issue_path(id_)) for id_ in (by_prefix, by_id)] == [1, 1]
        assert "Merging closes" in page
        assert issue_path(key) in (await site.get(issue_path(by_prefix))).text
        assert (await issue_of(git_project, by_prefix)).state == "open"

        if way == "button":
            await site.post(f"{issue_path(key)}/merge", {"revision": commit})
        elif way == "push":
            await git_project.push({MAIN: commit})
        else:
            await site.call("git.pulls.merge", {"id": key})
        issues = [await issue_of(git_project, id_) for id_ in (key, by_prefix, by_id, only_named)]
        assert [issue.state for issue in issues] == ["merged", "closed", "closed", "open"]
        assert issue_path(key) in (await site.get(issue_path(by_prefix))).text

    visit(scene)


def test_later_edits_close_nothing(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        author = writer(1)
        approved, smuggled, late = [await open_issue(git_project, title) for title in "ABC"]
        key, commit = await offer(git_project, author, text=f"Mend\n\nFixes {approved[:9]}")
        await site.call("git.issues.comment", {"id": key, "verdict": "approve"})
        # It links nothing and has an early date, so it is listed before the approval.
        wording = f"Fixes {approved}, fixes {smuggled}"
        item = {"link": key, "title": wording, "text": wording}
        author.write(type="issue-edit", issues=[item])
        await site.receive(author)
        git_project.work.git("reset", "--hard", f"{commit}~")
        await git_project.push({MAIN: git_project.work.commit("Meanwhile")})
        await site.call("git.pulls.merge", {"id": key})
        await change_as(git_project, author, key, text=f"Fixes {late}")
        git_project.work.git("pull", "-q", str((await git_project.mirror()).path), "main")
        await git_project.push({MAIN: git_project.work.commit("Next")})
        states = [(await issue_of(git_project, id_)).state for id_ in (approved, smuggled, late)]
        assert states == ["closed", "open", "open"]

    visit(scene)


def test_only_the_default_branch_closes(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        await git_project.push({"refs/heads/side": git_project.work.refs()[MAIN]})
        issue = await open_issue(git_project)
        key, _commit = await offer(git_project, writer(1), "side", f"Mend\n\nFixes {issue}")
        assert "Merging closes" not in (await site.get(issue_path(key))).text
        assert (await site.call("git.pulls.merge", {"id": key}))["state"] == "merged"
        assert (await issue_of(git_project, issue)).state == "open"

    visit(scene)


@pytest.mark.vital
def test_a_private_request_leaves_public_issues_alone(visit: Any, project: Any) -> None:
    async def scene(site: Any) -> None:
        public = await project(site, {"a": "1"})
        private = await project(site, {"s": "1"}, name="secret", recps=[])
        public_issue = await open_issue(public)
        private_issue = await open_issue(private, "Hush")
        options = {"description": f"Fixes {public_issue[:9]}, fixes {private_issue[:9]}"}

        await public.push({"refs/for/main": public.work.commit("Open")}, options=options)
        (public_pull,) = (await site.get(f"{repo_path(public.repo)}/pulls.json")).json()["issues"]
        page = (await site.get(issue_path(public_pull["id"]))).text
        assert "Hush" not in page
        assert segment_of(private_issue) not in page

        count = len(site.own_messages())
        commit = private.work.commit("Quiet")
        await private.push({"refs/for/main": commit}, options=options)
        assert "Quiet" not in (await site.get(issue_path(public_issue))).text
        await private.push({MAIN: commit})
        assert (await issue_of(private, private_issue)).state == "closed"
        assert (await issue_of(public, public_issue)).events == []
        assert {type(content) for content in site.own_messages()[count:]} == {str}

    visit(scene)


@pytest.mark.parametrize(
    "code",
    ["`Fixes {}`", "``a ` fixes {}``", "```\nFixes {}\n```", "> ~~~\n> Fixes {}", "    Fixes {}"],
)
def test_code_neither_links_nor_closes(visit: Any, project: Any, writer: Any, code: str) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        quoted, fixed = [await open_issue(git_project, title) for title in "AB"]
        examples = "\n\n".join(code.format(id_[:9]) for id_ in (quoted, fixed))
        text = f"Mend\n\nA lone ` fixes {fixed[:9]}\n\n{examples}"
        key, _commit = await offer(git_project, writer(1), text=text)
        page = (await site.get(issue_path(key))).text
        description = page.partition('class="voice"')[2].partition("</div>")[0]
        assert issue_path(fixed) in description
        assert quoted not in description
        assert fixed not in description.partition("<code")[2]
        assert issue_path(key) not in (await site.get(issue_path(quoted))).text
        await site.call("git.pulls.merge", {"id": key})
        assert [(await issue_of(git_project, id_)).state for id_ in (quoted, fixed)] == [
            "open",
            "closed",
        ]

    visit(scene)
