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

MAIN = "refs/heads/main"
TAG = "refs/tags/v1"


async def warnings(made: Any) -> str:
    return " ".join(warnings_of(made.peer, await made.mirror()))


async def push_on(made: Any, writer: Any, title: str, **members: Any) -> tuple[str, str]:
    """Receive a commit on top of the working copy; return it and the id of its push."""
    sha = made.work.commit(title)
    seen = queries.keys_of(made.peer, made.repo, "git-update", 1)
    return sha, await made.push_as(writer, {MAIN: sha}, refsBranch=seen, **members)


async def with_work_of(made: Any, ben: Any) -> tuple[str, str]:
    """Let a new maintainer push, tag, release and close an issue; return commit and issue."""
    await made.change(add=[ben.id])
    issue = (await made.site.call("git.issues.create", {"repo": made.repo.id, "title": "Bug"}))[
        "id"
    ]
    sha, _key = await push_on(made, ben, "Fix")
    ben.write(
        type="issue-edit", root=issue, issues=[{"link": issue, "open": False, "branch": issue}]
    )
    ben.write(type="git-release", repo=made.repo.id, tag="v1", commit=sha)
    await made.push_as(ben, {TAG: sha}, packs=[])
    return sha, issue


async def state_of(made: Any, issue: str) -> tuple[dict[str, str], list[str], str]:
    mirror = await made.mirror()
    releases = [each.tag for each in releases_of(made.peer, mirror, 0, 9)]
    return mirror.refs, releases, (await open_issue(made.peer, issue)).state


