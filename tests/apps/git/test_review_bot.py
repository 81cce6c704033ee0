"""Reviewing pull requests with a token that has a scope for each method."""

import asyncio
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from lichen.api.tokens import CALLS, create_token
from lichen.apps.git.issues.queries import open_issue
from lichen.program.web_server import open_web

pytestmark = pytest.mark.slow


BOT = Path(__file__).resolve().parents[3] / "examples" / "review_bot.py"
SCOPES = [f"call:{name}" for name in CALLS if name.startswith("git.")]


def test_the_example_reviews_a_revision_once(
    visit: Any, project: Any, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site, {"a": "1"}), writer(1)
        repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
        key = other.write(type="pull-request", branch="main", head_branch="fix", **repos)
        await git_project.push_as(
            other, {"refs/heads/fix": git_project.work.commit("Fix", {"a": "<<<<<<< x\n"})}
        )
        secret, _ = await create_token(site.service.store.local, "bot", 0, SCOPES)
        monkeypatch.setenv("LICHEN_TOKEN", secret)
        async with open_web(site.service, 0) as server:
            command = [sys.executable, str(BOT), server.origin, "notes"]
            for count in (1, 0):
                printed = await asyncio.to_thread(subprocess.check_output, command, timeout=60)
                assert len(printed.splitlines()) == count
        assert (await open_issue(git_project.peer, key)).reviews[site.own].verdict == "changes"

    visit(scene)


@pytest.mark.parametrize("more", [(), ("read-private",)])
def test_a_private_repository_needs_read_private(visit: Any, project: Any, more: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"}, name="unsaid", recps=[])
        await git_project.push(
            {"refs/heads/fix": git_project.work.commit("Fix", {"a": "unsaid\n"})}
        )
        pull = {"repo": git_project.repo.id, "pulls": True, "head": "fix", "title": "unsaid"}
        key = (await site.call("git.issues.create", pull))["id"]
        secret, _ = await create_token(site.service.store.local, "bot", 0, [*SCOPES, *more])
        headers = {"authorization": f"Bearer {secret}"}
        site.browser.cookies.clear()

        async def call(name: str, **members: Any) -> Any:
            body = {"id": key, "repo": git_project.repo.id, "pulls": True, **members}
            return await site.browser.post(f"/api/v1/git.{name}", json=body, headers=headers)

        for name in ("list", "issues.list", "issues.read", "pulls.diff"):
            for is_kept in (False, True):
                answer = await call(name, kept=is_kept)
                assert answer.status_code < 500
                assert ("unsaid" in answer.text) == bool(more), name
                assert str(site.service.home.directory) not in answer.text
        count = len(site.own_messages())
        for path in (str(git_project.work.path / "a"), "../a", "HEAD"):
            assert (await call("issues.comment", text="x", path=path, line=1)).status_code == 404
        await call("issues.comment", text="x", path="a", line=1)
        assert [*map(type, site.own_messages()[count:])] == [str] * len(more)

    visit(scene)


def test_the_check_bot_runs_no_strangers_code(
    visit: Any, project: Any, writer: Any, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, eve = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id])
        repos = dict.fromkeys(("project", "head_repo"), git_project.repo.id)
        for author, name in (ben, "ben"), (eve, "eve"):
            author.write(type="pull-request", branch="main", head_branch=name, **repos)
            await git_project.push_as(
                author, {f"refs/heads/{name}": git_project.work.commit("Fix", {"a": name})}
            )
        secret, _ = await create_token(site.service.store.local, "bot", 0, ["read", *SCOPES])
        monkeypatch.setenv("LICHEN_TOKEN", secret)
        ran = tmp_path / "ran"
        test = ["sh", "-c", f'cat a >> {ran}; test -z "$LICHEN_TOKEN"']
        async with open_web(site.service, 0) as server:
            command = [sys.executable, BOT.with_name("check_bot.py"), server.origin, "notes", *test]
            for results in ([b"passed"], []):
                printed = await asyncio.to_thread(subprocess.check_output, command, timeout=60)
                assert printed.split()[2:] == results
        assert ran.read_text() == "ben"

    visit(scene)
