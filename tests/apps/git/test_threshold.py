"""Pull requests where two maintainers must agree."""

import time
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.git.app import APP, issue_path
from lichen.apps.git.issues.queries import open_issue
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"


async def with_request(git_project: Any, ben: Any, cleo: Any) -> tuple[str, str]:
    """Receive a request that needs a merge commit, and raise the threshold; return it and main."""
    work = git_project.work
    work.git("switch", "-qc", "fix")
    fix = work.commit("Fix", {"b": "1"})
    await git_project.push_as(cleo, {"refs/heads/pr-1": fix})
    branches = {"branch": "main", "head_repo": git_project.repo.id, "head_branch": "pr-1"}
    key = cleo.write(type="pull-request", repo=git_project.repo.id, text="Fix", **branches)
    await git_project.site.receive(cleo)
    work.git("switch", "-q", "main")
    tip = work.commit("Next", {"c": "1"})
    await git_project.push({MAIN: tip})
    await git_project.change(add=[ben.id], threshold=2, is_from_now=True)
    return key, tip


@pytest.mark.parametrize("is_plain", [True, False])
def test_a_second_merge_approves_the_first(
    visit: Any, project: Any, writer: Any, is_plain: bool
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        key, tip = await with_request(git_project, ben, writer(2))
        git_project.work.git("merge", "--no-commit", "fix")
        their_merge = git_project.work.commit("Merge", {"b": "1" if is_plain else "smuggled"})
        await git_project.push_as(ben, {MAIN: their_merge}, proposal=True)
        await git_project.mirror()
        sentences = [
            entry.sentence for entry in await APP.activity(git_project.peer, time.time() * 1000)
        ]
        assert sentences.count("{name} has pushed a proposal") == 1
        read = OfflineClient(site.service).source("git.issues.read", {"id": key})
        assert [issue["mergers"] async for issue in read] == [[ben.id]]
        assert "More maintainers must merge it" in (await site.get(issue_path(key))).text

        done = await site.call("git.pulls.merge", {"id": key})
        mirror = await git_project.mirror()
        expected = ("merged", their_merge) if is_plain else ("open", tip)
        assert (done["state"], mirror.refs[MAIN]) == expected
        assert bool(mirror.resolved.proposals) != is_plain

    visit(scene)


def test_a_removal_lets_a_waiting_merge_through(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        key, tip = await with_request(git_project, ben, writer(2))
        await git_project.push({"refs/tags/v1": tip})
        await site.call("git.pulls.merge", {"id": key})
        again = await site.call("git.pulls.merge", {"id": key})
        assert (again["state"], again["refs"]) == ("open", {})
        assert "is a proposal until" in str(again["notes"])
        with pytest.raises(ApiError) as refused:
            await site.call("git.releases.create", {"repo": git_project.repo.id, "tag": "v1"})
        assert "It is a proposal" in refused.value.hint

        notes = await git_project.change(remove=[ben.id], is_from_now=True)
        assert "Maintainers who must agree: 1 instead of 2." in notes
        assert f"Merged {key}" in notes
        assert (await open_issue(git_project.peer, key)).state == "merged"

    visit(scene)
