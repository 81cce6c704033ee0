"""Issues and pull requests to which maintainers refer, but which a peer lacks."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest
from scenes import befriend
from working import Work, lichen_environment

from lichen.apps.git.issues import missing, queries
from lichen.apps.git.pages.frame import repo_path
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


async def missing_of(git_project: Any, kind: str) -> list[Any]:
    await queries.folded(git_project.peer)
    return missing.missing_in(git_project.peer, git_project.repo, kind)


def test_only_maintainers_references_count(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        elsewhere = await project(site, name="other")
        maintainer, stranger, liar = (writer(number) for number in (1, 2, 3))
        await git_project.change(add=[maintainer.id])
        issue, old, made_up = (
            stranger.write(type="issue", project=git_project.repo.id, text=title) for title in "ABC"
        )
        origin = {"issueAuthor": stranger.id, "issueType": "issue"}
        maintainer.write(type="post", text="Seen", repo=git_project.repo.id, issue=issue, **origin)
        liar.write(type="post", text="Look", repo=git_project.repo.id, issue=made_up, **origin)
        odd = {"link": old, "open": False, "merged": True, "issueAuthor": [], "issueType": {}}
        await git_project.push_as(maintainer, {}, packs=[], issues=[odd, 3, {"link": "x"}])
        await site.receive(liar)

        assert [
            (absent.id, absent.author) for absent in await missing_of(git_project, "issue")
        ] == [(issue, stranger.id)]
        (pull,) = await missing_of(git_project, "pull-request")
        assert (pull.id, pull.author, pull.state) == (old, None, "merged")
        assert await missing_of(elsewhere, "issue") == []
        root = repo_path(git_project.repo)
        assert f'name="who" value="{stranger.id}"' in (await site.get(f"{root}/issues")).text
        open_list = (await site.get(f"{root}/pulls")).text
        assert "1 closed one is missing here" in open_list
        assert "for the id of its author" not in open_list
        assert "for the id of its author" in (await site.get(f"{root}/pulls?state=closed")).text
        for text, hint in ((issue, "mirror add"), (old[:8], "Ask them"), (made_up, "Check the id")):
            with pytest.raises(ApiError) as error:
                await queries.open_issue(git_project.peer, text)
            assert hint in error.value.hint

        await git_project.peer.publish(
            [{"type": "contact", "contact": stranger.id, "blocking": True}]
        )
        await site.receive()
        while git_project.peer.relation(stranger.id) != -1:  # noqa: ASYNC110 (there is no event for it)
            await asyncio.sleep(0.01)
        assert await missing_of(git_project, "issue") == []

    visit(scene)


def test_a_private_repository_lists_them_too(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, recps=[])
        stranger = writer(1)
        key = stranger.write(type="issue")
        comment = {"type": "post", "text": "Seen", "repo": git_project.repo.id, "issue": key}
        await git_project.peer.publish(
            [{**comment, "issueAuthor": stranger.id, "recps": [git_project.peer.id]}]
        )
        assert [absent.author for absent in await missing_of(git_project, "issue")] == [stranger.id]

    visit(scene)


def test_one_step_fetches_a_strangers_merged_request(start_peer: Any, tmp_path: Path) -> None:
    owner, member, stranger = (start_peer() for _ in range(3))
    befriend(owner, member)
    owner.call("mirror.add", {"ids": [stranger.feed]})
    stranger.call("mirror.add", {"ids": [owner.feed]})
    url = owner.call("git.create", {"name": "notes"})["url"]
    owners, members, strangers = (
        Work(tmp_path / "work", lichen_environment(peer.home)) for peer in (owner, member, stranger)
    )
    owners.init().commit("First")
    owners.git("push", url, "main")
    stranger.connect(owner.address)
    stranger.wait_for({owner.feed: owner.received(owner.feed)})
    strangers.commit("Offer")
    strangers.git("push", url, "HEAD:refs/for/main")
    issue = stranger.call("git.issues.create", {"repo": url, "title": "Leak"})["id"]
    owner.wait_for({stranger.feed: stranger.received(stranger.feed)})
    owner.call("git.issues.comment", {"id": issue, "text": "Seen"})
    owners.git("push", url, "main")
    member.connect(owner.address)
    member.wait_for({owner.feed: owner.received(owner.feed)})

    def listed(*options: str) -> Any:
        done = members.run("lichen", "git", "pr", "list", url, *options)
        assert done.returncode == 0, done.stderr.decode()
        return done

    absent = json.loads(listed("--missing", "--json").stdout)
    assert (absent["author"], absent["state"]) == (stranger.feed, "merged")
    assert listed("--state", "all", "--json").stdout == b""
    counted = listed()
    assert (counted.stdout, b"1 closed one is missing here" in counted.stderr) == (b"", True)
    printed = listed("--state", "closed")
    assert absent["id"][:9] in printed.stdout.decode()
    assert f"lichen mirror add {stranger.feed}" in printed.stderr.decode()
    assert b"Unknown" in members.run("lichen", "git", "issue", "list", url).stdout
    assert member.received(stranger.feed) == 0

    assert members.run("lichen", "mirror", "add", stranger.feed).returncode == 0
    member.wait_for({stranger.feed: stranger.received(stranger.feed)})
    assert listed("--missing", "--json").stdout == b""
    assert json.loads(listed("--state", "merged", "--json").stdout)["title"] == "Offer"
