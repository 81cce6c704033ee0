"""The typed requests of the ``git.*`` methods."""

from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.git import api
from lichen.apps.git.issues import api as issues
from lichen.node.errors import ApiError

REFUSED = [
    ("git.create", {"name": ["notes"]}, "`name`"),
    ("git.create", {"name": "notes", "recps": "@x"}, "`recps`"),
    ("git.star", {"repo": "notes", "starred": "no"}, "`starred`"),
    ("git.quota", {"quota": -1}, "`quota`"),
    ("git.who", {"repo": "notes", "add": ["@x"]}, "full ids"),
    ("git.issues.edit", {"id": "%x", "open": "no"}, "`open`"),
    ("git.issues.comment", {"id": "%x", "verdict": "maybe"}, "`verdict`"),
]


def test_a_wrong_member_is_named_and_nothing_is_published(visit: Any) -> None:
    async def scene(site: Any) -> None:
        before = site.own_messages()
        for method, members, reason in REFUSED:
            with pytest.raises(ApiError, match=reason) as caught:
                await site.call(method, members)
            assert caught.value.slug == "usage", (method, members)
        assert site.own_messages() == before

    visit(scene)


@pytest.mark.parametrize("recps", [None, []], ids=["public", "private"])
def test_recps_are_refused_only_where_the_message_would_be_public(
    visit: Any, project: Any, recps: Any
) -> None:
    async def scene(site: Any) -> None:
        repo = (await project(site, {"a": "1"}, recps=recps)).repo.id
        issue = (await site.call("git.issues.create", {"repo": repo, "title": "Crash"}))["id"]
        secret = {"repo": repo, "id": issue, "recps": [site.own]}
        secret |= {"name": "secret", "title": "Secret", "text": "Secret", "threshold": 1}
        methods = ["fork", "name", "star", "who"]
        methods += [f"issues.{name}" for name in ("create", "comment", "edit", "react")]
        log = site.service.store.log
        before = log.received(site.own)
        if recps is None:
            for method in (*methods, "defaultBranch", "push", "pulls.merge"):
                with pytest.raises(ApiError, match="takes no recps"):
                    await site.call(f"git.{method}", secret)
            assert log.received(site.own) == before
        else:
            for method in methods:
                await site.call(f"git.{method}", secret)
            assert log.received(site.own) == before + len(methods)
            assert "secret" not in str(site.own_messages()).lower()
        assert (await site.call("git.get", secret))["id"] == repo

    visit(scene)


def test_loose_forms_are_accepted(visit: Any, project: Any) -> None:
    async def scene(site: Any) -> None:
        client, repo = OfflineClient(site.service), (await project(site)).repo.id
        assert (await site.call("git.star", {"repo": repo, "starred": 1}))["isStarred"] is True
        new = {"repo": repo, "title": 404, "text": None, "pulls": "false"}
        key = (await site.call("git.issues.create", new))["id"]
        change = {"id": key, "open": "0", "labels": {"bug": 1}}
        assert list(await site.call("git.issues.edit", change)) == ["id"]
        assert await site.call("git.issues.edit", change) == {"already": True}
        listed = client.source("git.issues.list", {"repo": repo, "state": "closed", "limit": "1"})
        assert [issue["title"] async for issue in listed] == ["404"]
        issue, event = [entry async for entry in issues.Read(key).stream(client)]
        assert (issue.labels, issue.revisions, event.change.open) == (["bug"], [], False)

    visit(scene)


def test_empty_recps_make_a_repository_private(visit: Any) -> None:
    async def scene(site: Any) -> None:
        repo = await api.CreateRepo("diary", recps=[]).call(OfflineClient(site.service))
        assert repo.recps == (site.own,)

    visit(scene)
