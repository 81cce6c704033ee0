"""Changes of a team in one peer: what they keep and undo, and what is said about it."""

from typing import Any

import pytest
from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.apps.git import limits
from lichen.apps.git.app import APP
from lichen.apps.git.issues.queries import open_issue
from lichen.apps.git.pages.frame import repo_path
from lichen.apps.git.repos import checks, queries
from lichen.apps.git.repos.ancestry import Ancestry
from lichen.apps.git.repos.queries import open_repo
from lichen.apps.git.repos.status import is_complete, warnings_of
from lichen.apps.git.team.service import team_warnings
from lichen.apps.git.viewer.releases import releases_of
from lichen.feed.moves import encode_move
from lichen.feed.refs import feed_id_from_bytes
from lichen.node.errors import ApiError
from lichen.words import parse_phrase

pytestmark = pytest.mark.slow


MAIN = "refs/heads/main"
TAG = "refs/tags/v1"


async def warnings(git_project: Any) -> str:
    return " ".join(warnings_of(git_project.peer, await git_project.mirror()))


async def push_on(git_project: Any, writer: Any, title: str, **members: Any) -> tuple[str, str]:
    """Receive a commit on top of the working copy; return it and the id of its push."""
    sha = git_project.work.commit(title)
    seen = queries.keys_of(git_project.peer, git_project.repo, "git-update", 1)
    return sha, await git_project.push_as(writer, {MAIN: sha}, refsBranch=seen, **members)


async def with_work_of(git_project: Any, ben: Any) -> tuple[str, str]:
    """Let a new maintainer push, tag, release and close an issue; return commit and issue."""
    await git_project.change(add=[ben.id])
    issue = (
        await git_project.site.call(
            "git.issues.create", {"repo": git_project.repo.id, "title": "Bug"}
        )
    )["id"]
    sha, _key = await push_on(git_project, ben, "Fix")
    ben.write(
        type="issue-edit", root=issue, issues=[{"link": issue, "open": False, "branch": issue}]
    )
    ben.write(type="git-release", repo=git_project.repo.id, tag="v1", commit=sha)
    await git_project.push_as(ben, {TAG: sha}, packs=[])
    return sha, issue


async def state_of(git_project: Any, issue: str) -> tuple[dict[str, str], list[str], str]:
    mirror = await git_project.mirror()
    releases = [release.tag for release in releases_of(git_project.peer, mirror, 0, 9)]
    return mirror.refs, releases, (await open_issue(git_project.peer, issue)).state


