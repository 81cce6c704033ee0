"""Tokens for one method. ``tests/apps/git/test_review_bot.py`` has those for repositories."""

import json
from typing import Any

import httpx
import pytest

from lichen.api import publishers, tokens
from lichen.api.methods import methods_of
from lichen.apps import all_apps
from lichen.features.tokens.commands import create_command
from lichen.node.errors import ApiError
from lichen.program.web_server import open_web
from lichen.web.data.api import scope_for

pytestmark = pytest.mark.slow


REVIEWED = {
    "messagesByType": "",
    "git.list": "owner kept limit before",
    "git.issues.list": "repo pulls state label assignee search limit before",
    "git.issues.read": "id",
    "git.pulls.diff": "id revision since",
    # Its path names a file in a commit, and is never opened.
    "git.issues.comment": "id verdict revision path line side base recps text people",
    "social.post": "text root branch fork answers channel contentWarning people asWritten dryRun "
    "recps",
}
"""Before you add a method or a member, check it against the rules at ``tokens.CALLS``."""


async def bearer(site: Any, *scopes: str) -> dict[str, str]:
    secret, _ = await tokens.create_token(site.service.store.local, " ".join(scopes), 0, scopes)
    return {"authorization": f"Bearer {secret}"}


def test_only_reviewed_methods_and_members_have_a_scope() -> None:
    methods = methods_of(all_apps())
    assert {
        name: " ".join(getattr(methods[name].request, "__struct_encode_fields__", ()))
        for name in tokens.CALLS
    } == REVIEWED
    assert publishers.PUBLISHING & {*tokens.CALLS} == {*tokens.CALLS_THAT_PUBLISH}
    assert all(name in str(create_command.help) for name in tokens.CALLS)


def test_a_scope_allows_one_method_and_other_scopes_gain_none() -> None:
    names = [*methods_of(all_apps())]

    def allowed(*scopes: str) -> set[str]:
        token = tokens.Token("", "", 0, scopes)
        return {name for name in names if token.allows(scope_for(name, []))}

    for name in tokens.CALLS:
        assert allowed(f"call:{name}") == {name}
    assert not allowed("call:lichen.backup")
    assert allowed("read", "read-private", "publish", "publish:post").isdisjoint(tokens.CALLS)


def test_creating_and_showing(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for scope in ("call", "call:", "call:git", "call:git.*", "call:lichen.backup", "git.list"):
            with pytest.raises(ApiError, match="no scope") as caught:
                await bearer(site, scope)
            assert "call:git.list" in caught.value.hint
        for name in tokens.CALLS:
            headers = await bearer(site, f"call:{name}")
        assert (await site.get("/settings/data")).text.count("Publishes as you") == 2
        site.browser.cookies.clear()
        assert (await site.get("/index.json", headers)).status_code == 403

    visit(scene)


@pytest.mark.parametrize("more", [(), ("read-private",)])
def test_posting_reveals_nothing_private(visit: Any, writer: Any, more: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        headers = await bearer(site, "call:social.post", *more)
        site.browser.cookies.clear()

        async def post(**members: Any) -> Any:
            return await site.browser.post("/api/v1/social.post", json=members, headers=headers)

        key = (await site.call("publish", {"type": "post", "text": "x", "recps": [other]}))["key"]
        await site.call("social.setPrivateName", {"id": other, "name": "landlady"})
        await site.call("circles.create", {"name": "Lane", "private": True})
        root = (await post(text="Hello @nobody")).json()["message"]["key"]
        assert (await post(text="Again", root=root)).status_code == 200
        before = site.own_messages()
        response = await post(text="@landlady", dryRun=True)
        assert (response.status_code, other in response.text) == (200, bool(more))
        for member in ("root", "branch", "answers"):
            reply = await post(text="x", **{"root": root, member: key})
            assert (reply.status_code, other in reply.text) == (400, bool(more))
        for wish in ({"private": True}, {"circle": "Lane"}):
            assert "private.write" in (await post(text="x", **wish)).json()["hint"]
        assert site.own_messages() == before

    visit(scene)


@pytest.mark.parametrize("more", [(), ("read-private",)])
def test_private_messages_of_a_type_need_read_private(visit: Any, more: Any) -> None:
    async def scene(site: Any) -> None:
        async def check_next(lines: Any) -> None:
            for key in [message["key"] for message in published][not more :]:
                line = await anext(lines)
                assert (json.loads(line)["key"], "unsaid" in line) == (key, False)

        contents = [{"type": "post", "text": "unsaid", "recps": [site.own]}, {"type": "post"}]
        published = await site.call("lichen.publishMany", contents)
        headers = await bearer(site, "call:messagesByType", *more)
        async with (
            open_web(site.service, 0) as server,
            httpx.AsyncClient(headers=headers, timeout=60, trust_env=False) as client,
        ):
            url = f"{server.origin}/api/v1/messagesByType"
            for option in ("private", "unbox"):
                answer = await client.post(url, json={"type": "post", option: True})
                assert (answer.status_code, "admin" in answer.text) == (403, True)
            async with client.stream("POST", url, json={"type": "post", "live": True}) as answer:
                lines = answer.aiter_lines()
                await check_next(lines)
                assert json.loads(await anext(lines)) == {"sync": True}
                published = await site.call("lichen.publishMany", contents)
                await check_next(lines)

    visit(scene)
