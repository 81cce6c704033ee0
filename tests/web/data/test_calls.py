"""Methods over HTTP, the scopes of tokens, and the health checks."""

import asyncio
import json
from types import SimpleNamespace
from typing import Any

import httpx
import pytest

from lichen.api import tokens
from lichen.node.interface.app import answer as method_of
from lichen.program.web_server import open_web


async def bearer(site: Any, *scopes: str) -> dict[str, str]:
    created = await site.call("lichen.createToken", {"name": scopes[0], "scopes": [*scopes]})
    site.browser.cookies.clear()
    return {"authorization": f"Bearer {created['token']}"}


def test_each_scope_allows_its_calls_and_no_others(visit: Any) -> None:
    async def scene(site: Any) -> None:
        letter = {"type": "post", "text": "unsaid", "recps": [site.own]}
        key = (await site.call("publish", letter))["key"]
        readers = {"read", "read-private"}
        calls = [
            ("get", key, readers),
            ("get", {"id": key, "meta": True, "original": False}, readers),
            ("createLogStream", {"private": False, "original": False}, readers),
            ("createUserStream", {"id": site.own}, readers),
            ("lichen.createLogStream", {"author": site.own}, readers),
            ("lichen.createLogStream", {"type": "post"}, readers),
            ("lichen.createLogStream", {"private": True}, set()),
            ("get", {"id": key, "private": True}, set()),
            ("createLogStream", {"private": {}}, set()),
            ("lichen.tokens", [], set()),
            ("publish", {"type": "post", "text": "rain"}, {"publish", "publish:post"}),
            ("publish", {"type": "post:x"}, {"publish"}),
            ("publish", [{"content": {"type": "about"}}, {"type": "post"}], {"publish"}),
        ]
        for scope in (*tokens.SCOPES, "publish:post"):
            headers = await bearer(site, scope)
            for name, body, allowed in calls:
                answer = await site.browser.post(f"/api/v1/{name}", json=body, headers=headers)
                status = 200 if scope in {"admin", *allowed} else 403
                assert answer.status_code == status, (scope, name, body)
                assert scope == "admin" or "unsaid" not in answer.text
            page = await site.get("/people.json", headers)
            assert page.status_code == (403 if "publish" in scope else 200)

    visit(scene)


def test_a_call_says_what_is_wrong(visit: Any) -> None:
    async def scene(site: Any) -> None:
        assert (await site.post("/api/v1/whoami", {})).status_code == 401, "a session is no token"
        headers, post = await bearer(site, "admin"), '{"type":"post","text":"grün"}\r\n'
        for name, body, status in (
            ("whoami", b"", 200),
            ("publish", post.encode("utf-8-sig"), 200),
            ("publish", post.encode("utf-16"), 200),
            ("publish", post.encode("latin-1"), 400),
            ("publish", b"type=post", 400),
            ("publish", b"{}", 422),
            ("blobs.add", b"", 404),
            ("createUserStream", b"{}", 400),
            ("blobs.get", b'"&%b=.sha256"' % (b"A" * 43), 404),
            ("nothing", b"", 404),
        ):
            answer = await site.browser.post(f"/api/v1/{name}", content=body, headers=headers)
            assert (answer.status_code, "error" in answer.json()) == (status, status != 200), body
        assert (await site.get("/api/v1/whoami", headers)).status_code == 405
        assert len(site.own_messages()) == 2
        assert (await site.browser.post("/write", headers=headers)).status_code == 401
        expired, _ = await tokens.create_token(site.service.store.local, "old", 0, ["admin"], 60)
        assert (await site.get(f"/people.json?token={expired}")).status_code == 401

    visit(scene)


def test_a_live_stream_gives_nothing_after_its_token_is_revoked(visit: Any) -> None:
    async def scene(site: Any) -> None:
        headers, path = await bearer(site, "read"), "/api/v1/createLogStream"
        async with (
            open_web(site.service, 0) as server,
            httpx.AsyncClient(base_url=server.origin, timeout=60, trust_env=False) as client,
            client.stream("POST", path, json={"live": True}, headers=headers) as got,
        ):
            lines = got.aiter_lines()
            assert json.loads(await anext(lines)) == {"sync": True}
            await site.call("publish", {"type": "post", "text": "before"})
            assert "before" in await anext(lines)
            await site.call("lichen.revokeToken", {"name": "read"})
            await site.call("publish", {"type": "post", "text": "after"})
            assert [json.loads(line)["error"] async for line in lines] == ["refused"]

    visit(scene)


def test_silent_calls_end_with_caller_token_or_peer(visit: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr("lichen.web.data.api.SILENCE_S", 0.01)
    monkeypatch.setattr("lichen.web.limits.SHUTDOWN_S_MAX", 0.01)

    async def scene(site: Any) -> None:
        steps: asyncio.Queue[str] = asyncio.Queue()

        async def wait(_call: object) -> None:
            steps.put_nowait("begun")
            try:
                await asyncio.Event().wait()
            finally:
                steps.put_nowait("ended")

        site.service.methods["wait"] = method_of(wait)
        admin, reader = await bearer(site, "admin"), await bearer(site, "read")
        async with httpx.AsyncClient(headers=admin, timeout=60, trust_env=False) as client:
            async with asyncio.timeout(60), open_web(site.service, 0) as server:
                server._server.config.timeout_graceful_shutdown = None
                client.base_url = f"{server.origin}/api/v1"
                request = client.stream(
                    "POST", "createLogStream", json={"old": False}, headers=reader
                )
                async with request as got:
                    await site.call("lichen.revokeToken", {"name": "read"})
                    assert json.loads(await got.aread())["error"] == "refused"
                leaving, staying = (asyncio.create_task(client.post("wait")) for _ in range(2))
                assert [await steps.get(), await steps.get()] == ["begun"] * 2
                leaving.cancel()
                assert await steps.get() == "ended"
            assert steps.get_nowait() == "ended"
            with pytest.raises(httpx.TransportError):
                await staying

    visit(scene)


def test_the_page_says_which_tokens_do_more_than_read(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for scope in ("admin", "publish:post", "read-private"):
            secret, token = await tokens.create_token(site.service.store.local, scope, 0, [scope])
        page = (await site.get("/settings/data")).text
        assert (page.count("Full control"), page.count("Publishes as you")) == (1, 1)
        assert token.digest not in (await site.get(f"/settings/data.json?token={secret}")).text

    visit(scene)


def test_tokens_stored_without_scopes_keep_their_rights() -> None:
    rows = [{"digest": "", "name": "", "created_s": 0, "reads_private": on} for on in (False, True)]
    local: Any = SimpleNamespace(setting=lambda _name: rows)
    assert [token.scopes for token in tokens.all_tokens(local)] == [("read",), ("read-private",)]


def test_health_follows_the_store(visit: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        async def states() -> list[tuple[int, str]]:
            answers = [
                await site.get(f"/-/{probe}", {"cookie": ""}) for probe in ("health", "ready")
            ]
            return [(response.status_code, response.json()["status"]) for response in answers]

        store = site.service.store
        assert await states() == [(200, "ok")] * 2
        monkeypatch.setattr(type(store.views), "behind", lambda _: SimpleNamespace(messages=201))
        assert await states() == [(200, "ok"), (503, "indexing")]
        store.health.damage = "log.db"
        assert await states() == [(503, "failing")] * 2
        assert "log.db" in (await site.call("lichen.health"))["disk"]["words"]

    visit(scene)
