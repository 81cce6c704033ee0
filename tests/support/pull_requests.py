"""Steps that the tests of pull requests share."""

from typing import Any

from lichen.apps.git.issues import queries
from lichen.apps.git.issues.rules import Issue

MAIN = "refs/heads/main"


async def offer(
    project: Any, author: Any, base: str = "main", text: str = "Take it"
) -> tuple[str, str]:
    """Receive somebody's request for a new commit on their branch ``fix``; return id and commit."""
    commit = project.work.commit("Offer", {"offer": text})
    await project.push_as(author, {"refs/heads/fix": commit})
    repos = dict.fromkeys(("project", "head_repo"), project.repo.id)
    key = author.write(type="pull-request", branch=base, head_branch="fix", text=text, **repos)
    await project.site.receive(author)
    return key, commit


async def change_as(project: Any, author: Any, key: str, **change: Any) -> None:
    """Receive somebody's change of an issue, which they made knowing all of its events."""
    after = [event.id for event in (await issue_of(project, key)).events]
    author.write(type="issue-edit", issues=[{"link": key, "branch": after, **change}])
    await project.site.receive(author)


async def issue_of(project: Any, key: str) -> Issue:
    """Return the present state of an issue."""
    return await queries.open_issue(project.peer, key)
