"""Methods over HTTP, the scopes of tokens, and the health checks."""

import json
from types import SimpleNamespace
from typing import Any

import httpx
import pytest

from lichen.node.operating import tokens
from lichen.web.server import open_web


async def bearer(house: Any, *scopes: str) -> dict[str, str]:
    made = await house.call("lichen.createToken", {"name": scopes[0], "scopes": [*scopes]})
    house.browser.cookies.clear()
    return {"authorization": f"Bearer {made['token']}"}


def test_each_scope_allows_its_calls_and_no_others(visit: Any) -> None:
    async def scene(house: Any) -> None:
        letter = {"type": "post", "text": "unsaid", "recps": [house.own]}
        key = (await house.call("publish", letter))["key"]
        readers = {"read", "read-private"}
        calls = [
            ("get", key, readers),
            ("get", {"id": key, "meta": True, "original": False}, readers),
            ("createLogStream", {"private": False, "original": False}, readers),
            ("createUserStream", {"id": house.own}, readers),
            ("get", {"id": key, "private": True}, set()),
            ("createLogStream", {"private": {}}, set()),
            ("lichen.tokens", [], set()),
            ("publish", {"type": "post", "text": "rain"}, {"publish", "publish:post"}),
            ("publish", {"type": "post:x"}, {"publish"}),
            ("publish", [{"content": {"type": "about"}}, {"type": "post"}], {"publish"}),
        ]
        for scope in (*tokens.SCOPES, "publish:post"):
            headers = await bearer(house, scope)
            for name, body, allowed in calls:
                answer = await house.browser.post(f"/api/v1/{name}", json=body, headers=headers)
                status = 200 if scope in {"admin", *allowed} else 403
                assert answer.status_code == status, (scope, name, body)
                assert scope == "admin" or "unsaid" not in answer.text
            page = await house.get("/people.json", headers)
            assert page.status_code == (403 if "publish" in scope else 200)

    visit(scene)


def test_a_call_says_what_is_wrong(visit: Any) -> None:
    async def scene(house: Any) -> None:
        assert (await house.post("/api/v1/whoami", {})).status_code == 401, "a session is no token"
        headers, post = await bearer(house, "admin"), '{"type":"post","text":"grün"}\r\n'
        for name, body, status in (
            ("whoami", b"", 200),
            ("publish", post.encode("utf-8-sig"), 200),
            ("publish", post.encode("utf-16"), 200),
            ("publish", post.encode("latin-1"), 400),
            ("publish", b"type=post", 400),
            ("publish", b"{}", 422),
            ("blobs.add", b"", 404),
            ("nothing", b"", 404),
        ):
            answer = await house.browser.post(f"/api/v1/{name}", content=body, headers=headers)
            assert (answer.status_code, "error" in answer.json()) == (status, status != 200), body
        assert len(house.own_messages()) == 2
        assert (await house.browser.post("/write", headers=headers)).status_code == 401
        expired, _ = await tokens.create_token(house.service.store.local, "old", 0, ["admin"], 60)
        assert (await house.get(f"/people.json?token={expired}")).status_code == 401

    visit(scene)


def test_a_live_stream_gives_nothing_after_its_token_is_revoked(visit: Any) -> None:
    async def scene(house: Any) -> None:
        headers, path = await bearer(house, "read"), "/api/v1/createLogStream"
        async with (
            open_web(house.service, 0) as server,
            httpx.AsyncClient(base_url=server.origin, timeout=60, trust_env=False) as client,
            client.stream("POST", path, json={"live": True}, headers=headers) as got,
        ):
            lines = got.aiter_lines()
            assert json.loads(await anext(lines)) == {"sync": True}
            await house.call("publish", {"type": "post", "text": "before"})
            assert "before" in await anext(lines)
            await house.call("lichen.revokeToken", {"name": "read"})
            await house.call("publish", {"type": "post", "text": "after"})
            assert [json.loads(line)["error"] async for line in lines] == ["refused"]

    visit(scene)


def test_tokens_stored_without_scopes_keep_their_rights() -> None:
    rows = [{"digest": "", "name": "", "created_s": 0, "reads_private": on} for on in (False, True)]
    local: Any = SimpleNamespace(setting=lambda _name: rows)
    assert [each.scopes for each in tokens.all_tokens(local)] == [("read",), ("read-private",)]


def test_health_follows_the_store(visit: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(house: Any) -> None:
        async def states() -> list[tuple[int, str]]:
            answers = [
                await house.get(f"/-/{each}", {"cookie": ""}) for each in ("health", "ready")
            ]
            return [(each.status_code, each.json()["status"]) for each in answers]

        store = house.service.store
        assert await states() == [(200, "ok")] * 2
        monkeypatch.setattr(type(store.views), "behind", lambda _: SimpleNamespace(messages=201))
        assert await states() == [(200, "ok"), (503, "indexing")]
        store.faults.damage = "log.db"
        assert await states() == [(503, "failing")] * 2

    visit(scene)