def test_a_removal_from_now_on_keeps_the_work(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        first = git_project.work.refs()
        sha, issue = await with_work_of(git_project, ben)
        last = ben.messages[-1].key
        unchanged = ({MAIN: sha, TAG: sha}, ["v1"], "closed")
        notes = " ".join(await git_project.change(remove=[ben.id], is_from_now=True))
        assert "releases and issues stay as they are" in notes
        assert f"that counts is {last[:9]} (v1 {sha[:8]})" in notes
        assert await state_of(git_project, issue) == unchanged
        echo = site.own_messages()[-2]
        assert (echo["echo"], echo["refs"], echo["issues"][0]["open"]) == (
            True,
            unchanged[0],
            False,
        )
        assert len((await open_issue(git_project.peer, issue)).events) == 1

        late, key = await push_on(git_project, ben, "Late")
        assert await state_of(git_project, issue) == unchanged
        assert [claim.sha for claim in (await git_project.mirror()).resolved.late.values()] == [
            late
        ]
        assert f"--cancel-from {key[:9]}" in await warnings(git_project)
        await site.call("git.who", {"repo": git_project.repo.id, "cancelFrom": [key[:9]]})
        assert not await warnings(git_project)

        await site.call("publish", {"type": "contact", "contact": ben.id, "blocking": True})
        assert await state_of(git_project, issue) == unchanged

        notes = " ".join(await git_project.change(remove=[ben.id]))
        assert await state_of(git_project, issue) == (first, [], "open")
        for phrase in (
            "loses 1 commit",
            "tag v1 disappears",
            "release v1 disappears",
            "open again",
        ):
            assert phrase in notes
        assert site.own_messages()[-2]["refs"] == {**first, TAG: None}
        await site.call("publish", {"type": "contact", "contact": ben.id, "blocking": False})
        assert "The release v1 appears." in await git_project.change(add=[ben.id])

    visit(scene)


def test_the_released_changes_still_apply_to_all(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo, dan = (
            await project(site, {"a": "1"}),
            writer(1),
            writer(2),
            writer(3),
        )
        first = git_project.work.refs()
        await git_project.change(add=[cleo.id, dan.id])
        sha, issue = await with_work_of(git_project, ben)
        await git_project.change(threshold=3, is_from_now=True)
        assert await state_of(git_project, issue) == ({MAIN: sha, TAG: sha}, ["v1"], "closed")
        assert not (await git_project.mirror()).resolved.proposals

        count = len(site.own_messages())
        request = {"repo": git_project.repo.id, "remove": [ben.id], "dryRun": True}
        assert (await site.call("git.who", request))["moved"] == {**first, TAG: None}
        assert (len(site.own_messages()), (await git_project.mirror()).refs[MAIN]) == (count, sha)

        assert "main goes back" in (await git_project.change(threshold=2))[0]
        assert (await git_project.mirror()).refs == first
        await git_project.change(threshold=1)
        await git_project.change(remove=[ben.id])
        assert await state_of(git_project, issue) == (first, [], "open")
        assert site.own_messages()[-1].keys() == {"type", "repo", "maintainers", "threshold"}
        assert not any("echo" in content for content in site.own_messages())

    visit(scene)


def test_a_thief_is_cancelled_from_one_push_on(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        good, issue = await with_work_of(git_project, ben)
        _sha, stolen = await push_on(git_project, ben, "Stolen")
        await git_project.push_as(ben, {TAG: None}, packs=[])
        page = f"{repo_path(git_project.repo)}/people"
        assert 'name="scope" value="now"' in (await site.get(page)).text
        response = await site.browser.get(
            f"{page}/change", params={"remove": ben.id, "scope": "now"}
        )
        assert "releases and issues stay as they are" in response.text
        fields = {"remove": ben.id, "scope": stolen}
        assert "loses 1 commit" in (await site.browser.get(f"{page}/change", params=fields)).text
        assert (await git_project.mirror()).refs == {MAIN: git_project.work.refs()[MAIN]}
        await site.post(page, fields)
        assert await state_of(git_project, issue) == ({MAIN: good, TAG: good}, ["v1"], "closed")
        assert not await warnings(git_project)

        own = git_project.work.commit("On top of the stolen one")
        with pytest.raises(ApiError, match="which the owner has cancelled"):
            await git_project.push({MAIN: own})
        await git_project.push({MAIN: own}, options={"keep-cancelled": ""})
        await git_project.push({MAIN: git_project.work.commit("Next")})

    visit(scene)


def test_a_cancelled_commit_that_is_built_on_is_named(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        await git_project.change(add=[ben.id, cleo.id])
        stolen, key = await push_on(git_project, ben, "Stolen")
        request = {"repo": git_project.repo.id, "cancelFrom": [key], "dryRun": True}
        assert "git revert" not in str(await site.call("git.who", request))
        await push_on(git_project, cleo, "On top")
        notes = " ".join(await git_project.change(cancel={ben.id: 0}))
        assert f"main keeps the commit {stolen[:8]}" in notes

    visit(scene)


def test_a_leavers_proposal_does_not_go_through(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        first = git_project.work.refs()
        await git_project.change(add=[ben.id], threshold=2, is_from_now=True)
        await push_on(git_project, ben, "Unreviewed", proposal=True)
        await git_project.change(remove=[ben.id], is_from_now=True)
        mirror = await git_project.mirror()
        assert (mirror.refs, mirror.trust.threshold) == (first, 1)
        await git_project.change(add=[writer(2).id])
        assert (await git_project.mirror()).trust.threshold == 1

    visit(scene)


def test_an_outdated_maintainer_starts_from_the_branch(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        old = git_project.work.refs()[MAIN]
        await git_project.change(add=[ben.id, cleo.id], threshold=2)
        agreed, _key = await push_on(git_project, ben, "Agreed", proposal=True)
        await git_project.push_as(cleo, {MAIN: agreed}, packs=[], proposal=True)
        for person, title in (ben, "One"), (cleo, "Other"):
            git_project.work.git("reset", "--hard", agreed)
            await push_on(git_project, person, title, proposal=True)
        assert (await git_project.mirror()).refs == {MAIN: agreed}

        git_project.work.git("reset", "--hard", old)
        git_project.work.commit("Outdated")
        with pytest.raises(ApiError, match="in the meantime"):
            await git_project.push(expected={MAIN: old})
        assert "lacks commits of main" in (await git_project.push()).notes[-1]

    visit(scene)


def test_a_proposal_waits_for_the_list_that_it_names(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ana, ben = await project(site), writer(1), writer(2)
        key = ana.write(type="git-repo")
        ana.write(type="git-maintainers", repo=key, maintainers=[ben.id])
        await site.receive(ana)
        git_project.repo = await open_repo(git_project.peer, key)
        first, _key = await push_on(git_project, ana, "First")
        until = {ana.id: 3, ben.id: 0}
        new = ana.write(
            type="git-maintainers", repo=key, maintainers=[ben.id], threshold=2, until=until
        )
        await push_on(git_project, ben, "Unapproved", proposal=True, team=new)
        assert (await git_project.mirror()).refs == {MAIN: first}
        assert "newest list of maintainers" in await warnings(git_project)
        await site.receive(ana)
        assert ((await git_project.mirror()).refs, await warnings(git_project)) == (
            {MAIN: first},
            "",
        )

    visit(scene)


def test_a_lost_push_is_told_until_it_is_merged(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben = await project(site, {"a": "1"}), writer(1)
        work = git_project.work
        await git_project.change(add=[ben.id])
        base = (await git_project.mirror()).resolved.chosen[MAIN]
        issue = (
            await site.call("git.issues.create", {"repo": git_project.repo.id, "title": "Bug"})
        )["id"]
        fix = work.commit(f"Fixes {issue[:9]}", {"b": "1"})
        await git_project.push()
        work.git("reset", "--hard", base.sha)
        their_commit = work.commit("Theirs", {"c": "1"})
        packs = [{"link": await git_project.peer.blobs.add(git_project.pack(their_commit))}]
        content = {"type": "git-update", "repo": git_project.repo.id, "refs": {MAIN: their_commit}}
        ben.add({**content, "packs": packs, "refsBranch": [base.update]}, 9e12)
        await site.receive(ben)

        async def told() -> list[str]:
            await git_project.mirror()
            return [entry.sentence for entry in await APP.activity(git_project.peer, 0)]

        work.commit("Next")
        assert f"Reopened {issue}" in " ".join((await git_project.push()).notes)
        assert (await open_issue(git_project.peer, issue)).state == "open"
        assert not (await git_project.mirror()).resolved.conflicts
        assert "main still lacks a push" in await warnings(git_project)
        assert f"git merge {fix}" in await warnings(git_project)
        assert ["lacks your push" in sentence for sentence in await told()] == [True]

        work.git("merge", fix)
        await git_project.push({MAIN: work.refs()[MAIN]})
        assert (await open_issue(git_project.peer, issue)).state == "closed"
        assert (await warnings(git_project), await told()) == ("", [])

    visit(scene)


def test_a_hand_over_is_final(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        repo = git_project.repo.id
        refs = git_project.work.refs()
        await site.call("git.name", {"repo": repo, "name": "almanac"})
        with pytest.raises(ApiError, match="No messages of"):
            await site.call("git.handOver", {"repo": repo, "to": ben.id})
        ben.write(type="git-maintainers", repo=repo, maintainers=[cleo.id])
        await site.receive(ben)
        who = await site.call("git.handOver", {"repo": repo, "to": ben.id, "leave": True})
        assert (who["counted"], who["former"], who["moved"]) == ([ben.id], [site.own], {})
        assert "This is final: only the new owner can change the team." in str(who["notes"])
        handed = await open_repo(git_project.peer, "almanac")
        assert handed == replace(git_project.repo, name="almanac", owner=ben.id, founder=site.own)
        for owner, expected in (ben.id, [repo]), (site.own, []):
            listed = OfflineClient(site.service).source("git.list", {"owner": owner})
            assert [listing["id"] async for listing in listed] == expected

        for method, members in ("git.who", {"add": [cleo.id]}), ("git.handOver", {"to": cleo.id}):
            with pytest.raises(ApiError, match=r"handed this|Only the owner"):
                await site.call(method, {"repo": repo, **members})
        key = queries.team_of(git_project.peer, handed).follows
        await site.call("publish", {"type": "git-maintainers", "repo": repo, "owner": site.own})
        ben.write(type="git-maintainers", repo=repo, maintainers=[cleo.id], follows=key)
        await site.receive(ben)
        mirror = await git_project.mirror()
        assert (mirror.trust.counted, mirror.refs) == ((ben.id, cleo.id), refs)

        back = {"maintainers": [ben.id], "owner": site.own, "until": {ben.id: 2}, "follows": key}
        ben.write(type="git-maintainers", repo=repo, **back)
        await site.receive(ben)
        who = await site.call("git.who", {"repo": repo, "add": [cleo.id]})
        assert who["counted"] == [site.own, ben.id, cleo.id]

    visit(scene)


def test_a_newcomer_is_told_whose_messages_are_missing(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site)
        founder, owner, left, silent = (writer(number) for number in (1, 2, 3, 4))
        key = founder.write(type="git-repo")
        team = {"type": "git-maintainers", "repo": key}
        founder.write(**team, maintainers=[left.id])
        until = {founder.id: 2, left.id: 2}
        founder.write(**team, maintainers=[silent.id], owner=owner.id, until=until)
        await site.receive(founder)
        git_project.repo = await open_repo(git_project.peer, key)
        warning_text = await warnings(git_project)
        assert f"lichen mirror add {owner.id} {silent.id} {left.id} " in warning_text
        assert "another person or their own new identity" in warning_text
        assert "lichen follow" not in warning_text

        owner.write(**encode_move(founder.id, owner.id))
        await site.receive(owner)
        await push_on(git_project, left, "First")
        assert f"lichen mirror add {silent.id} {left.id} " in await warnings(git_project)
        assert not is_complete(git_project.peer, await git_project.mirror())
        block = {"type": "contact", "contact": left.id}
        await site.call("publish", {**block, "blocking": True})
        assert left.id[:9] not in await warnings(git_project)
        await site.call("publish", {**block, "blocking": False})
        await push_on(git_project, left, "Second")
        assert f"lichen mirror add {silent.id} &&" in await warnings(git_project)
        assert is_complete(git_project.peer, await git_project.mirror())

        await git_project.peer.folded("moves")
        (claim,) = team_warnings(git_project.peer, await git_project.mirror())
        assert f"claims to be the new identity of {founder.id[:9]}" in claim

    visit(scene)


def test_everybody_who_is_gone_is_named(
    visit: Any, project: Any, writer: Any, monkeypatch: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, ben, cleo, dan = (
            await project(site, {"a": "1"}),
            writer(1),
            writer(2),
            writer(3),
        )
        await git_project.change(add=[ben.id, cleo.id])
        roles = {ben.id: "removed", cleo.id: "removed", dan.id: "former", site.own: "former"}
        for module in "team.readers", "service":
            monkeypatch.setattr(f"lichen.apps.git.{module}.roles_of", lambda *_: roles)
        (advice,) = team_warnings(git_project.peer, await git_project.mirror())
        assert advice.endswith(f"--from-now --remove {ben.id} --remove {cleo.id}")

        steps = OfflineClient(site.service).source(
            "git.open", {"repo": git_project.repo.id, "push": True}
        )
        phrases = [text async for step in steps for text in step.get("warnings", ())]
        assert parse_phrase(phrases[-1]).endswith(f"removes them for good: {dan.id[:9]}.")

    visit(scene)


def test_the_largest_team_fits_into_a_circles_message(visit: Any, project: Any) -> None:
    people = [feed_id_from_bytes(bytes([number]) * 32) for number in range(limits.MAINTAINERS_MAX)]

    async def scene(site: Any) -> None:
        await site.call("circles.create", {"name": "Mill", "private": True})
        git_project = await project(site, {"a": "1"}, circle="mill")
        first = {"maintainers": people, "checkers": people[: limits.CHECKERS_MAX]}
        content = {
            "type": "git-maintainers",
            "repo": git_project.repo.id,
            "recps": [*git_project.repo.recps],
        }
        await git_project.peer.publish([content | first])
        await git_project.change(threshold=2, is_from_now=True)
        assert len((await git_project.mirror()).trust.periods[0].until) == len(people) + 1

    visit(scene)


def test_lists_are_read_once_for_all_issues(visit: Any, project: Any, monkeypatch: Any) -> None:
    async def scene(site: Any) -> None:
        git_project = await project(site, {"a": "1"})
        await git_project.change(add=[feed_id_from_bytes(bytes(32))])
        for title in "abc":
            await site.call("git.issues.create", {"repo": git_project.repo.id, "title": title})
        monkeypatch.setattr(queries, "parse_maintainers", None)
        issues = OfflineClient(site.service).source(
            "git.issues.list", {"repo": git_project.repo.id}
        )
        assert len([issue async for issue in issues]) == 3

    visit(scene)


def test_a_long_history_is_compared_in_one_process(
    visit: Any, project: Any, writer: Any, monkeypatch: Any
) -> None:
    async def scene(site: Any) -> None:
        git_project, people = await project(site), [writer(1), writer(2)]
        git_project.work.grow(120, 0)
        commits = git_project.work.git("rev-list", "--reverse", "--first-parent", "master").split()
        await git_project.change(add=[person.id for person in people], threshold=2)
        packs = [{"link": await git_project.peer.blobs.add(git_project.pack(commits[-1]))}]
        seen: list[str] = []
        for index, sha in enumerate(commits):
            members = {"refs": {MAIN: sha}, "refsBranch": seen, "packs": packs[index:]}
            seen = [people[index % 2].write(type="git-update", repo=git_project.repo.id, **members)]
        await site.receive(*people)
        queried = []
        contains = checks.contains
        monkeypatch.setattr(
            checks, "contains", lambda *pair: queried.append(pair) or contains(*pair)
        )
        assert (await git_project.mirror()).refs == {MAIN: commits[-2]}
        assert len(queried) <= Ancestry.SINGLE_QUERIES_MAX

    visit(scene)


def test_a_fork_does_not_take_the_name(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        git_project, other = await project(site), writer(1)
        other.write(type="git-repo", name="notes", upstream=git_project.repo.id)
        their_repo = other.write(type="git-repo", name="tools")
        await site.receive(other)
        await site.call("git.fork", {"repo": "notes"})
        assert await open_repo(git_project.peer, "notes") == git_project.repo
        await site.call("git.fork", {"repo": "tools"})
        with pytest.raises(ApiError, match="Several") as raised:
            await open_repo(git_project.peer, "tools")
        assert their_repo in raised.value.words

    visit(scene)