def test_a_removal_from_now_on_keeps_the_work(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben = await project(site, {"a": "1"}), writer(1)
        first = made.work.refs()
        sha, issue = await with_work_of(made, ben)
        last = ben.messages[-1].key
        kept = ({MAIN: sha, TAG: sha}, ["v1"], "closed")
        notes = " ".join(await made.change(remove=[ben.id], is_from_now=True))
        assert "releases and issues stay as they are" in notes
        assert f"that counts is {last[:9]} (v1 {sha[:8]})" in notes
        assert await state_of(made, issue) == kept
        echo = site.own_messages()[-2]
        assert (echo["echo"], echo["refs"], echo["issues"][0]["open"]) == (True, kept[0], False)
        assert len((await open_issue(made.peer, issue)).events) == 1

        late, key = await push_on(made, ben, "Late")
        assert await state_of(made, issue) == kept
        assert [each.sha for each in (await made.mirror()).resolved.late.values()] == [late]
        assert f"--cancel-from {key[:9]}" in await warnings(made)
        await site.call("git.who", {"repo": made.repo.id, "cancelFrom": [key[:9]]})
        assert not await warnings(made)

        await site.call("publish", {"type": "contact", "contact": ben.id, "blocking": True})
        assert await state_of(made, issue) == kept

        notes = " ".join(await made.change(remove=[ben.id]))
        assert await state_of(made, issue) == (first, [], "open")
        for words in ("loses 1 commit", "tag v1 disappears", "release v1 disappears", "open again"):
            assert words in notes
        assert site.own_messages()[-2]["refs"] == {**first, TAG: None}
        await site.call("publish", {"type": "contact", "contact": ben.id, "blocking": False})
        assert "The release v1 appears." in await made.change(add=[ben.id])

    visit(scene)


def test_the_released_changes_still_apply_to_all(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben, cleo, dan = await project(site, {"a": "1"}), writer(1), writer(2), writer(3)
        first = made.work.refs()
        await made.change(add=[cleo.id, dan.id])
        sha, issue = await with_work_of(made, ben)
        await made.change(threshold=3, is_from_now=True)
        assert await state_of(made, issue) == ({MAIN: sha, TAG: sha}, ["v1"], "closed")
        assert not (await made.mirror()).resolved.proposals

        count = len(site.own_messages())
        request = {"repo": made.repo.id, "remove": [ben.id], "dryRun": True}
        assert (await site.call("git.who", request))["moved"] == {**first, TAG: None}
        assert (len(site.own_messages()), (await made.mirror()).refs[MAIN]) == (count, sha)

        assert "main goes back" in (await made.change(threshold=2))[0]
        assert (await made.mirror()).refs == first
        await made.change(threshold=1)
        await made.change(remove=[ben.id])
        assert await state_of(made, issue) == (first, [], "open")
        assert site.own_messages()[-1].keys() == {"type", "repo", "maintainers", "threshold"}
        assert not any("echo" in each for each in site.own_messages())

    visit(scene)


def test_a_thief_is_cancelled_from_one_push_on(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben = await project(site, {"a": "1"}), writer(1)
        good, issue = await with_work_of(made, ben)
        _sha, stolen = await push_on(made, ben, "Stolen")
        await made.push_as(ben, {TAG: None}, packs=[])
        page = f"{repo_path(made.repo)}/people"
        assert 'name="scope" value="now"' in (await site.get(page)).text
        shown = await site.browser.get(f"{page}/change", params={"remove": ben.id, "scope": "now"})
        assert "releases and issues stay as they are" in shown.text
        fields = {"remove": ben.id, "scope": stolen}
        assert "loses 1 commit" in (await site.browser.get(f"{page}/change", params=fields)).text
        assert (await made.mirror()).refs == {MAIN: made.work.refs()[MAIN]}
        await site.post(page, fields)
        assert await state_of(made, issue) == ({MAIN: good, TAG: good}, ["v1"], "closed")
        assert not await warnings(made)

        own = made.work.commit("On top of the stolen one")
        with pytest.raises(ApiError, match="which the owner has cancelled"):
            await made.push({MAIN: own})
        await made.push({MAIN: own}, options={"keep-cancelled": ""})
        await made.push({MAIN: made.work.commit("Next")})

    visit(scene)


def test_a_cancelled_commit_that_is_built_on_is_named(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        made, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        await made.change(add=[ben.id, cleo.id])
        stolen, key = await push_on(made, ben, "Stolen")
        request = {"repo": made.repo.id, "cancelFrom": [key], "dryRun": True}
        assert "git revert" not in str(await site.call("git.who", request))
        await push_on(made, cleo, "On top")
        notes = " ".join(await made.change(cancel={ben.id: 0}))
        assert f"main keeps the commit {stolen[:8]}" in notes

    visit(scene)


def test_a_leavers_proposal_does_not_go_through(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben = await project(site, {"a": "1"}), writer(1)
        first = made.work.refs()
        await made.change(add=[ben.id], threshold=2, is_from_now=True)
        await push_on(made, ben, "Unreviewed", proposal=True)
        await made.change(remove=[ben.id], is_from_now=True)
        mirror = await made.mirror()
        assert (mirror.refs, mirror.trust.threshold) == (first, 1)
        await made.change(add=[writer(2).id])
        assert (await made.mirror()).trust.threshold == 1

    visit(scene)


def test_an_outdated_maintainer_starts_from_the_branch(
    visit: Any, project: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        made, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        old = made.work.refs()[MAIN]
        await made.change(add=[ben.id, cleo.id], threshold=2)
        agreed, _key = await push_on(made, ben, "Agreed", proposal=True)
        await made.push_as(cleo, {MAIN: agreed}, packs=[], proposal=True)
        for person, title in (ben, "One"), (cleo, "Other"):
            made.work.git("reset", "--hard", agreed)
            await push_on(made, person, title, proposal=True)
        assert (await made.mirror()).refs == {MAIN: agreed}

        made.work.git("reset", "--hard", old)
        made.work.commit("Outdated")
        with pytest.raises(ApiError, match="in the meantime"):
            await made.push(expected={MAIN: old})
        assert "lacks commits of main" in (await made.push()).notes[-1]

    visit(scene)


def test_a_proposal_waits_for_the_list_that_it_names(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ana, ben = await project(site), writer(1), writer(2)
        key = ana.write(type="git-repo")
        ana.write(type="git-maintainers", repo=key, maintainers=[ben.id])
        await site.receive(ana)
        made.repo = await open_repo(made.peer, key)
        first, _key = await push_on(made, ana, "First")
        until = {ana.id: 3, ben.id: 0}
        new = ana.write(
            type="git-maintainers", repo=key, maintainers=[ben.id], threshold=2, until=until
        )
        await push_on(made, ben, "Unapproved", proposal=True, team=new)
        assert (await made.mirror()).refs == {MAIN: first}
        assert "newest list of maintainers" in await warnings(made)
        await site.receive(ana)
        assert ((await made.mirror()).refs, await warnings(made)) == ({MAIN: first}, "")

    visit(scene)


def test_a_lost_push_is_told_until_it_is_merged(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben = await project(site, {"a": "1"}), writer(1)
        work = made.work
        await made.change(add=[ben.id])
        base = (await made.mirror()).resolved.chosen[MAIN]
        issue = (await site.call("git.issues.create", {"repo": made.repo.id, "title": "Bug"}))["id"]
        fix = work.commit(f"Fixes {issue[:9]}", {"b": "1"})
        await made.push()
        work.git("reset", "--hard", base.sha)
        theirs = work.commit("Theirs", {"c": "1"})
        packs = [{"link": await made.peer.blobs.add(made.pack(theirs))}]
        content = {"type": "git-update", "repo": made.repo.id, "refs": {MAIN: theirs}}
        ben.add({**content, "packs": packs, "refsBranch": [base.update]}, 9e12)
        await site.receive(ben)

        async def told() -> list[str]:
            await made.mirror()
            return [each.sentence for each in await APP.activity(made.peer, 0)]

        work.commit("Next")
        assert f"Reopened {issue}" in " ".join((await made.push()).notes)
        assert (await open_issue(made.peer, issue)).state == "open"
        assert not (await made.mirror()).resolved.conflicts
        assert "main still lacks a push" in await warnings(made)
        assert f"git merge {fix}" in await warnings(made)
        assert ["lacks your push" in each for each in await told()] == [True]

        work.git("merge", fix)
        await made.push({MAIN: work.refs()[MAIN]})
        assert (await open_issue(made.peer, issue)).state == "closed"
        assert (await warnings(made), await told()) == ("", [])

    visit(scene)


def test_a_hand_over_is_final(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, ben, cleo = await project(site, {"a": "1"}), writer(1), writer(2)
        repo = made.repo.id
        refs = made.work.refs()
        await site.call("git.name", {"repo": repo, "name": "almanac"})
        with pytest.raises(ApiError, match="No messages of"):
            await site.call("git.handOver", {"repo": repo, "to": ben.id})
        ben.write(type="git-maintainers", repo=repo, maintainers=[cleo.id])
        await site.receive(ben)
        who = await site.call("git.handOver", {"repo": repo, "to": ben.id, "leave": True})
        assert (who["counted"], who["former"], who["moved"]) == ([ben.id], [site.own], {})
        handed = await open_repo(made.peer, "almanac")
        assert handed == replace(made.repo, name="almanac", owner=ben.id, founder=site.own)
        for owner, found in (ben.id, [repo]), (site.own, []):
            listed = OfflineClient(site.service).source("git.list", {"owner": owner})
            assert [each["id"] async for each in listed] == found

        for method, members in ("git.who", {"add": [cleo.id]}), ("git.handOver", {"to": cleo.id}):
            with pytest.raises(ApiError, match=r"handed this|Only the owner"):
                await site.call(method, {"repo": repo, **members})
        key = queries.team_of(made.peer, handed).follows
        await site.call("publish", {"type": "git-maintainers", "repo": repo, "owner": site.own})
        ben.write(type="git-maintainers", repo=repo, maintainers=[cleo.id], follows=key)
        await site.receive(ben)
        mirror = await made.mirror()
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
        made = await project(site)
        founder, owner, left, silent = (writer(number) for number in (1, 2, 3, 4))
        key = founder.write(type="git-repo")
        team = {"type": "git-maintainers", "repo": key}
        founder.write(**team, maintainers=[left.id])
        until = {founder.id: 2, left.id: 2}
        founder.write(**team, maintainers=[silent.id], owner=owner.id, until=until)
        await site.receive(founder)
        made.repo = await open_repo(made.peer, key)
        said = await warnings(made)
        assert f"lichen mirror add {owner.id} {silent.id} {left.id} " in said
        assert "another person or their own new identity" in said
        assert "lichen follow" not in said

        owner.write(**encode_move(founder.id, owner.id))
        await site.receive(owner)
        await push_on(made, left, "First")
        assert f"lichen mirror add {silent.id} {left.id} " in await warnings(made)
        assert not is_complete(made.peer, await made.mirror())
        block = {"type": "contact", "contact": left.id}
        await site.call("publish", {**block, "blocking": True})
        assert left.id[:9] not in await warnings(made)
        await site.call("publish", {**block, "blocking": False})
        await push_on(made, left, "Second")
        assert f"lichen mirror add {silent.id} &&" in await warnings(made)
        assert is_complete(made.peer, await made.mirror())

        await made.peer.folded("moves")
        (claim,) = team_warnings(made.peer, await made.mirror())
        assert f"claims to be the new identity of {founder.id[:9]}" in claim

    visit(scene)


def test_everybody_who_is_gone_is_named(
    visit: Any, project: Any, writer: Any, monkeypatch: Any
) -> None:
    async def scene(site: Any) -> None:
        made, ben, cleo, dan = await project(site, {"a": "1"}), writer(1), writer(2), writer(3)
        await made.change(add=[ben.id, cleo.id])
        roles = {ben.id: "removed", cleo.id: "removed", dan.id: "former", site.own: "former"}
        for module in "team.readers", "service":
            monkeypatch.setattr(f"lichen.apps.git.{module}.roles_of", lambda *_: roles)
        (advice,) = team_warnings(made.peer, await made.mirror())
        assert advice.endswith(f"--from-now --remove {ben.id} --remove {cleo.id}")

        steps = OfflineClient(site.service).source("git.open", {"repo": made.repo.id, "push": True})
        said = [text async for step in steps for text in step.get("warnings", ())]
        assert parse_phrase(said[-1]).endswith(f"removes them for good: {dan.id[:9]}.")

    visit(scene)


def test_the_largest_team_fits_into_a_circles_message(visit: Any, project: Any) -> None:
    people = [feed_id_from_bytes(bytes([number]) * 32) for number in range(limits.MAINTAINERS_MAX)]

    async def scene(site: Any) -> None:
        await site.call("circles.create", {"name": "Mill", "private": True})
        made = await project(site, {"a": "1"}, circle="mill")
        first = {"maintainers": people, "checkers": people[: limits.CHECKERS_MAX]}
        content = {"type": "git-maintainers", "repo": made.repo.id, "recps": [*made.repo.recps]}
        await made.peer.publish([content | first])
        await made.change(threshold=2, is_from_now=True)
        assert len((await made.mirror()).trust.periods[0].until) == len(people) + 1

    visit(scene)


def test_lists_are_read_once_for_all_issues(visit: Any, project: Any, monkeypatch: Any) -> None:
    async def scene(site: Any) -> None:
        made = await project(site, {"a": "1"})
        await made.change(add=[feed_id_from_bytes(bytes(32))])
        for title in "abc":
            await site.call("git.issues.create", {"repo": made.repo.id, "title": title})
        monkeypatch.setattr(queries, "parse_maintainers", None)
        found = OfflineClient(site.service).source("git.issues.list", {"repo": made.repo.id})
        assert len([each async for each in found]) == 3

    visit(scene)


def test_a_long_history_is_compared_in_one_process(
    visit: Any, project: Any, writer: Any, monkeypatch: Any
) -> None:
    async def scene(site: Any) -> None:
        made, people = await project(site), [writer(1), writer(2)]
        made.work.grow(120, 0)
        commits = made.work.git("rev-list", "--reverse", "--first-parent", "master").split()
        await made.change(add=[each.id for each in people], threshold=2)
        packs = [{"link": await made.peer.blobs.add(made.pack(commits[-1]))}]
        seen: list[str] = []
        for place, sha in enumerate(commits):
            members = {"refs": {MAIN: sha}, "refsBranch": seen, "packs": packs[place:]}
            seen = [people[place % 2].write(type="git-update", repo=made.repo.id, **members)]
        await site.receive(*people)
        asked = []
        contains = checks.contains
        monkeypatch.setattr(checks, "contains", lambda *pair: asked.append(pair) or contains(*pair))
        assert (await made.mirror()).refs == {MAIN: commits[-2]}
        assert len(asked) <= Ancestry.SINGLE_QUERIES_MAX

    visit(scene)


def test_a_fork_does_not_take_the_name(visit: Any, project: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        made, other = await project(site), writer(1)
        other.write(type="git-repo", name="notes", upstream=made.repo.id)
        theirs = other.write(type="git-repo", name="tools")
        await site.receive(other)
        await site.call("git.fork", {"repo": "notes"})
        assert await open_repo(made.peer, "notes") == made.repo
        await site.call("git.fork", {"repo": "tools"})
        with pytest.raises(ApiError, match="Several") as raised:
            await open_repo(made.peer, "tools")
        assert theirs in raised.value.words

    visit(scene)
